import type { LeasedValue } from '@metad/metad-api/client';
import type { Difference } from '../../../operator-shared/src/differences.ts';
import { listUpTo, plural } from '../../../operator-shared/src/text.ts';
import { Badge } from '../parts/layout.tsx';
import { Notice } from '../parts/notice.tsx';
import { shortened } from '../parts/text.tsx';

// Marks the values that belong to a lease, and says what a change does to them.

const MAX_LISTED = 3;

function nameOf({ lease }: LeasedValue): string {
  return lease === null ? 'a lease' : `the lease ${lease}`;
}

export function LeaseBadge({ of }: { readonly of: LeasedValue | undefined }) {
  return of === undefined ? null : <Badge tone="accent">Ends with {nameOf(of)}</Badge>;
}

export function LeaseNotice({ of }: { readonly of: LeasedValue | undefined }) {
  if (of === undefined) return null;
  return (
    <div class="padded">
      <Notice tone="info" title={`This value belongs to ${nameOf(of)}`}>
        <p>It is deleted when the lease ends. An edit makes it permanent, and an undo never restores it.</p>
      </Notice>
    </div>
  );
}

/** Returns the warnings for a write that changes or deletes values of leases. */
export function leaseWarnings(leased: readonly LeasedValue[], differences: readonly Difference[]): string[] {
  const paths = new Set(leased.map(({ path }) => path));
  const touched = differences.filter(({ place }) => paths.has(place));
  const edited = touched.filter(({ to }) => to !== null);
  const deleted = touched.filter(({ to }) => to === null);
  const warnings: string[] = [];
  if (edited.length > 0)
    warnings.push(
      `This makes ${describe(edited)} permanent. A permanent value stays when the lease ends, and an undo of this change deletes it`,
    );
  if (deleted.length > 0)
    warnings.push(
      `This deletes ${describe(deleted)}. An undo cannot restore a leased value. The lease stays held, and its holder is not told`,
    );
  return warnings;
}

function describe(values: readonly Difference[]): string {
  const paths = values.map(({ place }) => shortened(place));
  return `${plural(paths.length, 'leased value')} (${listUpTo(MAX_LISTED, paths)})`;
}
