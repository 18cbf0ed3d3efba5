import type { Operations, Setting } from '@metad/kv-store';
import { isMacClient, isUndo, networkNameOf, type StateView } from '@metad/kv-store/internal';
import { lowerAscii, TENANT_RECORDS } from '@metad/kv-store/internal/vm';
import { inNetwork } from '../../../core/http/client-name.ts';
import { type Checked, ok, refuse } from '../../../core/http/problem.ts';
import { quote } from '../../../core/render/quote.ts';
import { inTurns } from '../../../core/scheduler.ts';
import type { Steps } from '../../../core/steps.ts';
import type { GatewayContacts } from '../../gateways/status/gateway-contacts.ts';
import type { GatewayParts } from '../../gateways/status/gateway-parts.ts';
import { formatList } from '../../gateways/status/gateway-problems.ts';
import { runningVmsOf } from '../../gateways/status/vm-index.ts';
import { parseNetwork } from '../../networks/networks.ts';
import {
  accessOfNic,
  recordOf,
  recordPrefixOf,
  type TenantRecord,
  tenantOfHost,
  tenantOfNetwork,
  tenantOfVm,
} from '../../records/tenant-rule.ts';
import { editsOf } from './next-vms.ts';

// A write can give a network to another tenant through the network's settings, through a profile, or as an undo. Such a
// write also records the tenant of the hosts and running VMs in the network, so that they keep it: see tenant-rule.ts.

const HOSTS_PER_STEP = 16;

type Parts = Pick<GatewayParts, 'feed' | 'networks' | 'gatewayContacts' | 'gatewayWatch'>;

interface TenantChange {
  readonly network: string;
  readonly from: string;
  readonly to: string;
}

interface LeftBehind {
  readonly records: Map<string, string>;
  readonly hosts: string[];
  readonly vms: string[];
  /** Whether one of the VMs has the MAC address of another VM's host. */
  hasStranger: boolean;
}

/** Returns the operations with those that store the records, and warnings about the hosts and VMs that stay behind. */
export async function reviewTenantChanges(
  operations: Operations,
  parts: Parts,
): Promise<Checked<{ readonly operations: Operations; readonly warnings: readonly string[] }>> {
  const { feed } = parts;
  const changes = feed.read((view) => findTenantChanges(view, operations, parts));
  if (changes.length === 0) return ok({ operations, warnings: [] });
  await parts.gatewayWatch.refresh();
  const stored = new Map(feed.read((view) => view.settings(TENANT_RECORDS)));
  const [settings, warnings]: [Setting[], string[]] = [[], []];
  for (const change of changes) {
    const { network, to } = change;
    // This includes a network that only loses or gains a tenant, because two such steps pass it to another tenant.
    const unknown = feed.read((view) => parts.gatewayWatch.withoutReport(view, network));
    if (unknown.length > 0)
      return refuse({
        reason: 'conflict',
        message: `the tenant of the network ${quote(network)} cannot change yet, because ${formatList('its running VMs are unknown on the gateways', unknown)}; wait until metadctl gateway list shows them as up. If a hypervisor is shut down, run metadctl gateway mute NAME`,
      });
    const { records, hosts, vms, hasStranger } = await inTurns(findLeftBehind(change, parts));
    const added = [...records].filter(([name, text]) => stored.get(name) !== text);
    const dropped = [...stored.keys()].filter((name) => name.includes(`@${network}/`) && !records.has(name));
    settings.push(...added, ...dropped.map((name): Setting => [name, '']));
    // A network without a tenant refuses only the VMs that have the MAC address of another VM's host.
    const refusesVms = to !== '' || hasStranger;
    if (isUndo(operations) && !refusesVms) continue;
    const passes = to ? `passes to the tenant ${quote(to)}` : 'loses its tenant';
    const start = `the network ${quote(network)} ${passes}, but leaves behind`;
    const [ofHosts, ofVms] = [
      formatList(`${start} the hosts`, hosts),
      formatList(`${start} the running VMs`, vms),
    ];
    // An undo is the only operation of its write.
    if (isUndo(operations) && added.length > 0)
      return refuse({
        reason: 'conflict',
        message: `with this undo, ${ofVms || ofHosts}. An undo cannot record their tenant; use metadctl network set or metadctl profile set instead`,
      });
    if (ofHosts)
      warnings.push(
        `${ofHosts}, which keep their tenant; to hand a host over, run metadctl host edit HOST --tenant NAME --take-data`,
      );
    if (ofVms && refusesVms)
      warnings.push(`${ofVms}, which are not enrolled; to hand a VM over, run metadctl host enroll NIC`);
  }
  if (isUndo(operations) || settings.length === 0) return ok({ operations, warnings });
  return ok({ operations: [...operations, { type: 'setSettings', settings }], warnings });
}

function findTenantChanges(view: StateView, operations: Operations, { networks }: Parts): TenantChange[] {
  const registry = view.registry();
  const edits = operations.flatMap((one) => editsOf(view, one));
  if (edits.length === 0) return [];
  const editsOfKind = (wanted: string) =>
    new Map(edits.flatMap(([kind, name, text]) => (kind === wanted ? [[name, text] as const] : [])));
  const profiles = editsOfKind('profile');
  const tenantOfProfile = (name: string): string | undefined =>
    (profiles.has(name) ? JSON.parse(profiles.get(name) ?? '{}') : registry.profile(name))?.tenant;
  const after = new Map(
    networks.enrolling.filter(([, { enroll }]) => enroll?.some((one) => profiles.has(one))),
  );
  for (const [name, text] of editsOfKind('network')) after.set(name, parseNetwork(text));
  return [...after].flatMap(([network, { tenant, enroll = [] }]) => {
    const from = tenantOfNetwork(view, network);
    const to = tenant || (enroll.map(tenantOfProfile).find(Boolean) ?? '');
    return from === to ? [] : { network, from, to };
  });
}

function* findLeftBehind(
  { network, from, to }: TenantChange,
  { feed, gatewayContacts }: Parts,
): Steps<LeftBehind> {
  const found: LeftBehind = { records: new Map(), hosts: [], vms: [], hasStranger: false };
  const keep = (nic: string, name: string, record: TenantRecord) =>
    found.records.set(recordPrefixOf(nic) + name, JSON.stringify(record));
  const isInNetwork = (nic: string) => isMacClient(nic) && networkNameOf(nic) === network;
  /** The UUIDs of the VMs that are served now, by NIC. */
  const served = new Map<string, string>();
  for (const { gateway, name, ...vm } of runningIn(network, gatewayContacts)) {
    feed.read((view) => {
      const access = new Map(vm.nics.map((nic) => [nic, accessOfNic(view, nic, vm)]));
      const hasHost = [...access.values()].includes('served');
      for (const nic of vm.nics.filter(isInNetwork)) {
        const isStranger = access.get(nic) === 'refused';
        if (access.get(nic) === 'served') served.set(nic, vm.uuid);
        const tenant = hasHost && !isStranger ? '' : tenantOfVm(view, nic, vm) || from;
        if (tenant === '' || tenant === to) continue;
        found.vms.push(`${quote(name || nic)} on ${gateway} (${nic})`);
        found.hasStranger ||= isStranger;
        keep(nic, vm.uuid, { tenant, uuid: vm.uuid });
      }
    });
    yield;
  }
  let after: string | undefined;
  do {
    feed.read((view) => {
      const names = view.registry().hostsBy('member', network, { after, limit: HOSTS_PER_STEP });
      after = names[HOSTS_PER_STEP - 1];
      for (const name of names) {
        const host = view.registry().host(name);
        const tenant = host && tenantOfHost(view, name, host);
        if (!tenant || tenant === to) continue;
        found.hosts.push(quote(name));
        // Such a host already has its tenant and its VM.
        if (host.enrolled && host.tenant) continue;
        for (const nic of host.addresses.filter(isInNetwork)) {
          // The UUID of a stopped VM is known only from an earlier change, or if it is the instance id.
          const uuid = served.get(nic) || recordOf(view, nic, host)?.uuid || lowerAscii(host.instanceId);
          keep(nic, 'host', { tenant, uuid, host: host.id });
        }
      }
    });
    yield;
  } while (after !== undefined);
  return found;
}

/** Includes the taps that are not served at the moment, and the last reports of silent gateways. */
function runningIn(network: string, { endpoints }: GatewayContacts) {
  return [...endpoints.values()].flat().flatMap((source) => {
    const { name: gateway, report } = source;
    if (!report) return [];
    const unserved = report.body.unserved
      .filter((one) => one.mac !== '' && (one.network || one.pinnedNetwork) === network)
      .map(({ mac, name, uuid = '' }) => ({ name, uuid, nics: [inNetwork(mac, network)] }));
    return [...unserved, ...runningVmsOf(source, report)]
      .filter(({ nics }) => nics.some((nic) => networkNameOf(nic) === network))
      .map((vm) => ({ ...vm, gateway, tags: [] }));
  });
}
