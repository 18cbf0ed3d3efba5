import type { RequestListener } from 'node:http';
import { isAtOrBelow, ROOT } from '@metad/kv-store';
import { Hono } from 'hono';
import type { Identity, Scope } from '../credentials/credential.ts';
import { findLack } from '../credentials/permission.ts';
import type { Answer, StreamedAnswer } from '../http/answer.ts';
import { type ApiRequest, operatorOf } from '../http/api-request.ts';
import { type Form, negotiate } from '../http/negotiate.ts';
import { createNodeListener } from '../http/node-http.ts';
import { type Exchange, type Observer, waitRoute } from '../http/observer.ts';
import {
  badRequest,
  type Checked,
  INTERNAL_ERROR,
  methodNotAllowed,
  NOT_FOUND,
  type Problem,
  STATUS_OF,
} from '../http/problem.ts';
import { isPretty, isWait } from '../http/query-options.ts';
import type { BodyLimits } from '../http/read-body.ts';
import { findPathProblem, type PathLimits, splitTarget, type Target } from '../http/target.ts';
import type { Transfers } from '../http/transfers.ts';
import type { Guard } from './guard.ts';
import { openApiRoute } from './openapi.ts';
import { basePathOf, type Content, type Result, type Route, type RoutedRequest } from './route.ts';
import { answerWeb } from './web-exchange.ts';
import { type FindWithdrawal, streamWhileTrusted, whileTrusted, withdrawalBetween } from './withdrawal.ts';

/** Sends the response to one request. Exactly one of `answer` and `stream` is called, once. */
export interface RouteResponseWriter {
  answer(answer: Answer, requestId: string): void;
  /** Resolves when the client has received everything or has disconnected. Rejects when producing the body fails. */
  stream(answer: StreamedAnswer, requestId: string): Promise<void>;
  /** Closes the connection, because the answer can't be completed. */
  abort(): void;
}

/** The format of a port's errors. `basePath` is the path of the route, without its parameter. */
export interface ProblemForm {
  render(problem: Problem, request: { readonly basePath: string; readonly form: Form }): Answer;
  /** Describes the result of `render`, for the OpenAPI document. */
  contentAt(basePath: string): Content;
}

/** The differences between the manage API and the cluster API. */
export interface RouteAppOptions {
  readonly name: 'manage' | 'cluster';
  readonly routes: readonly Route[];
  readonly problems: ProblemForm;
  readonly guard: Guard;
  readonly observer: Observer;
  readonly limits: PathLimits & { readonly maxBodyBytes: number; readonly maxLeaves?: number };
  readonly transfers: Transfers;
}

export interface RouteApp {
  readonly app: Hono<Env>;
  /** Serves the API on a `node:http` server. */
  readonly listener: RequestListener;
  /** Answers one request. Never throws. */
  readonly handle: (http: ApiRequest, writer: RouteResponseWriter) => void;
}

/** A request before its route is known. */
interface Arrival {
  readonly http: ApiRequest;
  readonly writer: RouteResponseWriter;
  readonly target: Checked<Target>;
  /** Decoded and canonical. If it can't be decoded, the path as it was sent. */
  readonly path: string;
}

interface Env {
  readonly Bindings: Arrival | Record<string, never>;
}

interface ServedRoute {
  readonly route: Route;
  readonly basePath: string;
  /** Whether the route also serves the paths below `basePath`. */
  readonly isTree: boolean;
  /** Whether the audit log has every request, not only the refused ones. */
  readonly isAudited: boolean;
}

/** Stands for the route in reports about requests without one. */
const UNKNOWN_ROUTE = { basePath: 'unknown', route: null, isAudited: false };
/** Every route accepts this parameter. */
const PRETTY = 'pretty';

/**
 * Builds the Hono app of a port from its routes. Hono only finds the route. `RouteServer` then does everything else in one
 * function: a chain of middleware would take 4 µs per request, a twentieth of a write.
 */
export function createRouteApp(options: RouteAppOptions): RouteApp {
  const server = new RouteServer(options);
  const app = new Hono<Env>({
    getPath: (request, options) => options?.env?.path ?? decodedPath(new URL(request.url).pathname),
  });
  const serve = (served: ServedRoute | null, env: Env['Bindings'] | undefined, request: Request) => {
    if (!isArrival(env))
      return answerWeb(request, (http, writer) => server.serve(served, arrive(http, writer)));
    server.serve(served, env);
    return ANSWERED;
  };
  for (const served of server.routes) {
    const { method, path } = served.route;
    app.on(method, path, (c) => serve(served, c.env, c.req.raw));
  }
  app.notFound((c) => serve(null, c.env, c.req.raw));
  const handle = (http: ApiRequest, writer: RouteResponseWriter): void => {
    void app.fetch(METHOD_REQUESTS.get(http.method) ?? OTHER_REQUEST, arrive(http, writer));
  };
  return { app, handle, listener: createNodeListener((exchange) => handle(exchange, exchange), operatorOf) };
}

/**
 * Stands in for the Web Request that Hono expects. Hono reads only its method, as the path comes from `Arrival`. A real
 * Request costs as much as a small write, and loading its code takes a tenth of a node's start.
 */
const methodRequest = (method: string) => ({ method }) as Request;
const OTHER_REQUEST = methodRequest('OPTIONS');
const METHOD_REQUESTS: ReadonlyMap<string, Request> = new Map(
  ['GET', 'HEAD', 'POST', 'PUT', 'DELETE'].map((method) => [method, methodRequest(method)]),
);
/** Returned to Hono, which expects a Response. The real answer goes through `RouteResponseWriter`. */
const ANSWERED = {} as Response;

function isArrival(env: Env['Bindings'] | undefined): env is Arrival {
  return env !== undefined && 'http' in env;
}

function arrive(http: ApiRequest, writer: RouteResponseWriter): Arrival {
  const target = splitTarget(http.target);
  const path = target.type === 'ok' ? target.value.path : http.target.replace(/[?].*$/s, '');
  return { http, writer, target, path };
}

function decodedPath(rawPath: string): string {
  const target = splitTarget(rawPath);
  return target.type === 'ok' ? target.value.path : rawPath;
}

/** Reports the request when the stream ends, so the time includes the transfer. */
async function sendStream(
  answer: StreamedAnswer,
  to: {
    readonly writer: RouteResponseWriter;
    readonly exchange: Exchange;
    readonly end: (status: number) => void;
    readonly findWithdrawal: FindWithdrawal;
  },
): Promise<void> {
  const { writer, exchange, end, findWithdrawal } = to;
  try {
    const guarded = streamWhileTrusted(answer, findWithdrawal, () => writer.abort());
    const sending = writer.stream(guarded, exchange.requestId).then(() => null);
    if ((await whileTrusted(sending, findWithdrawal)) !== null) writer.abort();
    end(200);
  } catch (error) {
    exchange.fail(error);
    end(STATUS_OF.internal);
  }
}

function discard(result: Result): void {
  if ('stream' in result) void result.stream.cancel();
}

function matches({ basePath, isTree }: ServedRoute, path: string): boolean {
  return isTree ? path.length > basePath.length && isAtOrBelow(path, basePath) : path === basePath;
}

/** Stands for the client of an open route, which is not identified. */
const ANYBODY: Identity = { name: null, scopes: {} };

/** Requests that need these scopes change or copy the whole cluster. Handlers decide about writes; see `Exchange`. */
const AUDITED: ReadonlySet<Scope> = new Set<Scope>(['backup', 'membership', 'admin']);
const REFUSALS: ReadonlySet<number> = new Set([STATUS_OF.unauthorized, STATUS_OF.forbidden]);

/** Checks requests, passes them to their routes, and sends the results. */
class RouteServer {
  readonly routes: readonly ServedRoute[];
  readonly #options: RouteAppOptions;
  readonly #bodies: BodyLimits;
  /** The query parameters of all routes. */
  readonly #parameters: ReadonlySet<string>;

  constructor(options: RouteAppOptions) {
    this.#options = options;
    this.#bodies = {
      maxBytes: options.limits.maxBodyBytes,
      maxLeaves: options.limits.maxLeaves,
      budget: options.transfers.received,
    };
    this.routes = [...options.routes, openApiRoute(options)].map((route) => {
      const basePath = basePathOf(route);
      const isAudited = route.need?.scopes.some((scope) => AUDITED.has(scope)) ?? false;
      return { route, basePath, isTree: basePath !== route.path, isAudited };
    });
    const names = options.routes.flatMap(({ query }) => query.names);
    this.#parameters = new Set(names.filter((name) => name !== PRETTY));
  }

  /** `served` is null if no route has this path and method. */
  serve(served: ServedRoute | null, arrival: Arrival): void {
    const { name, guard, observer, problems, transfers } = this.#options;
    const { http, writer, target, path } = arrival;
    const exchange = observer.begin(name, http.method);
    const others = served === null ? this.#routesAt(path) : [];
    const { basePath, route, isAudited } = served ?? others[0] ?? UNKNOWN_ROUTE;
    exchange.isAudited = isAudited;
    const isOpen = route?.need === null;
    let identity = ANYBODY;
    const query = target.type === 'ok' ? target.value.query : null;
    const form = { format: negotiate(http.header('accept')), pretty: isPretty(query) };
    const reported = query !== null && isWait(query) ? waitRoute(basePath) : basePath;
    const end = (status: number): void => {
      exchange.end(reported, status);
      if (!exchange.isAudited && (isOpen || !REFUSALS.has(status))) return;
      exchange.audit({ name: identity.name, address: http.peerAddress ?? null, path, status });
    };
    const findWithdrawal: FindWithdrawal = () => (isOpen ? null : withdrawalBetween(identity, guard(http)));
    let isAnswered = false;
    const finish = (result: Result): void => {
      isAnswered = true;
      if ('stream' in result) {
        void sendStream(result, { writer, exchange, end, findWithdrawal });
        return;
      }
      const render = (problem: Problem): Answer => problems.render(problem, { basePath, form });
      const made = 'reason' in result ? render(result) : result;
      const excess = transfers.admit(made, http);
      const answer = excess === null ? made : render(excess);
      end(answer.status);
      writer.answer(answer, exchange.requestId);
    };
    const fail = (error: unknown): void => {
      exchange.fail(error);
      // An answer that has begun can't be replaced by another one.
      if (isAnswered) writer.abort();
      else finish(INTERNAL_ERROR);
    };
    try {
      const sender = isOpen ? ANYBODY : guard(http);
      if ('reason' in sender) {
        finish(sender);
        return;
      }
      identity = sender;
      const result =
        served === null
          ? this.#refuse(others, target)
          : this.#answer(served, arrival, { identity, form, exchange, findWithdrawal });
      if (!(result instanceof Promise)) finish(result);
      // A write that has taken effect gets its answer, even if it revoked its own credential.
      else if (served?.route.method !== 'GET') result.then(finish).catch(fail);
      else whileTrusted(result, findWithdrawal, discard).then(finish).catch(fail);
    } catch (error) {
      fail(error);
    }
  }

  #answer(
    { route, basePath, isTree }: ServedRoute,
    { http, target }: Arrival,
    more: Pick<RoutedRequest, 'identity' | 'form' | 'exchange' | 'findWithdrawal'>,
  ): Result | Promise<Result> {
    const { limits } = this.#options;
    const lack = route.need === null ? null : findLack(more.identity, route.need);
    if (lack !== null) return lack;
    if (target.type === 'problem') return target.problem;
    const { path, query } = target.value;
    const below = path.slice(basePath.length) || ROOT;
    const problem =
      (isTree ? findPathProblem(below, limits) : null) ??
      this.#findEscape(http.target, basePath) ??
      (query === null ? null : this.#findUnsupported(route, basePath, query));
    return problem ?? route.answer({ http, path: below, search: query, ...more }, this.#bodies);
  }

  /** Answers a request without a route. `others` are the routes at its path, which have other methods. */
  #refuse(others: readonly ServedRoute[], target: Arrival['target']): Problem {
    if (target.type === 'problem') return target.problem;
    if (others.length === 0) return NOT_FOUND;
    const methods = others.map(({ route }) => route.method);
    return methodNotAllowed([...(methods.includes('GET') ? ['HEAD'] : []), ...methods].join(', '));
  }

  #routesAt(path: string): readonly ServedRoute[] {
    return this.routes.filter((served) => matches(served, path));
  }

  /**
   * Finds a path that begins at one route and leaves it through "..", such as `/health/%2e%2e/v1/data`. A proxy that allows
   * only `/health` would let it pass.
   */
  #findEscape(target: string, basePath: string): Problem | null {
    if (target.startsWith(basePath)) return null;
    const dots = /(?:\/|%2f)(?:\.|%2e){2}(?:[/?]|%2f|$)/i.exec(target);
    if (dots === null) return null;
    const path = decodedPath(target.slice(0, dots.index));
    const start = this.routes.find((served) => isAtOrBelow(path, served.basePath));
    if (start === undefined || start.basePath === basePath) return null;
    return badRequest(`the path leads out of ${start.basePath} through ".."; request ${basePath} directly`);
  }

  /**
   * Finds a parameter that this route does not have, but another one does. The client relies on it: a DELETE that ignored
   * `subs` would delete too much. Parameters that no route has are ignored.
   */
  #findUnsupported({ query: own, method, need }: Route, basePath: string, query: URLSearchParams) {
    if (need === null) return null;
    for (const name of query.keys()) {
      if (!this.#parameters.has(name) || own.names.includes(name)) continue;
      return badRequest(`${method} ${basePath} has no parameter "${name}"`);
    }
    return null;
  }
}
