import type Database from 'better-sqlite3';
import { combineCommands } from '../../commands/combine-commands.ts';
import type { ContentCommand, WriteCommand } from '../../commands/command.ts';
import {
  LEASE_CLOCK_LAG_MS,
  type LeaseCommand,
  type LeaseConflict,
  MAX_LEASE_VALUES,
} from '../../commands/lease.ts';
import type { Setting } from '../../commands/state-content.ts';
import type { Version } from '../../commands/version.ts';
import { SettingsTable } from '../settings/settings-table.ts';
import { LEASE_KEYS, LeaseRows, type StoredLease } from './lease-rows.ts';
import type { LeasedTree } from './leased-tree.ts';

/** One entry ends at most this many leases, and stops once they have this many values. Later entries end the others. */
const ENDED_PER_ENTRY = { leases: 250, values: 1000 };
/** Keeping this much of a removed value for the history takes about as long as removing one row. */
const BYTES_PER_ROW = 1024;

/** Applies the commands on leases, and the lease of a write. Must run inside a transaction. */
export class LeaseEdits {
  readonly #rows: LeaseRows;
  readonly #settings: SettingsTable;
  readonly #bytesAt: Database.Statement<[path: string], number>;

  constructor(db: Database.Database) {
    this.#rows = new LeaseRows(db);
    this.#settings = new SettingsTable(db);
    this.#bytesAt = db
      .prepare<[string], number>('SELECT octet_length(value) FROM main.data WHERE path = ?')
      .pluck();
  }

  /** Returns the reason why the state of a lease forbids a write, or null. */
  findConflict(write: WriteCommand): LeaseConflict | null {
    const { lease } = write;
    const [only] = write.operations;
    if (lease && !this.#rows.held(lease)) return { cause: 'leaseLost', name: lease.name };
    if (only?.type === 'releaseLease' && !this.#rows.held(only))
      return { cause: 'leaseLost', name: only.name };
    if (only?.type === 'acquireLease' && this.#rows.find(only.name))
      return { cause: 'leaseHeld', name: only.name };
    if (!lease?.ownsValues) return null;
    const paths = new Set([...this.#rows.valuesOf(lease.token), ...pathsSetBy(write)]);
    return paths.size > MAX_LEASE_VALUES ? { cause: 'leaseFull', name: lease.name } : null;
  }

  /** Gives the values of an applied write to its lease. `LeasedTree` has taken them from their previous leases. */
  attachValues(write: WriteCommand, tree: LeasedTree): void {
    if (!write.lease?.ownsValues) return;
    for (const path of pathsSetBy(write)) tree.attach(path, write.lease.token);
  }

  /** Stores the changes that create no version, and returns the operations for the version `next`. */
  apply(command: LeaseCommand, author: string, next: Version): ContentCommand[] {
    const { clock } = this.#rows;
    const endOf = (ttlMs: number) => clock + LEASE_CLOCK_LAG_MS + ttlMs;
    if (command.type === 'acquireLease') {
      const { name, holder, ttlMs } = command;
      const lease = { name, token: next, holder: holder || author, ttlMs, endsAt: endOf(ttlMs) };
      return [{ type: 'setSettings', settings: settingsOf(lease) }];
    }
    if (command.type === 'renewLeases') {
      for (const id of command.leases) {
        const lease = this.#rows.held(id, clock);
        if (lease === undefined) continue;
        this.#settings.set(LEASE_KEYS.end(lease.endsAt, lease.name), '');
        for (const setting of settingsOf({ ...lease, endsAt: endOf(lease.ttlMs) }))
          this.#settings.set(...setting);
      }
    }
    const removals = this.#removalsBy(command);
    if (command.type === 'advanceLeases')
      this.#settings.set(LEASE_KEYS.clock, String(clock + command.elapsedMs));
    return removals;
  }

  /** Estimates the work of a command: see `CommandSize`. */
  rowsOf(command: LeaseCommand): number {
    const bytesOf = (one: ContentCommand) => ('path' in one && this.#bytesAt.get(one.path)) || 0;
    return this.#removalsBy(command).reduce(
      (rows, one) => rows + 1 + Math.floor(bytesOf(one) / BYTES_PER_ROW),
      1,
    );
  }

  /** Returns the operations that remove the leases which a command ends, together with their values. Changes no row. */
  #removalsBy(command: LeaseCommand): ContentCommand[] {
    const removals: ContentCommand[] = [];
    let values = 0;
    for (const lease of this.#endedBy(command)) {
      const paths = this.#rows.valuesOf(lease.token);
      removals.push(
        { type: 'setSettings', settings: settingsOf(lease).map(([key]) => [key, '']) },
        ...paths.map((path) => ({ type: 'deleteValue', tree: 'data', path }) as const),
      );
      values += paths.length;
      if (values >= ENDED_PER_ENTRY.values) break;
    }
    return removals;
  }

  #endedBy(command: LeaseCommand): StoredLease[] {
    if (command.type === 'advanceLeases')
      return this.#rows.endingBefore(this.#rows.clock + command.elapsedMs + 1, ENDED_PER_ENTRY.leases);
    const released = command.type === 'releaseLease' ? this.#rows.held(command) : undefined;
    return released ? [released] : [];
  }
}

function settingsOf(lease: StoredLease): Setting[] {
  return [
    [LEASE_KEYS.lease(lease.name), JSON.stringify(lease)],
    [LEASE_KEYS.end(lease.endsAt, lease.name), lease.name],
  ];
}

function pathsSetBy({ operations }: WriteCommand): string[] {
  const commands = operations.flatMap((one) => ('tree' in one && one.tree === 'data' ? one : []));
  return combineCommands(commands).leaves.map(([path]) => path);
}
