import {
  GATEWAY_PROBLEMS,
  type GatewayProblem,
  type GatewayProblemKind,
} from '../../../client/vm/managed-gateways.ts';
import { quote } from '../../../core/render/quote.ts';
import { type GatewayContacts, type GatewayEndpoint, SILENCE_MS } from './gateway-contacts.ts';
import type { GatewayReport } from './gateway-report.ts';

// Finds the problems of a gateway. The metrics, health and the console all show them.

/** After a migrated VM has begun to run, its old hypervisor removes the tap within this time. */
const HAND_OVER_MS = 30_000;
/** A NIC that is on two hypervisors for longer is a duplicate, even if it never sends a request. */
const MAX_MIGRATION_MS = 3_600_000;
const MAX_LISTED_ITEMS = 5;

/** Returns, by gateway, a text for each of its NICs that is also active elsewhere. */
export function findDuplicates(gateways: GatewayContacts): Map<string, string[]> {
  const found = new Map<string, string[]>();
  for (const [client, endpoints] of gateways.contested())
    for (const one of endpoints) {
      const other = endpoints.find((two) => two.name !== one.name && isDuplicate(client, one, two));
      if (other === undefined) continue;
      const texts = found.getOrInsert(one.name, []);
      texts.push(`${one.report?.served.get(client)?.nic} also at ${other.name} (${other.address})`);
    }
  return found;
}

/**
 * Whether a NIC that two hypervisors report is a duplicate, and not a live migration. During a migration both taps
 * exist, but the VM runs only at the source until the last moment. So the NIC is a duplicate if it has made a request
 * at the newer hypervisor, and both still report it after the hand-over. If it is unknown which is newer, it must have
 * made a request at both. After `MAX_MIGRATION_MS` at both, it is a duplicate even without a request.
 */
function isDuplicate(client: string, one: GatewayEndpoint, other: GatewayEndpoint): boolean {
  const presentSince = (endpoint: GatewayEndpoint) => endpoint.presentSince.get(client) ?? Infinity;
  const latest = Math.max(presentSince(one), presentSince(other));
  const vmRunsSince = (endpoint: GatewayEndpoint) =>
    latest - presentSince(endpoint) >= SILENCE_MS
      ? latest
      : (endpoint.firstRequestAt.get(client) ?? Infinity);
  const bothRunSince = Math.max(latest, vmRunsSince(one), vmRunsSince(other));
  const confirmedAt = Math.min(one.confirmedAt, other.confirmedAt);
  return confirmedAt >= Math.min(bothRunSince + HAND_OVER_MS, latest + MAX_MIGRATION_MS);
}

/** Returns the problem of a gateway that no longer contacts any node. The message lists the VMs of its last report. */
export function silenceOf(last: GatewayEndpoint | undefined): GatewayProblem {
  const vms = last?.report?.body.vms.map(({ name, nic }) => name || nic) ?? [];
  return { kind: 'silent', message: formatList('is silent; its VMs were', vms) || 'is silent' };
}

/** Whether a bridge or VLAN that this gateway manages has a network on any gateway. */
type SegmentTest = (segment: string) => boolean;

export function problemsOf(
  endpoints: readonly GatewayEndpoint[],
  gateways: GatewayContacts,
  {
    duplicates,
    unserved,
    moves,
    isAssigned,
  }: Record<'duplicates' | 'unserved' | 'moves', readonly string[]> & { readonly isAssigned: SegmentTest },
): GatewayProblem[] {
  const bodies = endpoints.flatMap(
    ({ report, confirmedAt }) => (gateways.isRecent(confirmedAt) && report?.body) || [],
  );
  const refused = endpoints.filter(({ refusedAt }) => gateways.isRecent(refusedAt));
  const messages: Partial<Record<GatewayProblemKind, string>> = {
    unguarded: bodies.some(({ guard }) => !guard)
      ? 'has no guard (the nftables rules that keep guests from posing as the metadata service)'
      : '',
    key: formatList(
      'still uses a revoked or expired key in requests from',
      refused.map(({ address }) => address),
    ),
    connection: formatList(
      "can't open a new connection to",
      bodies.flatMap(({ unreachable }) => unreachable.map(({ url, reason }) => `${url} (${reason})`)),
    ),
    clusters: formatList(
      'also gets responses from another cluster, at',
      bodies.flatMap(({ otherClusters }) => otherClusters),
    ),
    duplicate: formatList('has NICs that are active on two hypervisors:', duplicates),
    shared: formatList(
      'runs on several hypervisors, at',
      endpoints
        .filter((one) => endpoints.some((other) => runConcurrently(one, other)))
        .map(({ address }) => address),
    ),
    restore:
      formatList(
        'keeps its assignment from before a restore:',
        bodies.flatMap(({ assignment }) => assignment?.waiting ?? []),
      ) + formatList('; accepting the restored assignment would move', moves),
    assignment: formatList(
      'refuses a part of its assignment:',
      bodies.flatMap(({ assignment }) => assignment?.refused ?? []),
    ),
    unserved: [
      formatList(
        'does not serve the running VMs',
        bodies.flatMap((body) => unservedVmsOf(body, isAssigned)),
      ),
      formatList('does not serve running VMs with the MAC addresses or UUIDs of the hosts', unserved),
    ]
      .filter(Boolean)
      .join('; it '),
    warnings: formatList(
      'warns:',
      bodies.flatMap(({ warnings }) => warnings),
    ),
  };
  return GATEWAY_PROBLEMS.flatMap((kind): GatewayProblem | [] => {
    const message = messages[kind];
    return message ? { kind, message } : [];
  });
}

/**
 * Lists the running VMs that should get metadata and do not, with or without a host. A NIC that has never been in one of the
 * gateway's networks, such as a macvtap NIC, is not a problem, unless other gateways have a network on its bridge or VLAN. If
 * the gateway cannot read a VM's NICs, the row has no MAC address.
 */
function unservedVmsOf({ unserved }: GatewayReport['body'], isAssigned: SegmentTest): string[] {
  return unserved.flatMap(({ name, mac, state, network, segment = '', pinnedNetwork, newNetwork }) => {
    const isProblem =
      pinnedNetwork || (state === 'unserved' ? network || newNetwork || !mac : isAssigned(segment));
    // A tap without a name and a MAC address may not belong to a VM.
    return isProblem && (name || mac) ? quote(name || mac) : [];
  });
}

/**
 * Whether two endpoints are different processes that run at the same time. One hypervisor may have several addresses, but
 * has only one process, except for a moment after a restart.
 */
function runConcurrently(one: GatewayEndpoint, other: GatewayEndpoint): boolean {
  const overlap = Math.min(one.confirmedAt, other.confirmedAt) - Math.max(one.runsSince, other.runsSince);
  return one.report?.body.run !== other.report?.body.run && overlap >= SILENCE_MS;
}

/** Returns '' if there are no items. */
export function formatList(start: string, items: readonly string[]): string {
  const distinct = [...new Set(items)];
  const more = distinct.length > MAX_LISTED_ITEMS ? ` and ${distinct.length - MAX_LISTED_ITEMS} more` : '';
  return distinct.length === 0 ? '' : `${start} ${distinct.slice(0, MAX_LISTED_ITEMS).join(', ')}${more}`;
}
