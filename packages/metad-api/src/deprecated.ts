import { isUtf8 } from 'node:buffer';
import type { IncomingMessage, RequestListener, ServerResponse } from 'node:http';
import { version } from '@metad/kv-store';
import { z } from 'zod';
import type { Scope } from './core/credentials/credential.ts';
import type { Need } from './core/credentials/permission.ts';
import type { StreamedAnswer } from './core/http/answer.ts';
import {
  type ApiRequest,
  accountOfPeer,
  type BudgetAccountOf,
  type ResponseWriter,
} from './core/http/api-request.ts';
import { Budget, budgetAccountAt } from './core/http/budget.ts';
import { REQUEST_ID_HEADER, VERSION_HEADER } from './core/http/headers.ts';
import { continueOnRead, nodeBody as currentNodeBody, sendContinue } from './core/http/node-request.ts';
import { type Checked, ok, refuse, STATUS_OF } from './core/http/problem.ts';
import { type StatusChecked, type StatusProblem, withStatus } from './core/http/problem-status.ts';
import * as body from './core/http/read-body.ts';
import type { ManageApp } from './core/manage/manage-app.ts';
import { UP } from './core/manage/routes/node-routes.ts';
import type { BudgetAccounts } from './core/metadata/budget-accounts.ts';
import { createPortApp } from './core/middleware/port-app.ts';
import type { Content, PortApp, PortOptions, RequestVariables, Result } from './core/routing/context.ts';
import { declarationsOf } from './core/routing/endpoints.ts';
import { createGuard } from './core/routing/guard.ts';
import { spellingOf } from './core/routing/header-case.ts';
import { checkDocument, invalidParameter } from './core/routing/invalid.ts';
import { parseJson } from './core/routing/json-body.ts';
import { nodeListener, urlOf } from './core/routing/node-listener.ts';
import { respond } from './core/routing/respond.ts';
import { jsonBody, namesIn, needs, queryOf, response } from './core/routing/schemas.ts';
import { webBody as currentWebBody } from './core/routing/web-request-adapter.ts';

// Adapters that keep the deprecated exports of earlier releases working, on top of the current code. `index.ts` exports
// them, and `createMetadApps` adds the deprecated fields of `MetadApps`. New code must not use them.

/** @deprecated Use `Reason`. */
export type RefusalReason = 'noLeader' | 'overloaded' | 'tooLarge' | 'stateFull' | 'stopping';

/** @deprecated Use `createGuard`. */
export function createPortGuard(
  token: string | null,
  port: 'manage' | 'cluster',
): (request: Pick<ApiRequest, 'header'>) => StatusProblem | null {
  const tokens = token === null ? [] : [token];
  return (request) => {
    const header = (name: string) => request.header(name);
    // The caller can't list the node's host names. So without a token, only browsers are refused for an unknown `Host`.
    const isOwnName = () => token !== null || (header('origin') ?? header('sec-fetch-site')) === undefined;
    const sender = createGuard({ port, tokens: () => tokens, isOwnName })({ header, socket: null });
    return 'reason' in sender ? { ...sender, status: STATUS_OF[sender.reason] } : null;
  };
}

/** @deprecated Use `createGuard`. */
export function createTokenCheck(token: string): (authorization: string | undefined) => boolean {
  const guard = createPortGuard(token, 'manage');
  return (value) => guard({ header: (name) => (name === 'authorization' ? value : undefined) }) === null;
}

/** @deprecated Use `outgoing.end(content)`. */
export function endWith(outgoing: ServerResponse, content: string | Buffer): void {
  outgoing.end(content);
}

/** @deprecated Use `continueOnRead`. */
export const inviteOnRead = continueOnRead;

/** @deprecated Use `createPortApp`, which reads bodies itself. */
export const inviteBody = sendContinue;

/** @deprecated Use a `TextDecoder` with `fatal: true`. */
export class BodyText extends body.BodyText {
  override end(): StatusChecked<string> {
    return withStatus(super.end());
  }
}

/** @deprecated Use `ApiRequest['body']`. */
export interface BodySource {
  readonly announced: number;
  /** Whether the client waits for `100 Continue`. */
  readonly isHeldBack: boolean;
  /** Calls `take` with each chunk until it returns false. */
  read(take: (chunk: Uint8Array) => boolean): Promise<'read' | 'brokenOff'>;
}

/** @deprecated Use `createPortApp`, which reads bodies itself. */
export const nodeBody = (incoming: IncomingMessage): BodySource => oldBody(currentNodeBody(incoming));

function oldBody(source: ApiRequest['body']): BodySource {
  return {
    announced: source.announced,
    isHeldBack: source.awaitsContinue,
    read: (take) => new Promise((end) => source.read({ take, end })),
  };
}

/** @deprecated Use `createPortApp`, which reads bodies itself. */
export const webBody = (request: Request): BodySource => oldBody(currentWebBody(request));

/** @deprecated Use `createPortApp`, which reads bodies itself. */
export async function readBody(source: BodySource, maxBytes: number): Promise<StatusChecked<string>> {
  const request = { body: currentBody(source), claimant: budgetAccountAt(''), onDone: () => undefined };
  const budget = new Budget({
    things: 'bytes',
    limit: Number.MAX_SAFE_INTEGER,
    maxShare: Number.MAX_SAFE_INTEGER,
  });
  return withStatus(await body.readBody(request, { maxBytes, budget }));
}

function currentBody(source: BodySource): ApiRequest['body'] {
  return {
    announced: source.announced,
    awaitsContinue: source.isHeldBack,
    read(sink) {
      source
        .read((chunk) => sink.take(chunk))
        .then(
          (how) => sink.end(how),
          () => sink.end('brokenOff'),
        );
    },
  };
}

interface OldRequest extends Pick<ApiRequest, 'method' | 'target' | 'peerAddress' | 'header' | 'onGone'> {
  readonly body: BodySource;
}

/** @deprecated Use `manage.app.fetch`. */
type OldManageHandler = (request: OldRequest, writer: Pick<ResponseWriter, 'answer'>) => void;

interface CurrentMembers {
  readonly metadata: (request: ApiRequest, writer: ResponseWriter) => void;
  readonly manage: ManageApp;
  readonly claimants: BudgetAccounts;
}

/** The fields of `MetadApps` that have a deprecated form. */
export interface CompatibleMembers {
  /** Answers a request to the metadata API, independent of `node:http`. */
  readonly metadata: (request: ApiRequest | OldRequest, writer: ResponseWriter) => void;
  readonly manage: ManageApp & RouteApp & OldManageHandler;
  /** @deprecated Use `manage.listener`. */
  readonly manageListener: RequestListener;
}

/** Adds the deprecated forms, and the `routes` of `MetadDependencies`. */
export function compatibleMembers(current: CurrentMembers, routes: readonly Route[] = []): CompatibleMembers {
  const handle = addRoutes(current.manage.app, routes);
  const manage: OldManageHandler = (old, writer) => {
    const { request, answer, done } = currentExchange(old, writer, accountOfPeer);
    const stream = () =>
      Promise.reject(
        new Error('the deprecated manage() cannot stream a response; call manage.handle() instead'),
      );
    handle(request, { answer, stream, abort: done });
  };
  return {
    manage: Object.assign(manage, current.manage, { handle }),
    manageListener: current.manage.listener,
    metadata(given, writer) {
      if ('onDone' in given) return current.metadata(given, writer);
      const { request, answer } = currentExchange(given, writer, current.claimants.ofRequest);
      current.metadata(request, { answer, open: (fields, id) => writer.open(fields, id) });
    },
  };
}

/** Adapts a request of the old form. It gives its budgets back when it is answered, or when its client disconnects. */
function currentExchange(
  old: OldRequest,
  writer: Pick<ResponseWriter, 'answer'>,
  accountOf: BudgetAccountOf,
) {
  const { promise: ended, resolve: done } = Promise.withResolvers<void>();
  void ended.then(old.onGone(done));
  const request: ApiRequest = {
    method: old.method,
    target: old.target,
    peerAddress: old.peerAddress,
    socket: null,
    claimant: accountOf(old),
    body: currentBody(old.body),
    header: (name) => old.header(name),
    onGone: (listener) => old.onGone(listener),
    onDone: (listener) => void ended.then(listener),
  };
  const answer: ResponseWriter['answer'] = (content, id) => {
    done();
    writer.answer(content, id);
  };
  return { request, answer, done };
}

interface RoutedRequest extends Omit<RequestVariables, 'exchange' | 'findWithdrawal'> {
  readonly exchange: Pick<RequestVariables['exchange'], 'requestId' | 'startedAt' | 'isAudited'>;
  /** The body, if the middleware has read it. */
  readonly text?: string;
}

/** @deprecated Use `c.var` and `c.req.valid`. */
export interface RouteRequest<Query = unknown, Headers = unknown, Body = unknown> extends RoutedRequest {
  readonly query: Query;
  readonly headers: Headers;
  readonly body: Body;
}

/** @deprecated Use `createRoute` of @hono/zod-openapi. */
export interface Route {
  readonly method: 'GET' | 'POST' | 'PUT' | 'DELETE';
  readonly path: string;
  readonly tag: string;
  readonly summary: string;
  readonly scope: Scope | 'open';
  readonly orScope?: Scope;
  readonly checksPaths?: true;
  readonly body?: z.ZodType;
  readonly isBodyOptional?: boolean;
  readonly answers: Readonly<Record<number, { readonly description: string; readonly content?: Content }>>;
  readonly need: Need | null;
  readonly query: ReturnType<typeof parametersOf>;
  readonly headers: ReturnType<typeof parametersOf>;
  readonly answer: (request: RoutedRequest, bodies: body.BodyLimits) => Result | Promise<Result>;
}

function parametersOf(source: 'query' | 'header', shape: z.ZodObject = z.object({})) {
  const [names, schema] = [namesIn(shape), source === 'query' ? queryOf(shape) : shape];
  const read = (find: (name: string) => unknown): Checked<Record<string, unknown>> => {
    const given = Object.fromEntries(
      names.map((name) => [name, find(name)]).filter(([, value]) => value !== undefined),
    );
    const parsed = schema.safeParse(given);
    return parsed.success ? ok(parsed.data) : refuse(invalidParameter(parsed.error, given));
  };
  const oneOrAll = (values: string[] = []) => (values.length > 1 ? values : values[0]);
  return {
    source,
    names,
    shape,
    readHeaders: read,
    readQuery: (query: URLSearchParams | null) => read((name) => oneOrAll(query?.getAll(name))),
    get listed() {
      const [input, output] = (['input', 'output'] as const).map((io) =>
        z.toJSONSchema(shape, { io, unrepresentable: 'any' }),
      );
      return names.map((name) => ({
        name,
        isRequired: input?.required?.includes(name) ?? false,
        schema: Object(output?.properties?.[name]),
      }));
    },
  };
}

/** @deprecated Use `app.openapi(createRoute(…), handler)`. */
export function route<
  Query extends z.ZodObject,
  Headers extends z.ZodObject,
  Body extends z.ZodType = z.ZodUndefined,
>(
  declared: Omit<Route, 'body' | 'need' | 'query' | 'headers' | 'answer'> & {
    readonly query?: Query;
    readonly headers?: Headers;
    readonly body?: Body;
    readonly handle: (
      request: RouteRequest<z.output<Query>, z.output<Headers>, z.output<Body>>,
    ) => Result | Promise<Result>;
  },
): Route {
  const { handle, scope, orScope, checksPaths, body: schema, isBodyOptional = false } = declared;
  const [query, headers] = [parametersOf('query', declared.query), parametersOf('header', declared.headers)];
  const need =
    scope === 'open' ? null : { scopes: [scope].concat(orScope ?? []), path: checksPaths ? null : '/' };
  const answer: Route['answer'] = (request, bodies) => {
    const [given, fields] = [
      query.readQuery(request.search),
      headers.readHeaders((name) => request.http.header(name)),
    ];
    if (given.type === 'problem') return given.problem;
    if (fields.type === 'problem') return fields.problem;
    const call = (body?: unknown) =>
      handle({ ...request, query: given.value, headers: fields.value, body } as never);
    if (schema === undefined) return call();
    const reading = request.text === undefined ? body.readBody(request.http, bodies) : ok(request.text);
    return Promise.resolve(reading).then((text) => {
      if (text.type === 'problem') return text.problem;
      const json = parseJson(isBodyOptional && text.value.trim() === '' ? 'null' : text.value);
      const document = json.type === 'ok' ? checkDocument(json.value, schema) : json;
      return document.type === 'ok' ? call(document.value) : document.problem;
    });
  };
  return { ...declared, isBodyOptional, need, query, headers, answer };
}

/** @deprecated Declare a route with `security: []`. */
export function healthRoute(): Route {
  const [summary, answers] = ['Whether the process is running', { 200: { description: 'It is running' } }];
  return route({
    method: 'GET',
    path: '/health',
    tag: 'node',
    summary,
    scope: 'open',
    answers,
    handle: () => UP,
  });
}

interface RouteWriter extends Pick<ResponseWriter, 'answer'> {
  stream(answer: StreamedAnswer, requestId: string): Promise<void>;
  abort(): void;
}

/** @deprecated Use `PortApp`. */
export interface RouteApp {
  readonly app: PortApp;
  readonly listener: RequestListener;
  /** @deprecated Use `app.fetch`. */
  readonly handle: (http: ApiRequest, writer: RouteWriter) => void;
}

/** @deprecated Use `createPortApp` and `nodeListener`. */
export function createRouteApp(options: PortOptions & { readonly routes: readonly Route[] }): RouteApp {
  const app = createPortApp(options);
  return { app, listener: nodeListener(app), handle: addRoutes(app, options.routes) };
}

const streamed = new WeakSet<ApiRequest>();

function addRoutes(app: PortApp, routes: readonly Route[]): RouteApp['handle'] {
  for (const { method, path, tag, summary, need, answers, query, headers, body, ...rest } of routes) {
    const sent = body && { body: jsonBody(body, { required: !rest.isBodyOptional }) };
    const responses = Object.entries(answers).map(([key, one]) => [
      key,
      response(one.description, one.content),
    ]);
    app.openAPIRegistry.registerPath({
      ...{ method: method.toLowerCase() as Lowercase<typeof method>, path, tags: [tag], summary },
      ...(need === null ? { security: [] } : needs(need.scopes, { byPath: need.path === null })),
      request: { query: query.shape, headers: headers.shape, ...sent },
      responses: Object.fromEntries(responses),
    });
    app.on(method, path, async (c) => {
      const bodies = { maxBytes: c.var.port.limits.maxBodyBytes, budget: c.var.port.transfers.received };
      const result = await rest.answer({ ...c.var, ...(body && { text: await c.req.text() }) }, bodies);
      if ('stream' in result) streamed.add(c.var.http);
      return respond(c, result);
    });
  }
  return (http, writer) => void relay(app, http, writer).catch(() => writer.abort());
}

/** Passes an `ApiRequest` through the Hono app, and hands the response to `writer`. */
async function relay(app: PortApp, http: ApiRequest, writer: RouteWriter): Promise<void> {
  // An ApiRequest can't list its headers. A Request refuses some methods, and Hono drops the body for HEAD.
  const names = new Set(declarationsOf(app).flatMap(({ request }) => namesIn(request?.headers)));
  const sent = [...names].flatMap((name) => [http.header(name) ?? []].flat().map((value) => [name, value]));
  const method = http.method.replace(/^HEAD$/, 'GET').replace(/^(?:TRACE|CONNECT)$/, 'OPTIONS');
  const reply = await app.request(urlOf(http), { method, headers: Object.fromEntries(sent) }, { http });
  const all = Object.fromEntries([...reply.headers].map(([name, value]) => [spellingOf(name), value]));
  const { [REQUEST_ID_HEADER]: id = '', ...fields } = all;
  const {
    'Content-Type': contentType = '',
    'Content-Length': length,
    [VERSION_HEADER]: at,
    ...headers
  } = fields;
  if (streamed.has(http) && reply.ok && reply.body !== null)
    return writer.stream({ headers: fields, stream: reply.body }, id);
  const bytes = Buffer.from(await reply.arrayBuffer());
  const content = {
    contentType,
    body: isUtf8(bytes) ? bytes.toString() : [bytes],
    length: Number(length ?? bytes.length),
  };
  writer.answer({ ...content, status: reply.status, version: at ? version(Number(at)) : null, headers }, id);
}
