// A place is a folder, or a prefix in a bucket. The cluster records the last backup of each.

/** The longest name of a place, in characters. */
export const MAX_PLACE_NAME_LENGTH = 200;

/** Whether a text may name a place. It appears in terminals, pages and labels of metrics. */
export function isPlaceName(text: string): boolean {
  return text.length <= MAX_PLACE_NAME_LENGTH && /^\P{C}+$/u.test(text) && text === text.trim();
}

/** The place of a backup that is being recorded. */
export type PlaceOfBackup = {
  /** Up to 200 printable characters. Whoever may read the metrics sees it, so it must hold no secret. */
  readonly name: string;
  /** Whether more backups will follow. If not, the place is watched only from its second backup on. */
  readonly scheduled: boolean;
  /** Whether the sender has found the backup in a listing of the place. */
  readonly checked: boolean;
};

type PlaceState = Omit<PlaceOfBackup, 'scheduled'> & {
  /** Whether more backups are expected here. Only a watched place can be overdue. */
  readonly watched: boolean;
};

/** A backup that was verified and stored. The cluster takes the sender's word for it. */
export type BackupRecord = {
  /** The id of the cluster that it is from. */
  readonly cluster: string;
  /** The path of the file, or `s3://BUCKET/KEY`. */
  readonly location: string;
  readonly version: number;
  /** The checksum that `metadctl verify` prints. */
  readonly checksum: string;
  /** The size as stored. */
  readonly bytes: number;
  readonly encrypted: boolean;
  /** How often a backup is planned. */
  readonly every_seconds: number;
};

export type LastBackup = BackupRecord & {
  /** When it was recorded, by the cluster's time: ISO 8601. */
  readonly time: string;
  readonly age_ms: number;
  /** Whether it is older than twice `every_seconds`, or of the cluster from which this one was restored. */
  readonly overdue: boolean;
};

/** A folder or a prefix in a bucket, with its last recorded backup. */
export type BackupPlace = LastBackup & PlaceState;
