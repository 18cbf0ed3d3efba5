import { type Grant, isAtOrBelow, type Preview } from '@metad/kv-store/internal';
import { mappedPaths } from '@metad/kv-store/internal/portable';
import type { AccessChange, HostAccess } from '@metad/kv-store/internal/vm';
import { dataPathOf, hostShownBy } from '@metad/kv-store/internal/vm/host-model';
import { QUERY_COST, type Steps } from '../../../core/steps.ts';
import { LeafReader } from '../../../core/view/leaf-reader.ts';
import { ChangedLeaves } from '../readers/changed-leaves.ts';
import type { Scan } from '../scan/scans.ts';

const MAX_TARGETS = 20;

/**
 * Returns the paths of the data to which a previewed write would newly point a mapping key, and which have no data
 * after the write. They are often typing errors.
 */
export function* findEmptyTargets(scan: Scan, { access, changes, isTruncated }: Preview): Steps<string[]> {
  // The write may fill a target with values that the preview does not list.
  if (isTruncated) return [];
  const data = changes.filter(({ kind }) => kind === 'data');
  const written = yield* ChangedLeaves.of(
    data.flatMap(({ path, after }) => (after === null ? [] : path)),
    scan.meter,
  );
  const removed = new Set(data.flatMap(({ path, after }) => (after === null ? path : [])));
  const reader = new LeafReader(scan.view, { maxLeaves: 0, maxBytes: 0 }, removed);
  const [checked, empty] = [new Set<string>(), [] as string[]];
  for (const change of access) {
    for (const path of newTargets(change)) {
      if (checked.has(path) || written.mayBeIn(path)) continue;
      checked.add(path);
      let isFilled = false;
      const until = (): boolean => (isFilled = true);
      yield* reader.read({ tree: 'data', path, as: null, takes: null, until });
      if (!isFilled && empty.push(path) === MAX_TARGETS) return empty;
    }
    if (scan.meter.shouldYieldAfter(4 * QUERY_COST)) yield;
  }
  return empty;
}

function newTargets(change: AccessChange): string[] {
  const [before, after] = grantsOf(change);
  const known = new Set(before.flatMap(({ mapping }) => mappedPaths(mapping)));
  return after.flatMap((grant) => {
    // A target at or below the host's own path, `/nodes/NAME`, is not reported. Many hosts have no data there, and map
    // the path only so that it can override shared values later.
    const host = change.type === 'host' ? change.name : hostShownBy(grant);
    const isInHostData = (path: string): boolean => host !== null && isAtOrBelow(path, dataPathOf(host));
    return mappedPaths(grant.mapping).filter((path) => !known.has(path) && !isInHostData(path));
  });
}

/**
 * Returns the grants that a change replaces, and those that it sets. A host without an address has one grant, `parked`,
 * for its next address.
 */
function grantsOf(change: AccessChange): [before: Grant[], after: Grant[]] {
  const ofHost = (host: HostAccess | null): Grant[] =>
    host === null ? [] : [...host.addresses.map(([, grant]) => grant), ...(host.parked ? [host.parked] : [])];
  if (change.type === 'host') return [ofHost(change.before), ofHost(change.after)];
  if (change.type !== 'client' && change.type !== 'range') return [[], []];
  return [change.before ? [change.before] : [], change.after ? [change.after] : []];
}
