import type { AuditEntry } from '@metad/metad-api';
import type { Logger } from 'pino';
import { LogLimit } from './log-limit.ts';

const REFUSED = new Set([401, 403]);

/** Returns what writes the audit log of a port. Anybody can be refused, so the lines about refusals are limited. */
export function auditLog(logger: Logger): (entry: AuditEntry) => void {
  const limit = new LogLimit(logger);
  return (audit) => {
    const isRefusal = REFUSED.has(audit.status);
    if (!isRefusal || limit.allows(`refused: ${audit.name ?? 'unknown'}`)) logger.info({ audit }, 'audit');
  };
}
