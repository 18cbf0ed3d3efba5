import type { AppliedBatch } from '@metad/kv-store';
import type { ProposeOutcome } from '@metad/metad-api';
import type { PackedOutcomes, ToHttp } from './messages.ts';
import { type PackedBatch, packChange } from './packing.ts';

interface Channel {
  postMessage(message: ToHttp): void;
  postMessage(message: ToHttp, transferred: ReadableStream[]): void;
}

/**
 * Sends messages from the consensus thread to the HTTP thread, in order. Each message wakes the HTTP thread, so the
 * batches and outcomes of one turn of the event loop become one message. A batch lists the changes of applied entries;
 * an outcome answers a proposal.
 */
export class Outbox {
  readonly #channel: Channel;
  #changes: (string | number)[] = [];
  #lastBatch: AppliedBatch | null = null;
  /** Alternating proposal ids and versions: the short form for ordinary applied writes. See `PackedOutcomes`. */
  #appliedPairs: number[] = [];
  #otherOutcomes: { id: number; outcome: ProposeOutcome }[] = [];
  #isScheduled = false;

  constructor(channel: Channel) {
    this.#channel = channel;
  }

  /** `transferred` lists the streams in the message, which only the other thread can read from now on. */
  post(message: Exclude<ToHttp, { type: 'applied' | 'outcomes' }>, transferred: ReadableStream[] = []): void {
    this.#flush();
    this.#channel.postMessage(message, transferred);
  }

  postBatch(batch: AppliedBatch): void {
    if (batch.stateFile !== undefined) this.#flush();
    for (const change of batch.changes) packChange(change, this.#changes);
    this.#lastBatch = batch;
    if (batch.stateFile !== undefined) this.#flush();
    else this.#flushAfterTurn();
  }

  postOutcome(id: number, outcome: ProposeOutcome): void {
    if (outcome.type === 'applied' && !outcome.repeated && !outcome.isFinal && !outcome.isUnchanged)
      this.#appliedPairs.push(id, outcome.version);
    else this.#otherOutcomes.push({ id, outcome });
    this.#flushAfterTurn();
  }

  #flush(): void {
    const batch = this.#takeBatch();
    const outcomes = this.#takeOutcomes();
    if (outcomes !== null) this.#channel.postMessage({ type: 'outcomes', batch, ...outcomes });
    else if (batch !== null) this.#channel.postMessage({ type: 'applied', batch });
  }

  /**
   * Flushes once all promises of this turn are settled, also those that depend on others: `nextTick` from a microtask
   * runs after them.
   */
  #flushAfterTurn(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    queueMicrotask(() =>
      process.nextTick(() => {
        this.#isScheduled = false;
        this.#flush();
      }),
    );
  }

  #takeBatch(): PackedBatch | null {
    if (this.#lastBatch === null) return null;
    const { owners: _, ...last } = this.#lastBatch;
    const batch = { ...last, changes: this.#changes };
    this.#lastBatch = null;
    this.#changes = [];
    return batch;
  }

  #takeOutcomes(): PackedOutcomes | null {
    const [applied, others] = [this.#appliedPairs, this.#otherOutcomes];
    if (applied.length === 0 && others.length === 0) return null;
    this.#appliedPairs = [];
    this.#otherOutcomes = [];
    return { applied, others };
  }
}
