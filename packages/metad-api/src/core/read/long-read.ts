import type { StateCursor, StateSource, StateView, Version } from '@metad/kv-store';
import type { Answer } from '../http/answer.ts';
import type { Requester } from '../http/api-request.ts';
import type { BudgetAccount } from '../http/budget.ts';
import { type Checked, CLIENT_GONE, ok, refuse, unavailable } from '../http/problem.ts';
import { type Steps, watched } from '../steps.ts';
import type { ChangeFeed } from '../wait/change-feed.ts';
import type { Clock } from '../wait/deadlines.ts';

/** Lets reads with different responses share the work for the parts that they have in common. */
export interface SharedReads {
  /** Runs `steps`, unless another read at this version does or did that. Equal keys must mean equal results. */
  once<T>(key: string, steps: Steps<T>): Steps<T>;
}

/** The work that builds one response. */
export interface Job {
  /** Jobs with equal keys at one version have the same response. */
  readonly key: string;
  readonly steps: Steps<Answer>;
}

/** Creates the job of a request, for a view of the newest state. */
export type JobAt = (view: StateView, version: Version, shared: SharedReads) => Job;

export interface ReadParts {
  readonly state: StateSource;
  readonly feed: ChangeFeed;
  readonly clock: Clock;
}

/** A request that waits for its response. */
interface WaitingRequest {
  readonly jobAt: JobAt;
  /** The requests of its job, or those of the next round. */
  group: Set<WaitingRequest>;
  settle(outcome: Outcome): void;
}

type Outcome = Checked<Answer> | { readonly type: 'failed'; readonly error: unknown };

interface RunningJob extends Job {
  readonly requests: Set<WaitingRequest>;
  hasBegun: boolean;
  outcome: Outcome | null;
}

/** One read transaction, and the jobs that run in it. */
interface Round {
  readonly cursor: StateCursor;
  readonly version: Version;
  readonly startedAt: number;
  /** By their keys, in the order in which they run. */
  readonly jobs: Map<string, RunningJob>;
  /**
   * The results that the first job has shared. The cache may be too small for them. They are bounded by the limits of
   * one response.
   */
  readonly results: Map<string, unknown>;
  hasFinishedJob: boolean;
  /** Whether the state was replaced. The same version may then have different content. */
  isOutdated: boolean;
}

/** A round is canceled after this time. Its read transaction keeps the write-ahead log from being truncated. */
const MAX_DURATION_MS = 60_000;

/**
 * The maximum number of requests that get their response in one turn of the event loop. Each of them writes the first
 * pieces of the response to a socket.
 */
const MAX_RELEASED_PER_TURN = 16;

const LATE = unavailable('building the response took too long; request less data, or try again later');

/**
 * The requests that need the same large data, which take many turns of the event loop to read and render.
 *
 * They are served in rounds. A round is one read transaction, in which the requests' jobs run one after the other: the
 * first job reads the shared data, and the others reuse them. A request that needs a newer version than that of the
 * running round waits for the next round. So the data are read once in each round, however often they change, and no
 * request waits for more than two rounds.
 *
 * A response is sent only when it is complete. So it has a `Content-Length`, and a fault still gives a clean 500.
 */
export class LongRead implements SharedReads, Requester {
  /** The client that began the read, whose place in the queue it takes. */
  readonly claimant: BudgetAccount;
  /** The keys under which `LongReads` has registered this read. */
  readonly keys: string[] = [];
  readonly #onLargePart: (key: string) => void;
  /** The requests of the next round. */
  readonly #next = new Set<WaitingRequest>();
  #requestCount = 0;
  #onGone: (() => void) | null = null;
  #round: Round | null = null;

  /** `onLargePart` is called with the key of each part that takes more than one step. */
  constructor(claimant: BudgetAccount, onLargePart: (key: string) => void) {
    this.claimant = claimant;
    this.#onLargePart = onLargePart;
  }

  get needsRound(): boolean {
    return this.#next.size > 0;
  }

  /** Calls `listener` when the last client has left. */
  onGone(listener: () => void): () => void {
    this.#onGone = listener;
    return () => {
      this.#onGone = null;
    };
  }

  /** `newest` is the newest version that this node has seen. */
  join(jobAt: JobAt, requester: Requester, newest: Version): Promise<Checked<Answer>> {
    return new Promise((resolve, reject) => {
      let stopWatchingClient = (): void => undefined;
      const request: WaitingRequest = {
        jobAt,
        group: this.#next,
        settle: (outcome) => {
          if (!request.group.delete(request)) return;
          stopWatchingClient();
          this.#requestCount -= 1;
          if (outcome.type === 'failed') reject(outcome.error);
          else resolve(outcome);
        },
      };
      this.#next.add(request);
      this.#requestCount += 1;
      const round = this.#round;
      if (round?.version === newest && !round.isOutdated) this.#addJob(round, request);
      if (!request.group.has(request)) return;
      stopWatchingClient = requester.onGone(() => {
        request.settle(refuse(CLIENT_GONE));
        if (this.#requestCount === 0) this.#onGone?.();
      });
    });
  }

  *once<T>(key: string, steps: Steps<T>): Steps<T> {
    const round = this.#round;
    if (round?.results.has(key)) return round.results.get(key) as T;
    const result = yield* watched(steps, () => this.#onLargePart(key));
    if (round?.hasFinishedJob === false) round.results.set(key, result);
    return result;
  }

  /** Keeps later requests from joining the running round. Must be called when the whole state is replaced. */
  outdate(): void {
    if (this.#round !== null) this.#round.isOutdated = true;
  }

  /** Ends the requests that wait for the next round. */
  settleNext(outcome: Outcome): void {
    for (const request of this.#next) request.settle(outcome);
  }

  beginRound({ state, feed, clock }: ReadParts): void {
    let cursor: StateCursor | undefined;
    try {
      cursor = state.openCursor();
      const version = cursor.read((view) => view.version());
      feed.noteVersion(version);
      const fresh = { jobs: new Map(), results: new Map(), hasFinishedJob: false, isOutdated: false };
      this.#round = { cursor, version, startedAt: clock.now(), ...fresh };
      for (const request of this.#next) this.#addJob(this.#round, request);
    } catch (error) {
      cursor?.close();
      this.settleNext({ type: 'failed', error });
    }
  }

  /**
   * Must be called while the version of the round is the newest one. The job takes the client's entitlement from a
   * cache, which does not keep earlier versions.
   */
  #addJob({ cursor, version, jobs }: Round, request: WaitingRequest): void {
    try {
      const { key, steps } = cursor.read((view) => request.jobAt(view, version, this));
      const job = jobs.get(key) ?? { key, steps, requests: new Set(), hasBegun: false, outcome: null };
      jobs.set(key, job);
      moveTo(job.requests, request);
    } catch (error) {
      request.settle({ type: 'failed', error });
    }
  }

  /** Runs about one step. Returns false when the round has ended. */
  proceed(now: number): boolean {
    const round = this.#round;
    if (round === null) return false;
    let released = 0;
    for (const job of round.jobs.values()) {
      // A job that has begun continues without its own client, because the other requests need its shared parts.
      if (job.hasBegun ? this.#requestCount > 0 : job.requests.size > 0)
        job.outcome ??= this.#step(round, job, now);
      else job.outcome ??= refuse(CLIENT_GONE);
      if (job.outcome === null) return true;
      for (const request of job.requests) {
        if (released === MAX_RELEASED_PER_TURN) return true;
        released += 1;
        request.settle(job.outcome);
      }
      round.jobs.delete(job.key);
      if (released === MAX_RELEASED_PER_TURN && round.jobs.size > 0) return true;
    }
    this.#round = null;
    round.cursor.close();
    return false;
  }

  #step(round: Round, job: RunningJob, now: number): Outcome | null {
    if (now - round.startedAt > MAX_DURATION_MS) return refuse(LATE);
    job.hasBegun = true;
    try {
      const step = round.cursor.read(() => job.steps.next());
      round.hasFinishedJob ||= step.done === true;
      return step.done ? ok(step.value) : null;
    } catch (error) {
      return { type: 'failed', error };
    }
  }
}

function moveTo(group: Set<WaitingRequest>, request: WaitingRequest): void {
  request.group.delete(request);
  request.group = group;
  group.add(request);
}
