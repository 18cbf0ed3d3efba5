import type { AccessEntry } from '@metad/metad-api/internal/vm';
import type { Logger } from '../process/logger.ts';

/** Returns the function that writes the access log. An operator has turned it on, so the log level does not apply. */
export function accessLog(logger: Logger): (entry: AccessEntry) => void {
  const lines = logger.child({}, { level: 'info' });
  return (access) => lines.info({ access }, 'access');
}
