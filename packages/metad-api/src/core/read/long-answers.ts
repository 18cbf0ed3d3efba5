import type { Version } from '@metad/kv-store';
import type { Answer } from '../http/answer.ts';
import type { Requester } from '../http/api-request.ts';
import { type Checked, CLIENT_GONE, ok, refuse, unavailable } from '../http/problem.ts';
import type { Steps } from '../steps.ts';
import type { Clock } from '../wait/deadlines.ts';

/** Maximum number of large responses in progress. Each holds a read transaction and its result in memory. */
const MAX_AT_ONCE = 8;

/** A large response is canceled after this time. Its read transaction keeps the write-ahead log from being truncated. */
const MAX_DURATION_MS = 60_000;

/**
 * The large responses in progress: responses that are too large to read and render in one turn of the event loop. Each
 * turn runs one step of one of them, in rotation. So other requests are delayed by one step at most, whatever the
 * number of large responses.
 */
export class LongAnswers {
  readonly #clock: Clock;
  readonly #onEnd: () => void;
  #running: LongAnswer[] = [];
  /** Responses that began before the state was replaced. Later requests must not join them. */
  #outdated = new WeakSet<LongAnswer>();

  /** `onEnd` is called when a response is finished or canceled, so that another one can begin. */
  constructor(clock: Clock, onEnd: () => void) {
    this.#clock = clock;
    this.#onEnd = onEnd;
  }

  get isFull(): boolean {
    return this.#running.length >= MAX_AT_ONCE;
  }

  find(version: Version, key: string): LongAnswer | null {
    for (const answer of this.#running) {
      if (answer.isFor(version, key) && !this.#outdated.has(answer)) return answer;
    }
    return null;
  }

  /**
   * Starts a large response. The caller must join it in the same turn, because a response that nobody waits for is
   * canceled.
   */
  begin(work: Omit<LongWork, 'endsAt'>): LongAnswer {
    const answer = new LongAnswer({ ...work, endsAt: this.#clock.now() + MAX_DURATION_MS });
    this.#running.push(answer);
    if (this.#running.length === 1) setImmediate(() => this.#turn());
    return answer;
  }

  /**
   * Keeps later requests from joining the running responses. Must be called when the whole state is replaced, because
   * the same version may then have different content.
   */
  forget(): void {
    for (const answer of this.#running) this.#outdated.add(answer);
  }

  #turn(): void {
    const [answer, ...others] = this.#running;
    if (answer === undefined) return;
    const continues = answer.proceed(this.#clock.now());
    this.#running = continues ? [...others, answer] : others;
    if (!continues) this.#onEnd();
    if (this.#running.length > 0) setImmediate(() => this.#turn());
  }
}

/** The work that builds a large response. */
interface LongWork {
  /** The version of the view that is read. */
  readonly version: Version;
  /** Requests with equal keys at one version have the same response. */
  readonly key: string;
  readonly steps: Steps<Answer>;
  /** Runs one step inside the read transaction. */
  run<T>(step: () => T): T;
  /** Called after the last step, maybe more than once. */
  close(): void;
  /** The time of `Clock.now()` at which the work is canceled. */
  readonly endsAt: number;
}

type Outcome =
  | { readonly type: 'made'; readonly answer: Answer }
  | { readonly type: 'late' }
  | { readonly type: 'failed'; readonly error: unknown };

/** A request that waits for the response. */
interface WaitingRequest {
  resolve(answer: Checked<Answer>): void;
  reject(error: unknown): void;
  /** Stops watching the client's connection. */
  leave(): void;
}

/**
 * The maximum number of requests that get their response in one turn of the event loop. Each of them writes the first
 * piece of the response to a socket.
 */
const MAX_RELEASED_PER_TURN = 16;

const LATE = unavailable('building the response took too long; request less data, or try again later');

/**
 * A response that takes many turns of the event loop. All requests for it share the work. It is sent only when it is
 * complete. So it has a `Content-Length`, and a fault still gives a clean 500.
 */
export class LongAnswer {
  readonly #work: LongWork;
  readonly #requests = new Set<WaitingRequest>();
  #outcome: Outcome | null = null;

  constructor(work: LongWork) {
    this.#work = work;
  }

  isFor(version: Version, key: string): boolean {
    return version === this.#work.version && key === this.#work.key;
  }

  join(requester: Requester): Promise<Checked<Answer>> {
    return new Promise((resolve, reject) => {
      const request: WaitingRequest = { resolve, reject, leave: () => undefined };
      this.#requests.add(request);
      request.leave = requester.onGone(() => {
        this.#requests.delete(request);
        resolve(refuse(CLIENT_GONE));
      });
    });
  }

  /** Runs one step. Returns false when the work is complete, or when all clients have disconnected. */
  proceed(now: number): boolean {
    if (this.#outcome !== null) this.#release(this.#outcome);
    else if (this.#requests.size > 0) this.#outcome = this.#step(now);
    if (this.#outcome !== null || this.#requests.size === 0) this.#work.close();
    return this.#requests.size > 0;
  }

  #step(now: number): Outcome | null {
    if (now > this.#work.endsAt) return { type: 'late' };
    try {
      const step = this.#work.run(() => this.#work.steps.next());
      return step.done ? { type: 'made', answer: step.value } : null;
    } catch (error) {
      return { type: 'failed', error };
    }
  }

  #release(outcome: Outcome): void {
    let count = 0;
    for (const request of this.#requests) {
      if (count === MAX_RELEASED_PER_TURN) return;
      count += 1;
      this.#requests.delete(request);
      request.leave();
      if (outcome.type === 'failed') request.reject(outcome.error);
      else request.resolve(outcome.type === 'made' ? ok(outcome.answer) : refuse(LATE));
    }
  }
}
