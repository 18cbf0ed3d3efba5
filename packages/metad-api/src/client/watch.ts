import {
  type AttemptResult,
  classifyState,
  done,
  isManagedValue,
  isMetadataValue,
  isStale,
  type MetadataState,
  type MetadataValue,
  refuseMetadataPort,
  unanswered,
  unusable,
  versionOf,
} from './answer.ts';
import { Attempts, READ_PATIENCE_MS } from './attempts.ts';
import { AMOUNT, check, checkOptions, FUNCTION, VERSION } from './checks.ts';
import { CLAIM, type Claim, claimedVersion, claimQuery } from './claim.ts';
import { type Attempt, type Connection, isIdleClose } from './connection.ts';
import { preferCurrent } from './current-node.ts';
import { type Outgoing, type Query, targetOf } from './exchange.ts';
import { pause, type RingNode } from './node-ring.ts';
import { type Copy, changedPaths, classifyPatched, type Patched } from './patches.ts';
import { Spare, type SpareVerdict } from './spare.ts';

export interface WatchOptions {
  /** Cancels the watch and its open request immediately. */
  readonly signal?: AbortSignal | undefined;
  /**
   * To resume an earlier watch, pass the version that it last yielded. The new watch then yields only newer content. If
   * the nodes no longer know what has changed since that version, the watch yields the current content, even if the
   * content is unchanged.
   */
  readonly since?: number | undefined;
  /** The consistency of the first read, if `since` is not set. Default `local`, so that a machine can start without a quorum. */
  readonly consistency?: 'local' | 'linearizable' | undefined;
  /**
   * How many seconds a node keeps a long poll open if nothing changes: at most 600, default 30. If polling a second
   * node is disabled (see `spareAfterMs`), this value also determines how long the watch takes to notice a hung node.
   */
  readonly waitSeconds?: number | undefined;
  /**
   * After a change, the node delays its response by a random time of up to this many seconds, so that the watchers do
   * not all react at once.
   */
  readonly jitterSeconds?: number | undefined;
  /**
   * If a long poll has waited this many milliseconds (default 700), the watch sends the same poll to a second node, in
   * case the first node hangs. If only the second node reports a change, the watch switches to that node. Pass
   * `Infinity` to disable the second poll and save a connection. `jitterSeconds` also disables the second poll, because
   * responses are then delayed on purpose.
   */
  readonly spareAfterMs?: number | undefined;
  /**
   * Called for each failure that the watch recovers from, for example so that you can log it. Also called when the node
   * in use is unresponsive or stale (may be missing recent writes).
   */
  readonly onFailure?: ((failure: WatchFailure) => void) | undefined;
}

export interface ClaimOptions {
  /**
   * A function with which a guest reports whether it has applied the data that the watch last yielded. The watch calls
   * the function before each long poll. Return `{ applied: VERSION }` or `{ failed: VERSION, step }`; operators see the
   * result in `metadctl rollout --applied`. The watch sends the report only if `VERSION` is the version that it last
   * yielded, because any other version could belong to a previous cluster.
   */
  readonly claim?: (() => Claim | undefined) | undefined;
}

export interface WatchFailure {
  readonly endpoint: string;
  /** The IP address of the node, if the name in `endpoint` has several. */
  readonly address?: string;
  readonly reason: string;
  /** Time until the next attempt. */
  readonly retryMs: number;
}

export function placeOf({ url, address }: RingNode): Pick<WatchFailure, 'endpoint' | 'address'> {
  return { endpoint: url.href, ...(address !== undefined && { address }) };
}

const DEFAULT_WAIT_SECONDS = 30;
/** Shorter than the time to replace a hung leader, so the spare is in place for the first write of the next one. */
const DEFAULT_SPARE_AFTER_MS = 700;
/** A node that responds sooner than this without a change does not hold requests. The watch then pauses between requests. */
const SHORT_HOLD_MS = 500;

const RULES = {
  since: VERSION,
  waitSeconds: AMOUNT,
  jitterSeconds: AMOUNT,
  spareAfterMs: AMOUNT,
  onFailure: FUNCTION,
  claim: FUNCTION,
};

export interface WatchSettings extends WatchOptions, ClaimOptions {
  readonly attemptTimeoutMs: number;
  /** The path of a tree on the manage port. Absent: the metadata port. */
  readonly tree?: string;
  readonly network?: string | undefined;
}

/** See `MetadClient.watch`. */
export async function* watch(
  connection: Connection,
  path: string,
  given: WatchOptions & ClaimOptions,
  fixed: WatchSettings,
): AsyncGenerator<MetadataState, void, undefined> {
  const options = { ...checkOptions(given, RULES), ...fixed };
  const watcher = new Watcher(connection, path, options);
  try {
    for (;;) yield await watcher.next();
  } catch (error) {
    const ending = connection
      .signals(options.signal)
      .some((signal) => signal.aborted && error === signal.reason);
    if (!ending) throw error;
  }
}

/** The path has the same content as at the version that the request specified. */
interface Unchanged {
  readonly unchanged: true;
  readonly version: number;
}

/** What a response shows. */
interface Seen extends Omit<Patched, 'state'> {
  readonly state: MetadataState | Unchanged;
}

/**
 * The reason to suspect that a new cluster has replaced the old one, so that versions count from the start again. `lost`: a
 * connection broke, and a new cluster may have reached the same version since. `behind`: a node does not have a version
 * that the client has seen.
 */
type Doubt = 'lost' | 'behind';

/** The state of one watch: sends long polls, fails over between nodes, and drops responses that repeat the last state. */
class Watcher {
  readonly #connection: Connection;
  readonly #path: string;
  readonly #options: WatchSettings;
  readonly #spare: Spare;
  readonly #hopeless = new Set<RingNode>();
  /** The client knows the state up to this version. Null before the first response. */
  #version: number | null;
  /** The last content, to compare with the next one. Null: no content. Undefined: unknown. */
  #value: MetadataValue | null | undefined;
  /** Set while the node can send patches instead of the whole content. */
  #copy: Copy | null = null;
  /** The version of the last state that the caller got. The content is the same up to `#version`. */
  #yieldedVersion: number | null;
  #doubt: Doubt | null = null;
  #lastNode: RingNode | null = null;
  /** Whether the last response came from a stale node. */
  #wasLastAnswerStale = false;
  #failures = 0;
  /** Number of quick responses in a row without a change. */
  #quickAnswers = 0;

  constructor(connection: Connection, path: string, options: WatchSettings) {
    this.#connection = connection;
    this.#path = path;
    this.#options = options;
    this.#spare = new Spare(connection);
    this.#version = options.since ?? null;
    this.#yieldedVersion = this.#version;
  }

  /** Waits for a state that differs from the last one. Rejects with the reason of an aborted signal. */
  async next(): Promise<MetadataState> {
    // The spare is sent `spareAfterMs` after this time. A long poll that times out does not reset it, because a node that
    // is cut off from the leader also responds with time-outs.
    let quietSinceMs = performance.now();
    for (;;) {
      await this.#connection.resolveNames();
      // The name may now lead to another cluster.
      if (this.#lastNode !== null && !this.#connection.has(this.#lastNode)) this.#doubt ??= 'lost';
      const askedMs = performance.now();
      const newest = this.#connection.version;
      const minVersion = Math.max(newest, this.#version ?? 0);
      const isLongPoll = this.#isLongPoll;
      const { attempt, outcome } = await this.#ask(minVersion, askedMs - quietSinceMs);
      this.#lastNode = attempt.node;
      const wasHeld = performance.now() - askedMs >= SHORT_HOLD_MS;
      if (wasHeld) this.#quickAnswers = 0;
      if (outcome.type === 'refused') throw outcome.error;
      if (outcome.type === 'failed') {
        if (outcome.isPermanent) this.#connection.giveUp(attempt.node, outcome.reason, this.#hopeless);
        this.#doubt = isBehind(attempt, minVersion) ? 'behind' : 'lost';
        // The node may have failed because its data were damaged, so the next request fetches the whole content.
        this.#copy = null;
        await this.#recover(attempt, outcome.reason);
        quietSinceMs = performance.now();
        continue;
      }
      this.#failures = 0;
      this.#hopeless.clear();
      this.#doubt = null;
      const seen = outcome.value;
      if (seen.state.version < minVersion) this.#beginAnew(newest, seen.state.version);
      const changed = this.#note(seen);
      if (changed !== null) {
        this.#quickAnswers = 0;
        this.#yieldedVersion = changed.version;
        // The manage port's values are not frozen, so that a program can edit them and write them back.
        return this.#options.tree === undefined ? changed : structuredClone(changed);
      }
      if (wasHeld) continue;
      this.#quickAnswers += 1;
      // The read after a failover is always quick. A pause after it would delay the next change.
      if (isLongPoll || this.#quickAnswers > 1)
        await this.#pause(this.#connection.pauseMs(this.#quickAnswers));
    }
  }

  /**
   * Whether the next request is a long poll. While a new cluster is suspected, it is a plain read: a long poll would not notice
   * other content at the same version.
   */
  get #isLongPoll(): boolean {
    const readsAgain = this.#doubt === 'behind' || (this.#doubt === 'lost' && this.#value !== undefined);
    return this.#version !== null && !readsAgain;
  }

  /**
   * Sends the next request, with its spare, and prefers the response of a current node. When a node becomes stale, it
   * completes each long poll that has `If-None-Match`, as the watch's do. So the watch queries the other nodes within
   * seconds, and needs no probes of its own.
   */
  async #ask(minVersion: number, quietMs: number) {
    const { signal, onFailure, jitterSeconds, spareAfterMs = DEFAULT_SPARE_AFTER_MS } = this.#options;
    const read = this.#request(minVersion, { waits: false });
    const classifyAttempt = (attempt: Attempt) =>
      classify(attempt, this.#doubt === 'behind' ? 0 : minVersion, this.#options, this.#copy);
    const first = await this.#spare.ask({
      outgoing: this.#request(minVersion, { waits: true }),
      probe: this.#isLongPoll ? read : null,
      // With jitter, a healthy node may respond long after another one.
      delayMs: jitterSeconds ? Number.POSITIVE_INFINITY : spareAfterMs - quietMs,
      classify: (attempt) => this.#classifySpare(attempt, classifyAttempt(attempt)),
      signal,
      onLeave: (node) =>
        onFailure?.({
          ...placeOf(node),
          reason: 'is unresponsive: another node responded first, so the watch has moved to that node',
          retryMs: 0,
        }),
    });
    if (isStale(first.result) && !this.#wasLastAnswerStale)
      onFailure?.({
        ...placeOf(first.node),
        reason:
          'is stale: it has not recently confirmed that it has every write, so its data may be out of date',
        retryMs: 0,
      });
    const deadlineMs = Number.POSITIVE_INFINITY;
    const attempts = new Attempts(this.#connection, {
      outgoing: read,
      signal,
      deadlineMs,
      patienceMs: READ_PATIENCE_MS,
    });
    const classified = await preferCurrent(this.#connection, await attempts.confirm(first), {
      outgoing: read,
      classify: classifyAttempt,
      signal,
      deadlineMs,
    });
    this.#wasLastAnswerStale = isStale(classified.attempt.result);
    return classified;
  }

  #classifySpare(attempt: Attempt, outcome: AttemptResult<Seen>): SpareVerdict {
    if (outcome.type !== 'done' || isStale(attempt.result)) return 'unusable';
    // The watch needs the response to a plain read even without a change: only then does it begin to wait.
    if (!this.#isLongPoll) return 'changed';
    const { state, isWhole } = outcome.value;
    if ('unchanged' in state) return 'unchanged';
    if (!this.#isKnown(state, isWhole)) return 'changed';
    return isWhole && this.#copy !== null ? 'resent' : 'unchanged';
  }

  #request(minVersion: number, { waits }: { readonly waits: boolean }): Outgoing {
    const {
      consistency,
      waitSeconds = DEFAULT_WAIT_SECONDS,
      jitterSeconds,
      attemptTimeoutMs,
      tree,
      network,
    } = this.#options;
    const patch = tree === undefined && { patch: 'true', base: this.#copy?.cursor };
    const at = (query: Query) => targetOf(tree ?? '', this.#path, { ...query, ...patch, network });
    const accept = { accept: 'application/json' };
    if (this.#doubt === 'behind') {
      // A linearizable read includes every version that this cluster ever showed. An older response comes from a new one.
      const target = at({ consistency: 'linearizable' });
      return { method: 'GET', target, headers: accept, timeLimitMs: attemptTimeoutMs };
    }
    const headers = { ...accept, 'x-metad-version': String(minVersion) };
    if (!this.#isLongPoll) {
      const target = at({ consistency });
      return { method: 'GET', target, headers, timeLimitMs: attemptTimeoutMs };
    }
    // With this tag and without a base, the node returns 304 if nothing has changed. On the manage port, the tag also takes
    // the place of `prev_version`.
    const tagged = { ...headers, 'if-none-match': `"${this.#version}.json"` };
    if (!waits) return { method: 'GET', target: at({}), headers: tagged, timeLimitMs: attemptTimeoutMs };
    // A node can't wait for changes after version 0, the version of an empty cluster. So read again every second.
    const timeout = this.#version === 0 ? 1 : waitSeconds;
    const wait = { prev_version: this.#version, timeout, jitter: jitterSeconds, ...this.#claim() };
    const heldMs = (timeout + (jitterSeconds ?? 0)) * 1000;
    return {
      method: 'GET',
      target: at({ wait: 'true', ...(tree === undefined ? wait : {}) }),
      headers: tagged,
      timeLimitMs: heldMs + attemptTimeoutMs,
    };
  }

  /**
   * Returns the caller's claim as query parameters, if it is for the last yielded state. That state is the same up to
   * `#version`, so the claim specifies this newer version.
   */
  #claim(): Claim | null {
    const claim = check('the result of claim', this.#options.claim?.(), CLAIM);
    if (!claim || claimedVersion(claim) !== this.#yieldedVersion) return null;
    return claimQuery(claim, this.#version ?? undefined);
  }

  /**
   * Forgets the state, because a newly bootstrapped cluster has replaced the old one, and counts versions from the
   * start.
   */
  #beginAnew(newest: number, version: number): void {
    this.#connection.beginAnew(newest, version);
    this.#version = null;
    this.#value = undefined;
  }

  /** Remembers the state in a response. Returns it if it differs from the last one, else null. */
  #note({ state, copy, isWhole }: Seen): MetadataState | null {
    const isKnown = 'unchanged' in state || this.#isKnown(state, isWhole);
    this.#connection.noteVersion(state.version);
    this.#version = Math.max(this.#version ?? 0, state.version);
    if ('unchanged' in state) return null;
    this.#copy = copy;
    // Don't remember a 404 that only its version makes look known. When a host loses its address, the 404 may have the
    // version `since`, at which the caller got content. The next 404 must then count as a change.
    if (!isKnown || state.found) this.#value = state.found ? state.value : null;
    return isKnown ? null : state;
  }

  /**
   * Whether the caller already has this state. A node may send an unchanged state: on a time-out, or when it no longer knows the
   * changes since a version.
   */
  #isKnown(state: MetadataState, isWhole: boolean): boolean {
    if (this.#value === undefined) return this.#version !== null && state.version <= this.#version;
    if (!isWhole && state.found) return state.value === this.#value;
    return changedPaths(this.#value ?? undefined, state.found ? state.value : undefined).length === 0;
  }

  async #recover(attempt: Attempt, reason: string): Promise<void> {
    if (isIdleClose(attempt)) return;
    this.#failures += 1;
    this.#connection.moveOn(attempt);
    const retryMs = Math.round(this.#connection.pauseMs(this.#failures));
    this.#options.onFailure?.({ ...placeOf(attempt.node), reason, retryMs });
    await this.#pause(retryMs);
  }

  #pause(ms: number): Promise<void> {
    return pause(ms, this.#connection.signals(this.#options.signal));
  }
}

/** Whether the node responded, but does not have this version. */
function isBehind({ result }: Attempt, minVersion: number): boolean {
  const version = result.type === 'answer' ? versionOf(result) : null;
  return version !== null && version < minVersion;
}

function classify(
  { result }: Attempt,
  minVersion: number,
  { tree }: WatchSettings,
  copy: Copy | null,
): AttemptResult<Seen> {
  if (result.type === 'failed') return unanswered(result);
  const refusal = tree === undefined ? null : refuseMetadataPort(result);
  if (refusal !== null) return refusal;
  if (result.headers['x-metad-envelope'] !== undefined) return classifyPatched(result, minVersion, copy);
  if (result.status !== 304) {
    const plain = classifyState(result, minVersion, tree === undefined ? isMetadataValue : isManagedValue);
    return plain.type === 'done' ? done({ state: plain.value, copy: null, isWhole: true }) : plain;
  }
  const version = versionOf(result);
  return version === null || version < minVersion
    ? unusable(
        'may have outdated data: it returned status 304 (Not Modified) with no version, or with an older version than the watch requires',
      )
    : done({ state: { unchanged: true, version }, copy, isWhole: false });
}
