import type {
  HostStanding,
  RosterHost,
  RosterOptions,
  RosterSort,
} from '../../../client/vm/delivery-states.ts';
import { compareUtf8 } from '../../../core/sort.ts';

// The sort orders of the host list (`/v1/roster`). The console sorts an export in the same way.

export { HOST_LIST_SORTS, STATE_FILTERS } from '../../../client/vm/delivery-states.ts';

/** The position of a host in the list: a text for the sorted column, and the name, which breaks ties. */
export type SortKey = readonly [key: string, name: string];

type Sorted = Pick<RosterHost, 'name' | 'addresses' | 'tenant' | 'standing'>;

/** For each order, a function that returns a text whose byte order is the wanted order. */
const KEYS: Readonly<Record<RosterSort, (host: Sorted) => string>> = {
  name: () => '',
  state: ({ standing }) => String(urgencyOf(standing)),
  asked: ({ standing }) => standing?.asked ?? '',
  address: ({ addresses: [first = ''] }) => addressKey(first),
  tenant: ({ tenant = '' }) => tenant,
};

/**
 * Ranks a host by its status (`standing` in the API). Refused hosts come first, then failed, silent and served ones.
 */
function urgencyOf(standing: HostStanding | null): number {
  if (standing?.state === 'refused') return 0;
  if (standing?.failure) return 1;
  return standing?.state === 'served' ? 3 : 2;
}

/**
 * Returns a text that sorts addresses by their numbers, IPv4 before IPv6. The network in `ADDRESS@NETWORK` is ignored.
 */
function addressKey(client: string): string {
  const [address = ''] = client.split('@', 1);
  // Each byte is one character, and a dot sorts before a colon.
  if (!address.includes(':')) return address && `.${String.fromCharCode(...address.split('.').map(Number))}`;
  const [head = [], tail = []] = address.split('::').map((half) => half.split(':'));
  const groups = [...head, ...Array<string>(Math.max(0, 8 - head.length - tail.length)).fill(''), ...tail];
  return `:${groups.map((group) => group.padStart(4, '0')).join('')}`;
}

export function sortKeyOf(host: Sorted, sort: RosterSort = 'name'): SortKey {
  return [KEYS[sort](host), host.name];
}

/**
 * Returns the comparison for an order. Hosts with equal keys are in ascending order of their names, also in a
 * descending list.
 */
export function orderOf({
  sort = 'name',
  descending,
  natural,
}: Pick<RosterOptions, 'sort' | 'descending' | 'natural'>): (a: SortKey, b: SortKey) => number {
  const sign = descending ? -1 : 1;
  const compareNames = natural ? compareNaturally : compareUtf8;
  if (sort === 'name') return (a, b) => sign * compareNames(a[1], b[1]);
  return (a, b) => sign * compareUtf8(a[0], b[0]) || compareNames(a[1], b[1]);
}

/** Orders `web-2` before `web-10`. Only equal names compare as equal, because a cursor needs a total order. */
function compareNaturally(a: string, b: string): number {
  return compareUtf8(naturalKey(a), naturalKey(b)) || compareUtf8(a, b);
}

/** Puts the length of each number before its digits, so that a longer number sorts later. */
function naturalKey(name: string): string {
  return name.replace(/0*(\d+)/g, (_, digits: string) => `0${String.fromCharCode(digits.length)}${digits}`);
}
