import type { Command } from '@metad/kv-store';
import { mayGrowState } from '@metad/kv-store/internal';
import type { Runtime } from '../../process/runtime.ts';

/**
 * Limits the size of the state. The leader checks the limit before it proposes a command. No node checks it when it
 * applies one, because applying must have the same result on every node. So commands in flight may exceed the limit,
 * and the disk needs some free space above it, also for deletions.
 */
export class StateQuota {
  /** 0 = no limit. */
  readonly maxBytes: number;
  readonly #runtime: Runtime;
  readonly #usedBytes: () => number;
  /**
   * How much the state may grow before its size must be read again. Reading it costs half as much as applying a
   * command.
   */
  #remainingBytes = 0;
  /** When the size was last read. 0 = never. */
  #checkedAt = 0;

  constructor(options: {
    readonly runtime: Runtime;
    readonly maxBytes: number;
    readonly usedBytes: () => number;
  }) {
    this.maxBytes = options.maxBytes;
    this.#runtime = options.runtime;
    this.#usedBytes = options.usedBytes;
  }

  /** Whether the last check found the quota used up. Then removed data is not kept for an undo. */
  get isFull(): boolean {
    return this.maxBytes > 0 && this.#checkedAt > 0 && this.#remainingBytes <= 0;
  }

  /** Whether the quota allows the command, which is encoded by `encodeCommand`. */
  admits(command: Uint8Array): boolean {
    return this.maxBytes === 0 || this.#hasQuotaFor(command);
  }

  #hasQuotaFor(command: Uint8Array): boolean {
    this.#remainingBytes -= growthAtMost(command);
    const now = this.#runtime.now();
    // An old reading of the size may be wrong, because another node may have been the leader since.
    if (this.#remainingBytes > 0 && now - this.#checkedAt < MAX_CHECK_AGE_MS) return true;
    this.#remainingBytes = this.maxBytes - this.#usedBytes();
    this.#checkedAt = now;
    return this.#remainingBytes > 0;
  }
}

const MAX_CHECK_AGE_MS = 1_000;
const PAGE_BYTES = 4096;

/** An upper bound: each value of the tree takes at least four bytes of the command, and can fill a new SQLite page. */
function growthAtMost(command: Uint8Array): number {
  return PAGE_BYTES * (4 + Math.ceil(command.byteLength / 4));
}

/**
 * Whether the leader proposes the command even without quota or free space, because the command only removes data or
 * changes settings.
 */
export function isExemptFromQuota(command: Command): boolean {
  return !mayGrowState(command);
}
