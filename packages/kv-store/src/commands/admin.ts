import { UNVERSIONED_SETTING } from './state-content.ts';

/** Removes the old values at and below a path of the data. A boot file is treated as `/nodes/HOST/cloud-init/FILE`. */
export interface EraseCommand {
  readonly type: 'erase';
  readonly path: string;
}

export const ERASED_SETTING = 'erase/version';

/**
 * While this setting exists, the cluster serves no guest. A restore writes it, and so does a salvage that has lost rows.
 * The confirmation removes it, which creates no version.
 */
export const HOLD_SETTING = `${UNVERSIONED_SETTING}unconfirmed-restore`;

/**
 * Records the last backup: replaces `BACKUP_SETTING`, and creates no version. The state machine does not interpret the
 * value.
 */
export interface RecordBackupCommand {
  readonly type: 'recordBackup';
  readonly value: string;
}

/** The commands on the records of backups. None of them creates a version. */
export type BackupCommand =
  | RecordBackupCommand
  /**
   * Like `recordBackup`, and also sets the record of a place. No effect if `MAX_BACKUP_PLACES` other places expect more
   * backups (`BackupPlaceRecord.isWatched`).
   */
  | {
      readonly type: 'recordBackupPlace';
      readonly place: string;
      readonly value: string;
      /** Whether more backups will follow there. */
      readonly isScheduled: boolean;
    }
  /** Removes the record of a place. An unknown place is ignored. */
  | { readonly type: 'retireBackupPlace'; readonly place: string };

/** The setting that has, as JSON, the `time` and the `value` of the last recorded backup. */
export const BACKUP_SETTING = 'backup/last';
/** The setting with the record of a place is this prefix and the name of the place. */
export const BACKUP_PLACE_SETTING = 'backup/place/';
/** This limit must not change, because all nodes must keep the same records. */
export const MAX_BACKUP_PLACES = 32;
