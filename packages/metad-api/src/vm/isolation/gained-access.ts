import { type Grant, networkNameOf } from '@metad/kv-store/internal';
import { FORBID } from '@metad/kv-store/internal/portable';
import type { AccessChange } from '@metad/kv-store/internal/vm';
import { nextGrant } from '@metad/kv-store/internal/vm/host-model';
import { allowedPaths, hostsShown } from './host-visibility.ts';
import type { Reader } from './wide-readers.ts';

// Finds the hosts whose data (`/nodes/NAME`) a write makes newly readable, for the isolation warnings.

/** A reader with its grant before and after a write. `before` is null for a new reader. */
interface GrantChange extends Reader {
  readonly before: Grant | null;
  readonly after: Grant;
}

/** A reader, and the other hosts of whose data it can read more after a write than before. */
export interface Gain {
  readonly reader: Reader;
  readonly hosts: readonly string[];
}

/** Returns one item for each reader that a change concerns. Its `hosts` are empty if the reader gains nothing. */
export function gainsIn(change: AccessChange): Gain[] {
  return grantChangesIn(change).map((reader) => ({ reader, hosts: newlyShown(reader) }));
}

export function grantChangesIn(change: AccessChange): GrantChange[] {
  if (change.type === 'client' || change.type === 'range') {
    const { name, before, after } = change;
    return after === null
      ? []
      : [{ name, host: null, network: networkNameOf(name), tenant: '', before, after }];
  }
  if (change.type !== 'host' || change.after === null) return [];
  const { name: host, after } = change;
  const { id, tenant } = after;
  // If the name has a new host, or the host another tenant, all its addresses count as new readers.
  const before = change.before?.id === id && change.before.tenant === tenant ? change.before : null;
  const grantsBefore = new Map(before?.addresses);
  const present = after.addresses.map(([name, grant]): GrantChange => {
    return {
      name,
      host,
      network: networkNameOf(name),
      tenant,
      before: grantsBefore.get(name) ?? null,
      after: grant,
    };
  });
  // In a network where the host has no address, the grant of its next address applies. That reader's name is empty.
  const networksWithoutAddress = after.networks.filter(
    (network) => !present.some((one) => one.network === network),
  );
  return [
    ...present,
    ...networksWithoutAddress.map((network): GrantChange => {
      const old = before?.networks.includes(network) ? nextGrant(before, network) : null;
      return { name: '', host, network, tenant, before: old, after: nextGrant(after, network) };
    }),
  ];
}

function newlyShown({ host, before, after }: GrantChange): string[] {
  if (before === null) return hostsShown(after, host);
  const allowedBefore = new Set(allowedPaths(before));
  // An unchanged allowing rule can show more too, if a forbidding rule has overruled it so far.
  const formerlyHidden = before.rules?.some(({ mode }) => mode === FORBID)
    ? formerlyHiddenHosts(before, after, host)
    : [];
  const paths = allowedPaths(after).filter((path) => !allowedBefore.has(path));
  return [...hostsShown(after, host, paths), ...formerlyHidden];
}

function formerlyHiddenHosts(before: Grant, after: Grant, ownHost: string | null): string[] {
  const shown = new Set(hostsShown(before, ownHost));
  return hostsShown(after, ownHost).filter((name) => !shown.has(name));
}
