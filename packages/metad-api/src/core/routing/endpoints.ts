import type { RouteConfig } from '@hono/zod-openapi';
import { isAtOrBelow, ROOT } from '@metad/kv-store/internal';
import type { RouterRoute } from 'hono/types';
import { SCOPES, type Scope } from '../credentials/credential.ts';
import type { Need } from '../credentials/permission.ts';
import { methodNotAllowed, NOT_FOUND } from '../http/problem.ts';
import type { Endpoint, PortApp } from './context.ts';
import { namesIn } from './schemas.ts';

/**
 * The fallback for a route that declares no scope, or requires several at once. Such a route must not be open to every
 * credential.
 */
const UNDECLARED: Need = { scopes: ['admin'], path: ROOT };
/** Requests that need these scopes change or copy the whole cluster. Handlers mark other writes; see `Exchange`. */
const AUDITED: ReadonlySet<Scope> = new Set<Scope>(['backup', 'membership', 'admin']);
/** In the bodies of these routes, a repeated key could drop a restriction or a condition. */
const UNIQUE_KEYS = /^\/v1\/(?:batch|credentials|hosts|mapping|networks|profiles|ranges|rule)\b/;
/** Clients and proxies may add these headers to requests of routes that don't declare them. */
const COMMON_HEADERS = ['author', 'if-membership', 'network', 'requestid', 'stale', 'token', 'version'].map(
  (name) => `x-metad-${name}`,
);
const UNKNOWN: Endpoint = { ...endpointOf('unknown', { scopes: [], path: ROOT }), miss: NOT_FOUND };
const METHODS = ['GET', 'POST', 'PUT', 'PATCH', 'DELETE'];

export function declarationsOf(app: PortApp): RouteConfig[] {
  return app.openAPIRegistry.definitions.flatMap((one) => (one.type === 'route' ? [one.route] : []));
}

/** The path of a route without its parameter: `/v1/data` for `/v1/data/:path{[^]+}`. */
export function basePathOf(path: string): string {
  return path.replace(/\/[:{*].*$/s, '');
}

/**
 * Finds the OpenAPI declaration of the route that Hono has matched. The middleware reads the needed scopes from the
 * declaration's `security`, so the document and the checks can't differ.
 *
 * A route without a declaration needs `admin`. The same applies to a route that is declared with `hide` or under Hono's
 * `basePath` (use `app.route`), and to middleware that responds by itself.
 */
export class Endpoints {
  readonly #app: PortApp;
  readonly #byRoute = new Map<RouterRoute, Endpoint>();
  #parameters: ReadonlySet<string> | null = null;

  constructor(app: PortApp) {
    this.#app = app;
  }

  /**
   * Returns the endpoint of a request, or one for 404 or 405. `matched` are the routes that Hono has found for its path
   * and method.
   */
  find(path: string, matched: readonly RouterRoute[]): Endpoint {
    const endpoint = this.#among(matched);
    if (endpoint !== null) return endpoint;
    const methods = METHODS.filter((other) => this.#match(other, path) !== null);
    const other = methods[0] === undefined ? null : this.#match(methods[0], path);
    if (other === null) return UNKNOWN;
    const allowed = [...(methods.includes('GET') ? ['HEAD'] : []), ...methods];
    return { ...other, miss: methodNotAllowed(allowed.join(', ')) };
  }

  /** The base path of the declared route at or above a path. */
  above(path: string): string | undefined {
    return declarationsOf(this.#app)
      .map((route) => basePathOf(route.path))
      .find((basePath) => isAtOrBelow(path, basePath));
  }

  /** Whether a write with this method has a route for the names below this base path. */
  takesNameBelow(method: string, path: string): boolean {
    return method !== 'GET' && method !== 'HEAD' && this.#match(method, `${path}/name`)?.basePath === path;
  }

  hasParameter(name: string): boolean {
    this.#parameters ??= new Set(declarationsOf(this.#app).flatMap(({ request }) => namesIn(request?.query)));
    return this.#parameters.has(name);
  }

  #match(method: string, path: string): Endpoint | null {
    return this.#among(this.#app.router.match(method, path)[0].map(([[, route]]) => route));
  }

  /**
   * Returns the endpoint of the route that will handle the request. Like Hono, it regards a handler with a `next`
   * parameter as middleware.
   */
  #among(routes: readonly RouterRoute[]): Endpoint | null {
    let lastMiddleware: Endpoint | null = null;
    for (const route of routes) {
      const isMiddleware = route.handler.length > 1;
      if (isMiddleware && route.method === 'ALL') continue;
      const endpoint = this.#byRoute.get(route) ?? this.#describe(route);
      // A declared route whose handler can pass the request on to another route needs `admin`. Otherwise the first
      // route's scope would give access to the second route.
      if (lastMiddleware?.declared && lastMiddleware.declared !== endpoint.declared)
        return endpointOf(lastMiddleware.basePath, UNDECLARED, lastMiddleware.declared);
      if (!isMiddleware) return endpoint;
      lastMiddleware = endpoint;
    }
    return lastMiddleware;
  }

  #describe(route: RouterRoute): Endpoint {
    const { method, path } = route;
    const declared = declarationsOf(this.#app).find(
      (one) => one.method.toUpperCase() === method && one.path.replace(/\/{(.+?)}/g, '/:$1') === path,
    );
    const endpoint = endpointOf(basePathOf(path), needOf(declared), declared);
    this.#byRoute.set(route, endpoint);
    return endpoint;
  }
}

function endpointOf(basePath: string, need: Need | null, declared?: RouteConfig): Endpoint {
  const [scopes, headers] = [need?.scopes ?? [], namesIn(declared?.request?.headers)];
  const isWrite = declared !== undefined && declared.method !== 'get';
  return {
    basePath,
    need,
    declared,
    // A route that accepts every scope, such as `/v1/whoami`, is not audited.
    isAudited: scopes.length < SCOPES.length && scopes.some((scope) => AUDITED.has(scope)),
    needsUniqueKeys: UNIQUE_KEYS.test(basePath),
    // Only nodes request /join, with the headers of their protocol.
    ownHeaders: isWrite && basePath !== '/join' ? new Set([...COMMON_HEADERS, ...headers]) : null,
  };
}

function needOf(route: RouteConfig | undefined): Need | null {
  if (route?.security === undefined || route.security.some(({ token = [] }) => token.length > 1))
    return UNDECLARED;
  if (route.security.length === 0) return null;
  const scopes = route.security.flatMap(({ token = [] }) => SCOPES.filter((scope) => token.includes(scope)));
  return { scopes, path: route['x-limited-to-paths'] ? null : ROOT };
}
