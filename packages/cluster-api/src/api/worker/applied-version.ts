import { type Version, version } from '@metad/kv-store';

/** The indexes of the 32-bit cells. The version, which has 64 bits, follows them. */
const [UPDATES, REPLACEMENTS, HAS_ALL_WRITES] = [0, 1, 2];
const VERSION_OFFSET = 16;

/**
 * The version of this node's state, in memory that the consensus thread and the HTTP thread share. The version is the
 * number by which clients order changes. Messages with the applied batches reach the HTTP thread with a delay. The
 * shared version changes at once, so a read never returns an older state than this node has confirmed.
 */
export class AppliedVersion {
  /** The shared memory, for the other thread. */
  readonly buffer: SharedArrayBuffer;
  readonly #cells: Int32Array;
  readonly #version: BigInt64Array;
  /** The version as of `#updates`. Each request reads it several times, and converting a BigInt is slow. */
  #last = version(0);
  #updates = 0;

  constructor(buffer = new SharedArrayBuffer(VERSION_OFFSET + BigInt64Array.BYTES_PER_ELEMENT)) {
    this.buffer = buffer;
    this.#cells = new Int32Array(buffer);
    this.#version = new BigInt64Array(buffer, VERSION_OFFSET);
  }

  get(): Version {
    const updates = Atomics.load(this.#cells, UPDATES);
    if (updates !== this.#updates) {
      this.#updates = updates;
      this.#last = version(Number(Atomics.load(this.#version, 0)));
    }
    return this.#last;
  }

  set(applied: Version): void {
    Atomics.store(this.#version, 0, BigInt(applied));
    Atomics.add(this.#cells, UPDATES, 1);
  }

  /** How many times a snapshot or a rewrite has replaced the file of the state. */
  get replacements(): number {
    return Atomics.load(this.#cells, REPLACEMENTS);
  }

  /** Call this after the batch with the new file is posted. */
  noteReplacement(): void {
    Atomics.add(this.#cells, REPLACEMENTS, 1);
  }

  /** Whether this node is the sole voter, and has applied its whole log. A message could arrive too late to revoke that. */
  get hasAllWrites(): boolean {
    return Atomics.load(this.#cells, HAS_ALL_WRITES) === 1;
  }

  setHasAllWrites(hasAllWrites: boolean): void {
    Atomics.store(this.#cells, HAS_ALL_WRITES, hasAllWrites ? 1 : 0);
  }
}
