import { MIN_SKIP, type SkippedVersions } from '@metad/kv-store/internal';

// A restore reverts the changes of tenants since the backup, so the evidence must be kept outside the cluster. Nodes give
// the gateway a mark for each NIC, which says whose VM it was at some version. The gateway sends the mark back with each
// request and report. A mark applies only after a restore or a revert, because until then the state itself is more recent.

/** Enough for a tenant of 255 characters. */
export const MAX_MARK_LENGTH = 1400;

/** Returns '' for an unknown tenant. */
export function createMark(tenant: string, version: number): string {
  return tenant && `${version}:${Buffer.from(tenant).toString('base64url')}`;
}

/** The version of a state, and the numbers that its history has skipped. */
export interface MarkContext {
  readonly readAt: number;
  readonly skipped: SkippedVersions;
}

/** Returns the tenant in a mark from a lost history, or ''. A host that has changed since the mark overrides it. */
export function tenantBeforeRestore(
  mark: string | undefined,
  { readAt, skipped }: MarkContext,
  hostVersion = 0,
): string {
  if (mark === undefined) return '';
  const version = Number.parseInt(mark, 10);
  // A much higher version is from a restore that was abandoned.
  const applies = version >= hostVersion && (skipped.has(version) || version - readAt >= MIN_SKIP);
  return applies ? Buffer.from(mark.split(':')[1] ?? '', 'base64url').toString() : '';
}
