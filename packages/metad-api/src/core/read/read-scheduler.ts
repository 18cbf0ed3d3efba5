import { randomUUID } from 'node:crypto';
import type { Version } from '@metad/kv-store';
import type { StateView } from '@metad/kv-store/internal';
import { type Answer, taggedAnswer } from '../http/answer.ts';
import type { Requester } from '../http/api-request.ts';
import type { Budget } from '../http/budget.ts';
import type { Form } from '../http/negotiate.ts';
import type { Problem, Refused } from '../http/problem.ts';
import { buildBody } from '../render/body-builder.ts';
import { errorAnswer } from '../render/error-answer.ts';
import type { ReadResult } from '../render/read-result.ts';
import { problemAnswer, renderResult, textOf } from '../render/render.ts';
import { scheduler } from '../scheduler.ts';
import { finishWithin, MAX_STEPS_AT_ONCE, type Steps, watched } from '../steps.ts';
import { METADATA_LIMITS, type ReadLimits } from '../view/leaf-reader.ts';
import type { ChangeFeed } from '../wait/change-feed.ts';
import type { Clock } from '../wait/deadlines.ts';
import type { Patience, ReadParts, ReadRequest, SharedParts } from './long-read.ts';
import { LongReads } from './long-reads.ts';
import { QueuedAttempts } from './queued-attempts.ts';

/** The result of a read: data to render, a complete response, or a problem. */
export type TreeReadOutcome =
  | Exclude<ReadResult, { type: 'missing' }>
  | { readonly type: 'made'; readonly answer: Answer }
  /** The version of the error response. The default is the version of the `ScheduledRead`. */
  | (Refused & { readonly version?: Version });

/** A read of the state at one version. */
export interface ScheduledRead {
  /** Reads with equal keys at one version have the same response. */
  readonly key: string;
  readonly form: Form;
  /** The version that the response shows: that of the view, or an earlier one. */
  readonly version: Version;
  /** The response, if it is cached. */
  readonly known?: Answer | undefined;
  /** Reads from the view for which this `ScheduledRead` was created. */
  read(shared: SharedParts): Steps<TreeReadOutcome>;
  /** Called after the read. Returns a response to send instead of the data, such as 304; null to send the data. */
  unchanged?(): Answer | null;
  /** Called with a new response, for example to cache it. Returns the response to send. */
  keep?(answer: Answer): Answer;
}

/**
 * Returns the response if it needs no steps, and otherwise the read that builds it. It is called again if the read
 * restarts as a large response.
 */
export type Ask = (view: StateView, version: Version) => Answer | ScheduledRead;

const UNLIMITED: Patience = { deadline: Number.POSITIVE_INFINITY, isWait: false, queue: 'requests' };

/** In a burst, an attempt is abandoned early, because most attempts then fail. */
const BURST_LIMITS: ReadLimits = { ...METADATA_LIMITS, yieldsAfter: 128 };

/**
 * Runs reads of the state. Each response shows a single version, and none blocks the event loop for long.
 *
 * Both APIs use this class. Each read begins as a small one. If it needs more than `MAX_STEPS_AT_ONCE`, or a large part
 * that is already being read, it is abandoned and restarts in a `LongRead`.
 */
export class ReadScheduler {
  readonly #feed: ChangeFeed;
  readonly #clock: Clock;
  readonly #longReads: LongReads;
  readonly #attempts: QueuedAttempts;

  constructor(parts: ReadParts, maxWaiters: number) {
    this.#clock = parts.clock;
    this.#feed = parts.feed;
    this.#longReads = new LongReads(parts);
    this.#attempts = new QueuedAttempts(parts, maxWaiters);
  }

  /** Limits the queue for large responses. */
  get budget(): Budget {
    return this.#longReads.budget;
  }

  /**
   * Returns the response synchronously if it is small and the node has time. `form` is the format for errors. A guest's
   * request has `patience`; any other request waits as long as it takes.
   */
  run(ask: Ask, form: Form, requester: Requester, patience?: Patience): Answer | Promise<Answer> {
    const { queue, deadline, isWait } = patience ?? UNLIMITED;
    // With the current version, a guest that has no data yet would begin to wait for changes after it.
    const refusal = (problem: Problem): Answer =>
      patience ? errorAnswer(problem, null) : problemAnswer(problem, form, this.#feed.version);
    const read = (): Answer | Promise<Answer> => {
      const first = this.#attempt(ask, this.#longReads.hasBacklog ? 1 : MAX_STEPS_AT_ONCE);
      if (!(first instanceof Attempt)) return first;
      patience?.onLong?.();
      return this.#longReads
        .join(first.keys, { deadline, isWait, requester, jobAt: jobOf(ask) })
        .then((outcome) => (outcome.type === 'ok' ? outcome.value : refusal(outcome.problem)));
    };
    const readInTime = (isAdmitted: boolean): Answer | Promise<Answer> =>
      isAdmitted && this.#clock.now() <= deadline ? read() : refusal(this.#longReads.refusal());
    // While large reads are queued, most attempts fail. They must not keep the node from accepting connections.
    if (patience !== undefined && this.#longReads.hasBacklog && Number.isFinite(deadline))
      return this.#attempts.wait(requester, patience, this.#clock.now()).then(readInTime);
    return scheduler.hasTimeFor(queue) ? read() : scheduler.wait(queue).then(() => readInTime(true));
  }

  /**
   * Reads a small response without sending it, so that `ScheduledRead.keep` can cache it. Returns false for a large
   * response, and while large reads are queued.
   */
  tryAtOnce(ask: Ask): boolean {
    const maxSteps = scheduler.hasTimeFor('requests') ? MAX_STEPS_AT_ONCE : 1;
    return !this.#longReads.hasBacklog && !(this.#attempt(ask, maxSteps) instanceof Attempt);
  }

  /** Returns a small response, or the attempt that was abandoned. */
  #attempt(ask: Ask, maxSteps: number): Answer | Attempt {
    return this.#feed.read((view, version) => this.#answerAtOnce(ask(view, version), maxSteps));
  }

  #answerAtOnce(question: Answer | ScheduledRead, maxSteps: number): Answer | Attempt {
    if ('status' in question) return question;
    if (question.known !== undefined) return question.known;
    const attempt = new Attempt(this.#longReads, question.key);
    const result = this.#longReads.isLong(question.key)
      ? null
      : finishWithin(question.read(attempt), maxSteps);
    if (result === null) return question.unchanged?.() ?? attempt;
    if (result.type === 'made' || result.type === 'problem')
      return kept(finishedAnswerOf(result, question), question);
    const { form, version } = question;
    return (
      question.unchanged?.() ??
      kept(taggedAnswer(textOf(renderResult(result, form)), form, version), question)
    );
  }
}

/** The attempt to build a response without a pause. */
class Attempt implements SharedParts {
  /** The key of the response, followed by the key of the large part that the attempt could not finish. */
  readonly keys: string[];
  readonly limits: ReadLimits;
  readonly #longReads: LongReads;

  constructor(longReads: LongReads, key: string) {
    this.#longReads = longReads;
    this.keys = [key];
    this.limits = scheduler.hasTasks('attempts') ? BURST_LIMITS : METADATA_LIMITS;
  }

  *once<T>(key: string, steps: Steps<T>): Steps<T> {
    if (this.#longReads.isLong(key)) {
      this.keys.push(key);
      // Use up the attempt's steps, so that the request goes to `LongReads`.
      for (;;) yield;
    }
    const result = yield* watched(steps, () => this.keys.push(key));
    this.keys.length = 1;
    return result;
  }
}

function jobOf(ask: Ask): ReadRequest['jobAt'] {
  return (view, version, shared) => {
    const question = ask(view, version);
    return { key: 'key' in question ? question.key : randomUUID(), steps: longAnswer(question, shared) };
  };
}

function* longAnswer(question: Answer | ScheduledRead, shared: SharedParts): Steps<Answer> {
  if ('status' in question) return question;
  if (question.known !== undefined) return question.known;
  const result = yield* question.read(shared);
  if (result.type === 'made' || result.type === 'problem')
    return kept(finishedAnswerOf(result, question), question);
  const body = yield* buildBody(renderResult(result, question.form));
  return kept(taggedAnswer(body.finish(), question.form, question.version), question);
}

function finishedAnswerOf(
  result: Extract<TreeReadOutcome, { type: 'made' | 'problem' }>,
  { form, version }: ScheduledRead,
): Answer {
  if (result.type === 'made') return result.answer;
  return problemAnswer(result.problem, form, result.version ?? version);
}

function kept(answer: Answer, question: ScheduledRead): Answer {
  return question.keep?.(answer) ?? answer;
}
