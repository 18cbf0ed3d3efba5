import type { Answer } from '../http/answer.ts';
import { Budget } from '../http/budget.ts';
import { type Checked, refuse } from '../http/problem.ts';
import { FairQueue } from './fair-queue.ts';
import { LongRead, OVERLOADED, type ReadParts, type ReadRequest } from './long-read.ts';
import { ReadLoad } from './read-load.ts';
import { SpareTurns } from './spare-turns.ts';

/** Maximum number of reads in progress. Each holds a read transaction. */
const MAX_AT_ONCE = 8;

/** Maximum number of reads in the queues. Each costs no more than the connections of its requests. */
const MAX_QUEUED = 4096;

/** From this number of steps on, about 15,000 values, a read is long, and waits for the older reads. */
const LONG_STEPS = 64;
/** No further read begins while the waiting long reads need more than this time. It would only be finished too late. */
const MAX_WAITING_WORK_MS = 1000;

/**
 * The reads that take more than one turn of the event loop. Each turn runs one step of one of them, so other requests
 * are delayed by one step at most, whatever the number of large responses.
 *
 * The turns alternate between the oldest read and the next one that is not yet long. So a read of moderate size
 * overtakes the long ones, which finish one after the other. If they took turns, all might finish too late, and all
 * their results would be in memory at once.
 *
 * When too many reads are in progress, further ones wait in a `FairQueue`. A request is refused if its read is not
 * expected to begin by its deadline, so that the node does not work for clients that are about to give up.
 */
export class LongReads {
  readonly budget = new Budget({ things: 'queued requests for large responses', limit: MAX_QUEUED });
  readonly turns: SpareTurns;
  /** The two queues are served alternately, so that neither waiting clients nor new readers can starve the others. */
  readonly #queues = { reads: new FairQueue(this.budget), waits: new FairQueue(this.budget) };
  readonly #parts: ReadParts;
  /** The running and the queued reads, by the keys of their responses and of their large parts. */
  readonly #byKey = new Map<string, LongRead>();
  readonly #load = new ReadLoad();
  /** Oldest first. */
  readonly #running: LongRead[] = [];
  /** The number of reads that are running, or that a queue has just admitted. */
  #admitted = 0;
  #isOldestNext = false;
  #areWaitsNext = false;

  constructor(parts: ReadParts) {
    this.#parts = parts;
    this.turns = new SpareTurns(parts.clock, () => this.#step());
    parts.feed.listen((changes) => {
      if (changes.some((change) => change.type === 'reset')) for (const read of this.#running) read.outdate();
    });
  }

  get hasBacklog(): boolean {
    return this.budget.used > 0;
  }

  /** Whether a request that needs this response or part must call `join`, without trying to read it at once. */
  isLong(key: string): boolean {
    return this.#admitted > 0 && (this.#byKey.has(key) || this.#load.isUnserved(key));
  }

  /** Joins the read that has one of these keys, or begins a new one. */
  async join(keys: readonly string[], request: ReadRequest): Promise<Checked<Answer>> {
    const { feed, clock } = this.#parts;
    const known = keys.map((key) => this.#byKey.get(key)).find((read) => read !== undefined);
    let outcome: Checked<Answer> = refuse(OVERLOADED);
    if (known !== undefined) outcome = await known.join(request, feed.version);
    else if (clock.now() + this.#expectedDelayOf(request) <= request.deadline)
      outcome = await this.#create(keys, request);
    this.#load.noteOutcome(keys.at(-1) ?? '', outcome.type === 'ok');
    if (outcome.type === 'ok' || outcome.problem !== OVERLOADED) return outcome;
    return refuse({ ...OVERLOADED, retryAfterSeconds: this.#load.nextRetryAfterSeconds() });
  }

  #create(keys: readonly string[], request: ReadRequest): Promise<Checked<Answer>> {
    const read: LongRead = new LongRead(request, (key) => this.#register(read, key));
    for (const key of keys) this.#register(read, key);
    const answer = read.join(request, this.#parts.feed.version);
    this.#schedule(read);
    return answer;
  }

  #expectedDelayOf({ requester, isWait }: ReadRequest): number {
    if (this.#admitted < MAX_AT_ONCE) return 0;
    const { reads, waits } = this.#queues;
    const [own, other] = isWait ? [waits, reads] : [reads, waits];
    const ahead = own.countAhead(requester.claimant) + 1;
    const unstarted = this.#running.filter(({ steps }) => steps === 0).length;
    return (unstarted + ahead + Math.min(ahead, other.length)) * this.#load.msPerRead;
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
      if (this.#admitted === 0) this.#load.noteResumption(this.#parts.clock.now());
      this.#admitted += 1;
      this.#begin(read);
    } else {
      void this.#queues[read.isWait ? 'waits' : 'reads'].join(read).then((turn) => {
        if (turn.type === 'ok') return this.#begin(read);
        // Another request may have joined since the last one left.
        if (turn.problem.reason !== 'clientGone') read.settleNext(turn);
        this.#schedule(read);
      });
    }
  }

  #begin(read: LongRead): void {
    if (read.beginRound(this.#parts)) this.#running.push(read);
    else this.#end(read);
    this.turns.resume();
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
    return index > 0 && (index - 1) * this.#load.msPerRead <= MAX_WAITING_WORK_MS ? index : 0;
  }

  /** Returns whether a read is still running. */
  #step(): boolean {
    const running = this.#running;
    const index = this.#choose();
    const read = running[index];
    if (read === undefined) return false;
    const now = this.#parts.clock.now();
    const { hasEnded, hasFinishedLargeJob } = read.proceed(now);
    if (hasFinishedLargeJob) this.#load.noteFinishedRead(now);
    if (hasEnded || hasFinishedLargeJob) running.splice(index, 1);
    if (hasEnded) this.#end(read);
    else if (hasFinishedLargeJob) running.push(read);
    return running.length > 0;
  }
}
