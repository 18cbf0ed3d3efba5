import { BoundedCache } from '../bounded-cache.ts';
import type { Answer } from '../http/answer.ts';
import { Budget } from '../http/budget.ts';
import { type Checked, type Problem, refuse } from '../http/problem.ts';
import { scheduler } from '../scheduler.ts';
import { FairQueue } from './fair-queue.ts';
import { LongRead, OVERLOADED, type ReadParts, type ReadRequest } from './long-read.ts';

/** Maximum number of reads in progress. Each holds a read transaction. */
const MAX_AT_ONCE = 8;

/** Maximum number of reads in the queues. Each costs no more than the connections of its requests. */
const MAX_QUEUED = 4096;

/** From this number of steps on, about 15,000 values, a read is long, and waits for the older reads. */
const LONG_STEPS = 64;
/** No further read begins while this many long reads are waiting. It would only be finished too late. */
const MAX_WAITING_LONG_READS = 2;

/** How often the queues are searched for requests that have waited too long. */
const OVERDUE_CHECK_MS = 250;
/** The total length of the keys of unserved reads that are remembered. */
const MAX_UNSERVED_CHARACTERS = 2 * 1024 * 1024;

/** Retries are spread over one more second for this many queued reads, so that refusals leave time for reads. */
const QUEUED_PER_RETRY_SECOND = 64;
const MAX_RETRY_AFTER_SECONDS = 10;

/**
 * The reads that take too long for one task of the scheduler. Each task runs one step of one of them.
 *
 * The steps alternate between the oldest read and the next one that is not yet long. So a read of moderate size
 * overtakes the long ones, which finish one after the other. If they took turns, all might finish too late, and all
 * their results would be in memory at once.
 *
 * When too many reads are in progress, further ones wait in a `FairQueue`. A request is refused if its read has
 * not begun by its deadline, so that the node does not work for clients that are about to give up.
 */
export class LongReads {
  readonly budget = new Budget({ things: 'queued requests for large responses', limit: MAX_QUEUED });
  /** The two queues are served alternately, so that neither waiting clients nor new readers can starve the others. */
  readonly #queues = { reads: new FairQueue(this.budget), waits: new FairQueue(this.budget) };
  readonly #parts: ReadParts;
  /** The running and the queued reads, by the keys of their responses and of their large parts. */
  readonly #byKey = new Map<string, LongRead>();
  /** The keys of the reads that were refused or abandoned. Refusing their retries must not cost another attempt. */
  readonly #unserved = new BoundedCache<true>({ maxWeight: MAX_UNSERVED_CHARACTERS });
  readonly #queued = new Set<LongRead>();
  /** Oldest first. */
  readonly #running: LongRead[] = [];
  /** The number of reads that are running, or that a queue has just admitted. */
  #admitted = 0;
  #refusals = 0;
  #stopOverdueChecks: (() => void) | null = null;
  #isStepDue = false;
  #isOldestNext = false;
  #areWaitsNext = false;

  constructor(parts: ReadParts) {
    this.#parts = parts;
    parts.feed.onReset(() => {
      for (const read of this.#running) read.outdate();
    });
  }

  get hasBacklog(): boolean {
    return this.budget.used > 0;
  }

  /** Whether a request that needs this response or part must call `join`, without trying to read it at once. */
  isLong(key: string): boolean {
    return this.#byKey.has(key) || (this.hasBacklog && this.#unserved.get(key) === true);
  }

  /** Joins the read that has one of these keys, or begins a new one. */
  async join(keys: readonly string[], request: ReadRequest): Promise<Checked<Answer>> {
    const known = keys.map((key) => this.#byKey.get(key)).find((read) => read !== undefined);
    const outcome = await (known?.join(request, this.#parts.feed.version) ?? this.#create(keys, request));
    const key = keys.at(-1) ?? '';
    if (outcome.type === 'ok') this.#unserved.delete(key);
    else this.#unserved.set(key, true, key.length + 1);
    return outcome.type === 'problem' && outcome.problem === OVERLOADED ? refuse(this.refusal()) : outcome;
  }

  /** Returns the problem for a request that has waited too long. */
  refusal(): Problem {
    const spread = Math.min(
      1 + Math.floor(this.budget.used / QUEUED_PER_RETRY_SECOND),
      MAX_RETRY_AFTER_SECONDS,
    );
    this.#refusals += 1;
    return { ...OVERLOADED, retryAfterSeconds: 1 + (this.#refusals % spread) };
  }

  #create(keys: readonly string[], request: ReadRequest): Promise<Checked<Answer>> {
    const read: LongRead = new LongRead(request, (key) => this.#register(read, key));
    for (const key of keys) this.#register(read, key);
    const answer = read.join(request, this.#parts.feed.version);
    this.#schedule(read);
    return answer;
  }

  #register(read: LongRead, key: string): void {
    if (this.#byKey.has(key)) return;
    this.#byKey.set(key, read);
    read.keys.push(key);
  }

  /** Begins the next round of a read, queues the read, or removes it if no request is left. */
  #schedule(read: LongRead): void {
    if (!read.needsRound) {
      for (const key of read.keys) this.#byKey.delete(key);
    } else if (this.#admitted < MAX_AT_ONCE) {
      this.#admitted += 1;
      this.#begin(read);
    } else void this.#enqueue(read);
  }

  async #enqueue(read: LongRead): Promise<void> {
    this.#queued.add(read);
    this.#stopOverdueChecks ??= this.#parts.clock.every(OVERDUE_CHECK_MS, () => this.#refuseOverdue());
    const turn = await this.#queues[read.isWait ? 'waits' : 'reads'].join(read);
    this.#queued.delete(read);
    if (turn.type === 'ok') return this.#begin(read);
    // Another request may have joined since the last one left.
    if (turn.problem.reason !== 'clientGone') read.settleNext(turn);
    this.#schedule(read);
  }

  #refuseOverdue(): void {
    const now = this.#parts.clock.now();
    for (const read of this.#queued) read.refuseOverdue(now);
    if (this.#queued.size > 0) return;
    this.#stopOverdueChecks?.();
    this.#stopOverdueChecks = null;
  }

  #begin(read: LongRead): void {
    if (read.beginRound(this.#parts)) this.#running.push(read);
    else this.#end(read);
    this.#scheduleStep();
  }

  #scheduleStep(): void {
    if (this.#isStepDue || this.#running.length === 0) return;
    this.#isStepDue = true;
    scheduler.add('steps', () => {
      this.#isStepDue = false;
      this.#step();
      this.#scheduleStep();
    });
  }

  #end(read: LongRead): void {
    const { reads, waits } = this.#queues;
    this.#areWaitsNext = !this.#areWaitsNext;
    const isPassedOn = this.#areWaitsNext ? waits.next() || reads.next() : reads.next() || waits.next();
    if (!isPassedOn) this.#admitted -= 1;
    this.#schedule(read);
  }

  /** Returns the index of the running read that takes the next step. */
  #choose(): number {
    this.#isOldestNext = !this.#isOldestNext;
    if (this.#isOldestNext) return 0;
    const index = this.#running.findIndex(({ steps }, i) => i > 0 && steps < LONG_STEPS);
    return index > 0 && index <= MAX_WAITING_LONG_READS ? index : 0;
  }

  #step(): void {
    const running = this.#running;
    const index = this.#choose();
    const read = running[index];
    if (read === undefined) return;
    const { hasEnded, hasFinishedLargeJob } = read.proceed(this.#parts.clock.now());
    if (hasEnded || hasFinishedLargeJob) running.splice(index, 1);
    if (hasEnded) this.#end(read);
    else if (hasFinishedLargeJob) running.push(read);
  }
}
