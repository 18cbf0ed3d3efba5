import { classifyState, type MetadataState } from './answer.ts';
import { type CallOptions, call } from './call.ts';
import { type Claim, claimQuery } from './claim.ts';
import { Connection, type ConnectionOptions } from './connection.ts';
import { targetOf } from './exchange.ts';
import { type IdentityToken, type IdentityTokenOptions, IdentityTokens } from './identity-tokens.ts';
import { Session } from './session.ts';
import { type ClaimOptions, type WatchOptions, watch } from './watch.ts';

const DEFAULT_TIMEOUT_MS = 30_000;
/** Longer than a node waits to catch up with a version. */
const DEFAULT_ATTEMPT_TIMEOUT_MS = 8000;

export interface MetadClientOptions extends ConnectionOptions {
  /** Whether to get session tokens and send them with each request. Clusters can require this. Default false. */
  readonly sessionTokens?: boolean | undefined;
}

export interface ReadOptions extends CallOptions {
  /**
   * `local` (default): the state of the node that responds. It may miss recent writes, but needs no quorum. `linearizable`:
   * the response includes every write acknowledged before the call.
   */
  readonly consistency?: 'local' | 'linearizable' | undefined;
  /** Minimum version of the response, such as the version of a write. Default: the newest version seen so far. */
  readonly minVersion?: number | undefined;
  /**
   * Tells the node that this guest has applied an earlier version of the path, or has failed to. Rollouts with `applied`
   * use these reports.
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

  /** Throws a TypeError when an endpoint is not a URL. */
  constructor(options: MetadClientOptions) {
    this.#connection = new Connection(options, options.sessionTokens ? new Session() : null);
    this.#timeoutMs = options.timeoutMs ?? DEFAULT_TIMEOUT_MS;
    this.#attemptTimeoutMs = options.attemptTimeoutMs ?? DEFAULT_ATTEMPT_TIMEOUT_MS;
    this.#tokens = new IdentityTokens(this.#connection, this.#attemptTimeoutMs);
  }

  /** The newest version in any response so far. 0 before the first response. */
  get version(): number {
    return this.#connection.version;
  }

  /**
   * Reads the content of a path that this client may see. Rejects with a `MetadError`: `invalid`, `unavailable`, or
   * `forbidden`, as when a required session token is missing.
   */
  async get(path: string, options: ReadOptions = {}): Promise<MetadataState> {
    const { consistency, minVersion: asked = 0, claim, signal } = options;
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
      timeoutMs: options.timeoutMs ?? this.#timeoutMs,
      signal,
      classify: (answer) => classifyState(answer, minVersion),
    });
    this.#connection.noteVersion(state.version);
    return state;
  }

  /** Reads `/self`, the metadata mapped to this client's address, or a path below it. */
  self(path = '/', options: ReadOptions = {}): Promise<MetadataState> {
    return this.get(`/self/${path}`, options);
  }

  /**
   * Yields the current state of a path, then each new state, until the loop ends. `/self` can be watched too.
   *
   * - The watch survives failures of nodes. It throws only for a final refusal: `invalid` or `forbidden`.
   * - It never yields the same state twice in a row, and never an older one. The exception is a cluster that was
   *   bootstrapped again: the watch then yields the new cluster's state with its lower version.
   * - If states change faster than the loop takes them, it skips some, but never the last one.
   * - It ends without an error when the signal is aborted or the client is closed.
   */
  watch(
    path: string,
    options: WatchOptions & ClaimOptions = {},
  ): AsyncGenerator<MetadataState, void, undefined> {
    return watch(this.#connection, path, { attemptTimeoutMs: this.#attemptTimeoutMs, ...options });
  }

  /**
   * Returns an identity token: a JWT that proves this host's identity to an audience, such as Vault. Call it before
   * each use: the token is cached, and renewed after half of its lifetime. While no node can sign, the cached token is
   * returned until it expires. Rejects with a `MetadError`: `forbidden`, `invalid` or `unavailable`.
   */
  identityToken(audience: string, options: IdentityTokenOptions = {}): Promise<IdentityToken> {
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
