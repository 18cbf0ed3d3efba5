import type Database from 'better-sqlite3';
import { decodeNames } from '../apply/history/history-changes.ts';
import { SKIPPED_SETTING } from '../apply/history/skipped-versions.ts';
import { LEASE_SETTINGS } from '../apply/leases/lease-rows.ts';
import { INVITATION_USES_SETTING, REJOIN_SETTING } from '../apply/settings/rejoin-records.ts';
import { DELETIONS_SINCE_SETTING } from '../apply/tables/deletions.ts';
import type { Position } from '../apply/tables/position.ts';
import { BACKUP_PLACE_SETTING, BACKUP_SETTING, ERASED_SETTING } from '../commands/admin.ts';
import { isChangeKind } from '../commands/command.ts';
import { HOSTS_LEVEL } from '../commands/feature-level.ts';
import { UNVERSIONED_SETTING } from '../commands/state-content.ts';

/**
 * Why a row differs between two states. `write`: a write between them changed the row. `none`: no write changed the
 * row, so one of the states is damaged. `unknown`: a write may have changed the row, but the history does not record
 * it.
 */
export type Cause = 'none' | 'unknown' | 'write';

/** One of two states that are attached to a connection. */
export interface Side {
  readonly schema: string;
  readonly position: Position;
}

export interface DifferingRow {
  readonly table: string;
  /** The table, or the kind of a row of the table `registry`. */
  readonly kind: string;
  /** The rest of the key. */
  readonly name: string;
  /** Null if both states have the row. */
  readonly onlyIn: Side | null;
  /** The version of the row's last change in the newer state; null if there is no such row or column. */
  readonly newerVersion: number | null;
}

/** The prefixes of the settings that change without a version. */
const UNVERSIONED_PREFIXES = [
  BACKUP_SETTING,
  BACKUP_PLACE_SETTING,
  REJOIN_SETTING,
  INVITATION_USES_SETTING,
  UNVERSIONED_SETTING,
  DELETIONS_SINCE_SETTING,
];

/** The prefixes of the settings that an entry can change without leaving any other trace in the position. */
const UNTRACED_PREFIXES = [SKIPPED_SETTING, LEASE_SETTINGS];

/** Uses the newer of two states to determine what the log entries between the states have changed. */
export class WritesBetween {
  readonly older: Side;
  readonly newer: Side;
  /** Whether the states have different versions. */
  readonly makeVersions: boolean;
  /**
   * Whether any entry between the states can have changed a row. A different index alone does not mean that: a
   * `compareRows` entry precedes each backup, and changes no row.
   */
  readonly #mayChangeRows: boolean;
  /** The rows that the history lists as changed, each as `KIND NAME`. */
  readonly #changed = new Set<string>();
  #hasAllNames: boolean;
  /** Whether a write may have changed a host, or a mapping or rules that a host follows. */
  #mayChangeHosts = false;
  readonly #hasErase: boolean;

  constructor(db: Database.Database, [one, other]: readonly [Side, Side]) {
    const isInOrder = one.position.applied.index <= other.position.applied.index;
    [this.older, this.newer] = isInOrder ? [one, other] : [other, one];
    const [from, to] = [this.older.position, this.newer.position];
    this.makeVersions = from.version !== to.version;
    // Each write sets the time, even a write that creates no version.
    const markOf = ({ version, time, featureLevel, membership }: Position) =>
      [version, time, featureLevel, membership.logId.index].join();
    this.#mayChangeRows = from.applied.index !== to.applied.index && markOf(from) !== markOf(to);
    this.#hasAllNames = to.historyStart <= from.version;
    this.#hasErase = this.makeVersions && this.#readHistory(db) > from.version;
    this.#mayChangeHosts ||= !this.#hasAllNames;
  }

  /** Returns null for a difference that is only a side effect of the writes, such as a new row of the history. */
  causeOf(row: DifferingRow): Cause | null {
    const isUntraced =
      row.table === 'settings' && UNTRACED_PREFIXES.some((prefix) => row.name.startsWith(prefix));
    if (isUntraced && this.older.position.applied.index < this.newer.position.applied.index) return 'unknown';
    if (!this.#mayChangeRows) return 'none';
    switch (row.table) {
      case 'data':
      case 'mapping':
      case 'rules':
        return this.#causeByVersion(row);
      case 'registry':
        return this.#causeInRegistry(row);
      case 'settings':
        // The history does not record which settings changed.
        return this.makeVersions || UNVERSIONED_PREFIXES.some((prefix) => row.name.startsWith(prefix))
          ? 'unknown'
          : 'none';
      case 'requests':
        return row.onlyIn !== null || this.#hasErase ? null : 'none';
      default:
        // These tables hold the history and the values for undo. Versions add and trim their rows, but only an erase
        // modifies a row.
        return (row.onlyIn !== null && this.makeVersions) || this.#hasErase ? null : 'none';
    }
  }

  #causeInRegistry(row: DifferingRow): Cause | null {
    const [from, to] = [this.older.position, this.newer.position];
    // Reports create no version. Nor does the entry that raises the level and creates the hosts of older mappings.
    if (row.kind === 'report' || (from.featureLevel < HOSTS_LEVEL && to.featureLevel >= HOSTS_LEVEL))
      return 'unknown';
    if (!isChangeKind(row.kind)) return this.#mayChangeHosts ? null : 'none';
    const cause = this.#causeByVersion(row);
    // A host that was created implicitly by a mapping is removed with that mapping, and the history may not list the
    // host.
    return cause === 'none' && row.onlyIn === this.older && this.#mayChangeHosts ? 'unknown' : cause;
  }

  #causeByVersion({ kind, name, newerVersion }: DifferingRow): Cause {
    const [from, to] = [this.older.position, this.newer.position];
    const isNew = newerVersion !== null && newerVersion > from.version && newerVersion <= to.version;
    if (isNew || this.#changed.has(`${kind} ${name}`)) return 'write';
    // A removed row has no version, and the undo of a very large deletion restores rows with their old versions.
    const hasTrueVersion = newerVersion !== null && to.versionFloor <= from.version;
    return this.#hasAllNames || hasTrueVersion ? 'none' : 'unknown';
  }

  /** Collects the names that the versions between the states have changed. Returns the version of the last erase. */
  #readHistory(db: Database.Database): number {
    const { schema, position } = this.newer;
    try {
      const rows = db.prepare<[number], string | null>(
        `SELECT changes FROM ${schema}.history WHERE version > ?`,
      );
      for (const changes of rows.pluck().iterate(this.older.position.version)) {
        if (changes === null) this.#hasAllNames = false;
        for (const [kind, name] of decodeNames(changes ?? '[]')) {
          this.#changed.add(`${kind} ${name}`);
          if (kind !== 'data') this.#mayChangeHosts = true;
        }
      }
      if (position.featureLevel < HOSTS_LEVEL) return 0;
      return Number(
        db.prepare(`SELECT value FROM ${schema}.settings WHERE name = ?`).pluck().get(ERASED_SETTING) ?? 0,
      );
    } catch {
      // The history may be the damaged part. The comparison of its rows reports that.
      this.#hasAllNames = false;
      return 0;
    }
  }
}
