import type {
  ChangeKind,
  ConditionKind,
  ContentCommand,
  Precondition,
  Refusal,
  UndoCommand,
  VmCommand,
  WriteCommand,
} from '../../commands/command.ts';
import type { LoneCommand } from '../../commands/command-table.ts';
import type { Grant } from '../../commands/grant.ts';
import type { Setting } from '../../commands/state-content.ts';
import type { Version } from '../../commands/version.ts';
import type { Recording } from '../history/prior-values.ts';
import type { ContentChange } from '../tables/change.ts';
import type { Position } from '../tables/position.ts';

/**
 * Everything that the applier of commands needs from the features for VMs, which keep their records in the table
 * `registry`. `VmApplier` implements it.
 *
 * The implementation is not optional. From `HOSTS_LEVEL` on, even a plain write of a mapping can create a host or be
 * refused because of one, and stored logs must keep producing the same rows. Only a write of nothing but data needs no plan.
 */
export interface VmFeatures {
  /** Plans the operations of a write. Changes no row. */
  plan(operations: readonly ContentCommand[], write: WriteCommand, step: Step): Plan | Refusal;
  /** Returns the settings that the command changes in a new version, or null if it creates no version and is now applied. */
  applyAlone(command: Extract<VmCommand, LoneCommand>, step: Step): readonly Setting[] | null;
  /** Returns the settings that change because these nodes are now the voters. */
  settingsForVoters(voters: ReadonlySet<number>): readonly Setting[];
  /** Creates the rows that a higher feature level needs. Returns whether there were any. */
  raiseLevel(level: number, before: Position): boolean;

  /** Returns the reason why the records forbid an undo, or null. */
  checkUndo(undo: UndoCommand, write: WriteCommand, before: Position): Refusal | null;
  /** Finds a range that was set after the version, and whose grant `shows` the data that an undo would restore. */
  findExposedRange(version: Version, shows: (grant: Grant) => boolean): string | null;
  /** Like `findExposedRange`, for access of a host that the stored mappings and rules do not reveal. */
  findExposedHost(version: Version, shows: (grant: Grant) => boolean): string | null;
  /** Plans the part of an undo that concerns records. Changes no row. */
  planUndo(undo: UndoCommand, step: Step): Plan | Refusal;
  /** Adds their tenants to the changes of a version, if the cluster has tenants. */
  labelTenants(changed: ContentChange, recording: Recording): ContentChange;

  /** The branch of the data that a precondition stands for, or null if its kind stands for none. */
  branchOf(condition: Pick<Precondition, 'tree' | 'path'>): string | null;
  /** The version of the last change of the record that a precondition specifies; undefined if there is no such record. */
  lastChangeOf(kind: ConditionKind, name: string): Version | undefined;
  /** The records that an erase treats as data at or below a path. */
  recordsAt(path: string): RecordsAtPath;

  /** Estimates the rows that a command writes: see `CommandSize`. */
  rowsOf(command: Exclude<VmCommand, LoneCommand>): number;
  /** The estimated number of rows that a change of one client's mapping can cause. */
  readonly rowsPerClient: number;
}

/** The time of a write, the version that it creates if it changes anything, and the position before it. */
export interface Step {
  readonly time: number;
  readonly version: Version;
  readonly before: Position;
}

export interface Plan {
  /** The commands on data, mappings, rules and settings that the core must apply. */
  readonly operations: readonly ContentCommand[];
  /** Writes the records, and adds their changes. Call it after the operations are applied. */
  finish(changed: ContentChange, recording: Recording): ContentChange;
}

export interface RecordsAtPath {
  readonly kind: ChangeKind;
  /** The names of the records, as ranges for SQL. */
  readonly ranges: readonly NameRange[];
  includes(name: string): boolean;
}

/** One name, and a range of names: `from` is inclusive, `to` is exclusive. */
export interface NameRange {
  readonly path: string;
  readonly from: string;
  readonly to: string;
}
