import { createRoute, OpenAPIHono, type RouteConfig } from '@hono/zod-openapi';
import { z } from 'zod';
import { answerOf } from '../http/answer.ts';
import {
  CHANGED_HEADER,
  ERROR_HEADER,
  REQUEST_ID_HEADER,
  STALE_HEADER,
  UNDO_HEADER,
  VERSION_HEADER,
  WARNING_DETAILS_HEADER,
  WARNING_HEADER,
} from '../http/headers.ts';
import { addRoute } from './add-route.ts';
import type { PortApp, PortOptions } from './context.ts';
import { basePathOf, declarationsOf } from './endpoints.ts';
import { respond } from './respond.ts';
import { descriptionOf, jsonBody, namesIn, needs, response } from './schemas.ts';

const PATH = '/openapi.json';

/** `GET /openapi.json`. The document is generated from the declarations of the routes, when it is first requested. */
export function openApiRoute(app: PortApp, port: PortOptions): void {
  let text: string | null = null;
  const route = createRoute({
    method: 'get',
    path: PATH,
    operationId: 'getOpenApi',
    tags: ['node'],
    summary: 'Get this OpenAPI document',
    ...needs(['read'], { byPath: true }),
    // Not tied: the typed client has no method for this route, and so no type to compare this schema with.
    responses: { 200: response('OpenAPI 3.1', { 'application/json': z.looseObject({}) }) },
  });
  addRoute(app, route, (c) => {
    text ??= JSON.stringify(documentOf(app, port), forGenerators);
    return respond(c, answerOf({ form: { format: 'json', pretty: false }, body: text, version: null }));
  });
}

/**
 * Client generators use 32 bits for an integer without a format, but versions, tokens, times and sizes need more. So
 * every integer gets 64 bits, unless its schema has a low maximum or lists its values. OpenAPI Generator also produces
 * invalid Go for a field that can only be null, and for null as a default.
 */
function forGenerators(key: string, value: unknown): unknown {
  const schema = Object(value);
  if (schema.type === 'null' && !/^\d+$/.test(key)) return { description: 'Always null' };
  if (key === 'default' && value === null) return undefined;
  const isLarge = [schema.type].flat().includes('integer') && !(schema.maximum < 2 ** 31) && !schema.enum;
  return isLarge ? { ...schema, format: 'int64' } : value;
}

function documentOf(app: PortApp, port: PortOptions): object {
  const described = new OpenAPIHono();
  const registry = described.openAPIRegistry;
  registry.registerComponent('securitySchemes', 'token', { type: 'http', scheme: 'bearer' });
  for (const one of app.openAPIRegistry.definitions)
    if (one.type === 'component') registry.registerComponent(one.componentType, one.name, one.component);
  // The document lists the routes of `/v1` first, and itself last.
  const rank = ({ path }: RouteConfig): number => (path === PATH ? 1 : -Number(path.startsWith('/v1/')));
  for (const route of declarationsOf(app).sort((a, b) => rank(a) - rank(b)))
    registry.registerPath(completed(route, port));
  return described.getOpenAPI31Document({
    openapi: '3.1.0',
    info: { title: `metad: ${port.name} port`, version: '1' },
  });
}

/** Adds what all routes have in common, and turns Hono's `/v1/data/:path{[^]+}` into `/v1/data/{path}`. */
function completed(route: RouteConfig, { name, problems }: PortOptions): RouteConfig {
  const request = { ...route.request };
  const names = [...route.path.matchAll(/:(\w+)/g)].map(([, name]) => [name, z.string().min(1)]);
  request.params ??= z.object(Object.fromEntries(names));
  const { schema } = Object(request.body?.content['application/json']);
  if (schema instanceof z.ZodType)
    request.body = jsonBody(descriptionOf(schema), { required: request.body?.required ?? false });
  const isRead = namesIn(request.query).includes('min_version');
  const headers = {
    ...EVERY_RESPONSE,
    ...(isRead || namesIn(request.headers).includes('if-match')
      ? {
          ETag: header(
            'The value to send in If-Match or If-None-Match in a later request. Not every response has an ETag',
          ),
        }
      : {}),
    ...(namesIn(request.query).includes('consistency') ? STALE_MARK : {}),
    ...(namesIn(request.headers).includes('idempotency-key') ? WRITE_RESPONSE_HEADERS : {}),
  };
  const responses = Object.entries(route.responses).map(([status, one]) => [status, { headers, ...one }]);
  const problem = {
    ...response(
      'The request failed. The body describes the error',
      problems.contentAt(basePathOf(route.path)),
    ),
    headers: {
      ...PROBLEM_HEADERS,
      ...(name === 'cluster' ? { [ERROR_HEADER]: header('The error message') } : {}),
    },
  };
  return {
    ...route,
    path: route.path.replace(/:(\w+)(?:\{.*?\}(?=\/|$))?/gs, '{$1}'),
    request,
    parameters: [
      ...((route.parameters ?? []) as never[]),
      ...(name === 'manage' ? [ACCEPT] : []),
      ...('304' in route.responses
        ? [requestHeader('If-None-Match', 'The ETag of an earlier response')]
        : []),
      ...(isRead
        ? [
            requestHeader(
              VERSION_HEADER,
              'The minimum version that the response must have, like the query parameter min_version',
            ),
          ]
        : []),
    ],
    responses: { default: problem, ...Object.fromEntries(responses) },
  };
}

const header = (description: string) => ({ description, schema: { type: 'string' as const } });
const requestHeader = (name: string, description: string) => ({
  name,
  in: 'header' as const,
  ...header(description),
});

/** OpenAPI needs no such parameter. But generated clients don't send the header by themselves, and would get text. */
const ACCEPT = {
  ...requestHeader('Accept', 'The format of the response. Without this header, the response is plain text'),
  schema: { type: 'string' as const, default: 'application/json' },
};

const EVERY_RESPONSE = {
  [REQUEST_ID_HEADER]: header('The ID of the request in the audit, error and debug logs'),
  [VERSION_HEADER]: header('The version of the state that the request read or created, if any'),
};
const STALE_MARK = {
  [STALE_HEADER]: header(
    '"true" if the request has consistency=local and the node is stale. Send X-Metad-Stale: refuse to get 503 instead',
  ),
};
const WRITE_RESPONSE_HEADERS = {
  [WARNING_HEADER]: header(
    'A JSON list of warnings. It is present if the write succeeded but is probably a mistake',
  ),
  [WARNING_DETAILS_HEADER]: header(
    'A JSON list with one item for each warning: its ProblemDetails, or null if it has none',
  ),
  'Idempotency-Replayed': header(
    '"true" if an earlier request with the same Idempotency-Key already applied the write',
  ),
  [CHANGED_HEADER]: header('"false" if the write has changed nothing, and so has created no version'),
  [UNDO_HEADER]: header('"none" if the write cannot be undone'),
};
const PROBLEM_HEADERS = {
  ...EVERY_RESPONSE,
  'Retry-After': header('Seconds after which a retry may succeed'),
  'WWW-Authenticate': header('The required authentication scheme. It is sent with status 401'),
};
