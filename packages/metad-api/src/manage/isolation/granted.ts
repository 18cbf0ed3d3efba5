import { type AccessChange, type Grant, networkNameOf } from '@metad/kv-store/internal';
import { nextGrant } from '@metad/kv-store/internal/host-model';
import { allowedPaths, hostsReached } from './reach.ts';
import type { Reader } from './wide-readers.ts';

/** A reader with a grant that it may not have had. `before` is null for a new reader. */
interface Granted extends Reader {
  readonly before: Grant | null;
  readonly after: Grant;
}

/** A reader, and the other hosts of which it can read more than before. */
export interface Gain {
  readonly reader: Reader;
  readonly hosts: readonly string[];
}

export function gainsIn(change: AccessChange): Gain[] {
  return grantedIn(change).map((reader) => ({ reader, hosts: newlyReached(reader) }));
}

function grantedIn(change: AccessChange): Granted[] {
  if (change.type === 'client' || change.type === 'range') {
    const { name, before, after } = change;
    return after === null
      ? []
      : [{ name, host: null, network: networkNameOf(name), tenant: '', before, after }];
  }
  if (change.type !== 'host' || change.after === null) return [];
  const { name: host, after } = change;
  const { id, tenant } = after;
  const before = change.before?.id === id && change.before.tenant === tenant ? change.before : null;
  const had = new Map(before?.addresses);
  const present = after.addresses.map(([name, grant]): Granted => {
    return { name, host, network: networkNameOf(name), tenant, before: had.get(name) ?? null, after: grant };
  });
  const waiting = after.networks.filter((network) => !present.some((one) => one.network === network));
  return [
    ...present,
    ...waiting.map((network): Granted => {
      const old = before?.networks.includes(network) ? nextGrant(before, network) : null;
      return { name: '', host, network, tenant, before: old, after: nextGrant(after, network) };
    }),
  ];
}

function newlyReached({ host, before, after }: Granted): string[] {
  if (before === null) return hostsReached(after, host);
  const old = new Set(allowedPaths(before));
  // An allowing rule may have had no effect so far.
  const wasHidden = before.rules?.some(({ mode }) => mode === 0) ? hiddenHosts(before, after, host) : [];
  const paths = allowedPaths(after).filter((path) => !old.has(path));
  return [...hostsReached(after, host, paths), ...wasHidden];
}

function hiddenHosts(before: Grant, after: Grant, own: string | null): string[] {
  const reached = new Set(hostsReached(before, own));
  return hostsReached(after, own).filter((name) => !reached.has(name));
}
