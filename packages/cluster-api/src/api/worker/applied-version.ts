import { type Version, version } from '@metad/kv-store';

/**
 * The version of this node's state, in memory that the consensus thread and the HTTP thread share. The version is the
 * number by which clients order changes. Messages with the applied batches reach the HTTP thread with a delay. The
 * shared version changes at once, so a read never returns an older state than this node has confirmed.
 */
export class AppliedVersion {
  /** The shared memory, for the other thread. Its cells are: version, replacements, hasAllWrites. */
  readonly buffer: SharedArrayBuffer;
  readonly #cell: BigInt64Array;

  constructor(buffer = new SharedArrayBuffer(3 * BigInt64Array.BYTES_PER_ELEMENT)) {
    this.buffer = buffer;
    this.#cell = new BigInt64Array(buffer);
  }

  get(): Version {
    return version(Number(Atomics.load(this.#cell, 0)));
  }

  set(applied: Version): void {
    Atomics.store(this.#cell, 0, BigInt(applied));
  }

  /** How many times a snapshot or a rewrite has replaced the file of the state. */
  get replacements(): bigint {
    return Atomics.load(this.#cell, 1);
  }

  /** Call this after the batch with the new file is posted. */
  noteReplacement(): void {
    Atomics.add(this.#cell, 1, 1n);
  }

  /** Whether this node is the sole voter, and has applied its whole log. A message could arrive too late to revoke that. */
  get hasAllWrites(): boolean {
    return Atomics.load(this.#cell, 2) === 1n;
  }

  setHasAllWrites(hasAllWrites: boolean): void {
    Atomics.store(this.#cell, 2, hasAllWrites ? 1n : 0n);
  }
}
