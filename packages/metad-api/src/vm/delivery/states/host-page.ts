import type { StateView } from '@metad/kv-store/internal';
import { type HostRecord, lowerAscii } from '@metad/kv-store/internal/vm';
import type { PageOptions } from '../../../client/managed-records.ts';
import type { RosterOptions } from '../../../client/vm/delivery-states.ts';
import { canonicalClient, clientInAnySpelling } from '../../../core/http/client-name.ts';
import { compareUtf8 } from '../../../core/sort.ts';
import { QUERY_COST, StepMeter, type Steps } from '../../../core/steps.ts';
import { hasVmNamed } from '../../gateways/status/conditions.ts';
import type { GatewayContacts } from '../../gateways/status/gateway-contacts.ts';
import { vmOfHost } from '../../gateways/status/reboots.ts';
import { isVmFoundBy } from '../../records/enrollment.ts';
import type { GuestStates } from './guest-states.ts';
import { addressesIn, type NamedHost, readStep } from './host-scan.ts';
import { orderOf, type SortKey, sortKeyOf } from './order.ts';

// Finds the hosts of one page of the host list (`/v1/roster`). No index has the sort orders, because each write would
// pay for it. In ascending byte order of names, the search ends when the page is full. Any other order reads all hosts and
// keeps the best rows, unless a filter narrows them down to at most `MAX_SHORTLIST`.

/**
 * If the index of a network or the guests' states narrow the search to this many hosts, they are read one by one. With
 * more matching hosts, reading all hosts soon fills a page.
 */
const MAX_SHORTLIST = 2000;

export interface HostListQuery extends Omit<RosterOptions, keyof PageOptions> {
  /**
   * The cursor: the sort key of the last row of the previous page. In an order by state or time, a host whose state
   * changes between two pages can be missed or repeated.
   */
  readonly after: SortKey | null;
  readonly limit: number;
}

interface Row {
  readonly sortKey: SortKey;
  readonly host: HostRecord;
}

export function needsStates({ state, sort }: HostListQuery): boolean {
  return state !== undefined || sort === 'state' || sort === 'asked';
}

/**
 * Returns the rows of the page in order, and the first row of the next page if there is one. `total` counts the matching
 * hosts of all pages. It is null in the stored order, which does not read them all.
 */
export function* findRows(
  view: StateView,
  query: HostListQuery,
  states: GuestStates | null,
  vms: GatewayContacts,
): Steps<{ readonly rows: readonly Row[]; readonly total: number | null }> {
  const { after, limit, sort = 'name', descending, natural, network, tenant, state, reboot } = query;
  const order = orderOf(query);
  const search = searchOf(view, vms, query.search);
  const isStoredOrder = sort === 'name' && !descending && !natural;
  const sortsByStatus = sort === 'state' || sort === 'asked';
  const neededStates = needsStates(query) ? states : null;
  let rows: Row[] = [];
  let total = 0;
  let cutoffKey: SortKey | undefined;
  const trim = (): void => {
    rows = rows.sort((a, b) => order(a.sortKey, b.sortKey)).slice(0, limit + 1);
    cutoffKey = rows[limit]?.sortKey;
  };
  const take = ([name, host]: NamedHost): void => {
    if (
      (tenant ?? host.tenant) !== host.tenant ||
      (network !== undefined && !host.networks.includes(network))
    )
      return;
    if (query.profile !== undefined && !host.profiles?.includes(query.profile)) return;
    if (!search.matches(name, host)) return;
    const status = neededStates?.statusOf(addressesIn(host, network)) ?? null;
    if (state !== undefined && !(state === 'failed' ? status?.failure : status?.state === state)) return;
    if (reboot !== undefined && reboot !== (vmOfHost(view, name, host, vms)?.reboot ?? 'unknown')) return;
    total++;
    const standing = sortsByStatus && states && status ? states.formatStatus(status) : null;
    const sortKey = sortKeyOf({ name, addresses: host.addresses, tenant: host.tenant, standing }, sort);
    if (
      (after === null || order(sortKey, after) > 0) &&
      (cutoffKey === undefined || order(sortKey, cutoffKey) < 0)
    )
      rows.push({ sortKey, host });
  };
  const shortlist = yield* findShortlist(view, query, states);
  const meter = new StepMeter();
  // These hosts are read by name, and skipped in the loop over all hosts. That loop would miss a host whose matching
  // instance id is in its cloud-init data, and not in its record.
  const readByName = new Set(shortlist ?? search.byInstance);
  for (const name of readByName) {
    const host = view.registry().host(name);
    if (host !== undefined) take([name, host]);
    if (meter.shouldYieldAfter(QUERY_COST)) yield;
  }
  for (let from = isStoredOrder ? (after?.[1] ?? '') : ''; shortlist === null; yield) {
    const step = readStep(view, from, { text: search.text, tenant });
    if (step === null) break;
    from = step.last;
    for (const one of step.hosts) {
      if (!readByName.has(one[0])) take(one);
      // That filter may read a host's user-data.
      if (reboot !== undefined && meter.shouldYieldAfter(QUERY_COST)) yield;
    }
    if (rows.length > (isStoredOrder ? limit : 2 * limit)) trim();
    if (isStoredOrder && cutoffKey !== undefined && compareUtf8(cutoffKey[1], from) <= 0) break;
  }
  trim();
  return { rows, total: isStoredOrder ? null : total };
}

/** Returns a short list of names that includes all matching hosts. Returns null if all hosts must be read. */
function* findShortlist(
  view: StateView,
  { name: onlyName, network, state }: HostListQuery,
  states: GuestStates | null,
): Steps<string[] | null> {
  if (onlyName !== undefined) return [onlyName.toWellFormed()];
  const registry = view.registry();
  const addresses = states?.addressesOf(state, MAX_SHORTLIST) ?? null;
  if (addresses === null) {
    // The index `member` lists the hosts of each network.
    const hostsOfNetwork =
      network === undefined ? null : registry.hostsBy('member', network, { limit: MAX_SHORTLIST + 1 });
    return hostsOfNetwork !== null && hostsOfNetwork.length <= MAX_SHORTLIST ? hostsOfNetwork : null;
  }
  const [meter, names] = [new StepMeter(), [] as string[]];
  for (const address of addresses) {
    const name = registry.binding(address)?.host;
    if (name !== undefined) names.push(name);
    if (meter.shouldYieldAfter(QUERY_COST)) yield;
  }
  return names;
}

/** Prepares a search text. `byInstance` has the hosts that have exactly this text as their instance id. */
function searchOf(view: StateView, { vms }: GatewayContacts, typed = '') {
  const text = canonicalClient(typed) ?? lowerAscii(typed);
  // A MAC address without colons may also be a part of a name or an instance id.
  const address = clientInAnySpelling(typed) ?? text;
  const byInstance =
    typed === '' ? [] : view.registry().hostsBy('instance', typed.toWellFormed(), { limit: MAX_SHORTLIST });
  const withInstanceId = new Set(byInstance);
  const matches = (name: string, host: HostRecord): boolean =>
    text === '' ||
    withInstanceId.has(name) ||
    host.addresses.some((one) => one.includes(address)) ||
    [name, ...host.addresses, host.instanceId].some((part) => lowerAscii(part).includes(text)) ||
    (host.enrolled !== undefined &&
      (isVmFoundBy(text, host.enrolled) || hasVmNamed(view, name, vms, text, host)));
  return { text: address === text ? text : undefined, byInstance, matches };
}
