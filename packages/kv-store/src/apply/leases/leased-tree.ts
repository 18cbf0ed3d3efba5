import type Database from 'better-sqlite3';
import { combineCommands, type TreeCommand } from '../../commands/combine-commands.ts';
import { ROOT } from '../../commands/path.ts';
import type { Version } from '../../commands/version.ts';
import type { Recording } from '../history/prior-values.ts';
import { SettingsTable } from '../settings/settings-table.ts';
import { joinChanges, type TreeChange } from '../tables/change.ts';
import type { LargeLimits } from '../tables/large-edits.ts';
import { Tree } from '../tables/tree.ts';
import { LEASE_KEYS, LeaseRows } from './lease-rows.ts';

/**
 * The tree of the data, whose values may belong to leases. A command that sets or removes such a value takes the value
 * from its lease, even if the value stays the same. If the value changes, the version gets a mark, so that an undo does
 * not restore the value without its lease.
 */
export class LeasedTree extends Tree {
  readonly #rows: LeaseRows;
  readonly #settings: SettingsTable;
  readonly #versionAt: Database.Statement<[path: string], number>;
  readonly #oldestUndoable: Database.Statement<[], number | null>;
  /** Saves each write a query while no value has a lease. It never becomes false again, so a rollback cannot make it wrong. */
  #mayHaveLeases: boolean;

  constructor(db: Database.Database, limits: LargeLimits) {
    super(db, 'data', limits);
    this.#rows = new LeaseRows(db);
    this.#mayHaveLeases = this.#rows.ownedBelow(ROOT, 1).length > 0;
    this.#settings = new SettingsTable(db);
    this.#versionAt = db.prepare<[string], number>('SELECT version FROM data WHERE path = ?').pluck();
    this.#oldestUndoable = db
      .prepare<[], number | null>(
        `SELECT min(first) FROM (SELECT min(version) AS first FROM main.history
           UNION ALL SELECT min(version) FROM main.undo)`,
      )
      .pluck();
  }

  /** Gives a value that was just written to a lease. */
  attach(path: string, token: number): void {
    this.#mayHaveLeases = true;
    this.#settings.set(LEASE_KEYS.owner(path), String(token));
    this.#settings.set(LEASE_KEYS.value(token, path), path);
  }

  override apply(commands: readonly TreeCommand[], recording: Recording): TreeChange | null {
    if (!this.#mayHaveLeases) return super.apply(commands, recording);
    const { cleared, removed, leaves } = combineCommands(commands);
    const named = [...cleared, ...removed, ...leaves.map(([path]) => path)];
    const owned = this.#versionsOfOwned([
      ...named,
      ...cleared.flatMap((path) => this.#rows.ownedBelow(path)),
    ]);
    const change = super.apply(commands, recording);
    for (const path of owned.keys()) this.#detach(path);
    this.#mark(this.#changedAmong(owned), recording.version);
    return change;
  }

  override putBack(removedBy: Version, area: string, recording: Recording): TreeChange | null {
    const owned = this.#versionsOfOwned([area, ...this.#rows.ownedBelow(area)]);
    const change = super.putBack(removedBy, area, recording);
    if (change === null) return null;
    // The restored rows have their old versions. A newer row was only hidden or revealed.
    for (const path of this.#changedAmong(owned))
      if ((this.#versionAt.get(path) ?? 0) < removedBy) this.#detach(path);
    const removals = this.#rows
      .replacedBy(removedBy)
      .map((path) => ({ type: 'deleteValue', tree: 'data', path }) as const);
    return joinChanges(change, this.apply(removals, recording));
  }

  #versionsOfOwned(paths: readonly string[]): Map<string, number | undefined> {
    return new Map(this.#rows.ownedAmong(paths).map((path) => [path, this.#versionAt.get(path)]));
  }

  #changedAmong(before: ReadonlyMap<string, number | undefined>): string[] {
    return [...before.keys()].filter((path) => this.#versionAt.get(path) !== before.get(path));
  }

  #detach(path: string): void {
    this.#settings.set(LEASE_KEYS.value(this.#rows.ownerOf(path) ?? 0, path), '');
    this.#settings.set(LEASE_KEYS.owner(path), '');
  }

  /** For each new mark, this removes up to two marks of versions that cannot be undone anymore. */
  #mark(paths: readonly string[], version: Version): void {
    if (paths.length === 0) return;
    const oldest = LEASE_KEYS.replaced(this.#oldestUndoable.get() ?? 0, '');
    for (const [key] of this.#rows.between(LEASE_KEYS.replaced(0, ''), oldest, 2 * paths.length))
      this.#settings.set(key, '');
    for (const path of paths) this.#settings.set(LEASE_KEYS.replaced(version, path), path);
  }
}
