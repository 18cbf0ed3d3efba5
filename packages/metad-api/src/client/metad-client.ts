import { classifyState, type MetadataState } from './answer.ts';
import { type CallOptions, call } from './call.ts';
import { check, checkOptions, FLAG, SCALAR, VERSION } from './checks.ts';
import { CLAIM, type Claim, claimQuery } from './claim.ts';
import { CONNECTION_RULES, Connection, type ConnectionOptions } from './connection.ts';
import { targetOf } from './exchange.ts';
import { Session } from './session.ts';
import { type IdentityToken, type IdentityTokenOptions, IdentityTokens } from './vm/identity-tokens.ts';
import { type ClaimOptions, type WatchOptions, watch } from './watch.ts';

const DEFAULT_TIMEOUT_MS = 30_000;
/** Longer than a node waits to catch up with a version. */
const DEFAULT_ATTEMPT_TIMEOUT_MS = 8000;

export interface MetadClientOptions extends ConnectionOptions {
  /**
   * If true, the client obtains a session token (as in EC2's IMDSv2) and sends it with each request. Enable this option
   * if the cluster requires session tokens. Default false.
   */
  readonly sessionTokens?: boolean | undefined;
}

export interface ReadOptions extends CallOptions {
  /**
   * With `local` (the default), the node reads its own copy of the state, which needs no quorum but may be missing
   * recent writes. With `linearizable`, the response reflects every write that was acknowledged before the call.
   */
  readonly consistency?: 'local' | 'linearizable' | undefined;
  /**
   * Requires data that is at least as new as this version. For example, pass the version that a write returned to be
   * sure that you read that write. Default: the highest version that this client has received.
   */
  readonly minVersion?: number | undefined;
  /**
   * Reports whether this guest has applied the data from its previous read of the path. Pass `{ applied: VERSION }` or
   * `{ failed: VERSION, step }`. Operators see the result in `metadctl rollout --applied`.
   */
  readonly claim?: Claim | undefined;
}

/**
 * Reads and watches the metadata API of a cluster. Every response is at least as new as the one before, whichever node sent
 * it. When the cluster is replaced by a newly bootstrapped one, versions start again. Only a watch notices that. Without a
 * watch, `get` then fails with `unavailable`, because no node has the version that it has seen.
 */
export class MetadClient {
  readonly #connection: Connection;
  readonly #timeoutMs: number;
  readonly #attemptTimeoutMs: number;
  readonly #tokens: IdentityTokens;

  /** Throws a TypeError when an endpoint is not a URL, and a `MetadError` when another option is invalid. */
  constructor(given: MetadClientOptions) {
    const options = checkOptions(given, { ...CONNECTION_RULES, sessionTokens: FLAG });
    this.#connection = new Connection(options, options.sessionTokens ? new Session() : null);
    this.#timeoutMs = options.timeoutMs ?? DEFAULT_TIMEOUT_MS;
    this.#attemptTimeoutMs = options.attemptTimeoutMs ?? DEFAULT_ATTEMPT_TIMEOUT_MS;
    this.#tokens = new IdentityTokens(this.#connection, this.#attemptTimeoutMs);
  }

  /**
   * The highest version that this client has received, or 0 before the first response. A version is a cluster-wide
   * counter, like a revision in etcd.
   */
  get version(): number {
    return this.#connection.version;
  }

  /**
   * Reads the data at a path, as far as this client is allowed to see it. On failure, rejects with a `MetadError` of
   * the kind `invalid`, `unavailable` or `forbidden`. For example, the kind is `forbidden` if a required session token
   * is missing.
   */
  async get(path: string, options: ReadOptions = {}): Promise<MetadataState> {
    const {
      consistency,
      minVersion: asked = 0,
      claim,
      signal,
      timeoutMs,
    } = checkOptions(options, { minVersion: VERSION, claim: CLAIM });
    const target = targetOf('', path, { consistency, ...(claim && claimQuery(claim)) });
    const minVersion = Math.max(this.version, asked);
    const state = await call(this.#connection, {
      outgoing: {
        method: 'GET',
        target,
        headers: headersFor(minVersion),
        timeLimitMs: this.#attemptTimeoutMs,
      },
      isWrite: false,
      timeoutMs: timeoutMs ?? this.#timeoutMs,
      signal,
      classify: (answer) => classifyState(answer, minVersion),
    });
    this.#connection.noteVersion(state.version);
    return state;
  }

  /** Reads `/self`, the metadata mapped to this client's address, or a path below it. */
  async self(path = '/', options: ReadOptions = {}): Promise<MetadataState> {
    return this.get(`/self/${check('the path', path, SCALAR)}`, options);
  }

  /**
   * Yields the current content of a path, and then the new content whenever it changes, until you exit the loop. You
   * can also watch `/self`.
   *
   * - The watch survives failures of nodes. It throws only for an error that no retry can fix: `invalid` or `forbidden`.
   * - It never yields the same state twice in a row, and never an older one. The exception is a cluster that was
   *   bootstrapped again: the watch then yields the new cluster's state with its lower version.
   * - If states change faster than the loop takes them, it skips some, but never the last one.
   * - It downloads only what has changed, but always yields the whole content. `changedPaths` compares two values.
   * - It ends without an error when the signal is aborted or the client is closed.
   */
  watch(
    path: string,
    options: WatchOptions & ClaimOptions = {},
  ): AsyncGenerator<MetadataState, void, undefined> {
    return watch(this.#connection, path, options, { attemptTimeoutMs: this.#attemptTimeoutMs });
  }

  /**
   * Returns an identity token: a JWT with which this machine proves its identity to a service (the audience), such as
   * Vault. Call this method each time that you need the token, because the client caches the token and renews it after
   * half of its lifetime. If no node can sign a new token, the cached token is returned until it expires. On failure,
   * rejects with a `MetadError` of the kind `forbidden`, `invalid` or `unavailable`.
   */
  async identityToken(audience: string, given: IdentityTokenOptions = {}): Promise<IdentityToken> {
    const options = checkOptions(given);
    return this.#tokens.get(audience, { ...options, timeoutMs: options.timeoutMs ?? this.#timeoutMs });
  }

  /** Aborts every call and watch, and closes every connection. */
  close(): void {
    this.#connection.close();
  }
}

/** The version header makes a node that is behind catch up before it responds. */
function headersFor(minVersion: number): Record<string, string> {
  const accept = { accept: 'application/json' };
  return minVersion === 0 ? accept : { ...accept, 'x-metad-version': String(minVersion) };
}
