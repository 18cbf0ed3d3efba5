import { randomKey } from '#platform';
import {
  type AttemptResult,
  bootFileOf,
  classifyProblem,
  documentOf,
  done,
  isManagedValue,
  type MetadataState,
  refuseMetadataPort,
  tooOld,
  unusable,
  versionOf,
  warningDetailsOf,
} from './answer.ts';
import type { Knowledge } from './attempts.ts';
import { type CallOptions, type CallPlan, call } from './call.ts';
import {
  AMOUNT,
  checkOptions,
  checkWriteOptions,
  HEADER_VALUE,
  jsonOf,
  LEASE,
  refuseRestrictions,
} from './checks.ts';
import { CONNECTION_RULES, Connection, type ConnectionOptions } from './connection.ts';
import { type DownloadPlan, download } from './download.ts';
import { type NodeAnswer, type Outgoing, type Query, targetOf } from './exchange.ts';
import { type FollowEvent, type FollowOptions, follow } from './follow.ts';
import { type Guard, isString, shapeOf } from './guards.ts';
import { MetadError } from './metad-error.ts';
import type { Warned } from './problem-details.ts';
import { unsupported } from './releases.ts';
import { type WatchOptions, type WatchSettings, watch } from './watch.ts';

/** How long a node may take to copy a large state before it responds. */
const DOWNLOAD_TIMEOUT_MS = 30 * 60_000;
const DEFAULT_TIMEOUT_MS = 60_000;
/** Longer than a node waits for a leader and then for a majority. */
const DEFAULT_ATTEMPT_TIMEOUT_MS = 20_000;
/**
 * Longer than a node needs to catch up with a version. A watch leaves a dead node after this time plus the duration of
 * one long poll.
 */
const WATCH_ATTEMPT_TIMEOUT_MS = 8_000;

export interface ManageConnectionOptions extends ConnectionOptions {
  /** The token that authenticates the client: either a credential's token or the nodes' manage token. */
  readonly token?: string | undefined;
  /**
   * The author name that the history records for this client's writes: at most 128 printable characters. If the client
   * uses a credential, the credential's name is recorded instead.
   */
  readonly author?: string | undefined;
  /** @internal For metadctl: runs before each call that changes something. If it rejects, the call is not sent. */
  readonly beforeWrite?: (() => Promise<void>) | undefined;
  /** @internal For metadctl: the same before each attempt, with its node. It does not run with one endpoint. */
  readonly beforeWriteTo?: CallPlan<unknown>['guard'];
  /** @internal For metadctl: see `CallPlan`. It does not apply to a call with its own `timeoutMs`. */
  readonly onOverload?: CallPlan<unknown>['onOverload'];
  /** @internal For metadctl: a lease that every write requires. */
  readonly fence?:
    | {
        readonly id: string;
        /** Rejects if the lease has ended. It runs before a request that the cluster cannot fence. */
        readonly check: () => Promise<void>;
        /** Returns the error for a write that the fence has refused. */
        readonly refusal: () => Error;
      }
    | undefined;
}

export interface ManageReadOptions extends CallOptions {
  /**
   * With `linearizable` (the default), the response reflects every write that was acknowledged before the call. With
   * `local`, the node reads its own copy of the state, which may be missing recent writes.
   */
  readonly consistency?: 'local' | 'linearizable' | undefined;
}

/** A condition of a write. If it does not hold, the write fails with `preconditionFailed`. */
export type WriteCondition =
  /** The path has content, and none of it has changed after this version. */
  | { readonly version: number }
  /** The path has no content. */
  | 'absent'
  /** The path has content. */
  | 'present';

export interface WriteOptions extends CallOptions {
  /** The author name that the history records for this write. Default: the client's `author`. */
  readonly author?: string | undefined;
  /**
   * A key that makes retries safe: if a write is repeated with the same key within a day, the cluster applies it only
   * once. By default, each call gets a random key. Pass your own key, of 1 to 255 visible ASCII characters, if your
   * program may repeat the call after a restart.
   */
  readonly idempotencyKey?: string | undefined;
  /** Applies the write only if this lease is still held. Otherwise the write fails with `preconditionFailed`. */
  readonly ifLease?: { readonly id: string } | undefined;
  /** Like `ifLease`, and the values that the write sets are deleted when the lease ends. Only for writes of data. */
  readonly lease?: { readonly id: string } | undefined;
}

export interface WriteResult extends Warned {
  /** The version that the write created. */
  readonly version: number;
  /** Whether the write had already been applied by an earlier attempt. */
  readonly replayed: boolean;
  /** Set if the write can't be undone, because the removed content was too large to keep. */
  readonly isFinal?: true;
  /** Set if the write has changed nothing. `version` is then the current version, which another write has created. */
  readonly isUnchanged?: true;
  /** Set if the write was applied, but a part of it probably does not do what was meant. */
  readonly warnings?: readonly string[];
}

/** The result of a read. */
export interface ReadAnswer {
  readonly version: number;
  /** Null when the path has no content. */
  readonly document: unknown;
}

export interface WriteRequest {
  readonly method: 'PUT' | 'POST' | 'PATCH' | 'DELETE';
  readonly target: string;
  readonly body?: unknown;
  readonly headers?: Readonly<Record<string, string>>;
  readonly condition?: WriteCondition | undefined;
  /** Whether every condition specifies a version, including the conditions in the body. */
  readonly isVersioned?: boolean | undefined;
}

interface CallParts<T>
  extends Pick<
    CallPlan<T>,
    'isWrite' | 'classify' | 'refusesAll' | 'choosesNode' | 'knowledgeOf' | 'isUnrepeatable' | 'isIdempotent'
  > {
  readonly outgoing: Omit<Outgoing, 'timeLimitMs'>;
  readonly options: CallOptions;
  readonly attemptTimeoutMs?: number | undefined;
}

interface AskRequest extends Pick<CallPlan<unknown>, 'isUnrepeatable'> {
  readonly method: 'GET' | 'POST' | 'DELETE';
  readonly target: string;
  readonly body?: unknown;
  /** Default: true, unless the method is GET. */
  readonly isWrite?: boolean;
  /** Whether the request creates a version, whose author is the client's. */
  readonly hasAuthor?: boolean;
  /** Whether the route accepts an idempotency key. */
  readonly hasKey?: boolean;
  readonly headers?: Readonly<Record<string, string>>;
  /** Rates the document of a node. If it knows too little, the other nodes are queried. */
  readonly knowledgeOf?: (document: unknown) => Knowledge;
}

const JSON_HEADERS = { accept: 'application/json', 'content-type': 'application/json' };

/** Sends the calls of the manage API, repeats failed attempts and checks the responses. */
export class ManageCalls {
  readonly #connection: Connection;
  readonly #timeoutMs: number;
  readonly #attemptTimeoutMs: number;
  readonly #author: string | undefined;
  readonly #hooks: Pick<ManageConnectionOptions, 'beforeWrite' | 'beforeWriteTo' | 'onOverload' | 'fence'>;

  constructor(given: ManageConnectionOptions) {
    const { token, author, headers, ...options } = checkOptions(given, {
      ...CONNECTION_RULES,
      token: HEADER_VALUE,
    });
    refuseRestrictions(options);
    const authorization = token === undefined ? {} : { authorization: `Bearer ${token}` };
    this.#connection = new Connection(
      { ...options, headers: { ...headers, ...authorization } },
      null,
      'manage',
    );
    this.#timeoutMs = options.timeoutMs ?? DEFAULT_TIMEOUT_MS;
    this.#attemptTimeoutMs = options.attemptTimeoutMs ?? DEFAULT_ATTEMPT_TIMEOUT_MS;
    this.#author = author;
    this.#hooks = options;
  }

  get version(): number {
    return this.#connection.version;
  }

  /** How long a node may hold a request without the attempt timing out. */
  get maxHoldMs(): number {
    return Math.min(this.#attemptTimeoutMs, this.#timeoutMs, DEFAULT_ATTEMPT_TIMEOUT_MS) / 2;
  }

  get closed(): AbortSignal {
    return this.#connection.closed;
  }

  /** The response is at least as new as every earlier response, except when `isPast` reads an earlier version. */
  async read(
    target: string,
    given: CallOptions & {
      readonly isPast?: boolean;
      readonly isBinary?: boolean;
      readonly attemptTimeoutMs?: number;
    },
  ): Promise<ReadAnswer> {
    const { isPast = false, isBinary = false, attemptTimeoutMs, ...options } = checkOptions(given);
    const known = this.version;
    const minVersion = isPast ? 0 : known;
    const seen = known === 0 ? {} : { 'x-metad-version': String(known) };
    const answer = await this.#call({
      outgoing: { method: 'GET', target, headers: { accept: 'application/json', ...seen } },
      isWrite: false,
      options,
      attemptTimeoutMs,
      classify: (answer) => classifyRead(answer, minVersion, isBinary),
    });
    this.#connection.noteVersion(answer.version);
    return answer;
  }

  /** Reads a path of a route, with the consistency that the options specify. */
  async get(route: string, path: string, query: Query, given: ManageReadOptions): Promise<ReadAnswer> {
    const { consistency, ...options } = checkOptions(given);
    return this.read(targetOf(route, path, { ...query, consistency }), options);
  }

  write(request: WriteRequest, options: WriteOptions): Promise<WriteResult> {
    return this.#write(request, options, classifyWrite);
  }

  /** Like `write`, for a route that accepts a condition. */
  async writeIf(
    request: Omit<WriteRequest, 'condition'>,
    given: WriteOptions & { readonly onlyIf?: WriteCondition | undefined },
  ): Promise<WriteResult> {
    const { onlyIf, ...options } = checkOptions(given);
    return this.write({ ...request, condition: onlyIf }, options);
  }

  /** Like `write`, for a route that responds with a JSON document, such as the record that it has created. */
  make(request: WriteRequest, options: WriteOptions): Promise<WriteResult & { readonly document: unknown }> {
    return this.#write(request, options, classifyWriteWithDocument);
  }

  async #write<T extends WriteResult>(
    request: WriteRequest,
    given: WriteOptions,
    classify: (answer: NodeAnswer) => AttemptResult<T>,
  ): Promise<T> {
    const { method, target, body, condition, isVersioned = typeof condition === 'object' } = request;
    const { fence } = this.#hooks;
    const { ifLease = fence, lease, ...others } = checkOptions(given, { ifLease: LEASE, lease: LEASE });
    const { author = this.#author, idempotencyKey = randomKey(), ...options } = checkWriteOptions(others);
    const headers = {
      accept: 'application/json',
      'idempotency-key': idempotencyKey,
      ...request.headers,
      ...(author === undefined ? {} : { 'x-metad-author': headerText(author) }),
      ...(body === undefined ? {} : { 'content-type': 'application/json' }),
      ...conditionHeader(condition),
      ...(ifLease && { 'x-metad-if-lease': ifLease.id }),
      ...(lease && { 'x-metad-lease': lease.id }),
    };
    const text = 'body' in request ? jsonOf(body) : undefined;
    const result = await this.#call({
      outgoing: { method, target, headers, body: text },
      isWrite: true,
      options,
      classify,
      // Once "unchanged since version N" is false, it stays false. "absent" and "present" may become true again, and then
      // a slow node may still apply an earlier attempt. A lost lease stays lost.
      refusesAll: ({ kind, details }) =>
        (isVersioned && kind === 'preconditionFailed') || details?.remedy === 'acquireLease',
    }).catch(async (error: unknown) => {
      if (fence === undefined || Object(error).details?.remedy !== 'acquireLease') throw error;
      if (!target.startsWith('/v1/leases/')) throw fence.refusal();
      // The lease that has ended may be the one that this request is about.
      await fence.check();
      throw error;
    });
    this.#connection.noteVersion(result.version);
    return result;
  }

  /** Sends a write to the route of its preview. A failed attempt has no effect, so it is repeated like a read. */
  async preview(
    { method, target, body, condition }: WriteRequest,
    options: CallOptions,
  ): Promise<ReadAnswer> {
    const headers = {
      ...(body === undefined ? { accept: 'application/json' } : JSON_HEADERS),
      ...conditionHeader(condition),
    };
    return await this.#call({
      outgoing: { method, target, headers, body: body === undefined ? undefined : jsonOf(body) },
      isWrite: false,
      options,
      classify: (answer) =>
        answer.status === 200 ? classifyRead(answer, 0, false) : classifyProblem(answer),
    });
  }

  /**
   * Sends a request whose response is JSON without a version of the state, such as a request to `/v1/cluster`. It first
   * looks for a current node, for two reasons. A stale node would serve a read from its outdated view. And a change must not
   * be sent to a hung node, which could apply it on waking up.
   */
  async ask(
    request: AskRequest,
    given: CallOptions & { readonly attemptTimeoutMs?: number },
  ): Promise<unknown> {
    const { method, target, body, isWrite = method !== 'GET', hasAuthor, hasKey, knowledgeOf } = request;
    const { attemptTimeoutMs, ...options } = checkOptions(isWrite ? checkWriteOptions(given) : given, {
      attemptTimeoutMs: AMOUNT,
    });
    if (isWrite) await this.#hooks.fence?.check();
    const author =
      hasAuthor && this.#author !== undefined ? { 'x-metad-author': headerText(this.#author) } : {};
    const headers = {
      ...JSON_HEADERS,
      ...request.headers,
      ...author,
      ...(hasKey && { 'idempotency-key': randomKey() }),
    };
    const outgoing = { method, target, headers, body: body === undefined ? undefined : jsonOf(body) };
    return this.#call({
      outgoing,
      isWrite,
      options,
      classify: classifyDocument,
      attemptTimeoutMs,
      isUnrepeatable: request.isUnrepeatable,
      choosesNode: true,
      isIdempotent: !isWrite,
      knowledgeOf: knowledgeOf && ((answer) => knowledgeOf(documentOf(answer))),
    });
  }

  /** Reads a plain text without a version of the state, such as the node's metrics. */
  async text(target: string, options: CallOptions): Promise<string> {
    return this.#call({
      outgoing: { method: 'GET', target, headers: { accept: 'application/json' } },
      isWrite: false,
      options: checkOptions(options),
      classify: (answer) => (answer.status === 200 ? done(answer.text) : classifyProblem(answer)),
    });
  }

  watch(
    tree: string,
    path: string,
    options: WatchOptions,
    fixed: Pick<WatchSettings, 'network' | 'waitSeconds'>,
  ): AsyncGenerator<MetadataState, void, undefined> {
    return watch(this.#connection, path, options, {
      ...fixed,
      tree,
      attemptTimeoutMs: WATCH_ATTEMPT_TIMEOUT_MS,
    });
  }

  follow(path: string, options: FollowOptions): AsyncGenerator<FollowEvent, void, undefined> {
    return follow(this.#connection, path, options);
  }

  download<T>(
    target: string,
    { timeoutMs: timeLimitMs = DOWNLOAD_TIMEOUT_MS, signal }: CallOptions,
    plan: Omit<DownloadPlan<T>, 'outgoing' | 'signal'>,
  ): Promise<T> {
    const outgoing = { method: 'GET', target, headers: JSON_HEADERS, timeLimitMs, isDownload: true };
    return download(this.#connection, { ...plan, outgoing, signal });
  }

  close(): void {
    this.#connection.close();
  }

  async #call<T>({
    outgoing,
    options,
    attemptTimeoutMs = this.#attemptTimeoutMs,
    ...plan
  }: CallParts<T>): Promise<T> {
    const { beforeWrite, beforeWriteTo, onOverload } = this.#hooks;
    if (plan.isWrite && beforeWrite) await beforeWrite();
    const isGuarded = plan.isWrite && (plan.choosesNode || beforeWriteTo !== undefined);
    const guard = async (endpoint: URL) => beforeWriteTo?.(endpoint);
    return call(this.#connection, {
      ...plan,
      classify: (answer) => refuseMetadataPort(answer) ?? plan.classify(answer),
      ...(isGuarded ? { choosesNode: true, guard } : {}),
      outgoing: { ...outgoing, timeLimitMs: attemptTimeoutMs },
      timeoutMs: options.timeoutMs ?? this.#timeoutMs,
      onOverload: options.timeoutMs === undefined ? onOverload : undefined,
      signal: options.signal,
    });
  }
}

/** Encodes a text for a header, in which each character stands for one byte of its UTF-8. */
function headerText(text: string): string {
  return Array.from(new TextEncoder().encode(text), (byte) => String.fromCharCode(byte)).join('');
}

function conditionHeader(condition: WriteCondition | undefined): Record<string, string> {
  if (condition === undefined) return {};
  if (condition === 'absent') return { 'if-none-match': '*' };
  return { 'if-match': condition === 'present' ? '*' : `"${condition.version}"` };
}

function classifyRead(answer: NodeAnswer, minVersion: number, isBinary: boolean): AttemptResult<ReadAnswer> {
  const version = versionOf(answer);
  const { status } = answer;
  if ((status !== 200 && status !== 404) || (status === 404 && version === null))
    return classifyProblem(answer);
  if (version === null)
    return unusable('responded without an X-Metad-Version header, so it may not be a metad node');
  if (version < minVersion) return tooOld(version, minVersion);
  if (status === 404) return done({ version, document: null });
  const document = isBinary ? answer.bytes : (bootFileOf(answer) ?? documentOf(answer));
  return document === undefined ? unusable('sent a body that is not JSON') : done({ version, document });
}

function classifyWrite(answer: NodeAnswer): AttemptResult<WriteResult> {
  if (answer.status !== 200) return classifyProblem(answer);
  const version = versionOf(answer);
  if (version === null)
    return unusable('responded without an X-Metad-Version header, so it may not be a metad node');
  const isFinal = answer.headers['x-metad-undo'] === 'none';
  const warnings = listIn(answer, 'x-metad-warning').filter(isString);
  return done({
    version,
    replayed: answer.headers['idempotency-replayed'] === 'true',
    ...(isFinal ? { isFinal } : {}),
    ...(answer.headers['x-metad-changed'] === 'false' && { isUnchanged: true }),
    ...(warnings.length > 0 ? { warnings } : {}),
    ...warningDetailsOf(warnings, listIn(answer, 'x-metad-warning-details')),
  });
}

/** Reads a header that holds a JSON list. A damaged header gives an empty list and no failure, because the write was applied. */
function listIn({ headers }: NodeAnswer, header: string): readonly unknown[] {
  const list = documentOf({ text: String(headers[header] ?? '[]') });
  return Array.isArray(list) ? list : [];
}

function classifyWriteWithDocument(
  answer: NodeAnswer,
): AttemptResult<WriteResult & { readonly document: unknown }> {
  const [write, body] = [classifyWrite(answer), classifyDocument(answer)];
  if (write.type !== 'done') return write;
  return body.type === 'done' ? done({ ...write.value, document: body.value }) : body;
}

function classifyDocument(answer: NodeAnswer): AttemptResult<unknown> {
  if (answer.status !== 200) return classifyProblem(answer);
  const document = documentOf(answer);
  return document === undefined ? unusable('sent a body that is not JSON') : done(document);
}

/** Turns the response to a read into the state of a path. */
export function expectState({ version, document }: ReadAnswer): MetadataState {
  if (document === null) return { found: false, version };
  return { found: true, value: expectDocument(document, isManagedValue, 'a tree of strings'), version };
}

/**
 * Throws when the document does not have the expected shape. Another attempt would get the same document. A null document
 * stands for status 404, which here means that the node does not have the route.
 */
export function expectDocument<T>(document: unknown, isExpected: Guard<T>, expected: string): T {
  if (isExpected(document)) return document;
  if (document === null) throw unsupported(`requests for ${expected}`);
  throw new MetadError('unavailable', `unexpected response: the body is not ${expected}`);
}

/** Like `expectDocument`, for the routes of `/v1/cluster`, which wrap their result in `Ok`. */
export function expectOk<T>(document: unknown, isExpected: Guard<T>, expected: string): T {
  return expectDocument(document, shapeOf<{ Ok: T }>({ Ok: isExpected }), expected).Ok;
}
