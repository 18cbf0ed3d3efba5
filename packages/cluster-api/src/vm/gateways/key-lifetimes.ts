import type { SettingsReader } from '@metad/kv-store/internal';
import { gatewayKeysIn } from '@metad/metad-api/internal/vm';
import type { Lifetime } from '../../api/routes/expiries.ts';

/**
 * Lists each key of a gateway as a credential named `gateway NAME`. The name can't collide, because no credential has a
 * space in its name.
 */
export function gatewayKeyLifetimes(stored: SettingsReader): Lifetime[] {
  return gatewayKeysIn(stored).map(({ name, createdAt, expiresAt }) => ({
    kind: 'credential',
    name: `gateway ${name}`,
    from: createdAt,
    until: expiresAt ?? Infinity,
    isNeeded: true,
  }));
}
