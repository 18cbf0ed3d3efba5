import { isAtOrBelow } from '@metad/kv-store/internal';
import { PROFILES, profilePathOf } from '@metad/kv-store/internal/vm/host-model';
import type { NetworkSettings } from '@metad/metad-api/client';
import { enrollmentProfilesOf } from '../../../operator-shared/src/hosts/held-networks.ts';
import { planProfile } from '../../../operator-shared/src/hosts/profile-changes.ts';
import type { BatchPlan } from '../../../operator-shared/src/previews.ts';
import { bootFolderOf, CLOUD_INIT, type DesiredState } from '../desired-state/desired-state.ts';
import { refusalOf } from '../desired-state/source-locations.ts';
import { EXIT } from '../framework/command-error.ts';
import { planBootFiles } from '../hosts/cloud-init.ts';
import { describeMissing } from '../hosts/profiles.ts';
import type { ActualState } from './actual-state.ts';
import { stepOf } from './plan-hosts.ts';
import { PHASE, type Step, VERSION_PLACEHOLDER } from './steps.ts';

/**
 * Returns the paths of `--prune` that also remove profiles: those at or below /profiles. `--prune /` removes none,
 * because it is also used with files that have only data. A table without files for profiles removes none either.
 */
export function prunedProfilePaths({ isTable, profiles }: DesiredState, prune: readonly string[]): string[] {
  return isTable && profiles.size === 0 ? [] : prune.filter((path) => isAtOrBelow(path, PROFILES));
}

interface ProfileOptions {
  readonly prune: readonly string[];
  readonly prunedHosts: ReadonlySet<string>;
  readonly takeData: true | undefined;
  /** The present settings of the networks that `--prune` does not remove. */
  readonly keptNetworks: ReadonlyMap<string, NetworkSettings>;
}

/**
 * Plans the profiles for `metadctl apply`. Throws a CommandError if a host or a network would have one that does not
 * exist: in a plan with several writes, the cluster would notice that too late.
 */
export function planProfiles(
  desired: DesiredState,
  actual: ActualState,
  { prune, prunedHosts, takeData, keptNetworks }: ProfileOptions,
): Step[] {
  const steps: Step[] = [];
  const [existing, refusals]: [string[], string[]] = [[], []];
  for (const name of new Set([...desired.profiles.keys(), ...actual.profiles.keys()])) {
    const [wanted, before = null] = [desired.profiles.get(name), actual.profiles.get(name)];
    const [path, present] = [profilePathOf(name), { name, before, version: VERSION_PLACEHOLDER }];
    const isPruned = prune.some((root) => isAtOrBelow(path, root));
    if (wanted !== undefined || !isPruned) existing.push(name);
    if (wanted !== undefined) {
      const prunesFiles = isPruned && !wanted.cloudInit && !desired.exclude.includes(CLOUD_INIT);
      if (prunesFiles && before?.files.length)
        desired.expectSafeToPrune(`/${bootFolderOf(path)}`, `the boot files of ${name}`);
      const stored = actual.bootFiles.get(path) ?? new Map();
      const content = wanted.cloudInit ?? (prunesFiles ? new Map() : null);
      const boot =
        content && planBootFiles(path, { record: null, stored }, { content, keepsOtherFiles: false });
      const add = (phase: Step['phase'], plan: BatchPlan) => {
        if (plan.differences.length > 0) steps.push({ ...stepOf(phase, plan), subject: `profiles/${name}` });
      };
      // A new profile or tenant is written early, before the hosts and the data that inherit the tenant. New files wait
      // for the phase `data`, so that they don't reach a host that loses the profile in the phase `access`. However, the
      // files of an earlier tenant are replaced at once.
      const { tenant = before?.tenant } = wanted;
      if (before === null || (before.tenant && tenant !== before.tenant))
        add(PHASE.access, planProfile(present, { ...wanted, takeData, boot }));
      else {
        add(PHASE.access, planProfile(present, { tenant, takeData }));
        add(PHASE.data, planProfile(present, { merge: wanted.merge, boot }));
      }
    } else if (isPruned) {
      desired.expectSafeToPrune(`/profiles/${name}`, `the profile ${name}`);
      const leaving = [...actual.hosts.values()].filter(
        (host) =>
          host.profiles?.includes(name) &&
          (prunedHosts.has(host.name) || desired.hosts.get(host.name)?.settings?.profiles !== undefined),
      );
      if (leaving.length < (before?.hosts ?? 0))
        refusals.push(
          `--prune would remove the profile ${name}, which hosts still use; add the profile to the files`,
        );
      steps.push({ ...stepOf(PHASE.unused, planProfile(present, null)), removedProfile: name });
    }
  }
  const seen = new Set(existing);
  const expectAll = (names: readonly string[], user: string, subject: string): void => {
    for (const name of names) {
      if (seen.has(name)) continue;
      seen.add(name);
      const reason = actual.profiles.has(name)
        ? `--prune would remove the profile ${name}, which ${user} uses; add the profile to the files`
        : describeMissing(name, existing);
      refusals.push(desired.locations.locate(subject, reason));
    }
  };
  for (const [host, { settings }] of desired.hosts)
    expectAll(settings?.profiles ?? [], host, `hosts/${host}`);
  for (const network of new Set([...desired.networks.keys(), ...keptNetworks.keys()])) {
    // If no profiles were read, the files name none, and none is pruned.
    const kept = actual.profiles.size > 0 ? keptNetworks.get(network) : {};
    const names = enrollmentProfilesOf({ ...kept, ...desired.networks.get(network) });
    expectAll(names, `the network ${network}`, `networks/${network}`);
  }
  if (refusals.length > 0) throw refusalOf(refusals, EXIT.conflict);
  return steps;
}
