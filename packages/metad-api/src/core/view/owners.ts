import type { Version } from '@metad/kv-store';
import type { StateView } from '@metad/kv-store/internal';
import type { Binding, SessionMode } from '@metad/kv-store/internal/vm';

/** The host that owns an address, with only the fields that tenants, session tokens and open requests depend on. */
export interface Owner extends Pick<Binding, 'host' | 'bindsTokens'> {
  /** The id of the address lease. It is new each time that a host gets the address, and never repeats. */
  readonly leaseId: string;
  readonly session: SessionMode | undefined;
}

/** The owner of an address that has a mapping or rules, but no host. */
const WITHOUT_HOST: Owner = { host: '', leaseId: '', bindsTokens: false, session: undefined };

export function hasSessionModes(view: StateView): boolean {
  return view.registry().has('session');
}

/** Returns null if the address is free. `mayHaveMode` may be false if `hasSessionModes` is. */
export function readOwner(view: StateView, client: string, mayHaveMode = true): Owner | null {
  const registry = view.registry();
  const binding = registry.binding(client);
  if (binding === undefined) return registry.row('unnamed', client) === undefined ? null : WITHOUT_HOST;
  return {
    host: binding.host,
    leaseId: binding.tenure,
    bindsTokens: binding.bindsTokens,
    session: mayHaveMode ? registry.session(binding.host) : undefined,
  };
}

/** Returns the version at which the binding of an address to its host last changed. Undefined: it has no host. */
export function bindingVersionOf(view: StateView, client: string): Version | undefined {
  return view.registry().row('address', client)?.version;
}

/**
 * Whether the address still belongs to the same machine (the same guest) as when its owner was `before`, so that its
 * open requests may continue.
 *
 * In the original Metad API, adding or removing the mapping key `node` is an ordinary change. Here it also binds the
 * address to a host, with `bindsTokens` false, or releases it. Neither that binding nor its release is considered a
 * change of the machine, and neither is the removal of a mapping without that key.
 */
export function isSameMachine(before: Owner, now: Owner | null): boolean {
  if (before === WITHOUT_HOST) return !now?.bindsTokens;
  return now === WITHOUT_HOST ? !before.bindsTokens : now?.leaseId === before.leaseId;
}
