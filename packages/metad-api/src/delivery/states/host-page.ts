import type { StateView } from '@metad/kv-store';
import type { HostRecord } from '@metad/kv-store/internal';
import type { RosterOptions } from '../../client/delivery-states.ts';
import { canonicalClient } from '../../http/client-name.ts';
import { compareUtf8 } from '../../sort.ts';
import { LOOK_LEAVES, StepMeter, type Steps } from '../../steps.ts';
import type { GuestStates } from './guest-states.ts';
import { addressesIn, type NamedHost, readStep } from './host-scan.ts';
import { orderOf, type Place, placeOf } from './order.ts';

/** Up to this many hosts are read one by one if an index or the survey names them. Otherwise a scan soon fills a page. */
const MAX_NAMED = 2000;

export interface RosterQuery
  extends Pick<RosterOptions, 'search' | 'network' | 'tenant' | 'state' | 'sort' | 'descending'> {
  readonly after: Place | null;
  readonly limit: number;
}

interface Row {
  readonly place: Place;
  readonly host: HostRecord;
}

/** Whether the standings decide which hosts a page has. */
export function needsStates({ state, sort }: RosterQuery): boolean {
  return state !== undefined || sort === 'state' || sort === 'asked';
}

/** The rows of the page, and one more if there is one. */
export function* findRows(
  view: StateView,
  query: RosterQuery,
  states: GuestStates | null,
): Steps<readonly Row[]> {
  const { after, limit, sort = 'name', descending, network, tenant, state } = query;
  const order = orderOf(query);
  const search = searchOf(view, query.search);
  const isInOrder = sort === 'name' && !descending;
  const usesStanding = sort === 'state' || sort === 'asked';
  const judges = needsStates(query) ? states : null;
  let rows: Row[] = [];
  let worst: Place | undefined;
  const trim = (): void => {
    rows = rows.sort((a, b) => order(a.place, b.place)).slice(0, limit + 1);
    worst = rows[limit]?.place;
  };
  const take = ([name, host]: NamedHost): void => {
    if (
      (tenant ?? host.tenant) !== host.tenant ||
      (network !== undefined && !host.networks.includes(network))
    )
      return;
    if (!search.matches(name, host)) return;
    const verdict = judges?.judge(addressesIn(host, network)) ?? null;
    if (state !== undefined && !(state === 'failed' ? verdict?.failure : verdict?.state === state)) return;
    const standing = usesStanding && states && verdict ? states.standingOf(verdict) : null;
    const place = placeOf({ name, addresses: host.addresses, tenant: host.tenant, standing }, sort);
    if ((after === null || order(place, after) > 0) && (worst === undefined || order(place, worst) < 0))
      rows.push({ place, host });
  };
  const named = yield* findNamed(view, query, states);
  const meter = new StepMeter();
  // A scan would miss an instance id that is in the data, and not in the record.
  const apart = new Set(named ?? search.byInstance);
  for (const name of apart) {
    const host = view.registry().host(name);
    if (host !== undefined) take([name, host]);
    if (meter.isFullWith(LOOK_LEAVES, 0)) yield;
  }
  for (let from = isInOrder ? (after?.[1] ?? '') : ''; named === null; yield) {
    const step = readStep(view, from, { text: search.text, tenant });
    if (step === null) break;
    from = step.last;
    for (const one of step.hosts) if (!apart.has(one[0])) take(one);
    if (rows.length > (isInOrder ? limit : 2 * limit)) trim();
    if (isInOrder && worst !== undefined && compareUtf8(worst[1], from) <= 0) break;
  }
  trim();
  return rows;
}

/** A few names that include all hosts that match. Null if all hosts must be read. */
function* findNamed(
  view: StateView,
  { network, state }: RosterQuery,
  states: GuestStates | null,
): Steps<string[] | null> {
  const registry = view.registry();
  const addresses = states?.addressesOf(state, MAX_NAMED) ?? null;
  if (addresses === null) {
    const members =
      network === undefined ? null : registry.hostsBy('member', network, { limit: MAX_NAMED + 1 });
    return members !== null && members.length <= MAX_NAMED ? members : null;
  }
  const [meter, names] = [new StepMeter(), [] as string[]];
  for (const address of addresses) {
    const name = registry.binding(address)?.host;
    if (name !== undefined) names.push(name);
    if (meter.isFullWith(LOOK_LEAVES, 0)) yield;
  }
  return names;
}

function searchOf(view: StateView, typed = '') {
  const text = canonicalClient(typed) ?? lowerAscii(typed);
  const byInstance =
    typed === '' ? [] : view.registry().hostsBy('instance', typed.toWellFormed(), { limit: MAX_NAMED });
  const seeded = new Set(byInstance);
  const matches = (name: string, host: HostRecord): boolean =>
    text === '' ||
    seeded.has(name) ||
    [name, ...host.addresses, host.instanceId].some((part) => lowerAscii(part).includes(text));
  return { text, byInstance, matches };
}

/** Like SQLite's `lower`. */
function lowerAscii(text: string): string {
  return text.replace(/[A-Z]+/g, (letters) => letters.toLowerCase());
}
