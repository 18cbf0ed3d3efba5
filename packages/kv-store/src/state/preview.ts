import type { ChangeKind, WriteResult } from '../commands/command.ts';
import type { Setting } from '../commands/state-content.ts';
import type { Version } from '../commands/version.ts';
import type { AccessChange } from './version-effects.ts';

/** What a write would do to the present state. */
export interface Preview {
  /** Of the state before the write. */
  readonly version: Version;
  readonly result: WriteResult;
  readonly changes: readonly PreviewedChange[];
  /** Whether there are more changes than these. */
  readonly isTruncated: boolean;
  readonly access: readonly AccessChange[];
  /** All settings of sessions afterwards, if any of them changes. An address takes its mode along, and no history shows that. */
  readonly sessionSettings?: readonly Setting[];
}

export interface PreviewOptions {
  /** Allows no `changes` for a write that only adds hosts and their data. It changes just what its operations say. */
  readonly isBrief?: boolean;
}

/** A row with its stored texts. Null: there is no such row. */
export interface PreviewedChange {
  readonly kind: ChangeKind;
  readonly path: string;
  readonly before: string | null;
  readonly after: string | null;
}
