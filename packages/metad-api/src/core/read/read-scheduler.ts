import type { StateSource, StateView, Version } from '@metad/kv-store';
import { type Answer, answerOf, type Body } from '../http/answer.ts';
import type { Requester } from '../http/api-request.ts';
import { Budget } from '../http/budget.ts';
import { tagHeaders } from '../http/headers.ts';
import type { Form } from '../http/negotiate.ts';
import type { Refused } from '../http/problem.ts';
import type { ReadResult } from '../render/read-result.ts';
import { problemAnswer, renderResult } from '../render/render.ts';
import { finishWithin, MAX_STEPS_AT_ONCE, type Steps } from '../steps.ts';
import type { ChangeFeed } from '../wait/change-feed.ts';
import type { Clock } from '../wait/deadlines.ts';
import { FairQueue } from './fair-queue.ts';
import { LongAnswer, LongAnswers } from './long-answers.ts';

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
  read(): Steps<TreeReadOutcome>;
  /** Called after the read. Returns a response to send instead of the data, such as 304; null to send the data. */
  unchanged?(): Answer | null;
  /** Called with a new response, for example to cache it. Returns the response to send. */
  keep?(answer: Answer): Answer;
}

/** Creates the `ScheduledRead` for a view of the state. It is called again if the read restarts as a large response. */
type Ask = (view: StateView, version: Version) => ScheduledRead;

/** Maximum number of requests in the queue for large responses. Each costs no more than its connection. */
const MAX_QUEUED = 4096;

/**
 * Runs reads of the state. Each response shows a single version, and none blocks the event loop for long.
 *
 * Both APIs use this class. Each read begins as a small one. If it needs more than `MAX_STEPS_AT_ONCE`, it is abandoned
 * and restarts as a `LongAnswer`. A `LongAnswer` reads through a cursor, a transaction that stays open over many turns
 * of the event loop. When too many large responses are running, further requests wait in a `FairQueue`.
 */
export class ReadScheduler {
  readonly #state: StateSource;
  readonly #feed: ChangeFeed;
  readonly #longAnswers: LongAnswers;
  /** Limits the queue for large responses. */
  readonly budget = new Budget({ things: 'queued requests for large responses', limit: MAX_QUEUED });
  readonly #queue = new FairQueue(this.budget);

  constructor(parts: { readonly state: StateSource; readonly feed: ChangeFeed; readonly clock: Clock }) {
    this.#state = parts.state;
    this.#feed = parts.feed;
    this.#longAnswers = new LongAnswers(parts.clock, () => this.#queue.next());
    parts.feed.listen((changes) => {
      if (changes.some((change) => change.type === 'reset')) this.#longAnswers.forget();
    });
  }

  /** Returns the response synchronously unless it is large. `form` is the format for errors. */
  run(ask: Ask, form: Form, requester: Requester): Answer | Promise<Answer> {
    const first = this.#feed.read((view, version) => this.#answerAtOnce(view, version, ask));
    if (first !== null && !(first instanceof LongAnswer)) return first;
    if (first === null && this.#longAnswers.isFull) return this.#answerQueued(ask, form, requester);
    return this.#outcomeOf(first ?? this.#begin(ask), form, requester);
  }

  /**
   * Reads a small response without sending it, so that `ScheduledRead.keep` can cache it. Returns false for a large
   * response.
   */
  tryAtOnce(ask: Ask): boolean {
    return this.#feed.read((view, version) => this.#answerAtOnce(view, version, ask)) !== null;
  }

  async #answerQueued(ask: Ask, form: Form, requester: Requester): Promise<Answer> {
    const turn = await this.#queue.join(requester);
    if (turn.type !== 'ok') return problemAnswer(turn.problem, form, this.#feed.version);
    // By now another request may have built the same response, or may be building it.
    const answer = this.run(ask, form, requester);
    if (!this.#longAnswers.isFull) this.#queue.next();
    return answer;
  }

  /**
   * Returns a small response, or the large response with the same key if one is in progress. Null if a large response
   * must begin.
   */
  #answerAtOnce(view: StateView, version: Version, ask: Ask): Answer | LongAnswer | null {
    const question = ask(view, version);
    if (question.known !== undefined) return question.known;
    const running = this.#longAnswers.find(version, question.key);
    const result = running === null ? finishWithin(question.read(), MAX_STEPS_AT_ONCE) : null;
    if (result === null) return question.unchanged?.() ?? running;
    if (result.type === 'made' || result.type === 'problem')
      return kept(finishedAnswerOf(result, question), question);
    const unchanged = question.unchanged?.() ?? null;
    return (
      unchanged ?? kept(answerShowing([...renderResult(result, question.form)].join(''), question), question)
    );
  }

  #begin(ask: Ask): LongAnswer {
    const cursor = this.#state.openCursor();
    try {
      return cursor.read((view) => {
        const version = view.version();
        this.#feed.noteVersion(version);
        const question = ask(view, version);
        const close = (): void => cursor.close();
        const steps = longAnswer(question, close);
        const { key } = question;
        return this.#longAnswers.begin({ version, key, steps, run: (step) => cursor.read(step), close });
      });
    } catch (error) {
      cursor.close();
      throw error;
    }
  }

  async #outcomeOf(long: LongAnswer, form: Form, requester: Requester): Promise<Answer> {
    const outcome = await long.join(requester);
    return outcome.type === 'ok' ? outcome.value : problemAnswer(outcome.problem, form, this.#feed.version);
  }
}

/** Reads and renders in steps. Calls `close` between the two, because rendering does not need the read transaction. */
function* longAnswer(question: ScheduledRead, close: () => void): Steps<Answer> {
  const result = yield* question.read();
  close();
  if (result.type === 'made' || result.type === 'problem')
    return kept(finishedAnswerOf(result, question), question);
  const pieces: Buffer[] = [];
  for (const piece of renderResult(result, question.form)) {
    if (piece !== '') pieces.push(Buffer.from(piece));
    yield;
  }
  return kept(answerShowing(pieces, question), question);
}

function finishedAnswerOf(
  result: Extract<TreeReadOutcome, { type: 'made' | 'problem' }>,
  { form, version }: ScheduledRead,
): Answer {
  if (result.type === 'made') return result.answer;
  return problemAnswer(result.problem, form, result.version ?? version);
}

function answerShowing(body: Body, { form, version }: ScheduledRead): Answer {
  return answerOf({ form, body, version, headers: tagHeaders(version, form.format) });
}

function kept(answer: Answer, question: ScheduledRead): Answer {
  return question.keep?.(answer) ?? answer;
}
