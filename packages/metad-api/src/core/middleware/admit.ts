import type { MiddlewareHandler } from 'hono';
import type { PortEnv } from '../routing/context.ts';
import type { Endpoints } from '../routing/endpoints.ts';
import { respond } from '../routing/respond.ts';
import { authenticate, authorize, endOnWithdrawal } from './access.ts';
import { takeBody } from './body.ts';
import { checkTarget } from './target.ts';

/**
 * Lets a request reach its route, or refuses it: checks the sender, its scopes and the target, and reads the body.
 * These steps are one middleware, because each middleware costs Hono five promises, about as much as applying a small
 * write.
 */
export function admit(endpoints: Endpoints): MiddlewareHandler<PortEnv> {
  return async (c, next) => {
    const problem = authenticate(c) ?? authorize(c) ?? checkTarget(c, endpoints) ?? (await takeBody(c));
    if (problem !== null) return respond(c, problem);
    const { method } = c.req;
    return await (method === 'GET' || method === 'HEAD' ? endOnWithdrawal(c, next) : next());
  };
}
