import { VERSION_STEP } from '@metad/kv-store/internal';

// A restore reverts the changes of tenants since the backup, so the evidence must be kept outside the cluster. Nodes give
// the gateway a mark for each NIC, which says whose VM it was at some version. The gateway sends the mark back with each
// request and report. A mark applies only after a restore, because until then the state itself is more recent.

/** Enough for a tenant of 255 characters. */
export const MAX_MARK_LENGTH = 1400;

/** Returns the version at which the cluster was restored, or 0. */
export function restoreVersionOf(version: number): number {
  return version - (version % VERSION_STEP);
}

/** Returns '' for an unknown tenant. */
export function createMark(tenant: string, version: number): string {
  return tenant && `${version}:${Buffer.from(tenant).toString('base64url')}`;
}

/** Returns the tenant in a mark that predates a restore, or ''. A host that has changed since the mark overrides it. */
export function tenantBeforeRestore(mark: string | undefined, now: number, hostVersion = 0): string {
  if (mark === undefined) return '';
  const version = Number.parseInt(mark, 10);
  const applies = version >= hostVersion && restoreVersionOf(version) !== restoreVersionOf(now);
  return applies ? Buffer.from(mark.split(':')[1] ?? '', 'base64url').toString() : '';
}
