import type { Precondition, Setting, StateView } from '@metad/kv-store';
import {
  type AssignedNetwork,
  type AssignmentChange,
  type AssignmentResult,
  type SkippedGateway,
  segmentName,
} from '../../client/gateway-assignments.ts';
import {
  type Assignments,
  segmentId,
  storedAssignments,
  unchangedAssignments,
} from '../../credentials/assignments.ts';
import type { GatewayAccess } from '../../credentials/gateway-access.ts';
import { formatList } from '../../delivery/gateways/gateway-problems.ts';
import type { GatewayWatch } from '../../delivery/gateways/gateway-watch.ts';
import { badRequest, type Checked, ok, type Problem, refuse } from '../../http/problem.ts';
import type { ManageParts } from '../base/common.ts';
import { AssignmentDraft } from './assignment-draft.ts';

export function noGateway(name: string): Problem {
  return { reason: 'notFound', message: `there is no gateway ${JSON.stringify(name)}` };
}

export interface AssignmentPlan {
  readonly precondition: Precondition;
  /** Empty if nothing changes. */
  readonly settings: readonly Setting[];
  readonly result: AssignmentResult;
}

/** Turns a request to `PATCH /v1/gateways` into one write. */
export function planAssignment(
  view: StateView,
  change: AssignmentChange,
  { gateways, gatewayWatch, replica }: ManageParts,
): Checked<AssignmentPlan> {
  const before = gateways.assignments(view);
  const oldestFirst = gateways.keys(view).sort((a, b) => a.createdAt - b.createdAt);
  const newestKeys = new Map(oldestFirst.map((key) => [key.name, key]));
  const names = [...new Set(change.gateways === 'all' ? newestKeys.keys() : change.gateways)].sort();
  const unknown = names.concat(change.like ?? []).find((name) => !newestKeys.has(name));
  if (unknown !== undefined) return refuse(noGateway(unknown));
  const add = [...before.networksOf(change.like ?? ''), ...(change.add ?? [])];
  const clash = findClash(add);
  if (clash !== null) return refuse(clash);
  const keys = names.flatMap((name) => newestKeys.get(name) ?? []);
  const { targets, skipped } = chooseTargets(keys, { ...change, add }, gatewayWatch);

  const draft = new AssignmentDraft(
    before,
    targets,
    (name) => gatewayWatch.confirmationOf(name)?.applied ?? 0,
  );
  draft.dropRemoved((name) => newestKeys.has(name));
  for (const name of targets) {
    const replaces = change.accept ? gatewayWatch.confirmationOf(name)?.otherCluster : undefined;
    draft.set(name, { prefer: change.prefer, replaces });
  }
  if (change.remove) draft.withdraw(isAmong(change.remove));
  let conflict: string | null = null;
  for (const one of targets.length > 0 ? add : []) conflict ??= draft.add(one, change);
  conflict ??= draft.trim(change);
  if (conflict !== null) return refuse({ reason: 'conflict', message: conflict });

  const hasChanged = draft.finish();
  const warnings = warningsOf(change, before, targets, newestKeys);
  const { revision } = hasChanged ? draft : before;
  const cluster = replica.status().trusted?.cluster;
  return ok({
    precondition: unchangedAssignments(before),
    settings: hasChanged ? storedAssignments(before, draft) : [],
    result: {
      gateways: targets,
      skipped,
      revision,
      ...(cluster && { cluster }),
      ...(warnings.length > 0 && { warnings }),
    },
  });
}

function findClash(added: readonly AssignedNetwork[]): Problem | null {
  for (const same of Map.groupBy(added, segmentId).values()) {
    const [one, other] = new Set(same.map((item) => `${item.network}=${segmentName(item)}`));
    if (other) return badRequest(`add: ${one} and ${other} are on the same bridge and VLAN`);
  }
  return null;
}

/** Separates the gateways that can take the whole change from the others. */
function chooseTargets(
  keys: readonly GatewayAccess[],
  { add = [], accept }: AssignmentChange,
  watch: GatewayWatch,
) {
  const bridges = [...new Set(add.map(({ bridge }) => bridge))];
  const targets: string[] = [];
  const skipped: SkippedGateway[] = [];
  // Most keys have the same patterns, and a change may have thousands of bridges.
  const foreignByPatterns = new Map<string, string>();
  for (const { name, managedBridges = [], manages } of keys) {
    const patterns = managedBridges.join();
    const foreign = foreignByPatterns.get(patterns) ?? bridges.find((bridge) => !manages(bridge)) ?? '';
    foreignByPatterns.set(patterns, foreign);
    if (foreign)
      skipped.push({ name, reason: `the managed_bridges of its newest key don't include ${foreign}` });
    else if (accept && watch.confirmationOf(name) === null)
      skipped.push({ name, reason: 'it has reported no assignment to this cluster' });
    else targets.push(name);
  }
  return { targets, skipped };
}

function isAmong(remove: NonNullable<AssignmentChange['remove']>): (one: AssignedNetwork) => boolean {
  const named = new Set(
    remove.map(({ network, bridge, vlan }) =>
      bridge ? `${network}=${segmentId({ bridge, vlan })}` : network,
    ),
  );
  return (one) => named.has(one.network) || named.has(`${one.network}=${segmentId(one)}`);
}

function warningsOf(
  { remove = [], like = '' }: AssignmentChange,
  { segments, byNetwork }: Assignments,
  targets: readonly string[],
  keys: ReadonlyMap<string, GatewayAccess>,
): string[] {
  const removed = new Set(remove.map(({ network }) => network));
  const ownOf = (name: string) => keys.get(name)?.networks ?? [];
  const unknown = remove.flatMap(({ network, bridge, vlan }) => {
    if (bridge === undefined) return byNetwork.has(network) ? [] : network;
    return segments.get(segmentId({ bridge, vlan }))?.network === network
      ? []
      : `${network}=${segmentName({ bridge, vlan })}`;
  });
  const keepers = targets.filter((name) => ownOf(name).some((network) => removed.has(network)));
  const uncopied = ownOf(like).filter((network) => targets.some((name) => !keys.get(name)?.reads(network)));
  return [
    formatList('no gateway was assigned', unknown),
    formatList('these gateways still read a withdrawn network, because their own file has it:', keepers),
    formatList(`the networks in the file of ${like} are not copied:`, uncopied),
  ].filter(Boolean);
}
