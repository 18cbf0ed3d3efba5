import type { StateView } from '@metad/kv-store';
import {
  type AssignmentChange,
  type AssignmentResult,
  type SkippedGateway,
  segmentName,
} from '../../client/gateway-assignments.ts';
import { type Assignments, segmentId, storedAssignments } from '../../credentials/assignments.ts';
import type { GatewayAccess } from '../../credentials/gateway-access.ts';
import { formatList } from '../../delivery/gateways/gateway-problems.ts';
import { badRequest, type Checked, ok, type Problem, refuse } from '../../http/problem.ts';
import { documentOf } from '../../render/document.ts';
import type { ManageParts } from '../base/common.ts';
import type { WritePlan } from '../write/write.ts';
import { AssignmentDraft } from './assignment-draft.ts';

export function noGateway(name: string): Problem {
  return { reason: 'notFound', message: `there is no gateway ${JSON.stringify(name)}` };
}

/** Turns a request to `PATCH /v1/gateways` into one write. */
export function planAssignment(
  view: StateView,
  change: AssignmentChange,
  { gateways, gatewayWatch }: ManageParts,
): Checked<WritePlan> {
  const before = gateways.assignments(view);
  const newestKeys = new Map(
    gateways
      .keys(view)
      .sort((a, b) => a.createdAt - b.createdAt)
      .map((key) => [key.name, key]),
  );
  const names = [...new Set(change.gateways === 'all' ? newestKeys.keys() : change.gateways)].sort();
  const unknown = names.concat(change.like ?? []).find((name) => !newestKeys.has(name));
  if (unknown !== undefined) return refuse(noGateway(unknown));
  const added = [...before.networksOf(change.like ?? ''), ...(change.add ?? [])];
  for (const same of Map.groupBy(added, segmentId).values()) {
    const [one, other] = new Set(same.map((item) => `${item.network}=${segmentName(item)}`));
    if (other) return refuse(badRequest(`add: ${one} and ${other} are on the same bridge and VLAN`));
  }

  const bridges = [...new Set(added.map(({ bridge }) => bridge))];
  const skipped: SkippedGateway[] = [];
  const targets: string[] = [];
  for (const name of names) {
    const foreign = bridges.find((bridge) => !newestKeys.get(name)?.manages(bridge));
    if (foreign)
      skipped.push({ name, reason: `the managed_bridges of its newest key don't include ${foreign}` });
    else if (change.accept && gatewayWatch.confirmationOf(name) === null)
      skipped.push({ name, reason: 'it has reported no assignment to this cluster' });
    else targets.push(name);
  }

  const draft = new AssignmentDraft(
    before,
    targets,
    (name) => gatewayWatch.confirmationOf(name)?.applied ?? 0,
  );
  for (const name of targets) {
    const replaces = change.accept ? gatewayWatch.confirmationOf(name)?.otherCluster : undefined;
    draft.set(name, { prefer: change.prefer, replaces });
  }
  const removed = new Set(
    change.remove?.map(({ network, bridge, vlan }) =>
      bridge ? `${network}=${segmentId({ bridge, vlan })}` : network,
    ),
  );
  draft.withdraw((one) => removed.has(one.network) || removed.has(`${one.network}=${segmentId(one)}`));
  let conflict: string | null = null;
  for (const one of targets.length > 0 ? added : []) conflict ??= draft.add(one, change);
  conflict ??= draft.trim(change);
  if (conflict !== null) return refuse({ reason: 'conflict', message: conflict });

  const hasChanged = draft.finish();
  const warnings = warningsOf(change, before, targets, newestKeys);
  const { revision } = hasChanged ? draft : before;
  const result: AssignmentResult = {
    gateways: targets,
    skipped,
    revision,
    ...(warnings.length > 0 && { warnings }),
  };
  const settings = hasChanged ? storedAssignments(view, draft) : [];
  return ok({ operations: [{ type: 'setSettings', settings }], document: documentOf(result) });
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
