// A place is a folder, or a prefix in a bucket. From feature level 6 on, the cluster records the last backup of each.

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

export type PlaceState = Omit<PlaceOfBackup, 'scheduled'> & {
  /** Whether more backups are expected here. Only a watched place can be overdue. */
  readonly watched: boolean;
};
