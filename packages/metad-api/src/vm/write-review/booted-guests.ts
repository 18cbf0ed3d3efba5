import { setTimeout as sleep } from 'node:timers/promises';
import type { Operations, Version } from '@metad/kv-store';
import { isMacClient, type StateView } from '@metad/kv-store/internal';
import type { HostRecord, PutHost } from '@metad/kv-store/internal/vm';
import { areSameFiles, readerOf, WrittenFiles } from '../boot-files/checks/written-files.ts';
import type { DeliveryTracker } from '../delivery/peer-queries/delivery-tracker.ts';
import type { GatewayContacts, Vm } from '../gateways/status/gateway-contacts.ts';
import { type BootOffer, describeVms, offerOf, PROTECTION } from '../gateways/status/reboots.ts';
import { UUID } from '../records/gateway-protocol.ts';
import { isBootFile } from '../request-log/reasons.ts';

// Warns the sender of a write if a guest has already booted: it will ignore the new boot files, or set itself up again.

/** A write does not wait longer for the request logs of other members. */
const PEER_PATIENCE_MS = 500;

interface Parts {
  readonly deliveryTracker: DeliveryTracker;
  readonly gatewayContacts: GatewayContacts;
}

/** A host whose boot files or instance id a write changes. */
export interface BootChange {
  readonly name: string;
  readonly addresses: readonly string[];
  readonly enrolled?: HostRecord['enrolled'];
  /** What the guest gets after the write. The instance id is empty if a new host will get a random one. */
  readonly after: BootOffer;
  /** Null if the host gets its first boot files. `born` is the version that created the host. */
  readonly before: { readonly instanceId: string; readonly born: Version } | null;
}

export function mayChangeBoot(operation: Operations[number]): boolean {
  return (
    operation.type === 'putHost' &&
    (operation.files ?? operation.profiles ?? operation.merge ?? operation.instanceId) !== undefined
  );
}

/** Returns the hosts whose boot files or instance id the operations change. `view` is the state before the write. */
export function findBootChanges(view: StateView, operations: Operations): BootChange[] {
  const writes = new Map<string, Pick<PutHost, 'instanceId' | 'macs'> & { readonly namesFiles: boolean }>();
  for (const one of operations) {
    if (one.type !== 'putHost') continue;
    const earlier = writes.get(one.name);
    const { instanceId = earlier?.instanceId, macs = earlier?.macs } = one;
    const namesFiles = earlier?.namesFiles || (one.files ?? one.profiles ?? one.merge) !== undefined;
    if (namesFiles || instanceId !== undefined) writes.set(one.name, { namesFiles, instanceId, macs });
  }
  const [registry, written] = [view.registry(), new WrittenFiles(operations)];
  return [...writes].flatMap(([name, { namesFiles, instanceId: given, macs }]): BootChange | [] => {
    const files = written.after(registry, name);
    // Without files, there is nothing that a guest could apply.
    if (namesFiles && files.length === 0) return [];
    const host = registry.host(name);
    const present = host && offerOf(view, name, host);
    const userData = () => readerOf(files)('user-data');
    const after = { instanceId: given ?? present?.instanceId ?? '', hasFiles: true, userData };
    if (host === undefined || !present?.hasFiles) {
      const addresses = macs ?? host?.addresses.filter(isMacClient) ?? [];
      return namesFiles && addresses.length > 0 ? { name, addresses, after, before: null } : [];
    }
    const keepsFiles = areSameFiles(files, written.before(registry, name));
    if (keepsFiles && after.instanceId === present.instanceId) return [];
    return {
      name,
      addresses: host.addresses,
      enrolled: host.enrolled,
      after,
      before: { instanceId: present.instanceId, born: host.born },
    };
  });
}

/** Returns each warning once, with the first host that it concerns. `mayReadVms`: the sender may see the host list. */
export async function warningsOfBootedGuests(
  changes: readonly BootChange[],
  mayReadVms: boolean,
  parts: Parts,
): Promise<string[]> {
  if (changes.length === 0) return [];
  const vmsOf = ({ addresses, enrolled }: BootChange) => parts.gatewayContacts.find(addresses, enrolled);
  const unreported = changes.filter((one) => one.before !== null && vmsOf(one).length === 0);
  const unbooted = await findUnbooted(unreported, parts);
  const found = changes.flatMap((change) => {
    const texts = unbooted.includes(change)
      ? []
      : describe(change, vmsOf(change), { mayReadVms, isAlone: changes.length === 1 });
    return texts.map((text) => ({ text, name: change.name }));
  });
  return [...Map.groupBy(found, ({ text }) => text)].map(([text, hosts]) => {
    const others = hosts.length > 1 ? ` and ${hosts.length - 1} more` : '';
    return `${JSON.stringify(hosts[0]?.name)}${others}: ${text}`;
  });
}

const IS_RUNNING =
  'the VM is already running, and may have stopped waiting for its boot files (Debian 12 does not keep waiting); reboot it if it does not fetch the files within a minute';
const IGNORES_CHANGE =
  'a guest that has booted does not apply this change; to provision the guest again, with new SSH host keys, run cloud-init clean --reboot in the guest';
const NEVER_ASKS =
  'the VM boots from its cloud-init drive, and never requests boot files from metad; add the snippet described in docs/operations/drives.md';
const SETS_ITSELF_UP = `the instance id changes, so a guest that has booted is provisioned again at its next boot. It then gets new SSH host keys, and needs the metad cluster to be up; to prevent this, follow ${PROTECTION}`;

function describe(
  { after, before }: BootChange,
  vms: readonly Vm[],
  { mayReadVms, isAlone }: { readonly mayReadVms: boolean; readonly isAlone: boolean },
): string[] {
  const vm = mayReadVms ? describeVms(vms, after) : null;
  if (vm?.drive === 'plain') return [NEVER_ASKS];
  // The snippet fetches the boot files only at the first boot, so a reboot does not help.
  if (vm?.drive === 'snippet') return [IGNORES_CHANGE];
  // A remedy may contain the UUID of its VM. With many hosts, their different warnings would not fit into the response.
  const remedy = isAlone ? vm?.remedy : 'metadctl host list --reboot at-risk lists these hosts';
  const risk =
    vm?.reboot === 'at-risk'
      ? [`cloud-init needs the cluster at every reboot, because ${vm.cause}; ${remedy}`]
      : [];
  if (before === null) return vm === null ? [] : [IS_RUNNING, ...risk];
  // If cloud-init can reboot without the cluster (`safe`), it does not request metadata again, and so misses a new instance
  // id too.
  const earlier = describeVms(vms, { ...after, instanceId: before.instanceId });
  if (earlier?.reboot === 'safe') return [IGNORES_CHANGE, ...risk];
  const mayNeverAsk = earlier === null && UUID.test(before.instanceId.toLowerCase());
  return [after.instanceId === before.instanceId || mayNeverAsk ? IGNORES_CHANGE : SETS_ITSELF_UP];
}

/** Returns the hosts of which the request logs prove that no guest has got their boot files. */
async function findUnbooted(changes: BootChange[], { deliveryTracker }: Parts): Promise<BootChange[]> {
  if (changes.length === 0) return [];
  const logs = deliveryTracker.clusterRequests();
  const asking = logs.ofClients(changes.flatMap(({ addresses }) => addresses));
  const seen = await Promise.race([asking, sleep(PEER_PATIENCE_MS, null, { ref: false })]);
  if (seen === null || logs.unresponsiveNodes().length > 0) return [];
  return changes.filter(({ addresses, before }) => {
    const clients = addresses.flatMap((address) => seen.get(address) ?? []);
    const evidence = [
      ...logs.nodes.flatMap(({ loss }) => loss ?? []),
      ...clients.flatMap(({ forgotten }) => forgotten),
      ...clients.flatMap(({ requests }) =>
        requests.filter((one) => one.status === 200 && isBootFile(one.path)),
      ),
    ];
    return evidence.every(({ version }) => version < (before?.born ?? 0));
  });
}
