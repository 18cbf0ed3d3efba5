import type { AppliedBatch } from '@metad/kv-store';
import type { NodeId } from '@metad/raft-core';
import type { Logger } from 'pino';
import type { DigestMark } from '../../peers/wire/frame.ts';

/** The versions of this many batches are kept, for reports that arrive after this node has applied later entries. */
const MAX_BATCHES = 1024;

export interface DriftCheckOptions {
  /** Compares the rows of all nodes. Resolves to false if too few took part, so that it is worth another try. */
  readonly compare: () => Promise<boolean>;
  /** Identifies the current voters, and which of them can take part in a consistency check. */
  readonly votersKey: () => string;
  readonly logger: Logger;
}

/**
 * Finds drift: nodes that have applied the same entries, but are at different versions. That happens when a write meets
 * a damaged row, and changes something on one node only. Conditional writes would then have different results, so the
 * nodes compare their rows at once.
 */
export class DriftCheck {
  readonly #options: DriftCheckOptions;
  /** A ring buffer of the most recent batches. */
  readonly #own: Pick<DigestMark, 'index' | 'version'>[] = [];
  #batches = 0;
  /** The reports that wait until this node has reached their index. */
  readonly #ahead = new Map<NodeId, DigestMark>();
  /**
   * The peers whose drift has already started a consistency check. A drift lasts while no quorum agrees on the correct
   * rows, and each report of the peer would otherwise start another consistency check. The value is the `votersKey` at
   * that time: after a voter has joined, left or reconnected, another check may be able to decide which rows are
   * correct.
   */
  readonly #drifted = new Map<NodeId, string>();

  constructor(options: DriftCheckOptions) {
    this.#options = options;
  }

  applied({ applied: { index }, version, stateFile }: Omit<AppliedBatch, 'changes'>): void {
    if (stateFile !== undefined) {
      this.#own.length = this.#batches = 0;
      this.#drifted.clear();
    }
    this.#own[this.#batches++ % MAX_BATCHES] = { index, version };
    for (const [peer, mark] of this.#ahead) {
      if (mark.index > index) continue;
      this.#ahead.delete(peer);
      if (mark.index === index) this.#compare(peer, mark, version);
    }
  }

  receive(marks: readonly DigestMark[], from: NodeId): void {
    const mark = marks.at(-1);
    if (mark?.version === undefined) return;
    const own = this.#own.find(({ index }) => index === mark.index);
    if (own === undefined) this.#ahead.set(from, mark);
    else this.#compare(from, mark, own.version);
  }

  #compare(peer: NodeId, { index, version: theirs }: DigestMark, own: number | undefined): void {
    if (own === theirs) this.#drifted.delete(peer);
    else if (this.#drifted.get(peer) !== this.#options.votersKey()) {
      this.#drifted.set(peer, this.#options.votersKey());
      this.#options.logger.warn(
        { peer, index, own, theirs },
        `node ${peer} reports a different data version than this node at the same log index; requesting a consistency check`,
      );
      void this.#options.compare().then((isSettled) => isSettled || this.#drifted.delete(peer));
    }
  }
}
