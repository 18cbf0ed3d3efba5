import { type StateMachine, type Store, StoreError } from '@metad/kv-store';
import type { NodeId } from '@metad/raft-core';
import type { Logger } from 'pino';
import type { DiskReserve } from '../disk/disk-reserve.ts';

export interface LayoutConversionOptions {
  readonly store: Pick<Store, 'state'>;
  readonly self: NodeId;
  readonly disk: Pick<DiskReserve, 'check'>;
  /** 0 = no limit. */
  readonly maxStateBytes: number;
  readonly logger: Logger;
}

const MIB = 1024 ** 2;
/** A conversion at most doubles the state: each key is stored twice in the new layout. */
const MAX_GROWTH = 2;
/** The converted state may fill this share of `maxStateBytes`. The rest of the quota is for writes. */
const MAX_QUOTA_SHARE = 0.9;
/** The pause after a copy has failed. Nothing is urgent, and each attempt costs a copy. */
const RETRY_MS = 60_000;
/** A smaller state is copied in a moment, so the voters don't take turns. */
const SMALL_STATE_BYTES = 16 * MIB;
/** A slow node copies this much in a second. */
const COPY_BYTES_PER_SECOND = 8 * MIB;

/**
 * Decides when `FileRewrites` converts a state with the old layout of its tables (see kv-store). The copy must leave
 * the disk's reserve alone and the state below its quota (`max_state_size`), and voters with a large state take turns.
 */
export class LayoutConversion {
  readonly #options: LayoutConversionOptions;
  /** By what factor the last converted copy exceeded the state, if that copy was too large for the quota. Else 1. */
  #growth = 1;
  #retryAt = 0;
  #warned: string | null = null;

  constructor(options: LayoutConversionOptions) {
    this.#options = options;
  }

  isDue(): boolean {
    const { store, self } = this.#options;
    const { state } = store;
    if (!state.hasOldLayout || state.applied.index === 0 || performance.now() < this.#retryAt) return false;
    const obstacle = this.#lackOfDisk() ?? this.#lackOfQuota();
    if (obstacle !== null) this.#warn(obstacle);
    const voters = state.membership.membership.configs.flat();
    return obstacle === null && hasTurn({ self, voters, stateBytes: state.usedBytes, now: Date.now() });
  }

  /** Throws a StoreError if the converted copy must not become the state. */
  check(copy: Pick<StateMachine, 'bytes'>): void {
    this.#growth = copy.bytes / Math.max(this.#options.store.state.bytes, 1);
    const obstacle = this.#lackOfQuota();
    if (obstacle !== null) throw new StoreError('full', obstacle);
    this.#growth = 1;
  }

  postpone(reason: string): void {
    this.#retryAt = performance.now() + RETRY_MS;
    this.#warn(reason);
  }

  /**
   * Unlike a snapshot, the copy may not use any of the disk reserve, because it must never cause a write to be refused.
   */
  #lackOfDisk(): string | null {
    const { store, disk } = this.#options;
    const { spareBytes, reserveBytes } = disk.check();
    return spareBytes - reserveBytes < MAX_GROWTH * store.state.usedBytes
      ? 'the conversion needs free disk space of twice the size of the state database, in addition to the reserve; free up disk space'
      : null;
  }

  #lackOfQuota(): string | null {
    const { store, maxStateBytes } = this.#options;
    return maxStateBytes > 0 && store.state.bytes * this.#growth > MAX_QUOTA_SHARE * maxStateBytes
      ? 'the converted state database would be too close to its size limit; delete data, or raise max_state_size on all nodes'
      : null;
  }

  #warn(reason: string): void {
    if (reason !== this.#warned)
      this.#options.logger.warn(
        { reason },
        'postponed the conversion of the state database to the new table layout',
      );
    this.#warned = reason;
  }
}

/**
 * Whether a node may begin now. The voters take turns by the clock, so they need no messages, which an older release
 * would not understand. Each turn is followed by a pause of the same length, for the copy to end. Overlapping copies
 * only cost latency.
 */
export function hasTurn(node: {
  readonly self: NodeId;
  readonly voters: readonly NodeId[];
  readonly stateBytes: number;
  /** Unix milliseconds. */
  readonly now: number;
}): boolean {
  const voters = [...new Set(node.voters)].sort((a, b) => a - b);
  const rank = voters.indexOf(node.self);
  if (rank === -1 || voters.length === 1 || node.stateBytes < SMALL_STATE_BYTES) return true;
  // Round up to a power of two, so that the nodes compute the same value although their file sizes differ slightly.
  const turnMs = 1000 * 2 ** Math.ceil(Math.log2(node.stateBytes / COPY_BYTES_PER_SECOND));
  return Math.floor(node.now / turnMs) % (2 * voters.length) === 2 * rank;
}
