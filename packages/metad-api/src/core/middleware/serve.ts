import { Context, type MiddlewareHandler } from 'hono';
import { HTTPException } from 'hono/http-exception';
import { matchedRoutes } from 'hono/route';
import { REQUEST_ID_HEADER } from '../http/headers.ts';
import { waitRoute } from '../http/observer.ts';
import { INTERNAL_ERROR, problemOfError, STATUS_OF } from '../http/problem.ts';
import { isWait } from '../http/query-options.ts';
import { splitTarget } from '../http/target.ts';
import { isAdded } from '../routing/add-route.ts';
import { type PortContext, type PortEnv, type PortOptions, PortRequest } from '../routing/context.ts';
import type { Endpoints } from '../routing/endpoints.ts';
import { spellHeaders } from '../routing/header-case.ts';
import { respond } from '../routing/respond.ts';
import { apiRequestOf, targetOf } from '../routing/web-request-adapter.ts';
import { checkSender, endOnWithdrawal } from './access.ts';
import { takeBody } from './body.ts';
import { checkTarget } from './target.ts';

const REFUSALS: ReadonlySet<number> = new Set([STATUS_OF.unauthorized, STATUS_OF.forbidden]);

/**
 * Runs around every route. It checks the sender, its scopes and the target, and reads the body. Afterwards it reports the
 * request to the metrics and the audit log. The duration of a stream includes its transfer.
 *
 * These steps are one middleware, because each middleware costs Hono five promises.
 */
export function serve(port: PortOptions, endpoints: Endpoints): MiddlewareHandler<PortEnv> {
  return async (c, next) => {
    const ended = c.env?.http === undefined ? Promise.withResolvers<void>() : undefined;
    const http =
      c.env?.http ?? apiRequestOf(c.req.raw, targetOf(c.req.raw), ended?.promise, c.env?.outgoing?.socket);
    const target = c.env?.target ?? splitTarget(http.target);
    const matched = matchedRoutes(c);
    const endpoint = endpoints.find(c.req.path, matched);
    const request = new PortRequest(port, endpoint, http, target.type === 'ok' ? target.value.query : null);
    // A plain request matches only this middleware and its route. A HEAD request is never plain, because Hono copies its
    // response.
    const meetsOnlyRoute = matched.length === 2 && http.method !== 'HEAD';
    request.isPlain = meetsOnlyRoute && endpoint.miss === undefined && isAdded(endpoint.declared);
    Object.setPrototypeOf(c, WITH_VARIABLES).variables = request;
    try {
      let refusal = checkSender(request);
      if (refusal?.mayBeNew && port.catchUp !== undefined) {
        await port.catchUp();
        refusal = checkSender(request);
      }
      const problem = refusal ?? checkTarget(c, target, endpoints) ?? (await takeBody(c));
      if (problem !== null) c.res = respond(c, problem);
      else await (http.method === 'GET' || http.method === 'HEAD' ? endOnWithdrawal(c, next) : next());
    } catch (error) {
      c.res = respondToError(error, c);
    } finally {
      // The route keeps the parsed body until it returns, even if the client has disconnected.
      request.endTurn?.();
      ended?.resolve();
    }
    if (!request.isPlain) completeHeaders(c);
    if (request.streamed === undefined || !c.res.ok) report(c, c.res.status);
    else void request.streamed.then((status) => report(c, status));
  };
}

type WithVariables = { readonly variables: Record<PropertyKey, unknown> };

/**
 * Makes a context keep its variables in one object. Hono keeps them in a Map, which each access of `c.var` copies, and has
 * no option for another class of contexts.
 */
const WITH_VARIABLES: object = Object.setPrototypeOf(
  {
    get var() {
      return this.variables;
    },
    get(key: PropertyKey) {
      return this.variables[key];
    },
    set(key: PropertyKey, value: unknown) {
      this.variables[key] = value;
    },
  } satisfies Record<string, unknown> & ThisType<WithVariables>,
  Context.prototype,
);

/** An exception is a bug or a fault. The client learns no details. */
export function respondToError(error: unknown, c: PortContext): Response {
  if (error instanceof HTTPException) return error.getResponse();
  // If the request has no variables yet, `nodeListener` reports the error.
  if (c.get('exchange') === undefined) throw error;
  c.var.exchange.fail(error);
  // A 503 says that the request had no effect, which is not certain for a write.
  return respond(c, ['GET', 'HEAD'].includes(c.req.method) ? problemOfError(error) : INTERNAL_ERROR);
}

/**
 * Adds the request id to a response that any handler or middleware may have created, and restores the case of its
 * header names.
 */
function completeHeaders(c: PortContext): void {
  const { requestId } = c.var.exchange;
  try {
    c.res.headers.set(REQUEST_ID_HEADER, requestId);
  } catch {
    // The headers of a fetched response are immutable. `c.header` copies the response, which is too slow to do for
    // every response.
    c.header(REQUEST_ID_HEADER, requestId);
  }
  if (c.env?.http !== undefined && c.env.outgoing !== undefined) spellHeaders(c.env.outgoing);
}

function report(c: PortContext, status: number): void {
  const { exchange, search, endpoint, http, identity } = c.var;
  exchange.end(search !== null && isWait(search) ? waitRoute(endpoint.basePath) : endpoint.basePath, status);
  if (!exchange.isAudited && !exchange.isShed && (endpoint.need === null || !REFUSALS.has(status))) return;
  const address = http.peerAddress ?? null;
  exchange.audit({ name: identity.name, address, path: decodeURIComponent(c.req.path), status });
}
