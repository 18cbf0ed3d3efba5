import { ROOT } from '@metad/kv-store';
import { z } from 'zod';
import type { Identity, Scope } from '../credentials/credential.ts';
import type { Need } from '../credentials/permission.ts';
import type { Answer, StreamedAnswer } from '../http/answer.ts';
import type { ApiRequest } from '../http/api-request.ts';
import type { Form } from '../http/negotiate.ts';
import type { Exchange } from '../http/observer.ts';
import { type Checked, invalidJson, ok, type Problem, refuse } from '../http/problem.ts';
import { type BodyLimits, readBody } from '../http/read-body.ts';
import { inTurns } from '../steps.ts';
import type { JsonValue } from './json-body.ts';
import { shapeLimits } from './json-shape.ts';
import { parseInSteps } from './large-json.ts';
import { Parameters } from './parameters.ts';
import type { FindWithdrawal } from './withdrawal.ts';

export type Method = 'GET' | 'POST' | 'PUT' | 'DELETE';

/** The result of a handler. `RouteApp` turns problems into answers, in the format of the port. */
export type Result = Answer | StreamedAnswer | Problem;

/** A request whose route is known. Its parameters and its body are not checked yet. */
export interface RoutedRequest {
  readonly http: ApiRequest;
  /** Who sends the request. It may use the route, but not every path if the route `checksPaths`. */
  readonly identity: Identity;
  /** The part after the route's base path, decoded and canonical: `/a` for `/v1/data/a`, `/` for `/v1/data`. */
  readonly path: string;
  /** The unchecked query. Null if there is none. */
  readonly search: URLSearchParams | null;
  readonly form: Form;
  /** The request's ID and its time of arrival. */
  readonly exchange: Pick<Exchange, 'requestId' | 'startedAt' | 'isAudited'>;
  readonly findWithdrawal?: FindWithdrawal;
}

/** The request that a handler gets. Its parameters and its body match the schemas of the route. */
export interface RouteRequest<Query = unknown, Headers = unknown, Body = unknown> extends RoutedRequest {
  readonly query: Query;
  readonly headers: Headers;
  readonly body: Body;
  /** A handler that has waited must call this right before it changes something. */
  readonly findWithdrawal: FindWithdrawal;
}

/** Schemas of a body, by media type. */
export type Content = Readonly<Record<string, z.ZodType>>;

/** The part of a route that the OpenAPI document shows. */
export interface RouteDescription {
  readonly method: Method;
  /** In the syntax of Hono. `:path{[^]+}` matches one or more names. */
  readonly path: string;
  /** The group of the route in the OpenAPI document. */
  readonly tag: string;
  readonly summary: string;
  /** What the client's credential must allow. An `open` route needs neither a credential nor a known host name. */
  readonly scope: Scope | 'open';
  /** Another scope that is enough, too. */
  readonly orScope?: Scope;
  /**
   * Whether a credential that is limited to some paths may use the route. The handler must then check each path that it
   * reads or writes. All other routes need the scope for all paths.
   */
  readonly checksPaths?: true;
  readonly body?: z.ZodType;
  /** Maximum number of values in the body. Default: enough for the largest write. */
  readonly maxBodyValues?: number;
  /** An empty body counts as `null`. */
  readonly isBodyOptional?: boolean;
  /** Answers by status. All other statuses are errors, in the format of the port. */
  readonly answers: Readonly<Record<number, { readonly description: string; readonly content?: Content }>>;
}

export interface Route extends RouteDescription {
  /** What the client needs to use the route at all. Null for an open route. */
  readonly need: Need | null;
  readonly query: Parameters;
  readonly headers: Parameters;
  /** Checks the parameters and the body, then calls the handler. */
  readonly answer: (request: RoutedRequest, bodies: BodyLimits) => Result | Promise<Result>;
}

/** The path of a route without its parameter: `/v1/data` for `/v1/data/:path{[^]+}`. */
export function basePathOf({ path }: Pick<Route, 'path'>): string {
  return path.replace(/\/:.*$/s, '');
}

const NONE = z.object({});
const NO_BODY = z.undefined();

type Shape = z.ZodObject;

/** Declares a route. The handler only gets requests that match the schemas, with typed parameters and body. */
export function route<
  Query extends Shape = typeof NONE,
  Headers extends Shape = typeof NONE,
  Body extends z.ZodType = typeof NO_BODY,
>(
  declared: Omit<RouteDescription, 'body'> & {
    readonly query?: Query;
    readonly headers?: Headers;
    readonly body?: Body;
    readonly handle: (
      request: RouteRequest<z.output<Query>, z.output<Headers>, z.output<Body>>,
    ) => Result | Promise<Result>;
  },
): Route {
  const { handle, body, isBodyOptional = false, ...description } = declared;
  const query = new Parameters('query', (declared.query ?? NONE) as Query);
  const headers = new Parameters('header', (declared.headers ?? NONE) as Headers);
  return {
    ...description,
    need: needOf(description),
    ...(body === undefined ? {} : { body }),
    isBodyOptional,
    query,
    headers,
    answer({ http, identity, path, search, form, exchange, findWithdrawal = () => null }, bodies) {
      const parameters = query.readQuery(search);
      if (parameters.type === 'problem') return parameters.problem;
      const fields = headers.readHeaders((name) => http.header(name));
      if (fields.type === 'problem') return fields.problem;
      const callHandler = (document: z.output<Body>) => {
        const [query, headers] = [parameters.value, fields.value];
        return handle({
          http,
          identity,
          path,
          search,
          form,
          exchange,
          findWithdrawal,
          query,
          headers,
          body: document,
        });
      };
      if (body === undefined) return callHandler(undefined as z.output<Body>);
      return readBody(http, bodies).then(async (text) => {
        if (text.type === 'problem') return text.problem;
        const sent = isBodyOptional && text.value.trim() === '' ? 'null' : text.value;
        const json = await inTurns(parseInSteps(sent, shapeLimits(bodies, declared.maxBodyValues)));
        const document = json.type === 'ok' ? checkDocument(json.value, body) : json;
        return findWithdrawal() ?? (document.type === 'ok' ? callHandler(document.value) : document.problem);
      });
    },
  };
}

function needOf({ scope, orScope, checksPaths }: Omit<RouteDescription, 'body'>): Need | null {
  if (scope === 'open') return null;
  return { scopes: orScope === undefined ? [scope] : [scope, orScope], path: checksPaths ? null : ROOT };
}

/** Checks a document against a schema. The problem describes the first error and its position, below `at`. */
export function checkDocument<Body extends z.ZodType>(
  document: JsonValue,
  schema: Body,
  at: readonly PropertyKey[] = [],
): Checked<z.output<Body>> {
  const parsed = schema.safeParse(document);
  if (parsed.success) return ok(parsed.data);
  const [issue] = parsed.error.issues;
  const position = describePosition([...at, ...(issue?.path ?? [])]);
  return refuse(invalidJson(`${position}${issue?.message ?? 'expected another value'}`));
}

/** Returns `"do": `, `do[3]: ` or `do[3] value: `, or the empty string for the whole document. */
function describePosition([first, ...rest]: readonly PropertyKey[]): string {
  if (first === undefined) return '';
  if (rest.length === 0) return `${JSON.stringify(String(first))}: `;
  const steps = rest.map((step) => (typeof step === 'number' ? `[${step}]` : ` ${String(step)}`));
  return `${String(first)}${steps.join('')}: `;
}
