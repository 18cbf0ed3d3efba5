import type { Answer } from '../http/answer.ts';
import type { Requester } from '../http/api-request.ts';
import { Budget } from '../http/budget.ts';
import type { Checked } from '../http/problem.ts';
import { FairQueue } from './fair-queue.ts';
import { type JobAt, LongRead, type ReadParts } from './long-read.ts';

/** Maximum number of reads in progress. Each holds a read transaction and its result in memory. */
const MAX_AT_ONCE = 8;

/** Maximum number of reads in the queue. Each costs no more than the connections of its requests. */
const MAX_QUEUED = 4096;

/**
 * The reads that take more than one turn of the event loop. Each turn runs one step of one of them, in rotation. So
 * other requests are delayed by one step at most, whatever the number of large responses. When too many reads are in
 * progress, further ones wait in a `FairQueue`.
 */
export class LongReads {
  readonly budget = new Budget({ things: 'queued requests for large responses', limit: MAX_QUEUED });
  readonly #queue = new FairQueue(this.budget);
  readonly #parts: ReadParts;
  /** The running and the queued reads, by the keys of their responses and of their large parts. */
  readonly #byKey = new Map<string, LongRead>();
  readonly #running: LongRead[] = [];
  /** The number of reads that are running, or that the queue has just admitted. */
  #admitted = 0;
  #isTurnDue = false;

  constructor(parts: ReadParts) {
    this.#parts = parts;
    parts.feed.listen((changes) => {
      if (changes.some((change) => change.type === 'reset')) for (const read of this.#running) read.outdate();
    });
  }

  has(key: string): boolean {
    return this.#byKey.size > 0 && this.#byKey.has(key);
  }

  /** Joins the read that has one of these keys, or begins a new one. */
  join(keys: readonly string[], jobAt: JobAt, requester: Requester): Promise<Checked<Answer>> {
    const { version } = this.#parts.feed;
    for (const key of keys) {
      const known = this.#byKey.get(key);
      if (known !== undefined) return known.join(jobAt, requester, version);
    }
    const read: LongRead = new LongRead(requester.claimant, (key) => this.#register(read, key));
    for (const key of keys) this.#register(read, key);
    const answer = read.join(jobAt, requester, version);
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
    } else {
      void this.#queue.join(read).then((turn) => {
        if (turn.type === 'ok') return this.#begin(read);
        // Another request may have joined since the last one left.
        if (turn.problem.reason !== 'clientGone') read.settleNext(turn);
        this.#schedule(read);
      });
    }
  }

  #begin(read: LongRead): void {
    read.beginRound(this.#parts);
    this.#running.push(read);
    this.#continue();
  }

  #continue(): void {
    if (this.#isTurnDue || this.#running.length === 0) return;
    this.#isTurnDue = true;
    setImmediate(() => this.#turn());
  }

  #turn(): void {
    this.#isTurnDue = false;
    const read = this.#running.shift();
    if (read?.proceed(this.#parts.clock.now())) this.#running.push(read);
    else if (read !== undefined) {
      if (!this.#queue.next()) this.#admitted -= 1;
      this.#schedule(read);
    }
    this.#continue();
  }
}
