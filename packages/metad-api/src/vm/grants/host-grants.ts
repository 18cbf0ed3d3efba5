import { PROFILE_KEY, PROFILES, profilePathOf } from '@metad/kv-store/internal/vm';
import { unlessDamaged } from '../../core/unless-damaged.ts';
import type { GrantSources } from '../../core/view/entitlements.ts';
import type { DerivedKey } from '../../core/view/mapping.ts';
import { BOOT_VIEWS, bootOf } from '../boot-files/boot-files.ts';
import { fenceOf } from '../exposures/tenant-fence.ts';
import { findRange } from '../ranges/find-range.ts';

/** What hosts, their profiles and ranges add to the entitlements of clients. */
export const HOST_GRANTS: GrantSources = {
  bootViews: BOOT_VIEWS,
  ofHost(view, client) {
    const registry = view.registry();
    const name = registry.binding(client)?.host;
    if (name === undefined) return null;
    const host = registry.host(name);
    const profiles =
      host?.profiles && view.hasTenants()
        ? registry.tenants().servedProfiles(name, host.profiles)
        : host?.profiles;
    const boot = host && bootOf(registry, { name, host, profiles }, client);
    const derived = profileKeyOf(host?.profiles);
    return { ...(boot && { boot }), ...(derived && { derived }) };
  },
  derivedKeyOf: (view, client) => profileKeyOf(view.registry().profilesOf(client)),
  hasDerivedKeys: (view) => unlessDamaged(() => view.registry().has('user')) ?? true,
  fenceOf,
  findRange(view, client) {
    const range = findRange(view.registry(), client);
    if (range !== null) view.registry().verifyNoGrant(client);
    return range;
  },
};

/** Returns the key at which a host reads the data of its profiles, as layers. */
export function profileKeyOf(profiles: readonly string[] | undefined): DerivedKey | undefined {
  return profiles && { key: PROFILE_KEY, targets: profiles.map(profilePathOf), branch: PROFILES };
}
