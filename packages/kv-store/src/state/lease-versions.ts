import { LEASE_QUEUE_LEVEL } from '../commands/feature-level.ts';
import type { Version } from '../commands/version.ts';
import type { StateView } from './state-view.ts';

/**
 * Whether a version has changed nothing but leases. From `LEASE_QUEUE_LEVEL` on, these are the only versions within the
 * range of the history that have no row there.
 */
export function changedOnlyLeases(view: StateView, version: Version): boolean {
  if (view.versions().author(version) !== undefined || view.featureLevel() < LEASE_QUEUE_LEVEL) return false;
  const skipped = view.skippedVersions();
  const isSkipped = skipped.has(version) || skipped.has(version - 1);
  return version > view.historyStart() && version <= view.version() && !isSkipped;
}
