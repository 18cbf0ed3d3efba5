import type { AccessEffect, Reach, ValueList } from '@metad/metad-api/client';
import { plural } from './text.ts';

// Texts for the preview of a write. The effects of a write are the values that each client gains or loses access to.

/** A sentence on the hosts, addresses and ranges that a write reaches. `hedge` comes before counts that are not exact. */
export function describeReach({ hosts, addresses, ranges, exact }: Reach, hedge = 'about'): string {
  const parts = [
    plural(hosts, 'host'),
    ...(addresses > 0 ? [plural(addresses, 'address without a host', 'addresses without a host')] : []),
    ...(ranges > 0 ? [plural(ranges, 'range')] : []),
  ];
  return `This change affects ${exact ? '' : `${hedge} `}${new Intl.ListFormat('en').format(parts)}.`;
}

/**
 * Combines the reach of two writes of one plan. They may or may not reach the same hosts, so each count is the larger
 * of the two, and the result is exact only if one write reaches nobody.
 */
export function joinReach(one: Reach | undefined, other: Reach | undefined): Reach | undefined {
  if (one === undefined || other === undefined) return one ?? other;
  const [kept, maybeNobody] = reachesNobody(one) ? [other, one] : [one, other];
  const most = (name: 'hosts' | 'addresses' | 'ranges' | 'refused') => Math.max(one[name], other[name]);
  const counts = { hosts: most('hosts'), addresses: most('addresses'), ranges: most('ranges') };
  const exact = kept.exact && reachesNobody(maybeNobody);
  const refusedExact = [one, other].every((part) => part.refusedExact) && one.refused * other.refused === 0;
  return { ...counts, exact, refused: most('refused'), refusedExact };
}

function reachesNobody({ hosts, addresses, ranges, exact }: Reach): boolean {
  return exact && hosts + addresses + ranges === 0;
}

export const MORE_EFFECTS = 'The change is too large to list the gains and losses of all clients.';

/** Describes the host, address or range that gains or loses values, in the words of the list of changes. */
export function subjectOf({ host, address, range }: AccessEffect): string {
  if (range !== null) return `range ${range}`;
  if (host === null) return `address ${address}`;
  return address === null ? `host ${host}` : `host ${host} at ${address}`;
}

/** Formats the number of values that follows "gains" or "loses". */
export function amountOf({ count, exact }: ValueList): string {
  if (count === 0) return exact ? 'nothing' : 'none of the values that were checked';
  return `${exact ? '' : 'at least '}${plural(count, 'value')}`;
}
