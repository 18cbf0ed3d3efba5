import { networkNameOf, type StateView } from '@metad/kv-store/internal';
import {
  type AssignedNetwork,
  type AssignmentChange,
  specOf,
} from '../../../client/vm/gateway-assignments.ts';
import { quote } from '../../../core/render/quote.ts';
import { maskOf, segmentId } from '../../records/assignments.ts';
import { accessOf } from '../../records/gateway-access.ts';
import type { GatewayKey } from '../../records/gateway-keys.ts';
import type { GatewayContacts } from '../status/gateway-contacts.ts';
import type { GatewayParts } from '../status/gateway-parts.ts';
import { formatList } from '../status/gateway-problems.ts';
import type { GatewayReport } from '../status/gateway-report.ts';
import { describeMoves, lostInRestore } from '../status/segment-moves.ts';
import type { AssignmentDraft } from './assignment-draft.ts';

// Warns of changes that move a segment to another tenant, or that leave running VMs without metadata.

const UNSERVED = 'this change leaves running VMs without metadata:';

/** `change` has the gateways that are not skipped, and all added networks. */
export function disruptionsOfAssignment(
  view: StateView,
  draft: AssignmentDraft,
  { gateways: targets, add = [], accept }: AssignmentChange & { readonly gateways: readonly string[] },
  newestKeys: readonly GatewayKey[],
  { gateways, gatewayContacts }: GatewayParts,
): string[] {
  if (targets.length === 0) return [];
  const before = gateways.assignments(view);
  const inFiles = newestKeys.flatMap(({ segments = [] }) => segments);
  const moves = describeMoves(view, [...before.segments.values(), ...inFiles], add);
  const [unserved, lost, accepting] = [
    [] as string[],
    new Map<string, AssignedNetwork>(),
    new Set(accept ? targets : []),
  ];
  for (const [name, assignee] of draft.assignees) {
    if (assignee.revision !== draft.revision) continue;
    const on = ({ segments }: Pick<AssignmentDraft, 'segments'>, id: string) => {
      const segment = segments.get(id);
      return segment && segment.holders & maskOf(assignee) ? segment : undefined;
    };
    for (const { report } of gatewayContacts.endpoints.get(name) ?? []) {
      if (report === null) continue;
      const dropped = new Map(
        (accepting.has(name) ? lostInRestore(report) : []).map((one) => [segmentId(one), one]),
      );
      for (const one of dropped.values()) lost.set(specOf(one), one);
      for (const { vm, id, network, since = before.revision } of tapsOf(report)) {
        const [old, next] = [dropped.get(id) ?? on(before, id), on(draft, id)];
        if (old?.network === next?.network) continue;
        // A handover holds even the taps of the new network, unless it repeats a handover that a restore has lost.
        const isRepeated = network && report.body.assignment?.waiting?.length;
        const isHeld = (next?.handover ?? 0) > since && !isRepeated;
        if (isHeld || (network && network !== next?.network)) unserved.push(`${quote(vm)} on ${name}`);
      }
    }
  }
  const assigned = [...draft.segments.values()].filter(({ holders }) => holders);
  return [
    warningOfMoves('this change', [...describeMoves(view, lost.values(), assigned), ...moves]),
    formatList(UNSERVED, unserved),
  ].filter(Boolean);
}

/** Returns the NICs that an assignment can affect, each with the id of its segment, and with its network if it has had one. */
function tapsOf({ body: { vms, unserved } }: GatewayReport) {
  return [
    ...vms.map(({ name, nic, segment }) => ({
      vm: name || nic,
      network: networkNameOf(nic),
      segment,
      since: undefined,
    })),
    ...unserved.map((one) => ({
      vm: one.name || one.mac,
      network: (one.state === 'unserved' && one.network) || one.pinnedNetwork,
      segment: one.segment,
      since: one.since,
    })),
  ].flatMap(({ segment, ...tap }) => {
    const [bridge, vlan] = segment?.replace(/@.*/, '').split(':') ?? [];
    return bridge && tap.vm
      ? { ...tap, id: segmentId({ bridge, vlan: vlan ? Number(vlan) : undefined }) }
      : [];
  });
}

/** Compares a new key with the key that the gateway uses, or else with its newest one. `others` must be sorted by age. */
export function disruptionsOfKey(
  view: StateView,
  key: GatewayKey,
  others: readonly GatewayKey[],
  { gateways, gatewayContacts }: GatewayParts,
): string[] {
  const { name, segments = [] } = key;
  const assignments = gateways.assignments(view);
  const current = new Map(others.map((one) => [one.name, one]));
  const used = gatewayContacts.endpoints.get(name)?.map((endpoint) => endpoint.key);
  const previous = others.findLast(({ fingerprint }) => used?.includes(fingerprint)) ?? current.get(name);
  if (previous) current.set(name, previous);
  const known = [...current.values()].flatMap((one) => one.segments ?? []);
  const { manages } = accessOf(key, assignments);
  const served = [...assignments.networksOf(name).filter(({ bridge }) => manages(bridge)), ...segments];
  const networkOn = new Map(served.map((one) => [segmentId(one), one.network]));
  const omitted = (previous?.networks ?? []).flatMap((network) => {
    const old = previous?.segments?.filter((one) => one.network === network) ?? [];
    // If `metad-gateway setup` chooses the bridge of either file, only the names can be compared.
    const isListed = key.networks.includes(network);
    if (old.length === 0) return isListed ? [] : network;
    if (isListed && !segments.some((one) => one.network === network)) return [];
    return old.filter((one) => networkOn.get(segmentId(one)) !== network).map(specOf);
  });
  const unchanged = new Set(previous?.segments?.map(specOf));
  const added = segments.filter((one) => !unchanged.has(specOf(one)));
  const loss = formatList('the new configuration file does not have', omitted);
  return [
    warningOfMoves('the new file', [
      ...describeMoves(view, [...known, ...assignments.segments.values()], added),
      ...describeMoves(view, previous?.segments ?? [], served),
    ]),
    loss &&
      `${loss}, which the gateway's previous key allows; to keep serving the VMs there, run metadctl gateway add again with one --network for each network`,
  ].filter(Boolean);
}

export function disruptionsOfRevocation(revoked: readonly GatewayKey[], gateways: GatewayContacts): string[] {
  const vms = revoked.flatMap(({ name, fingerprint }) =>
    (gateways.endpoints.get(name) ?? [])
      .filter(({ key, confirmedAt }) => key === fingerprint && gateways.isRecent(confirmedAt))
      .flatMap(({ report }) => report?.body.vms ?? [])
      .map((vm) => `${quote(vm.name || vm.nic)} on ${name}`),
  );
  return [formatList(UNSERVED, vms)].filter(Boolean);
}

function warningOfMoves(subject: string, moves: readonly string[]): string {
  const list = formatList(`${subject} moves`, moves);
  return (
    list &&
    `${list}; a VM that stays on that bridge or VLAN joins the new network at its next start, so move or remove the previous tenant's VMs`
  );
}
