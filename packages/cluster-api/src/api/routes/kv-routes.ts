import { createRoute } from '@hono/zod-openapi';
import {
  type ContentCommand,
  encodeCommand,
  type StateDatabase,
  type Version,
  type WriteResult,
  writeOf,
} from '@metad/kv-store';
import {
  type Answer,
  addRoute,
  admitWrite,
  attemptWrite,
  authorOf,
  badRequest,
  type Checked,
  CONSISTENCY,
  CREDENTIAL_CHANGED,
  type Doubt,
  describePathExcess,
  FEW_VALUES,
  findLack,
  findPathExcess,
  jsonBody,
  NOT_SERVING,
  needs,
  ok,
  type PathLimits,
  type PortApp,
  type Problem,
  queryOf,
  type RequestVariables,
  refuse,
  respond,
  response,
  servingOf,
  tooLarge,
  unavailable,
  WRITE_HEADERS,
  warningHeaders,
} from '@metad/metad-api/internal';
import { assert, unreachable } from '@metad/raft-core';
import { z } from 'zod';
import type { NodeLimits } from '../../config/node-config.ts';
import type { CallRouter } from '../../node/calls/call-router.ts';
import { problemOf } from '../../node/calls/problem.ts';
import type { Node } from '../../node/consensus/node.ts';
import type { WriteTrace } from '../../node/metrics/write-trace.ts';
import { jsonAnswer, WRITE_PATH } from './openraft-json.ts';
import { ReadAll } from './read-all.ts';

export interface KvDeps {
  readonly node: Pick<Node, 'readBarrier' | 'state'>;
  readonly state: StateDatabase;
  readonly router: Pick<CallRouter, 'execute'>;
  readonly trace: Pick<WriteTrace, 'begin' | 'answered'>;
  readonly limits: NodeLimits;
}

/** The pattern is for the OpenAPI document. `parseKvKey` checks the key and explains what is wrong. */
const KV_KEY = z
  .string('expected a key as a JSON string')
  .meta({ pattern: '^/?(?!\\.{1,2}(?:/|$))[^/]+(?:/(?!\\.{1,2}(?:/|$))[^/]+)*$' });
const WRITE = z.union(
  [
    z.strictObject({ Put: z.strictObject({ key: KV_KEY, value: z.string() }) }),
    z.strictObject({ Del: z.strictObject({ key: KV_KEY }) }),
  ],
  'expected {"Put":{"key":"...","value":"..."}} or {"Del":{"key":"..."}}',
);

export const READ_QUERY = z.object({ consistency: CONSISTENCY.default('linearizable') });

/**
 * The KV API: all values of the tree as a flat list of keys.
 *
 * Not tied: no type of the typed client checks these schemas (see client-types.ts), because it has no methods for these
 * routes.
 */
export function kvRoutes(app: PortApp, deps: KvDeps): void {
  writeRoute(app, deps);
  readRoute(app, deps);
  readAllRoute(app, deps);
}

function writeRoute(app: PortApp, deps: KvDeps): void {
  const route = createRoute({
    method: 'post',
    path: WRITE_PATH,
    operationId: 'writeKey',
    tags: ['kv'],
    summary: 'Put or delete one key',
    ...needs(['write'], { byPath: true }),
    request: { headers: WRITE_HEADERS.pick({ 'idempotency-key': true }), body: jsonBody(WRITE) },
    'x-max-body-values': FEW_VALUES,
    responses: { 200: response('Done', { 'application/json': z.literal('OK') }) },
  });
  const passBarrier = () => findStaleness({ consistency: 'linearizable' }, deps.node);
  addRoute(app, route, async (c) => {
    const write = () => writeKey(deps, c.var, c.req.valid('json'), c.req.valid('header')['idempotency-key']);
    return respond(c, await attemptWrite(c.var, { needsNewestState: false, passBarrier }, write));
  });
}

function readRoute(app: PortApp, { limits, node, state }: KvDeps): void {
  const route = createRoute({
    method: 'post',
    path: '/read',
    operationId: 'readKey',
    tags: ['kv'],
    summary: 'Read one key. The value of a missing key is ""',
    ...needs(['read'], { byPath: true }),
    request: { query: queryOf(READ_QUERY), body: jsonBody(KV_KEY) },
    'x-max-body-values': FEW_VALUES,
    responses: { 200: response('The value', { 'application/json': z.object({ OK: z.string() }) }) },
  });
  addRoute(app, route, async (c) => {
    const { identity, findWithdrawal } = c.var;
    const query = c.req.valid('query');
    const body = c.req.valid('json');
    const path = parseKvKey(body, limits);
    if (path.type === 'problem') return respond(c, path.problem);
    const lack = findLack(identity, { scopes: ['read'], path: path.value });
    if (lack !== null) return respond(c, lack);
    const problem = (await findStaleness(query, node)) ?? findWithdrawal();
    if (problem !== null) return respond(c, problem);
    const answer = state.read((view) =>
      jsonAnswer({ OK: view.value('data', path.value) ?? '' }, { version: view.version() }),
    );
    return respond(c, answer);
  });
}

function readAllRoute(app: PortApp, { node, state }: KvDeps): void {
  const readAll = new ReadAll(state);
  const route = createRoute({
    method: 'get',
    path: '/read-all',
    operationId: 'readAll',
    tags: ['kv'],
    summary: 'Read a consistent snapshot of all keys and values',
    ...needs(['read']),
    request: { query: queryOf(READ_QUERY) },
    responses: { 200: response('Keys and values', { 'application/json': ALL_KEYS }) },
  });
  addRoute(app, route, async (c) => {
    const { http } = c.var;
    const query = c.req.valid('query');
    const problem = await findStaleness(query, node);
    if (problem !== null) return respond(c, problem);
    const headersAt = (version: number) => ({
      'Content-Type': 'application/json',
      'X-Metad-Version': String(version),
    });
    // As a stream, the response has no Content-Length, which is unknown.
    if (http.method === 'HEAD')
      return respond(c, {
        headers: headersAt(state.read((view) => view.version())),
        stream: new Blob([]).stream(),
      });
    const all = readAll.open();
    if (all === null)
      return respond(c, unavailable('too many clients are reading all keys: try again later'));
    return respond(c, { headers: headersAt(all.version), stream: all.body });
  });
}

const ALL_KEYS = z.object({ OK: z.array(z.object({ k: z.string(), v: z.string() })) });

const HIDDEN_WARNING = warningHeaders([
  'the value is stored but hidden from guests and from /v1/data, because there are keys below this key; delete those keys, or use another key',
]);

/** Checks a `POST /write`, encodes it as one command, and has the leader propose it. */
async function writeKey(
  deps: KvDeps,
  { http, identity, exchange }: RequestVariables,
  body: z.output<typeof WRITE>,
  idempotencyKey = '',
): Promise<Answer | Problem | Doubt> {
  const { limits, state } = deps;
  const path = parseKvKey('Put' in body ? body.Put.key : body.Del.key, limits);
  if (path.type === 'problem') return path.problem;
  const lack = findLack(identity, { scopes: ['write'], path: path.value });
  if (lack !== null) return lack;
  const operation = operationOf(body, path.value, limits);
  if (operation.type === 'problem') return operation.problem;
  const author = authorOf({ identity, http });
  const operations = [operation.value];
  const admitted =
    identity.name === null
      ? ok({ idempotencyKey })
      : state.read((view) => admitWrite(view, identity, { operations, idempotencyKey }));
  if (admitted.type === 'problem') return { doubt: admitted.problem };
  const write = writeOf(operations, { author, ...admitted.value });
  const command = encodeCommand(write);
  deps.trace.begin(command, { stage: 'http', since: exchange.startedAt });
  const outcome = await deps.router.execute({ type: 'propose', command });
  deps.trace.answered(command);
  if (outcome.type !== 'done') return problemOf(outcome);
  // The credential is the only condition of this write.
  if (write.credential && outcome.result.type === 'preconditionFailed') return CREDENTIAL_CHANGED;
  const isHidden = 'Put' in body && state.read((view) => view.isHidden('data', path.value));
  return writeAnswer(outcome.result, isHidden ? HIDDEN_WARNING : {});
}

function operationOf(
  write: z.infer<typeof WRITE>,
  path: string,
  limits: NodeLimits,
): Checked<ContentCommand> {
  if ('Del' in write) return ok({ type: 'deleteValue', tree: 'data', path });
  const { value } = write.Put;
  if (!value.isWellFormed()) return refuse(badRequest('the value is not well-formed Unicode'));
  if (Buffer.byteLength(value) > limits.maxValueBytes) {
    return refuse(tooLarge(`the value is longer than ${limits.maxValueBytes} bytes`));
  }
  return ok({ type: 'merge', tree: 'data', leaves: [[path, value]] });
}

/** Turns a key of the KV API into a path. `nodes/1/ip` and `/nodes/1/ip` mean the same path. */
export function parseKvKey(key: string, limits: PathLimits): Checked<string> {
  const path = key.startsWith('/') ? key : `/${key}`;
  if (path === '/') return refuse(badRequest('the key is empty'));
  if (!key.isWellFormed()) return refuse(badRequest('the key is not well-formed Unicode'));
  if (path.includes('//') || path.endsWith('/'))
    return refuse(badRequest('the key has an empty segment (a double or trailing slash)'));
  if (/\/\.{1,2}(?:\/|$)/.test(path))
    return refuse(badRequest('the key has a dot segment (. or ..), which is not allowed'));
  const excess = findPathExcess(path, limits);
  return excess === null
    ? ok(path)
    : refuse(badRequest(`invalid key: ${describePathExcess(excess, limits)}`));
}

function writeAnswer(result: WriteResult, headers: Readonly<Record<string, string>>): Answer | Problem {
  assert(
    result.type !== 'undoRefused' && !('conflict' in result),
    'the KV API has no undo, hosts, leases or strict writes',
  );
  switch (result.type) {
    case 'applied':
      return confirmation(result.version, result.isFinal ? { ...headers, 'X-Metad-Undo': 'none' } : headers);
    case 'repeated':
      return confirmation(result.version, { ...headers, 'Idempotency-Replayed': 'true' });
    case 'keyReused':
    case 'preconditionFailed':
      return {
        reason: result.type,
        message:
          result.type === 'keyReused'
            ? 'this Idempotency-Key was already used for a different request: nothing was written'
            : 'the precondition does not hold',
        headers: { 'X-Metad-Version': String(result.version) },
      };
    default:
      return unreachable(result);
  }
}

function confirmation(version: Version, headers: Readonly<Record<string, string>>): Answer {
  return jsonAnswer('OK', { version, headers });
}

/**
 * Waits until this node can serve a read with the requested consistency. Returns a problem when it can't, else null.
 */
export async function findStaleness(
  { consistency }: z.output<typeof READ_QUERY>,
  node: KvDeps['node'],
): Promise<Problem | null> {
  if (consistency === 'local') {
    const { reason } = servingOf(node.state);
    return reason === undefined ? null : unavailable(NOT_SERVING[reason]);
  }
  const barrier = await node.readBarrier();
  return barrier.type === 'ready' ? null : unavailable(barrier.message);
}
