import type { StateView } from '@metad/kv-store/internal';
import type { EnrolledCounts } from '@metad/kv-store/internal/vm';
import type { GatewayNic } from '../../../client/vm/managed-gateways.ts';
import { isOtherVm, readHolder } from '../../records/tenant-rule.ts';
import { type GatewayEndpoint, SILENCE_MS } from './gateway-contacts.ts';
import type { GatewayReport } from './gateway-report.ts';
import { refusalOf } from './refused-vms.ts';
import { type VmLookup, vmsWithNic } from './vm-index.ts';

// Builds the status of one gateway from its reports. Callers must pass the most recently seen endpoint first.

/** Returns the summary that the list of gateways shows. */
export function summaryOf(endpoints: readonly GatewayEndpoint[], now: number) {
  const bodies = reportsOf(endpoints).map(({ body }) => body);
  const [[last], [first]] = [endpoints, bodies];
  const counts = { served: 0, unserved: 0, ignored: 0 };
  for (const { vms, unserved } of bodies) {
    counts.served += vms.length;
    for (const { state } of unserved) counts[state] += 1;
  }
  return {
    lastContactMs: last ? Math.round(now - last.lastSeenAt) : null,
    addresses: endpoints.map(({ address }) => address).sort(),
    key: last?.key ?? null,
    release: first?.release ?? null,
    guard: first ? bodies.every(({ guard }) => guard) : null,
    authorities:
      first?.authorities.filter((one) => bodies.every((body) => body.authorities.includes(one))) ?? null,
    counts: first ? counts : null,
  };
}

/** Returns the gateway's NICs, the unserved ones first, and its warnings. */
export function detailsOf(endpoints: readonly GatewayEndpoint[], view: StateView, vms: VmLookup) {
  const reports = reportsOf(endpoints);
  const counts: EnrolledCounts = new Map();
  const accepted = new Set(endpoints.map((one) => one.acceptedAt > one.refusedAt && one.report?.digest));
  const nics = reports.flatMap(({ served, body, digest }): GatewayNic[] => [
    ...servedNics(served, view, vms, counts).map((nic) =>
      accepted.has(digest) ? nic : { ...nic, reason: "the gateway's key is revoked or has expired" },
    ),
    ...body.unserved.map(({ tap, mac, network, state, reason, name: vm }) => ({
      tap,
      mac,
      network,
      state,
      reason,
      vm,
      uuid: '',
      host: null,
    })),
  ]);
  return {
    nics: nics.sort((a, b) => Number(b.state === 'unserved') - Number(a.state === 'unserved')),
    warnings: reports.flatMap(({ body }) => [
      ...body.unreachable.map(({ url, reason }) => `cannot open a new connection to ${url}: ${reason}`),
      ...body.otherClusters.map((url) => `${url} is a voter of another cluster`),
      ...body.warnings,
      ...(body.assignment?.waiting ?? []),
      ...(body.assignment?.refused ?? []),
    ]),
  };
}

function servedNics(
  served: GatewayReport['served'],
  view: StateView,
  vms: VmLookup,
  counts: EnrolledCounts,
): GatewayNic[] {
  return [...served].map(([client, { nic, name: vm, uuid, drive, mark }]) => {
    const [mac = '', network = ''] = nic.split('@');
    const holder = readHolder(view, client);
    const host = isOtherVm(holder, uuid, mark) ? null : (holder?.host ?? null);
    const running = host === null && vmsWithNic(vms, client).find((one) => one.uuid === uuid);
    const refusal = running && refusalOf(view, client, running, vms, counts);
    const reason = refusal ? `${refusal.problem}; ${refusal.remedy}` : '';
    return { state: 'served', mac, network, vm, uuid, tap: '', reason, host, ...(drive && { drive }) };
  });
}

/**
 * Returns each report once: a hypervisor may send it from several addresses. A report is left out if its gateway went on
 * probing without it.
 */
function reportsOf(endpoints: readonly GatewayEndpoint[]): GatewayReport[] {
  const reports = endpoints.flatMap(({ report, acceptedAt, confirmedAt }) =>
    report !== null && acceptedAt - confirmedAt < SILENCE_MS ? report : [],
  );
  return [...new Map(reports.map((report) => [report.digest, report])).values()];
}
