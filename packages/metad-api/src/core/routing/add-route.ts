import type { RouteConfig, RouteHandler } from '@hono/zod-openapi';
import type { Handler, ValidationTargets } from 'hono';
import { z } from 'zod';
import type { Problem } from '../http/problem.ts';
import type { PortApp, PortContext, PortEnv } from './context.ts';
import { invalidDocument, invalidParameter } from './invalid.ts';
import { admitLocalRead } from './local-reads.ts';
import { respond } from './respond.ts';
import { namesIn } from './schemas.ts';
import { parseTyped } from './typed-numbers.ts';

/** Checks one part of a request, and gives it to `c.req.valid`. */
type Check = (c: PortContext) => Problem | null;

/** Most requests have no query, and none of a route's headers. They share one frozen result. */
const NOTHING: Readonly<Record<string, string>> = Object.freeze({});

const addedRoutes = new WeakSet<RouteConfig>();

/**
 * Adds a route to the app and to its OpenAPI document. Unlike `app.openapi`, it validates the request against the
 * route's schemas in one synchronous step. The validators of `app.openapi` are four more middlewares, which cost as
 * much as the rest of a small write. The handler must create its response only with `respond`.
 *
 * @example
 * addRoute(app, createRoute({ method: 'get', path: '/v1/me', ...needs(['read']), responses }), handler);
 */
export function addRoute<Route extends RouteConfig>(
  app: PortApp,
  route: Route,
  handler: RouteHandler<Route, PortEnv>,
): void {
  const { middleware = [], ...declared }: RouteConfig = route;
  const checks = checksOf(declared);
  const validating: Handler<PortEnv> = (c) => {
    for (const check of checks) {
      const problem = check(c);
      if (problem !== null) return respond(c, problem);
    }
    return (handler as unknown as (c: PortContext) => Response | Promise<Response>)(c);
  };
  addedRoutes.add(declared);
  app.openAPIRegistry.registerPath(declared);
  for (const one of [middleware, validating].flat()) app.on(route.method, route.path, one);
}

export function isAdded(declared: RouteConfig | undefined): boolean {
  return declared !== undefined && addedRoutes.has(declared);
}

function checksOf({ request: { query, params, headers, body } = {} }: RouteConfig): Check[] {
  const [parameters, names] = [namesIn(query), namesIn(headers)];
  const headersIn = (c: PortContext) => {
    const http = c.get('http');
    let found = NOTHING;
    for (const name of names) {
      const value = http.header(name);
      if (value !== undefined) found = { ...found, [name]: value };
    }
    return found;
  };
  return [
    parameters.includes('consistency') ? admitLocalRead : null,
    checkOf('query', query, (c) => queryIn(c, parameters)),
    checkOf('param', params, (c) => c.req.param()),
    checkOf('header', headers, headersIn),
    checkOf('json', Object(body?.content['application/json']).schema, (c) => c.req.valid('json' as never)),
  ].filter((check) => check !== null);
}

function checkOf(
  target: keyof ValidationTargets,
  schema: unknown,
  read: (c: PortContext) => Record<string, unknown>,
): Check | null {
  if (!(schema instanceof z.ZodType)) return null;
  let resultForNothing: z.ZodSafeParseResult<unknown> | undefined;
  const parse = (given: unknown) => {
    if (given !== NOTHING) return parseTyped(schema, given);
    resultForNothing ??= schema.readonly().safeParse(given);
    return resultForNothing;
  };
  return (c) => {
    const given = read(c);
    const { success, data, error } = parse(given);
    if (!success) return target === 'json' ? invalidDocument(error) : invalidParameter(error, given);
    c.req.addValidatedData(target, data as object);
    return null;
  };
}

/** A repeated parameter is a list. */
function queryIn(c: PortContext, names: readonly string[]): Record<string, unknown> {
  const search = c.get('search');
  if (search === null) return NOTHING;
  const query: Record<string, unknown> = {};
  for (const name of names) {
    const all = search.getAll(name);
    if (all.length > 0) query[name] = all.length === 1 ? all[0] : all;
  }
  return query;
}
