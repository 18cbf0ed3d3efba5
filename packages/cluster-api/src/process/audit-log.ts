import type { AuditEntry } from '@metad/metad-api';
import type { Logger } from 'pino';
import { LogLimit } from './log-limit.ts';
import { noteOverload } from './vitals.ts';

const REFUSED = new Set([401, 403]);

/**
 * Returns a function that writes the audit log of a port. Anybody can cause a refusal, so the lines about refusals are
 * rate-limited.
 */
export function auditLog(logger: Logger): (entry: AuditEntry) => void {
  const limit = new LogLimit(logger);
  return ({ isShed, ...audit }) => {
    if (isShed) {
      const kind = audit.app === 'metadata' ? 'read' : 'write';
      noteOverload(kind);
      if (limit.allows(`overloaded ${kind}: ${audit.name ?? 'unknown'}`))
        logger.warn({ request: audit }, `refused a ${kind} because of overload; the client may retry it`);
      return;
    }
    const isRefusal = REFUSED.has(audit.status);
    if (!isRefusal || limit.allows(`refused: ${audit.name ?? 'unknown'}`)) logger.info({ audit }, 'audit');
  };
}
