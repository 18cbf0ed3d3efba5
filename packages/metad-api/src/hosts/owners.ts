import type { StateView } from '@metad/kv-store';
import type { Binding, SessionMode } from '@metad/kv-store/internal';
import { type Feed, RecordCache } from './record-cache.ts';

/** The machine that has an address. */
export interface Owner extends Pick<Binding, 'tenure' | 'bindsTokens'> {
  readonly session: SessionMode | undefined;
}

/** For a client that has a mapping or rules, and no host. */
const UNNAMED: Owner = { tenure: '', bindsTokens: false, session: undefined };

/** By client. Null: the address is free. */
export type Owners = RecordCache<Owner | null>;

export function createOwners(feed: Feed, maxEntries: number): Owners {
  return new RecordCache({ feed, maxEntries, changedBy: ['owner', 'mapping', 'rules'], load: readOwner });
}

export function readOwner(view: StateView, client: string): Owner | null {
  const registry = view.registry();
  const binding = registry.binding(client);
  if (binding === undefined) return registry.row('unnamed', client) === undefined ? null : UNNAMED;
  return {
    tenure: binding.tenure,
    bindsTokens: binding.bindsTokens,
    session: registry.session(binding.host),
  };
}

/**
 * Whether an open request of `before` may go on. In the Metad API, adding or removing the key `node` is an ordinary change,
 * although it binds or releases the address. So is the removal of a mapping without that key.
 */
export function isSameMachine(before: Owner, now: Owner | null): boolean {
  if (before === UNNAMED) return !now?.bindsTokens;
  return now === UNNAMED ? !before.bindsTokens : now?.tenure === before.tenure;
}
