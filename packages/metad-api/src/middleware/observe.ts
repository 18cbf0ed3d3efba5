import type { MiddlewareHandler } from 'hono';
import { ALL_SCOPES, type Identity, type Scope } from '../credentials/credential.ts';
import { REQUEST_ID_HEADER } from '../http/headers.ts';
import { negotiate } from '../http/negotiate.ts';
import { waitRoute } from '../http/observer.ts';
import { STATUS_OF } from '../http/problem.ts';
import { isPretty, isWait } from '../http/query-options.ts';
import { splitTarget } from '../http/target.ts';
import type { PortContext, PortEnv, PortOptions } from '../routes/context.ts';
import type { Endpoints } from '../routes/endpoints.ts';
import { apiRequestOf, targetOf } from '../routes/web-exchange.ts';

/** Stands for a client that is not identified. */
const ANYBODY: Identity = { name: null, scopes: {} };

/** Requests that need these scopes change or copy the whole cluster. Handlers decide about writes; see `Exchange`. */
const AUDITED: ReadonlySet<Scope> = new Set<Scope>(['backup', 'membership', 'admin']);
const REFUSALS: ReadonlySet<number> = new Set([STATUS_OF.unauthorized, STATUS_OF.forbidden]);

/** Sets the variables that every response needs, even a refusal. */
export function describeRequest(port: PortOptions, endpoints: Endpoints): MiddlewareHandler<PortEnv> {
  return (c, next) => {
    const ended = c.env?.http === undefined ? Promise.withResolvers<void>() : undefined;
    const http =
      c.env?.http ?? apiRequestOf(c.req.raw, { target: targetOf(c.req.raw), answered: ended?.promise });
    const target = splitTarget(http.target);
    const search = target.type === 'ok' ? target.value.query : null;
    c.set('port', port);
    c.set('http', http);
    c.set('identity', ANYBODY);
    c.set('search', search);
    c.set('form', { format: negotiate(http.header('accept')), pretty: isPretty(search) });
    c.set('endpoint', endpoints.find(http.method, c.req.path));
    return ended === undefined ? next() : next().finally(ended.resolve);
  };
}

/** Gives the request an ID, and reports it to the metrics and the audit log. The time of a stream includes its transfer. */
export const observe: MiddlewareHandler<PortEnv> = async (c, next) => {
  const { observer, name } = c.get('port');
  const exchange = observer.begin(name, c.get('http').method);
  const scopes = c.get('endpoint').need?.scopes ?? [];
  // A route that takes any scope needs none of these.
  exchange.isAudited = scopes.length < ALL_SCOPES.length && scopes.some((scope) => AUDITED.has(scope));
  c.set('exchange', exchange);
  await next();
  try {
    c.res.headers.set(REQUEST_ID_HEADER, exchange.requestId);
  } catch {
    // The headers of a fetched response are immutable. This copies the response, which is too slow for all.
    c.header(REQUEST_ID_HEADER, exchange.requestId);
  }
  const streamed = c.get('streamed');
  if (streamed === undefined || !c.res.ok) report(c, c.res.status);
  else void streamed.then((status) => report(c, status));
};

function report(c: PortContext, status: number): void {
  const [exchange, search, { basePath, need }] = [c.get('exchange'), c.get('search'), c.get('endpoint')];
  exchange.end(search !== null && isWait(search) ? waitRoute(basePath) : basePath, status);
  if (!exchange.isAudited && (need === null || !REFUSALS.has(status))) return;
  const address = c.get('http').peerAddress ?? null;
  exchange.audit({ name: c.get('identity').name, address, path: decodeURIComponent(c.req.path), status });
}
