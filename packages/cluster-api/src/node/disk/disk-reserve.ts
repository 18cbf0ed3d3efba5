import type { Store } from '@metad/kv-store';
import { type FileSpace, unlessFull } from '@metad/kv-store/internal';
import { measureFileSystem } from './file-system.ts';
import { ReserveFile } from './reserve-file.ts';

export interface DiskSpace {
  /** Free on the disk, including the space that the reserve file occupies. */
  readonly freeBytes: number;
  /** The size of the reserve: space that must stay free. */
  readonly reserveBytes: number;
  /** Bytes of writes that still fit on the disk without using the reserved space. */
  readonly writableBytes: number;
  /** Whether there is hardly any free space for writes. Then large writes are refused, or even all writes. */
  readonly isShort: boolean;
  /** Space for snapshots and backups. They are deleted soon, so they may use half of the reserve. */
  readonly spareBytes: number;
  /** Whether to delete data that can be created again: snapshots, old log entries, and long write-ahead logs. */
  readonly isTight: boolean;
  /** Whether so little space is left that it must be kept for the next start. */
  readonly isUsedUp: boolean;
}

type Database = Pick<Store['log'] & Store['state'], 'room' | 'moveLog'>;

export interface DiskReserveOptions {
  readonly dataDir: string;
  /** Size of the reserve. A small disk has a smaller one: at most a quarter of the disk. */
  readonly maxBytes: number;
  readonly store: {
    readonly log: Database;
    readonly state: Database & Partial<Pick<Store['state'], 'checkpoints'>>;
  };
}

/** The reserve file never takes these last bytes. They are for other files that the node writes. */
const LEFT_FREE_BYTES = 4 * 1024 ** 2;

/**
 * Measures the free space of a node's disk, and keeps its reserve: the space that data must leave free. The reserve is
 * needed for deletions, for a restart, and for the writes in progress when the limit is reached. A file occupies half
 * of the reserve, because other programs may fill the disk within a moment.
 */
export class DiskReserve {
  readonly #options: DiskReserveOptions;
  readonly #file: ReserveFile;
  #space: DiskSpace;
  /** Bytes that can be written before the disk must be checked again. */
  #uncheckedBytes = 0;

  constructor(options: DiskReserveOptions) {
    this.#options = options;
    this.#file = new ReserveFile(options.dataDir);
    this.#space = this.check();
  }

  get space(): DiskSpace {
    return this.#space;
  }

  /** The size of the state's write-ahead log while a reader blocks its checkpoints; otherwise 0. */
  get blockedWalBytes(): number {
    return this.#options.store.state.checkpoints?.blockedBytes ?? 0;
  }

  /**
   * Announces a write of `bytes`. Checks the disk again once the announced writes exceed a quarter of the writable
   * space. Returns whether it has checked.
   */
  expect(bytes: number): boolean {
    this.#uncheckedBytes -= bytes;
    if (this.#uncheckedBytes >= 0) return false;
    this.check();
    return true;
  }

  /** See {@link ReserveFile.spendOn}. */
  spendOn<T>(action: () => T): T {
    return this.#file.spendOn(action);
  }

  spendOnLater<T>(action: () => Promise<T>): Promise<T> {
    return this.#file.spendOnLater(action);
  }

  /** Enlarges the reserve file and the state's write-ahead log if they are too small, and checks the disk. */
  maintain(): DiskSpace {
    const { log, state } = this.#options.store;
    const { freeBytes, reserveBytes, isTight } = this.check();
    if (!isTight) state.checkpoints?.reserveHeadroom();
    const outsideFile = freeBytes - this.#file.bytes;
    // The database files grow by this much when their write-ahead logs are next checkpointed.
    const owed = log.room.owedBytes + state.room.owedBytes;
    if (outsideFile < owed && (owed > LEFT_FREE_BYTES || state.checkpoints?.isLong)) {
      // Checkpoint with the help of the reserve. A long write-ahead log that can't be checkpointed would keep growing.
      for (const database of [log, state])
        unlessFull(() => this.spendOn(() => database.moveLog()), undefined);
    }
    this.#file.grow(Math.min(Math.floor(reserveBytes / 2), freeBytes - owed - LEFT_FREE_BYTES));
    return this.check();
  }

  check(): DiskSpace {
    const { dataDir, maxBytes, store } = this.#options;
    const { totalBytes, freeBytes } = measureFileSystem(dataDir);
    this.#space = evaluateSpace({
      freeBytes: freeBytes + this.#file.bytes,
      reserveBytes: Math.min(maxBytes, Math.floor(totalBytes / 4)),
      log: store.log.room,
      state: store.state.room,
    });
    this.#uncheckedBytes = this.#space.writableBytes / 4;
    return this.#space;
  }
}

export interface MeasuredSpace {
  readonly freeBytes: number;
  readonly reserveBytes: number;
  readonly log: FileSpace;
  readonly state: FileSpace;
}

/** Calculates from the measured space how much may still be written, and how urgent the lack of space is. */
export function evaluateSpace({ freeBytes, reserveBytes, log, state }: MeasuredSpace): DiskSpace {
  const left = freeBytes - log.owedBytes - state.owedBytes;
  const reusable = [log.reusableBytes, state.reusableBytes] as const;
  // A margin for writes in progress on other nodes.
  const margin = reserveBytes / 8;
  const writableBytes = Math.max(Math.floor(capacity(left - reserveBytes, reusable) - margin), 0);
  return {
    freeBytes,
    reserveBytes,
    writableBytes,
    isShort: writableBytes < margin,
    spareBytes: left - Math.floor(reserveBytes / 2),
    isTight: left < 2 * reserveBytes,
    isUsedUp: freeBytes < reserveBytes / 4,
  };
}

/**
 * Returns how many bytes of writes fit into `bytes` of free space. Each write goes into both database files (log and
 * state) and both write-ahead logs. A database file uses its own reusable space (free pages) first. So a written byte
 * takes two bytes of the disk while both files have reusable space, three while one has, and then four. The files never
 * shrink, so deletions create only reusable space.
 */
function capacity(bytes: number, reusable: readonly [number, number]): number {
  const [less, more] = [Math.min(...reusable), Math.max(...reusable)];
  if (bytes <= 2 * less) return bytes / 2;
  if (bytes <= 3 * more - less) return (bytes + less) / 3;
  return (bytes + less + more) / 4;
}
