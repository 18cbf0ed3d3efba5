import type { ChangeKind, WriteResult } from '../commands/command.ts';
import type { Setting } from '../commands/state-content.ts';
import type { Version } from '../commands/version.ts';
import type { AccessChange } from './version-effects.ts';

/** What a write would do to the current state. */
export interface Preview {
  /** The version of the state before the write. */
  readonly version: Version;
  readonly result: WriteResult;
  readonly changes: readonly PreviewedChange[];
  /** Whether there are more changes than these. */
  readonly isTruncated: boolean;
  /** The changes of who may read what. */
  readonly access: readonly AccessChange[];
  /**
   * All settings of session tokens after the write, if any of them changes. Commands on hosts can change them, and
   * `changes` never lists settings.
   */
  readonly sessionSettings?: readonly Setting[];
}

export interface PreviewOptions {
  /**
   * Lets `changes` be empty for a write that only adds hosts and their data, because its operations already list all
   * changes.
   */
  readonly isBrief?: boolean;
}

/** A row with its stored texts. Null means that there is no such row. */
export interface PreviewedChange {
  readonly kind: ChangeKind;
  readonly path: string;
  readonly before: string | null;
  readonly after: string | null;
}
