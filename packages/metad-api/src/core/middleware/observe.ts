import type { MiddlewareHandler } from 'hono';
import { matchedRoutes } from 'hono/route';
import { type Identity, SCOPES, type Scope } from '../credentials/credential.ts';
import type { ApiRequest } from '../http/api-request.ts';
import { REQUEST_ID_HEADER } from '../http/headers.ts';
import { negotiate } from '../http/negotiate.ts';
import { waitRoute } from '../http/observer.ts';
import { STATUS_OF } from '../http/problem.ts';
import { isPretty, isWait } from '../http/query-options.ts';
import { splitTarget } from '../http/target.ts';
import { isAdded } from '../routing/add-route.ts';
import type { PortContext, PortEnv, PortOptions } from '../routing/context.ts';
import type { Endpoints } from '../routing/endpoints.ts';
import { spellHeaders } from '../routing/header-case.ts';
import { apiRequestOf, targetOf } from '../routing/web-request-adapter.ts';

/** The number of middlewares before every route: `observe` and `admit`. */
const OWN_MIDDLEWARES = 2;

/** Stands for a client that is not identified. */
const ANYBODY: Identity = { name: null, scopes: {} };

/** Requests that need these scopes change or copy the whole cluster. Handlers mark other writes; see `Exchange`. */
const AUDITED: ReadonlySet<Scope> = new Set<Scope>(['backup', 'membership', 'admin']);
const REFUSALS: ReadonlySet<number> = new Set([STATUS_OF.unauthorized, STATUS_OF.forbidden]);

/**
 * Sets the variables that every response needs, even a refusal. Gives the request an ID, and reports it to the metrics
 * and the audit log. The duration of a stream includes its transfer.
 */
export function observe(port: PortOptions, endpoints: Endpoints): MiddlewareHandler<PortEnv> {
  return async (c, next) => {
    const ended = c.env?.http === undefined ? Promise.withResolvers<void>() : undefined;
    const http =
      c.env?.http ??
      apiRequestOf(c.req.raw, {
        target: targetOf(c.req.raw),
        whenAnswered: ended?.promise,
        socket: c.env?.outgoing?.socket,
      });
    setVariables(c, http, port, endpoints);
    try {
      await next();
    } finally {
      // The route keeps the parsed body until it returns, even if the client has disconnected.
      c.get('endTurn')?.();
      ended?.resolve();
    }
    if (!c.get('isPlain')) completeHeaders(c);
    const streamed = c.get('streamed');
    if (streamed === undefined || !c.res.ok) report(c, c.res.status);
    else void streamed.then((status) => report(c, status));
  };
}

function setVariables(c: PortContext, http: ApiRequest, port: PortOptions, endpoints: Endpoints): void {
  const target = http.target.includes('?') ? splitTarget(http.target) : null;
  const search = target?.type === 'ok' ? target.value.query : null;
  const matched = matchedRoutes(c);
  const endpoint = endpoints.find(c.req.path, matched);
  const exchange = port.observer.begin(port.name, http.method);
  const scopes = endpoint.need?.scopes ?? [];
  // A route that accepts every scope, such as `/v1/whoami`, is not audited.
  exchange.isAudited = scopes.length < SCOPES.length && scopes.some((scope) => AUDITED.has(scope));
  c.set('port', port);
  c.set('http', http);
  c.set('identity', ANYBODY);
  c.set('search', search);
  c.set('form', { format: negotiate(http.header('accept')), pretty: isPretty(search) });
  c.set('endpoint', endpoint);
  c.set('exchange', exchange);
  // A plain request passes through no added middleware, so its response can bypass Hono's slow `Headers`. A HEAD
  // request is never plain, because Hono copies its response.
  const meetsOnlyRoute = matched.length === OWN_MIDDLEWARES + 1 && c.req.method !== 'HEAD';
  c.set('isPlain', meetsOnlyRoute && endpoint.miss === undefined && isAdded(endpoint.declared));
}

/**
 * Adds the request id to a response that any handler or middleware may have created, and restores the case of its
 * header names.
 */
function completeHeaders(c: PortContext): void {
  const { requestId } = c.get('exchange');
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
  const [exchange, search, { basePath, need }] = [c.get('exchange'), c.get('search'), c.get('endpoint')];
  exchange.end(search !== null && isWait(search) ? waitRoute(basePath) : basePath, status);
  if (!exchange.isAudited && !exchange.isShed && (need === null || !REFUSALS.has(status))) return;
  const address = c.get('http').peerAddress ?? null;
  exchange.audit({ name: c.get('identity').name, address, path: decodeURIComponent(c.req.path), status });
}
