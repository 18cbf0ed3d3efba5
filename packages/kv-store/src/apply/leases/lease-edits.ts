import type Database from 'better-sqlite3';
import { combineCommands } from '../../commands/combine-commands.ts';
import type { ContentCommand, WriteCommand } from '../../commands/command.ts';
import { LEASE_QUEUE_LEVEL } from '../../commands/feature-level.ts';
import {
  LEASE_CLOCK_LAG_MS,
  LEASE_OFFER_MS,
  type LeaseCommand,
  type LeaseConflict,
  MAX_LEASE_VALUES,
  type WriteLease,
} from '../../commands/lease.ts';
import { parentOf } from '../../commands/path.ts';
import type { Setting } from '../../commands/state-content.ts';
import type { Step } from '../boundary/vm-features.ts';
import { SettingsTable } from '../settings/settings-table.ts';
import { LeaseQueue } from './lease-queue.ts';
import { LEASE_KEYS, LeaseRows, type StoredLease } from './lease-rows.ts';
import type { LeasedTree } from './leased-tree.ts';

/** One entry ends at most this many leases, and stops once they have this many values. Later entries end the others. */
const ENDED_PER_ENTRY = { leases: 250, values: 1000 };
/** Keeping this much of a removed value for the history takes about as long as removing one row. */
const BYTES_PER_ROW = 1024;

/** Applies the commands on leases, and the lease of a write. Must run inside a transaction. */
export class LeaseEdits {
  readonly #rows: LeaseRows;
  readonly #queue: LeaseQueue;
  readonly #settings: SettingsTable;
  readonly #bytesAt: Database.Statement<[path: string], number>;

  constructor(db: Database.Database) {
    this.#rows = new LeaseRows(db);
    this.#settings = new SettingsTable(db);
    this.#queue = new LeaseQueue(this.#rows, this.#settings);
    this.#bytesAt = db
      .prepare<[string], number>('SELECT octet_length(value) FROM main.data WHERE path = ?')
      .pluck();
  }

  /** Returns the reason why the state of a lease forbids a write, or null. */
  findConflict(write: WriteCommand, featureLevel: number): LeaseConflict | null {
    const { lease } = write;
    const [only] = write.operations;
    if (lease && !this.#rows.held(lease)) return { cause: 'leaseLost', name: lease.name };
    if (only?.type === 'releaseLease' && !this.#rows.held(only))
      return { cause: 'leaseLost', name: only.name };
    if (only?.type === 'acquireLease' && this.#rows.find(only.name))
      return { cause: 'leaseHeld', name: only.name };
    if (!lease?.ownsValues) return null;
    const { leaves, cleared, removed } = dataEditsOf(write);
    const paths = new Set(this.#rows.valuesOf(lease.token));
    if (featureLevel >= LEASE_QUEUE_LEVEL && paths.size + leaves.length > MAX_LEASE_VALUES) {
      const branches = new Set(cleared);
      for (const path of paths) if (pathAndAbove(path).some((one) => branches.has(one))) paths.delete(path);
      // A strict write replaces the values above its own.
      const above = write.isStrict ? leaves.flatMap(([path]) => pathAndAbove(path)) : [];
      for (const path of [...removed, ...above]) paths.delete(path);
    }
    for (const [path] of leaves) paths.add(path);
    return paths.size > MAX_LEASE_VALUES ? { cause: 'leaseFull', name: lease.name } : null;
  }

  /**
   * Returns a write's lease for its idempotency digest. It counts only if it owns the values, and was acquired from
   * `LEASE_QUEUE_LEVEL` on. A retry is then still recognized after the level has risen.
   */
  readonly digestText = (lease: WriteLease, featureLevel: number): string => {
    if (!lease.ownsValues || featureLevel < LEASE_QUEUE_LEVEL) return '';
    const held = this.#rows.held(lease);
    return held !== undefined && held.renewedAt === undefined ? '' : `${lease.token}${lease.name}`;
  };

  /** Gives the values of an applied write to its lease. `LeasedTree` has taken them from their previous leases. */
  attachValues(write: WriteCommand, tree: LeasedTree): void {
    if (!write.lease?.ownsValues) return;
    for (const [path] of dataEditsOf(write).leaves) tree.attach(path, write.lease.token);
  }

  /** If the command has to wait for its lease, this puts it into the queue, and returns its result. */
  enqueue(command: LeaseCommand, author: string): LeaseConflict | null {
    if (command.type !== 'awaitLease') return null;
    const { name, waiter, via, ttlMs, holder, place } = command;
    if (this.#rows.givenTo(name, waiter) || (via !== '' && !this.#rows.find(name))) return null;
    if (via !== '') this.#queue.join(name, { id: waiter, place, via, holder: holder || author, ttlMs });
    return { cause: 'leaseHeld', name };
  }

  /** Stores the changes that create no version, and returns the operations for the version of the step. */
  apply(command: LeaseCommand, author: string, step: Step): ContentCommand[] {
    const { clock } = this.#rows;
    const stamp = step.before.featureLevel >= LEASE_QUEUE_LEVEL && { renewedAt: step.time };
    if (command.type === 'acquireLease' || command.type === 'awaitLease') {
      const { name, holder, ttlMs } = command;
      const waiter = command.type === 'awaitLease' && { waiter: command.waiter };
      const given = waiter ? this.#rows.givenTo(name, waiter.waiter) : undefined;
      if (given !== undefined && given.token > 0) {
        this.#renew(given, clock, step.time);
        return [];
      }
      const endsAt = endOf(clock, ttlMs);
      const lease = {
        name,
        token: step.version,
        holder: holder || author,
        ttlMs,
        endsAt,
        ...stamp,
        ...waiter,
      };
      return [...(given ? [removalOf(given)] : []), { type: 'setSettings', settings: settingsOf(lease) }];
    }
    if (command.type === 'renewLeases') {
      for (const id of command.leases) {
        const lease = this.#rows.held(id, clock);
        if (lease !== undefined) this.#renew(lease, clock, step.time);
      }
      return [];
    }
    const { ended, removals } = this.#removalsBy(command);
    if (command.type === 'withdrawFromLease') this.#queue.withdraw(command);
    if (command.type !== 'advanceLeases')
      return [...removals, ...ended.flatMap(({ name }) => this.#handOver(name, step.version, step.time))];
    this.#settings.set(LEASE_KEYS.clock, String(clock + command.elapsedMs));
    if (!stamp) return removals;
    for (const lease of ended) this.#noteExpiry(lease);
    // Values find their lease by its token, so several leases must not get this version. Each gets its own when accepted.
    return [...removals, ...ended.flatMap(({ name }) => this.#handOver(name, 0, step.time))];
  }

  #renew(lease: StoredLease, clock: number, time: number): void {
    const stamp = lease.renewedAt !== undefined && { renewedAt: time };
    const renewed = { ...lease, endsAt: endOf(clock, lease.ttlMs), offeredVia: undefined, ...stamp };
    this.#settings.set(LEASE_KEYS.end(lease.endsAt, lease.name), '');
    for (const setting of settingsOf(renewed)) this.#settings.set(...setting);
  }

  #noteExpiry({ name, offeredVia }: StoredLease): void {
    // A process that has missed its turn has probably gone. Its other waiters must not each delay the queue again.
    if (offeredVia !== undefined) this.#queue.dropAll(name, offeredVia);
    else this.#settings.set(LEASE_KEYS.expired, String(Number(this.#settings.get(LEASE_KEYS.expired)) + 1));
  }

  /** Returns the operations that offer an ended lease to its first waiter. */
  #handOver(name: string, token: number, time: number): ContentCommand[] {
    const first = this.#queue.shift(name);
    if (first === undefined) return [];
    const { holder, ttlMs, id: waiter, via: offeredVia } = first;
    const endsAt = endOf(this.#rows.clock, LEASE_OFFER_MS);
    const lease = { name, token, holder, ttlMs, endsAt, renewedAt: time, waiter, offeredVia };
    return [{ type: 'setSettings', settings: settingsOf(lease) }];
  }

  /** Estimates the work of a command: see `CommandSize`. */
  rowsOf(command: LeaseCommand): number {
    const bytesOf = (one: ContentCommand) => ('path' in one && this.#bytesAt.get(one.path)) || 0;
    return this.#removalsBy(command).removals.reduce(
      (rows, one) => rows + 1 + Math.floor(bytesOf(one) / BYTES_PER_ROW),
      1,
    );
  }

  /** Returns the leases that a command ends, and the operations that remove them with their values. Changes no row. */
  #removalsBy(command: LeaseCommand): { ended: StoredLease[]; removals: ContentCommand[] } {
    const ended: StoredLease[] = [];
    const removals: ContentCommand[] = [];
    let values = 0;
    for (const lease of this.#endedBy(command)) {
      const paths = this.#rows.valuesOf(lease.token);
      ended.push(lease);
      removals.push(
        removalOf(lease),
        ...paths.map((path) => ({ type: 'deleteValue', tree: 'data', path }) as const),
      );
      values += paths.length;
      if (values >= ENDED_PER_ENTRY.values) break;
    }
    return { ended, removals };
  }

  #endedBy(command: LeaseCommand): StoredLease[] {
    if (command.type === 'advanceLeases')
      return this.#rows.endingBefore(this.#rows.clock + command.elapsedMs + 1, ENDED_PER_ENTRY.leases);
    const released = this.#rows.releasedBy(command);
    return released ? [released] : [];
  }
}

function settingsOf(lease: StoredLease): Setting[] {
  return [
    [LEASE_KEYS.lease(lease.name), JSON.stringify(lease)],
    [LEASE_KEYS.end(lease.endsAt, lease.name), lease.name],
  ];
}

function removalOf(lease: StoredLease): ContentCommand {
  return { type: 'setSettings', settings: settingsOf(lease).map(([key]) => [key, '']) };
}

function endOf(clock: number, durationMs: number): number {
  return clock + LEASE_CLOCK_LAG_MS + durationMs;
}

function dataEditsOf({ operations }: WriteCommand) {
  return combineCommands(operations.flatMap((one) => ('tree' in one && one.tree === 'data' ? one : [])));
}

function pathAndAbove(path: string): string[] {
  const parent = parentOf(path);
  return parent === null ? [path] : [path, ...pathAndAbove(parent)];
}
