import { isUndo, type Operations } from '@metad/kv-store';
import type { AccessChange, Grant, Preview } from '@metad/kv-store/internal';
import { isSameGrant } from '@metad/kv-store/internal/host-model';
import type { Reach } from '../../client/audience.ts';
import { type Checked, ok } from '../../http/problem.ts';
import type { RequestVariables } from '../../routes/context.ts';
import { LOOK_LEAVES, type Steps } from '../../steps.ts';
import { LeafReader } from '../../view/leaf-reader.ts';
import { findLevelProblem } from '../hosts/level.ts';
import { Candidates } from './candidates.ts';
import { ChangedLeaves, MAX_CHANGED_NAMES } from './changed-leaves.ts';
import type { Scan, Scans } from './scans.ts';

/** Null unless the preview has `reach=true`. Below feature level 3 there is no list of the clients. */
export async function reachIfAsked(
  { http, search }: Pick<RequestVariables, 'http' | 'search'>,
  preview: Preview,
  operations: Operations,
  { scans }: { readonly scans: Scans },
): Promise<Checked<Reach | null>> {
  if (search?.get('reach') !== 'true') return ok(null);
  return await scans.run(http, function* (scan) {
    return ok(findLevelProblem(scan.view) === null ? yield* findReach(scan, preview, operations) : null);
  });
}

/** Counts the clients that can read a value that a write would change, or whose mapping, rules or boot files it would change. */
function* findReach(scan: Scan, preview: Preview, operations: Operations): Steps<Reach> {
  const { view, meter } = scan;
  const found = { host: new Set<string>(), client: new Set<string>(), range: new Set<string>() };
  for (const change of preview.access) {
    if (
      change.type !== 'unknown' &&
      change.type !== 'network' &&
      change.type !== 'restored' &&
      isSeen(change)
    )
      found[change.type].add(change.name);
    if (meter.isFullWith(LOOK_LEAVES, 0)) yield;
  }
  // The address of a new, changed or removed host is counted with that host.
  for (const client of found.client) {
    const host = view.registry().binding(client)?.host;
    if (host !== undefined && found.client.delete(client)) found.host.add(host);
    if (meter.isFullWith(LOOK_LEAVES, 0)) yield;
  }
  for (const { kind, path } of preview.changes)
    if (kind === 'file') found.host.add(path.slice(0, path.indexOf('/')));
  const listed = preview.changes.flatMap(({ kind, path }) => (kind === 'data' ? path : []));
  const paths = preview.isTruncated ? [...listed, ...(yield* namedLeaves(scan, operations))] : listed;
  const leaves = yield* ChangedLeaves.of(paths, meter);
  const candidates = new Candidates(scan, leaves);
  function* add(client: string): Steps<boolean> {
    const host = view.registry().binding(client)?.host;
    found[host === undefined ? 'client' : 'host'].add(host ?? client);
    if (meter.isFullWith(LOOK_LEAVES, 0)) yield;
    return true;
  }
  if (!leaves.isEmpty) {
    for (const kind of ['address', 'unnamed'] as const)
      yield* candidates.eachClient(kind, '', (client, isCandidate) => !isCandidate || add(client));
    yield* candidates.eachRange('', (range) => found.range.add(range).size > 0);
  }
  return {
    hosts: found.host.size,
    addresses: found.client.size,
    ranges: found.range.size,
    exact: !preview.isTruncated,
  };
}

/** Whether a machine can notice the change. */
function isSeen(change: Extract<AccessChange, { type: 'host' | 'client' | 'range' }>): boolean {
  const differ = (one: Grant | null | undefined, other: Grant | null | undefined): boolean =>
    one == null || other == null || !isSameGrant(one, other);
  if (change.type !== 'host') return differ(change.before, change.after);
  const [before, after] = [new Map(change.before?.addresses), new Map(change.after?.addresses)];
  return [...before.keys(), ...after.keys()].some((address) =>
    differ(before.get(address), after.get(address)),
  );
}

/** For a write with more changes than a preview lists: the values that it sets, and those in the branches that it clears. */
function* namedLeaves({ view }: Scan, operations: Operations): Steps<string[]> {
  const paths: string[] = [];
  const until = (path: string): boolean => paths.push(path) >= MAX_CHANGED_NAMES;
  const reader = new LeafReader(view, { maxLeaves: 0, maxBytes: 0 });
  for (const operation of isUndo(operations) ? [] : operations) {
    if (!('tree' in operation) || operation.tree !== 'data') continue;
    if ('leaves' in operation) for (const [path] of operation.leaves) paths.push(path);
    const cleared =
      operation.type === 'delete' ? operation.paths : 'path' in operation ? [operation.path] : [];
    for (const path of cleared) yield* reader.read({ tree: 'data', path, as: null, takes: null, until });
  }
  return paths;
}
