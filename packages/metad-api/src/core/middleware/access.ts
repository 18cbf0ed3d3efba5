import type { Next } from 'hono';
import { findLack } from '../credentials/permission.ts';
import { INTERNAL_ERROR, type Problem } from '../http/problem.ts';
import type { PortContext, PortRequest } from '../routing/context.ts';
import type { SenderRefusal } from '../routing/guard.ts';
import { respond } from '../routing/respond.ts';

/**
 * How often a running read checks that its sender still has its rights. The rights are also checked before any data is
 * sent, so this interval only delays the end of a request that is waiting.
 */
const CHECK_INTERVAL_MS = 200;

/** Sets `identity`, unless the route is open to everybody. Refuses an unknown sender, and one without the route's scope. */
export function checkSender(request: PortRequest): SenderRefusal | null {
  const { need, miss } = request.endpoint;
  if (need === null) return null;
  const sender = request.port.guard(request.http);
  if ('reason' in sender) return sender;
  request.identity = sender;
  return miss === undefined ? findLack(sender, need) : null;
}

/**
 * Refuses a read, or aborts its response, as soon as the sender loses a right. A write that has taken effect gets its
 * response, even if it revoked its own credential.
 */
export async function endOnWithdrawal(c: PortContext, next: Next): Promise<void> {
  const { findWithdrawal, exchange, http } = c.var;
  const withdrawn = Promise.withResolvers<Problem>();
  const end = (problem: Problem | null): void => {
    if (problem === null) return;
    withdrawn.resolve(problem);
    if (c.finalized) c.env?.outgoing?.destroy();
  };
  const timer = setInterval(() => {
    try {
      end(findWithdrawal());
    } catch (error) {
      exchange.fail(error);
      end(INTERNAL_ERROR);
    }
  }, CHECK_INTERVAL_MS).unref();
  // A handler may run on after its client has left, and even after the node has closed its state.
  if (c.env?.outgoing !== undefined) http.onDone(() => clearInterval(timer));
  const problem = await Promise.race([next().then(findWithdrawal), withdrawn.promise]).finally(() => {
    if (c.env?.outgoing === undefined) clearInterval(timer);
  });
  if (problem === null) return;
  // Unless `c.res` is cleared first, Hono would keep the headers of the replaced response.
  c.res = undefined;
  c.res = respond(c, problem);
}
