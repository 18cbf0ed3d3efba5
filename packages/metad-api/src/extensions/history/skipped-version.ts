import type { Version } from '@metad/kv-store';
import type { StateView } from '@metad/kv-store/internal';
import type { Problem } from '../../core/http/problem.ts';

export function findSkipped(view: StateView, version: Version): Problem | null {
  if (!view.skippedVersions().has(version)) return null;
  const message = `version ${version} is not available: it is from before a restore, or the cluster has skipped that number`;
  return { reason: 'noLongerKept', message };
}
