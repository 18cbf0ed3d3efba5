import type Database from 'better-sqlite3';
import { timeOfWrite } from '../apply/tables/position.ts';
import type { ChangeKind, WriteCommand } from '../commands/command.ts';
import type { Version } from '../commands/version.ts';
import { type AccessPreview, beginAccessPreview } from '../vm/access/access-preview.ts';
import type { AccessPrior } from '../vm/access/earlier-access.ts';
import { planPreview } from '../vm/access/planned-preview.ts';
import type { BatchApplier } from './batch-applier.ts';
import type { PreviewedChange, PreviewOptions, RowsPreview } from './preview.ts';
import { StateView } from './state-view.ts';

/** What a write would do to the current state. */
export interface Preview extends RowsPreview, AccessPreview {}

const MAX_CHANGES = 10_000;
/** The list of changes is truncated after the change that makes it exceed this number of characters. */
const MAX_CHARACTERS = 4 * 1024 * 1024;

/**
 * Creates previews (dry runs): applies a write on the writer's connection, reads what it did, and rolls it back. A
 * registration, which only adds new hosts, is usually previewed from its plan and not applied.
 */
export class Previewer {
  readonly #db: Database.Database;
  readonly #view: StateView;

  constructor(db: Database.Database) {
    this.#db = db;
    this.#view = new StateView(db, () => db.inTransaction);
  }

  run(
    { commands, vm, position: before }: BatchApplier,
    sent: WriteCommand,
    { isBrief }: PreviewOptions,
  ): Preview {
    const write = { ...sent, idempotencyKey: '' };
    const reset = commands.mark();
    this.#db.exec('BEGIN IMMEDIATE');
    try {
      const step = { time: timeOfWrite(write.time, before), version: commands.nextVersion(before), before };
      const registration = vm.planRegistration(write, step);
      const planned = registration && planPreview(registration, write.undoBytes, this.#view.effects());
      if (planned !== null && commands.acceptsAsItIs(write, before)) {
        const result = { type: 'applied', version: step.version } as const;
        const { access, changes } = planned;
        return { version: before.version, result, ...firstOf(isBrief ? [] : changes), access };
      }
      const finishAccess = beginAccessPreview(this.#view);
      const { result } = commands.apply(write, before);
      const { version } = result;
      const head = { version: before.version, result };
      if (version === before.version) return { ...head, changes: [], isTruncated: false, access: [] };
      return { ...head, ...this.#changesOf(version), ...finishAccess(version) };
    } finally {
      // SQLite has rolled back by itself after a disk error.
      if (this.#db.inTransaction) this.#db.exec('ROLLBACK');
      reset();
    }
  }

  /**
   * Lists the changes of a version, up to the limits. The old values come from the history, or from the values kept for
   * an undo if they are too large for the history. The new values are the current rows.
   */
  #changesOf(version: Version): Pick<Preview, 'changes' | 'isTruncated'> {
    const versions = this.#view.versions();
    const listed = versions.listed(version)?.toSorted(([a], [b]) => rankOf(a) - rankOf(b));
    const priors: AccessPrior[] = [];
    let characters = 0;
    for (const [kind, path, before] of listed ?? this.#view.effects().kept(version)) {
      characters += before?.length ?? 0;
      if (priors.push([kind, path, before]) > MAX_CHANGES || characters > MAX_CHARACTERS) break;
    }
    const changes: PreviewedChange[] = [];
    characters = 0;
    for (const [kind, path, before] of priors) {
      const after = this.#view.text(kind, path);
      if (changes.length === MAX_CHANGES) return { changes, isTruncated: true };
      if (before !== after) changes.push({ kind, path, before, after });
      characters += (before?.length ?? 0) + (after?.length ?? 0);
      if (characters > MAX_CHARACTERS) return { changes, isTruncated: true };
    }
    const hasAllOldValues = listed !== undefined || (priors.length > 0 && !versions.hasTables(version));
    return { changes, isTruncated: !hasAllOldValues || priors.length > MAX_CHANGES };
  }
}

/** Truncates a list of changes at the same limits as `#changesOf`. */
function firstOf(all: readonly PreviewedChange[]): Pick<Preview, 'changes' | 'isTruncated'> {
  let characters = 0;
  const last = all.findIndex(({ after }) => {
    characters += after?.length ?? 0;
    return characters > MAX_CHARACTERS;
  });
  const changes = all.slice(0, last < 0 ? MAX_CHANGES : Math.min(last + 1, MAX_CHANGES));
  return { changes, isTruncated: last >= 0 || changes.length < all.length };
}

/**
 * The sort order of changes. The kinds that are not listed here (rules, hosts, ranges and so on) come first, then
 * mappings. So a truncated list still has the changes of access, which are the hardest for the sender to foresee.
 */
function rankOf(kind: ChangeKind): number {
  return ['mapping', 'file', 'data'].indexOf(kind);
}
