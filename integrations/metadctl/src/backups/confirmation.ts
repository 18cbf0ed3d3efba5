import type { SnapshotManifest } from '@metad/kv-store';
import { COMPARISON_LEVEL } from '@metad/kv-store/internal/feature-level';

// The checksum of a backup shows only that the file is what the node has written. Its rows are confirmed if other voters
// had the same ones in a consistency check right before the copy.

type Confirmation = Pick<SnapshotManifest, 'confirmedBy' | 'featureLevel'>;

/** Says what was checked, for the line that reports a written backup. */
export function describeChecks({ confirmedBy }: Confirmation): string {
  if (confirmedBy.length === 0) return 'unconfirmed, file verified';
  if (confirmedBy.length === 1) return 'from a single voter, file verified';
  return `confirmed by nodes ${confirmedBy.slice(0, -1).join(', ')} and ${confirmedBy.at(-1)}, verified`;
}

/** A backup of a cluster below `COMPARISON_LEVEL` is never confirmed, so it is not worse than another one. */
export function lacksConfirmation({ confirmedBy, featureLevel }: Confirmation): boolean {
  return confirmedBy.length === 0 && featureLevel >= COMPARISON_LEVEL;
}

/** Returns the warning for a new backup that is unconfirmed, or null. A single voter has done all that it can. */
export function warningAbout({ confirmedBy }: Confirmation): string | null {
  if (confirmedBy.length > 0) return null;
  return 'no quorum has confirmed this backup, so it may contain undetected damage from its source node. Too few voters responded, or their data differs. If the quorum is lost, this is expected, and you can still restore the backup. Otherwise, run metadctl check data';
}
