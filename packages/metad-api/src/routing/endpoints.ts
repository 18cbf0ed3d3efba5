import type { RouteConfig } from '@hono/zod-openapi';
import { isAtOrBelow, ROOT } from '@metad/kv-store';
import type { RouterRoute } from 'hono/types';
import { ALL_SCOPES } from '../credentials/credential.ts';
import type { Need } from '../credentials/permission.ts';
import { methodNotAllowed, NOT_FOUND } from '../http/problem.ts';
import type { Endpoint, PortApp } from './context.ts';
import { namesIn } from './schemas.ts';

/** A route that declares no scope, or several at once, must not be open to every credential. */
const UNDECLARED: Need = { scopes: ['admin'], path: ROOT };
const UNKNOWN: Endpoint = { basePath: 'unknown', need: { scopes: [], path: ROOT }, miss: NOT_FOUND };
const METHODS = ['GET', 'POST', 'PUT', 'PATCH', 'DELETE'];

export function declarationsOf(app: PortApp): RouteConfig[] {
  return app.openAPIRegistry.definitions.flatMap((one) => (one.type === 'route' ? [one.route] : []));
}

/** The path of a route without its parameter: `/v1/data` for `/v1/data/:path{[^]+}`. */
export function basePathOf(path: string): string {
  return path.replace(/\/[:{*].*$/s, '');
}

/** Joins the routes that Hono matches with their OpenAPI declarations, so that the document and the checks can't differ. */
export class Endpoints {
  readonly #app: PortApp;
  readonly #known = new Map<RouterRoute, Endpoint>();
  #parameters: ReadonlySet<string> | null = null;

  constructor(app: PortApp) {
    this.#app = app;
  }

  /** `matched` are the routes that Hono has found for the path and the method of a request. */
  find(path: string, matched: readonly RouterRoute[]): Endpoint {
    const own = this.#among(matched);
    if (own !== null) return own;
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

  /** Whether any route has this query parameter. */
  hasParameter(name: string): boolean {
    this.#parameters ??= new Set(declarationsOf(this.#app).flatMap(({ request }) => namesIn(request?.query)));
    return this.#parameters.has(name);
  }

  #match(method: string, path: string): Endpoint | null {
    return this.#among(this.#app.router.match(method, path)[0].map(([[, route]]) => route));
  }

  /** Like Hono itself, takes a handler with a `next` parameter for middleware. */
  #among(routes: readonly RouterRoute[]): Endpoint | null {
    let passed: Endpoint | null = null;
    for (const route of routes) {
      const isMiddleware = route.handler.length > 1;
      if (isMiddleware && route.method === 'ALL') continue;
      const endpoint = this.#known.get(route) ?? this.#describe(route);
      // A route that passes a request on must not lend its scope to the next one.
      if (passed?.declared && passed.declared !== endpoint.declared) return { ...passed, need: UNDECLARED };
      if (!isMiddleware) return endpoint;
      passed = endpoint;
    }
    return passed;
  }

  #describe(route: RouterRoute): Endpoint {
    const { method, path } = route;
    const declared = declarationsOf(this.#app).find(
      (one) => one.method.toUpperCase() === method && one.path.replace(/\/{(.+?)}/g, '/:$1') === path,
    );
    const endpoint = { basePath: basePathOf(path), need: needOf(declared), declared };
    this.#known.set(route, endpoint);
    return endpoint;
  }
}

function needOf(route: RouteConfig | undefined): Need | null {
  if (route?.security === undefined || route.security.some(({ token = [] }) => token.length > 1))
    return UNDECLARED;
  if (route.security.length === 0) return null;
  const scopes = route.security.flatMap(({ token = [] }) =>
    ALL_SCOPES.filter((scope) => token.includes(scope)),
  );
  return { scopes, path: route['x-limited-to-paths'] ? null : ROOT };
}
