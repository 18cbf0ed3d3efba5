import { statfsSync } from 'node:fs';
import { type FileRoom, type Store, unlessFull } from '@metad/kv-store';
import { HeldRoom } from './reserve-file.ts';

/** The room on a node's disk when it was last checked. */
export interface DiskRoom {
  /** Free on the disk, including the room that `HeldRoom` occupies. */
  readonly freeBytes: number;
  /** Room that must stay free. */
  readonly reserveBytes: number;
  /** How many bytes of writes fit without touching the reserve. */
  readonly writableBytes: number;
  /** Whether there is hardly any room for writes. Large writes are refused, or all. */
  readonly isShort: boolean;
  /** Room for snapshots and backups. They are deleted soon, so they may use half of the reserve. */
  readonly spareBytes: number;
  /** Whether to delete data that can be created again: snapshots, old log entries, and long write-ahead logs. */
  readonly isTight: boolean;
  /** Whether so little is left that it must be kept for the next start. */
  readonly isUsedUp: boolean;
}

type Database = Pick<Store['log'] & Store['state'], 'room' | 'moveLog'>;

export interface DiskReserveOptions {
  readonly dataDir: string;
  /** Size of the reserve. A small disk has a smaller one: at most a quarter of the disk. */
  readonly maxBytes: number;
  readonly store: { readonly log: Database; readonly state: Database };
}

/** Always left free, for other files that the node writes. */
const UNHELD_BYTES = 4 * 1024 ** 2;

/**
 * The room on a node's disk that data must leave free. It is needed for deletions, for a restart, and for the writes
 * in progress when the limit is reached. A file holds half of it, because other programs may fill the disk within a
 * moment.
 */
export class DiskReserve {
  readonly #options: DiskReserveOptions;
  readonly #held: HeldRoom;
  #room: DiskRoom;
  /** Bytes that can be written before the disk must be checked again. */
  #unseenBytes = 0;

  constructor(options: DiskReserveOptions) {
    this.#options = options;
    this.#held = new HeldRoom(options.dataDir);
    this.#room = this.check();
  }

  get room(): DiskRoom {
    return this.#room;
  }

  /**
   * Announces a write of `bytes`. Checks the disk again before such writes could have filled it. Returns whether it
   * did.
   */
  expect(bytes: number): boolean {
    this.#unseenBytes -= bytes;
    if (this.#unseenBytes >= 0) return false;
    this.check();
    return true;
  }

  /** See {@link HeldRoom.spendOn}. */
  spendOn<T>(action: () => T): T {
    return this.#held.spendOn(action);
  }

  spendOnLater<T>(action: () => Promise<T>): Promise<T> {
    return this.#held.spendOnLater(action);
  }

  /** Enlarges the file that holds room, if it is too small, and checks the disk. */
  tend(): DiskRoom {
    const { log, state } = this.#options.store;
    const { freeBytes, reserveBytes } = this.check();
    const unheld = freeBytes - this.#held.bytes;
    const owed = log.room.owedBytes + state.room.owedBytes;
    if (unheld < owed && owed > UNHELD_BYTES) {
      // A long write-ahead log that can't be moved into its file would keep growing.
      for (const database of [log, state])
        unlessFull(() => this.spendOn(() => database.moveLog()), undefined);
    }
    this.#held.grow(Math.min(Math.floor(reserveBytes / 2), freeBytes - owed - UNHELD_BYTES));
    return this.check();
  }

  /** Checks the disk now. */
  check(): DiskRoom {
    const { dataDir, maxBytes, store } = this.#options;
    const { blocks, bavail, bsize } = statfsSync(dataDir);
    this.#room = judge({
      freeBytes: bavail * bsize + this.#held.bytes,
      reserveBytes: Math.min(maxBytes, Math.floor((blocks * bsize) / 4)),
      log: store.log.room,
      state: store.state.room,
    });
    this.#unseenBytes = this.#room.writableBytes / 4;
    return this.#room;
  }
}

export interface FoundRoom {
  readonly freeBytes: number;
  readonly reserveBytes: number;
  readonly log: FileRoom;
  readonly state: FileRoom;
}

export function judge({ freeBytes, reserveBytes, log, state }: FoundRoom): DiskRoom {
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
 * Returns how many bytes of writes fit into `bytes` of free room. Each write goes into both database files and both
 * write-ahead logs. A file uses its own reusable room first. The files never shrink, so deletions create only
 * reusable room.
 */
function capacity(bytes: number, reusable: readonly [number, number]): number {
  const [less, more] = [Math.min(...reusable), Math.max(...reusable)];
  if (bytes <= 2 * less) return bytes / 2;
  if (bytes <= 3 * more - less) return (bytes + less) / 3;
  return (bytes + less + more) / 4;
}
