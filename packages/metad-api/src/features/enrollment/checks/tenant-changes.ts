import { isUndo, type Operations, type Setting, type StateView } from '@metad/kv-store';
import { isMacClient, lowerAscii, networkNameOf, tenantOfNetwork } from '@metad/kv-store/internal';
import { inNetwork } from '../../../core/http/client-name.ts';
import { type Checked, ok, refuse } from '../../../core/http/problem.ts';
import { quote } from '../../../core/render/quote.ts';
import { inTurns, type Steps } from '../../../core/steps.ts';
import type { GatewayContacts } from '../../gateways/status/gateway-contacts.ts';
import type { GatewayParts } from '../../gateways/status/gateway-parts.ts';
import { formatList } from '../../gateways/status/gateway-problems.ts';
import { runningVmsOf } from '../../gateways/status/vm-index.ts';
import { parseNetwork } from '../../networks/networks.ts';
import { isServed } from '../enrollment.ts';
import {
  onlyVmOf,
  recordNameOf,
  TENANT_RECORDS,
  type TenantRecord,
  tenantOfHost,
  tenantOfVm,
} from '../tenant-rule.ts';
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
    const { records, hosts, vms } = await inTurns(findLeftBehind(change, parts));
    const added = [...records].filter(([name, text]) => stored.get(name) !== text);
    const dropped = [...stored.keys()].filter((name) => name.endsWith(`@${network}`) && !records.has(name));
    settings.push(...added, ...dropped.map((name): Setting => [name, '']));
    if (to === '') continue;
    const start = `the network ${quote(network)} passes to the tenant ${quote(to)}, but leaves behind`;
    const [ofHosts, ofVms] = [
      formatList(`${start} the hosts`, hosts),
      formatList(`${start} the running VMs`, vms),
    ];
    // An undo is the only operation of its write.
    if (isUndo(operations) && added.length > 0)
      return refuse({
        reason: 'conflict',
        message: `with this undo, ${ofHosts || ofVms}. An undo cannot record their tenant; use metadctl network set or metadctl profile set instead`,
      });
    if (ofHosts)
      warnings.push(
        `${ofHosts}, which keep their tenant; to hand a host over, run metadctl host edit HOST --tenant NAME`,
      );
    if (ofVms)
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
    const from = tenantOfNetwork(registry, network);
    const to = tenant || (enroll.map(tenantOfProfile).find(Boolean) ?? '');
    return from === to ? [] : { network, from, to };
  });
}

function* findLeftBehind(
  { network, from, to }: TenantChange,
  { feed, gatewayContacts }: Parts,
): Steps<{ records: Map<string, string>; hosts: string[]; vms: string[] }> {
  const found = { records: new Map<string, string>(), hosts: [] as string[], vms: [] as string[] };
  const keep = (nic: string, record: TenantRecord) =>
    found.records.set(recordNameOf(nic), JSON.stringify(record));
  const running = runningIn(network, gatewayContacts);
  const uuids = new Map(running.map(({ nic, uuid }) => [nic, uuid]));
  let after: string | undefined;
  do {
    feed.read((view) => {
      const names = view.registry().hostsBy('member', network, { after, limit: HOSTS_PER_STEP });
      after = names[HOSTS_PER_STEP - 1];
      for (const name of names) {
        const host = view.registry().host(name);
        const tenant = host && tenantOfHost(view, host);
        if (!tenant || tenant === to) continue;
        found.hosts.push(quote(name));
        // Such a host already has its tenant and its VM.
        if (host.enrolled && host.tenant) continue;
        for (const nic of host.addresses.filter(
          (one) => isMacClient(one) && networkNameOf(one) === network,
        )) {
          // The UUID of a stopped VM is known only if it is the instance id.
          const uuid = onlyVmOf(view, nic, host) || uuids.get(nic) || lowerAscii(host.instanceId);
          keep(nic, { tenant, uuid, host: host.id });
        }
      }
    });
    yield;
  } while (after !== undefined);
  for (const { nic, title, ...vm } of running) {
    const tenant = feed.read((view) => (isServed(view, vm) ? '' : tenantOfVm(view, vm) || from));
    yield;
    if (tenant === '' || tenant === to) continue;
    if (found.vms.at(-1) !== title) found.vms.push(title);
    // The record of a host must stay, even if another VM has its MAC address.
    if (!found.records.has(recordNameOf(nic))) keep(nic, { tenant, uuid: vm.uuid });
  }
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
    return [...unserved, ...runningVmsOf(source, report)].flatMap((vm) =>
      vm.nics
        .filter((nic) => networkNameOf(nic) === network)
        .map((nic) => ({ ...vm, nic, tags: [], title: `${quote(vm.name || nic)} on ${gateway}` })),
    );
  });
}
