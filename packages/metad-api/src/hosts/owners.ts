import type { StateView } from '@metad/kv-store';
import type { Binding, SessionMode } from '@metad/kv-store/internal';
import { type Feed, RecordCache } from './record-cache.ts';

/** The machine that has an address. Session tokens and open requests are tied to it. */
export interface Owner extends Pick<Binding, 'bindsTokens'> {
  /** The id of the address lease. It is new each time that a host gets the address, and never repeats. */
  readonly leaseId: string;
  readonly session: SessionMode | undefined;
}

/** The owner of an address that has a mapping or rules, but no host. */
const UNNAMED: Owner = { leaseId: '', bindsTokens: false, session: undefined };

/** A cache of the owner of each client's address. Null: the address is free. */
export type Owners = RecordCache<Owner | null>;

export function createOwners(feed: Feed, maxEntries: number): Owners {
  return new RecordCache({ feed, maxEntries, changedBy: ['owner', 'mapping', 'rules'], load: readOwner });
}

export function readOwner(view: StateView, client: string): Owner | null {
  const registry = view.registry();
  const binding = registry.binding(client);
  if (binding === undefined) return registry.row('unnamed', client) === undefined ? null : UNNAMED;
  return {
    leaseId: binding.tenure,
    bindsTokens: binding.bindsTokens,
    session: registry.session(binding.host),
  };
}

/**
 * Whether the address still belongs to the machine `before`, so that its open requests may go on.
 *
 * In the original Metad API, adding or removing the mapping key `node` is an ordinary change, although it binds or
 * releases the address. So is the removal of a mapping without that key. These changes don't count as another machine.
 */
export function isSameMachine(before: Owner, now: Owner | null): boolean {
  if (before === UNNAMED) return !now?.bindsTokens;
  return now === UNNAMED ? !before.bindsTokens : now?.leaseId === before.leaseId;
}
