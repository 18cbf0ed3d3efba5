import type { Membership, NodeId } from '@metad/raft-core';
import type { Logger } from 'pino';
import type { TaskGroup } from '../../process/task-group.ts';
import type { DiskReserve, DiskSpace } from './disk-reserve.ts';

export interface DiskWatchOptions {
  readonly self: NodeId;
  readonly reserve: Pick<DiskReserve, 'space' | 'expect' | 'maintain' | 'spendOn' | 'spendOnLater'> &
    Partial<Pick<DiskReserve, 'blockedWalBytes'>>;
  readonly disks: MemberDisks;
  /** Tells every peer how many bytes of writes fit on this node's disk. May be lost. */
  readonly send: (writableBytes: number) => void;
  /** Transfers the leadership to `to`. Resolves when that has ended. */
  readonly handOver: (to: NodeId) => Promise<unknown>;
  /** Whether this node is the leader, and `TransferPolicy` accepts this voter as its successor. */
  readonly mayTakeOver: (voter: NodeId) => boolean;
  readonly onFault: (error: unknown) => void;
  readonly logger: Logger;
}

const CHECK_INTERVAL_MS = 250;
/** Reports are repeated after this many checks, because they may be lost, and nodes come back. */
const REPORT_CHECKS = 4;

/**
 * Watches this node's disk: keeps the reserve (space that data must leave free, for deletions and restarts), tells the
 * other nodes how much fits, and logs when the disk is nearly full. While a majority has free space, a node with a full
 * disk gives up the leadership and falls behind. It catches up once it has space again. If no quorum has free space,
 * the leader refuses writes, but not deletions.
 */
export class DiskWatch implements DiskAccess {
  readonly disks: MemberDisks;
  readonly #options: DiskWatchOptions;
  #checks = 0;
  #isLoggedShort = false;
  #isLoggedBlocked = false;
  #isHandingOver = false;

  constructor(options: DiskWatchOptions) {
    this.#options = options;
    this.disks = options.disks;
  }

  start(tasks: TaskGroup): void {
    this.#reportSpace();
    tasks.every(CHECK_INTERVAL_MS, () => this.#check());
  }

  /**
   * See {@link DiskAccess.admits}. If the reserve is used up, the node takes entries only while no quorum is possible
   * without a voter that is short of space. The leader accepts only deletions then, and those must get through.
   * However, while a reader blocks the checkpoints, deletions free nothing, and the checkpoint needs the last space.
   */
  admits(bytes: number): boolean {
    const { reserve, disks } = this.#options;
    if (reserve.expect(bytes) && reserve.space.isTight) this.#reportSpace();
    if (reserve.blockedWalBytes && reserve.space.spareBytes < 0) return false;
    return !reserve.space.isUsedUp || disks.neededVotersShortOfSpace().length > 0;
  }

  spendReserveOn<T>(action: () => T): T {
    return this.#options.reserve.spendOn(action);
  }

  spendReserveLater<T>(action: () => Promise<T>): Promise<T> {
    return this.#options.reserve.spendOnLater(action);
  }

  #check(): void {
    const { reserve, onFault } = this.#options;
    try {
      const space = reserve.maintain();
      this.#checks += 1;
      if (space.isTight || this.#checks % REPORT_CHECKS === 0) this.#reportSpace();
      this.#log(space);
      this.#logBlockedCheckpoints(reserve.blockedWalBytes ?? 0);
      if (space.isShort && !this.#isHandingOver) void this.#giveUpLead(space);
    } catch (error) {
      onFault(error);
    }
  }

  #reportSpace(): void {
    const { self, reserve, disks, send } = this.#options;
    disks.note(self, reserve.space.writableBytes);
    send(reserve.space.writableBytes);
  }

  /**
   * Transfers the leadership, but only to a voter with much more free disk space. Otherwise nodes with equally full
   * disks would keep passing the leadership to each other. Writes are refused during a transfer, so futile attempts
   * must be avoided.
   */
  async #giveUpLead({ writableBytes, reserveBytes }: DiskSpace): Promise<void> {
    const { disks, handOver, mayTakeOver } = this.#options;
    const leastBytes = reserveBytes / 8 + 2 * writableBytes;
    const successor =
      disks.neededVotersShortOfSpace().length === 0
        ? disks.voterWithMostSpace(leastBytes, mayTakeOver)
        : null;
    if (successor === null) return;
    this.#isHandingOver = true;
    await handOver(successor);
    this.#isHandingOver = false;
  }

  #logBlockedCheckpoints(walBytes: number): void {
    const { logger } = this.#options;
    if (walBytes > 0 === this.#isLoggedBlocked) return;
    this.#isLoggedBlocked = walBytes > 0;
    if (walBytes === 0) logger.info('checkpoints of the state database are no longer blocked');
    else
      logger.warn(
        { walBytes },
        'a long read transaction blocks checkpoints of the state database, so its write-ahead log grows with every write: unless a backup or a consistency check is running, end that transaction, for example in a sqlite3 shell',
      );
  }

  /**
   * Logs when the disk becomes nearly full, and when it recovers: once each, even if the free space varies around the
   * limit.
   */
  #log({ isShort, isTight, freeBytes, reserveBytes }: DiskSpace): void {
    const { logger } = this.#options;
    if (isShort && !this.#isLoggedShort) {
      this.#isLoggedShort = true;
      logger.warn(
        { freeBytes, reserveBytes },
        'the disk of this node is nearly full: free up space on it, or the node will be unable to store writes',
      );
    } else if (!isTight && this.#isLoggedShort) {
      this.#isLoggedShort = false;
      logger.info({ freeBytes, reserveBytes }, 'the disk of this node has enough free space again');
    }
  }
}

export interface MemberDisksOptions {
  readonly self: NodeId;
  readonly membership: () => Membership;
  readonly isLinked: (node: NodeId) => boolean;
}

/**
 * How many bytes of writes fit on each node's disk, as last reported. A node that has reported nothing counts as
 * having free space.
 */
export class MemberDisks {
  readonly #options: MemberDisksOptions;
  readonly #writable = new Map<NodeId, number>();
  /** The smallest of all reports. */
  #leastWritableBytes = Number.POSITIVE_INFINITY;

  constructor(options: MemberDisksOptions) {
    this.#options = options;
  }

  /** The last report of each node. */
  get writableBytes(): ReadonlyMap<NodeId, number> {
    return this.#writable;
  }

  note(node: NodeId, writableBytes: number): void {
    this.#writable.set(node, writableBytes);
    this.#leastWritableBytes = Math.min(...this.#writable.values());
  }

  /**
   * Returns the voters without space for `bytes`, if a quorum needs one of them. Returns an empty list if the voters
   * that have space and are connected form a majority.
   */
  neededVotersShortOfSpace(bytes = 0): readonly NodeId[] {
    if (this.#leastWritableBytes > bytes) return NOBODY;
    const { configs } = this.#options.membership();
    const fits = (id: NodeId) => this.#fits(id, bytes) && this.#isConnected(id);
    if (configs.every((config) => 2 * config.filter(fits).length > config.length)) return NOBODY;
    const short = [...new Set(configs.flat())].filter((id) => !this.#fits(id, bytes));
    return short.sort((a, b) => a - b);
  }

  /** Returns the connected voter with the most free space, or null if none has reported more than `leastBytes`. */
  voterWithMostSpace(leastBytes: number, isEligible: (voter: NodeId) => boolean = () => true): NodeId | null {
    const { configs } = this.#options.membership();
    const writable = (id: NodeId) => this.#writable.get(id) ?? 0;
    const candidates = (configs.at(-1) ?? []).filter(
      (id) => writable(id) > leastBytes && this.#isConnected(id) && isEligible(id),
    );
    return candidates.sort((a, b) => writable(b) - writable(a))[0] ?? null;
  }

  #fits(id: NodeId, bytes: number): boolean {
    return (this.#writable.get(id) ?? Number.POSITIVE_INFINITY) > bytes;
  }

  #isConnected(id: NodeId): boolean {
    const { self, isLinked } = this.#options;
    return id === self || isLinked(id);
  }
}

const NOBODY: readonly NodeId[] = [];

export interface DiskAccess {
  /** Whether entries of that size may be written now. */
  admits(bytes: number): boolean;
  /**
   * Runs a write. If the disk is full, uses the reserve and tries again. `action` must have no effect when it fails.
   */
  spendReserveOn<T>(action: () => T): T;
  /** Like `spendReserveOn`, for an asynchronous write. */
  spendReserveLater<T>(action: () => Promise<T>): Promise<T>;
}
