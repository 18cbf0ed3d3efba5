import {
  type GatewayDetails,
  type GatewayStatus,
  type ManagedGatewayKey,
  MetadError,
} from '@metad/metad-api/client';
import {
  factsOf,
  faultOf,
  isStatusUnavailable,
  labelOf,
  nicReasonOf,
  nicStateOf,
  shortDigest,
  stateOf,
  summaryOf,
} from '../../../operator-shared/src/gateway-checks.ts';
import { printable, shortTime } from '../../../operator-shared/src/text.ts';
import { Listing } from '../framework/listing.ts';
import type { ManageSession } from '../framework/manage-command.ts';
import { formatTable } from '../framework/output.ts';

const KEY_HEADINGS = ['NAME', 'KEY', 'CREATED', 'EXPIRES', 'NETWORKS'];
/** These come last, so that scripts find the columns of the keys in their places. */
const STATUS_HEADINGS = ['STATE', 'HEARD', 'RELEASE', 'CA', 'GUARD', 'NICS', 'PROBLEMS'];

/** Returns the condition of each gateway by name. After a failure the map is empty, so that keys can still be managed. */
export async function readStatuses({
  client,
  signal,
  warn,
}: ManageSession): Promise<Map<string, GatewayStatus>> {
  try {
    return new Map((await client.gateways.status({ signal })).gateways.map((one) => [one.name, one]));
  } catch (error) {
    if (!(error instanceof MetadError)) throw error;
    if (!isStatusUnavailable(error))
      warn(`the status of the gateways could not be read: ${printable(error.message)}`);
    return new Map();
  }
}

/** Longer than an election. */
const QUORUM_PATIENCE_MS = 3_000;

/** Without a quorum, returns the keys that one node knows: the list matters most during an outage. */
async function readKeys({ client, signal, warn }: ManageSession): Promise<readonly ManagedGatewayKey[]> {
  try {
    return await client.gateways.list({ signal, timeoutMs: QUORUM_PATIENCE_MS });
  } catch (error) {
    if (!(error instanceof MetadError) || error.kind !== 'unavailable') throw error;
    const keys = await client.gateways.list({ signal, consistency: 'local' });
    warn('no quorum has confirmed this list in time, so it may be out of date');
    return keys;
  }
}

export async function listGateways(session: ManageSession): Promise<void> {
  const keys = await readKeys(session);
  const statuses = await readStatuses(session);
  const listing = new Listing(session, [...KEY_HEADINGS, ...(statuses.size > 0 ? STATUS_HEADINGS : [])]);
  const entries = [...Map.groupBy(keys, ({ name }) => name)].flatMap(([name, own]) => {
    const status = statuses.get(name);
    // The condition stands beside the key in use. If that is unknown or revoked, it stands beside the newest.
    const main = own.find(({ fingerprint }) => fingerprint === status?.key) ?? own.at(-1);
    return own.map((key, at) => ({
      document: { ...key, ...(status && { status }) },
      cells: [
        ...keyCells(key),
        ...(status === undefined ? [] : key === main ? statusCells(status) : ['unused']),
      ],
      value: at === 0 ? name : null,
    }));
  });
  listing.add(entries);
  listing.end('There is no gateway. To add one, run metadctl gateway add NAME --network NETWORK.');
  for (const { name, removed } of statuses.values())
    if (removed)
      session.warn(
        printable(`the gateway ${name} was removed, but still runs; see metadctl gateway show ${name}`),
      );
}

function keyCells({
  name,
  fingerprint,
  created,
  expires,
  networks,
  managedBridges,
}: ManagedGatewayKey): string[] {
  const end = expires === null ? 'never' : shortTime(expires);
  const assigned = managedBridges ? [`assigned:${managedBridges.join()}`] : [];
  return [name, shortDigest(fingerprint), shortTime(created), end, [...networks, ...assigned].join(' ')];
}

function statusCells(status: GatewayStatus): string[] {
  const { heard, release, ca, guard, nics } = summaryOf(status);
  return [stateOf(status), heard, release, ca, guard, nics, status.problems.map(labelOf).join(', ') || '-'];
}

export function formatGateway(gateway: GatewayDetails): string {
  const facts = factsOf(gateway).map(([label, text]) => [`  ${label.toLowerCase()}:`, text]);
  const nics = gateway.nics.map((nic) =>
    [nic.vm, nic.mac, nic.network, nic.host, nicStateOf(nic), nic.tap, nicReasonOf(nic)].map((cell) =>
      printable(cell || '-'),
    ),
  );
  const assigned = (gateway.assigned ?? []).map(({ network, bridge, vlan = '-' }) =>
    [network, bridge, String(vlan)].map((cell) => printable(cell)),
  );
  const warnings = gateway.problems
    .map((problem) => faultOf(gateway, problem))
    .map(({ fault, remedy }) => `warning: ${fault}\n  To repair it, ${remedy}.`);
  return [
    `${printable(gateway.name)}\n${formatTable(facts)}`,
    assigned.length === 0 ? '' : formatTable([['ASSIGNED NETWORK', 'BRIDGE', 'VLAN'], ...assigned]),
    nics.length === 0
      ? ''
      : formatTable([['VM', 'MAC', 'NETWORK', 'HOST', 'STATE', 'TAP', 'REASON'], ...nics]),
    [...warnings, ...gateway.warnings.map((note) => `the gateway reports: ${printable(note)}`)].join('\n'),
  ]
    .filter((part) => part !== '')
    .join('\n\n');
}
