import type { StateCursor, StateSource, Version } from '@metad/kv-store';
import type { StateView } from '@metad/kv-store/internal';
import { assert } from '@metad/raft-core';
import type { Answer } from '../http/answer.ts';
import type { Requester } from '../http/api-request.ts';
import type { BudgetAccount } from '../http/budget.ts';
import { type Checked, CLIENT_GONE, ok, type Problem, refuse, unavailable } from '../http/problem.ts';
import type { QueueName } from '../scheduler.ts';
import { MAX_STEPS_AT_ONCE, type Steps, watched } from '../steps.ts';
import { METADATA_LIMITS, type ReadLimits } from '../view/leaf-reader.ts';
import type { ChangeFeed } from '../wait/change-feed.ts';
import type { Clock } from '../wait/deadlines.ts';

/** Lets reads with different responses share the work for the parts that they have in common. */
export interface SharedParts {
  /** The limits for reading a part or a whole response. */
  readonly limits: ReadLimits;
  /** Runs `steps`, unless another read at this version does or did that. Equal keys must mean equal results. */
  once<T>(key: string, steps: Steps<T>): Steps<T>;
}

/** The work that builds one response. */
export interface Job {
  /** Jobs with equal keys at one version have the same response. */
  readonly key: string;
  readonly steps: Steps<Answer>;
}

/** How long a request may wait for its read. */
export interface Patience {
  /** The time of the clock after which the read must not begin anymore. */
  readonly deadline: number;
  /** Whether the request is a long poll or a stream. */
  readonly isWait: boolean;
  /** Where the request waits if the node has no time for it. */
  readonly queue: QueueName;
  /** Called when the read turns out to need more than one turn of the event loop. */
  readonly onLong?: () => void;
}

export interface ReadRequest extends Pick<Patience, 'deadline' | 'isWait'> {
  readonly requester: Requester;
  /** Creates the request's job, for a view of the newest state. */
  jobAt(view: StateView, version: Version, shared: SharedParts): Job;
}

export interface ReadParts {
  readonly state: StateSource;
  readonly feed: ChangeFeed;
  readonly clock: Clock;
}

/** A request that waits for its response. */
interface WaitingRequest extends Pick<ReadRequest, 'jobAt' | 'deadline'> {
  /** The requests of its job, or those of the next round. */
  group: Set<WaitingRequest>;
  settle(outcome: Outcome): void;
}

type Outcome = Checked<Answer> | { readonly type: 'failed'; readonly error: unknown };

interface RunningJob extends Job {
  readonly requests: Set<WaitingRequest>;
  stepCount: number;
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

/** The maximum number of requests that get their response in one step. Each writes its first pieces to a socket. */
const MAX_RELEASED_PER_STEP = 16;

export const OVERLOADED: Problem = {
  reason: 'overloaded',
  message: 'this node is busy with other responses; try again later, or at another node',
};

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
export class LongRead implements SharedParts, Requester {
  /** The client that began the read, whose place in the queue it takes. */
  readonly claimant: BudgetAccount;
  readonly isWait: boolean;
  readonly limits = METADATA_LIMITS;
  /** The keys under which `LongReads` has registered this read. */
  readonly keys: string[] = [];
  readonly #onLargePart: (key: string) => void;
  /** The requests of the next round. */
  readonly #next = new Set<WaitingRequest>();
  #requestCount = 0;
  #onGone: (() => void) | null = null;
  #round: Round | null = null;

  /** `onLargePart` is called with the key of each part that takes more than one step. */
  constructor(first: ReadRequest, onLargePart: (key: string) => void) {
    this.claimant = first.requester.claimant;
    this.isWait = first.isWait;
    this.#onLargePart = onLargePart;
  }

  get needsRound(): boolean {
    return this.#next.size > 0;
  }

  /** The number of steps that the current job has taken. */
  get steps(): number {
    return this.#round?.jobs.values().next().value?.stepCount ?? 0;
  }

  /** Calls `listener` when no request is left. */
  onGone(listener: () => void): () => void {
    this.#onGone = listener;
    return () => {
      this.#onGone = null;
    };
  }

  /** `newest` is the newest version that this node has seen. */
  join({ jobAt, requester, deadline }: ReadRequest, newest: Version): Promise<Checked<Answer>> {
    return new Promise((resolve, reject) => {
      let stopWatchingClient = (): void => undefined;
      const request: WaitingRequest = {
        jobAt,
        deadline,
        group: this.#next,
        settle: (outcome) => {
          if (!request.group.delete(request)) return;
          stopWatchingClient();
          this.#requestCount -= 1;
          if (this.#requestCount === 0) this.#onGone?.();
          if (outcome.type === 'failed') reject(outcome.error);
          else resolve(outcome);
        },
      };
      this.#next.add(request);
      this.#requestCount += 1;
      const round = this.#round;
      if (round?.version === newest && !round.isOutdated) this.#addJob(round, request);
      if (!request.group.has(request)) return;
      stopWatchingClient = requester.onGone(() => request.settle(refuse(CLIENT_GONE)));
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

  /** Refuses the requests that wait for the next round, and whose deadline has passed. */
  refuseOverdue(now: number): void {
    for (const request of this.#next) if (request.deadline < now) request.settle(refuse(OVERLOADED));
  }

  /** Returns false if the state can't be read. The requests have then failed. */
  beginRound({ state, feed, clock }: ReadParts): boolean {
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
    return this.#round !== null;
  }

  /**
   * Must be called while the version of the round is the newest one. The job takes the client's entitlement from a
   * cache, which does not keep earlier versions.
   */
  #addJob({ cursor, version, jobs }: Round, request: WaitingRequest): void {
    try {
      const { key, steps } = cursor.read((view) => request.jobAt(view, version, this));
      const job = jobs.getOrInsertComputed(key, () => ({
        key,
        steps,
        requests: new Set(),
        stepCount: 0,
        outcome: null,
      }));
      moveTo(job.requests, request);
    } catch (error) {
      request.settle({ type: 'failed', error });
    }
  }

  /** Runs about one step. */
  proceed(now: number): { readonly hasEnded: boolean; readonly hasFinishedLargeJob: boolean } {
    const round = this.#round;
    assert(round !== null, 'only a read with a round proceeds');
    let [released, hasFinishedLargeJob] = [0, false];
    for (const job of round.jobs.values()) {
      if (job.outcome === null) {
        job.outcome = this.#findObstacle(round, job, now) ?? step(round, job);
        hasFinishedLargeJob ||= job.outcome?.type === 'ok' && job.stepCount > MAX_STEPS_AT_ONCE;
      }
      if (job.outcome === null) break;
      for (const request of job.requests) {
        if (released === MAX_RELEASED_PER_STEP) break;
        released += 1;
        request.settle(job.outcome);
      }
      if (job.requests.size === 0) round.jobs.delete(job.key);
      if (released === MAX_RELEASED_PER_STEP) break;
    }
    const hasEnded = round.jobs.size === 0;
    if (hasEnded) {
      this.#round = null;
      round.cursor.close();
    }
    return { hasEnded, hasFinishedLargeJob };
  }

  /** Returns why a job must not take another step; null if it may. */
  #findObstacle(round: Round, { requests, stepCount }: RunningJob, now: number): Outcome | null {
    if (now - round.startedAt > MAX_DURATION_MS) return refuse(LATE);
    // The other requests need the shared parts of the first job, even if its own client has left.
    if (!round.hasFinishedJob && stepCount > 0 && this.#requestCount > requests.size) return null;
    if (requests.size === 0) return refuse(CLIENT_GONE);
    // A later job usually only assembles shared parts, so it gets a few steps even if it is late.
    const isBeginning = stepCount === (round.hasFinishedJob ? MAX_STEPS_AT_ONCE : 0);
    return isBeginning && areOverdue(requests, now) ? refuse(OVERLOADED) : null;
  }
}

function step(round: Round, job: RunningJob): Outcome | null {
  job.stepCount += 1;
  try {
    const { done, value } = round.cursor.read(() => job.steps.next());
    round.hasFinishedJob ||= done === true;
    return done ? ok(value) : null;
  } catch (error) {
    return { type: 'failed', error };
  }
}

function areOverdue(requests: ReadonlySet<WaitingRequest>, now: number): boolean {
  return [...requests].every(({ deadline }) => deadline < now);
}

function moveTo(group: Set<WaitingRequest>, request: WaitingRequest): void {
  request.group.delete(request);
  request.group = group;
  group.add(request);
}
