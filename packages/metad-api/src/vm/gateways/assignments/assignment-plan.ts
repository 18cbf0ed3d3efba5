import type { Precondition, Setting } from '@metad/kv-store';
import type { StateView } from '@metad/kv-store/internal';
import {
  type AssignedNetwork,
  type AssignmentChange,
  type AssignmentResult,
  type SkippedGateway,
  specOf,
} from '../../../client/vm/gateway-assignments.ts';
import { badRequest, type Checked, ok, type Problem, refuse } from '../../../core/http/problem.ts';
import {
  type Assignments,
  explainAlias,
  segmentId,
  storedAssignments,
  unchangedAssignments,
  withVlanTag,
} from '../../records/assignments.ts';
import type { GatewayAccess } from '../../records/gateway-access.ts';
import type { GatewayParts } from '../status/gateway-parts.ts';
import { formatList } from '../status/gateway-problems.ts';
import type { GatewayWatch } from '../status/gateway-watch.ts';
import { AssignmentDraft } from './assignment-draft.ts';
import { disruptionsOfAssignment } from './disruptions.ts';
import { findTakenByFile } from './own-segments.ts';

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
  parts: GatewayParts,
): Checked<AssignmentPlan> {
  const { gateways, gatewayWatch, replica } = parts;
  const before = gateways.assignments(view);
  const oldestFirst = gateways.keys(view).sort((a, b) => a.createdAt - b.createdAt);
  const newestKeys = new Map(oldestFirst.map((key) => [key.name, key]));
  const names = [...new Set(change.gateways === 'all' ? newestKeys.keys() : change.gateways)].sort();
  const unknown = names.concat(change.like ?? []).find((name) => !newestKeys.has(name));
  if (unknown !== undefined) return refuse(noGateway(unknown));
  const add = [...before.networksOf(change.like ?? ''), ...(change.add ?? [])];
  const clash = findClash(add) ?? (change.force ? null : findTakenByFile(add, newestKeys.values(), before));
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
  const applied = { ...change, gateways: targets, add };
  const disruptions = hasChanged
    ? disruptionsOfAssignment(view, draft, applied, [...newestKeys.values()], parts)
    : [];
  const warnings = [...disruptions, ...warningsOf(change, before, targets, newestKeys)];
  const { revision } = hasChanged && !change.dryRun ? draft : before;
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
      ...(disruptions.length > 0 && { disruptive: true }),
    },
  });
}

function findClash(added: readonly AssignedNetwork[]): Problem | null {
  for (const same of Map.groupBy(added, segmentId).values()) {
    const [one, other] = new Map(same.map((item) => [specOf(item), item])).values();
    if (!one || !other) continue;
    const clash = `add: ${specOf(one)} and ${specOf(other)} are on the same bridge and VLAN`;
    return badRequest([clash, explainAlias(one, other)].filter(Boolean).join('; '));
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
    const foreign = foreignByPatterns.getOrInsertComputed(
      patterns,
      () => bridges.find((bridge) => !manages(bridge)) ?? '',
    );
    if (foreign) skipped.push({ name, reason: explainUnmanaged(foreign, manages) });
    else if (accept && watch.confirmationOf(name) === null)
      skipped.push({
        name,
        reason: 'the gateway has reported no assignment to this cluster, so there is nothing to accept yet',
      });
    else targets.push(name);
  }
  return { targets, skipped };
}

function explainUnmanaged(bridge: string, manages: GatewayAccess['manages']): string {
  const tagged = withVlanTag(bridge);
  const advice = manages(tagged.replace(/:.*/, ''))
    ? `; if that is Proxmox's bridge for a VLAN, specify it as ${tagged}`
    : '';
  return `the managed_bridges of the gateway's newest key don't include ${bridge}${advice}`;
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
      : specOf({ network, bridge, vlan });
  });
  const keepers = targets.filter((name) => ownOf(name).some((network) => removed.has(network)));
  const uncopied = ownOf(like).filter((network) => targets.some((name) => !keys.get(name)?.reads(network)));
  return [
    formatList('these networks cannot be withdrawn, because no gateway was assigned them:', unknown),
    formatList(
      'these gateways still serve a withdrawn network, because their configuration file lists it:',
      keepers,
    ),
    formatList(`the networks in the configuration file of ${like} are not copied:`, uncopied),
  ].filter(Boolean);
}
