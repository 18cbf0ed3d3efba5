import type { ChangeKind, WriteResult } from '../commands/command.ts';
import type { Version } from '../commands/version.ts';

/** What a write would do to the rows of the current state. */
export interface RowsPreview {
  /** The version of the state before the write. */
  readonly version: Version;
  readonly result: WriteResult;
  readonly changes: readonly PreviewedChange[];
  /** Whether there are more changes than these. */
  readonly isTruncated: boolean;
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
