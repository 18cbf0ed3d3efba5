import type Database from 'better-sqlite3';
import { RowInserter } from '../../apply/checksums/row-inserter.ts';
import type { Recording } from '../../apply/history/prior-values.ts';
import { isRecordKind, type RecordKind } from '../commands/registry.ts';
import { type IndexKind, RegistryView, type RowKind } from './registry-view.ts';

/** The change of one row, from `stored` to `value`. Null means that there is no row. */
interface Edit {
  readonly kind: RowKind;
  readonly name: string;
  readonly stored: string | null;
  value: string | null;
  /** The value that an undo restores; undefined if the change has no history. */
  prior?: string | null;
}

/**
 * Collects the changes that one write makes to the table `registry` (hosts, address ranges, networks and their
 * indexes). It keeps them in memory until `flush`, so that the write can still be refused.
 */
export class RecordEdits {
  /** Reads the rows as they were before this write. Does not show the collected changes. */
  readonly stored: RegistryView;
  readonly #onHostChanged: (name: string) => void;
  /**
   * In the order in which the write first read or changed the rows. The history lists the records in this order, so it
   * must be equal on all nodes.
   */
  #edits: Edit[] = [];
  /** Indexed by kind and then by name, because a combined key would have to be copied and hashed for each lookup. */
  readonly #byName = new Map<RowKind, Map<string, Edit>>();
  /** See `mayHave`. True never becomes false again, so a rollback cannot make an item wrong. */
  readonly #usedKinds = new Map<RowKind, boolean>();
  readonly #added: RowInserter<[kind: string, name: string, version: number, touched: number, value: string]>;
  readonly #remove: Database.Statement<[kind: string, name: string]>;
  readonly #touch: Database.Statement<[version: number, kind: string, name: string]>;

  /** `onHostChanged` is called after the row of an existing host was replaced or removed. */
  constructor(db: Database.Database, onHostChanged: (name: string) => void) {
    this.stored = new RegistryView(db);
    this.#onHostChanged = onHostChanged;
    this.#added = new RowInserter(db, 'registry', { replaces: true });
    this.#remove = db.prepare('DELETE FROM main.registry WHERE kind = ? AND name = ?');
    this.#touch = db.prepare('UPDATE main.registry SET touched = ? WHERE kind = ? AND name = ?');
  }

  /**
   * Returns false only if the table has no row of this kind, so that a feature that is not used costs no lookups. That
   * result is verified once, like any other miss. It does not cover reports, which `ReportTable` writes.
   */
  mayHave(kind: RowKind): boolean {
    return this.#usedKinds.getOrInsertComputed(kind, () => this.stored.has(kind));
  }

  /** Call it before each use if another connection writes the table. */
  forgetUsedKinds(): void {
    this.#usedKinds.clear();
  }

  get(kind: RowKind, name: string): string | null {
    return this.#editOf(kind, name).value;
  }

  /** The row as it was before this write. */
  before(kind: RowKind, name: string): string | null {
    return this.#editOf(kind, name).stored;
  }

  /** Whether the row existed before this write. */
  wasStored(kind: RowKind, name: string): boolean {
    return this.#editOf(kind, name).stored !== null;
  }

  /** Changes a row without history. */
  set(kind: RowKind, name: string, value: string | null): void {
    this.#editOf(kind, name).value = value;
  }

  /** Like `set`, for an index row that usually exists. */
  ensure(kind: IndexKind, name: string): void {
    if (this.#byName.get(kind)?.has(name) || !this.stored.seemsToHave(kind, name)) this.set(kind, name, '');
  }

  /** Changes a row with history. The history gets the value that the row had at the first such call. */
  record(kind: RecordKind, name: string, value: string | null): void {
    const edit = this.#editOf(kind, name);
    if (edit.prior === undefined) edit.prior = edit.value;
    edit.value = value;
  }

  /**
   * Adds or removes an index row, which has no value. An added row may not be in the table until `flush`, so do not
   * remove it before then.
   */
  mark(kind: IndexKind, name: string, isPresent: boolean): void {
    if (isPresent) this.#add(kind, name, 0, '');
    else if (this.mayHave(kind)) this.#remove.run(kind, name);
  }

  /** The rows that differ from the stored ones. */
  changed(): readonly Readonly<Edit>[] {
    return this.#edits.filter(({ stored, value }) => stored !== value);
  }

  /**
   * Writes the rows. `touched` has the hosts and profiles of which any part has changed. The history gets their records
   * even if these are unchanged, so that an undo knows the id and the addresses that each host had at this version.
   */
  flush({ version, prior }: Recording, touched: { readonly [kind in RowKind]?: ReadonlySet<string> }): void {
    for (const { kind, name, stored, value, prior: before } of this.#edits) {
      // The column `touched` has the last version that changed any part of the record, such as a boot file.
      const isTouched = value !== null && touched[kind]?.has(name) === true;
      if (before !== undefined && isRecordKind(kind) && (before !== value || isTouched))
        // The fourth item, 1, marks a removal.
        prior?.note(value === null ? [kind, name, before, 1] : [kind, name, before]);
      if (value === stored) {
        if (isTouched) this.#touch.run(version, kind, name);
      } else if (value === null) this.#remove.run(kind, name);
      else if (stored === null) this.#add(kind, name, version, value);
      else this.#added.insert(kind, name, version, version, value);
      if (kind === 'host' && stored !== null && value !== stored) this.#onHostChanged(name);
    }
    this.#added.flush();
    this.discard();
  }

  discard(): void {
    this.#edits = [];
    this.#byName.clear();
    this.#added.discard();
  }

  #add(kind: RowKind, name: string, version: number, value: string): void {
    this.#usedKinds.set(kind, true);
    this.#added.add(kind, name, version, version, value);
  }

  #editOf(kind: RowKind, name: string): Edit {
    const edits = this.#byName.getOrInsertComputed(kind, () => new Map());
    let edit = edits.get(name);
    if (edit === undefined) {
      const stored = this.mayHave(kind) ? (this.stored.row(kind, name)?.value ?? null) : null;
      edit = { kind, name, stored, value: stored };
      edits.set(name, edit);
      this.#edits.push(edit);
    }
    return edit;
  }
}
