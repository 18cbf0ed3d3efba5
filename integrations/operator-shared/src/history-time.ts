import type { HistoryEntry } from '@metad/metad-api/client';

/** The authors of the versions that the cluster creates without a write. */
const UNTIMED_AUTHORS: ReadonlySet<string> = new Set([
  'a repair',
  'restored from a backup',
  'a change of the voters',
]);

/**
 * Whether the entry's time is only a lower bound. Only writes carry a timestamp through the Raft log, so any other
 * version is stored with the time of the last write before it.
 */
export function hasInheritedTime({ author }: HistoryEntry): boolean {
  return UNTIMED_AUTHORS.has(author);
}
