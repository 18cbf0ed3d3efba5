import {
  allAddressesOf,
  allNetworksOf,
  dataPathOf,
  ownedBranchOf,
  profilePathOf,
  reachOf,
  Tenants,
} from '@metad/kv-store/internal/vm/host-model';
import type { ExposedPaths, Grant as GrantDocument } from '@metad/metad-api/client';
import { planExposure } from '../../../operator-shared/src/exposures.ts';
import { grantOf, targetsOf } from '../../../operator-shared/src/grant.ts';
import { listUpTo, printable } from '../../../operator-shared/src/text.ts';
import type { DesiredState } from '../desired-state/desired-state.ts';
import type { ManageSession } from '../framework/manage-command.ts';
import type { ActualState } from './actual-state.ts';
import { stepOf } from './plan-hosts.ts';
import { joinSteps, PHASE, type Step, VERSION_PLACEHOLDER } from './steps.ts';

const MAX_NAMED = 3;

/**
 * Adds the exposures of the files to the steps. An exposure joins the step that writes its reader, because the cluster
 * refuses a new path to another tenant in a write without it.
 */
export function withExposures(
  steps: readonly Step[],
  desired: DesiredState,
  actual: ActualState,
): readonly Step[] {
  if (desired.exposures.size === 0) return steps;
  const hostOf = new Map(
    [...desired.hosts].flatMap(([name, { addresses = [], macs = [] }]) =>
      [...addresses, ...macs].map((one) => [one, name]),
    ),
  );
  const all = [...steps];
  const positions = new Map(
    steps.map(({ subject = '' }, at) => [subject.slice(subject.indexOf('/') + 1), at]),
  );
  for (const [reader, paths] of desired.exposures) {
    const owner = hostOf.get(reader) ?? reader;
    const present = actual.exposures?.get(reader) ?? actual.exposures?.get(owner);
    const step = stepOf(PHASE.access, planExposure(reader, { present, version: VERSION_PLACEHOLDER }, paths));
    const at = positions.get(owner) ?? -1;
    if (all[at] !== undefined) all[at] = joinSteps(all[at], step);
    else if (step.differences.length > 0) all.push({ ...step, subject: `exposures/${reader}` });
  }
  return all;
}

/** `--prune` keeps these exposures, because `apply --expose` stores them without an entry in the files. */
export function warnOfUnstatedExposures(
  { hosts, addresses, ranges, exposures }: DesiredState,
  actual: ActualState,
  { warn }: ManageSession,
): void {
  const readers = [...(actual.exposures?.keys() ?? [])].filter(
    (reader) => !exposures.has(reader) && [hosts, addresses, ranges].some((all) => all.has(reader)),
  );
  if (readers.length > 0)
    warn(
      `the files omit the exposures of ${printable(listUpTo(MAX_NAMED, readers))}, which --prune keeps; state them in exposures.yaml, where READER: {} withdraws one`,
    );
}

/**
 * Returns the exposures for an export. A reader whose grant covers other tenants gets an entry even if nothing is exposed
 * to it, so that another cluster accepts the grant.
 */
export function exportedExposures(actual: ActualState): [reader: string, paths: ExposedPaths][] {
  const { hosts, profiles, networks, ranges, addressesWithoutHost, exposures } = actual;
  // Before the upgrade, every grant shows all that it covers, so an empty entry would withdraw access later.
  if (exposures === null) return [];
  const hasTenants = [hosts, profiles, networks].some((all) =>
    [...all.values()].some(({ tenant }) => tenant),
  );
  const tenants = new Tenants((kind, name) => {
    const host = kind === 'host' ? hosts.get(name) : undefined;
    const record = host
      ? { ...host, networks: allNetworksOf(host), isRegistered: true }
      : (kind === 'profile' && profiles.get(name)) || (kind === 'network' && networks.get(name));
    return record ? JSON.stringify(record) : null;
  });
  const readers: (readonly [
    string,
    GrantDocument & { readonly profiles?: readonly string[] | undefined },
  ])[] = [...hosts, ...addressesWithoutHost, ...ranges];
  return readers.flatMap(([reader, grant]): [string, ExposedPaths][] => {
    // The exposure of a host that exists only because of its mapping belongs to its addresses.
    const host = hosts.get(reader);
    const own = [reader, ...(host ? allAddressesOf(host) : [])].flatMap((name) => exposures.get(name) ?? []);
    if (own.length > 0) return own.map((one) => [one.reader, one.paths]);
    if (!hasTenants) return [];
    const mapping = targetsOf(grantOf(grant)).map((target, i) => [`/${i}`, target] as const);
    const targets = [
      ...reachOf({ mapping, rules: grant.rules }).map(([, target]) => target),
      ...(grant.profiles ?? []).map(profilePathOf),
    ];
    const isForeign = (target: string): boolean =>
      target !== dataPathOf(reader) &&
      (ownedBranchOf(target) === null || !['', tenants.ofReader(reader)].includes(tenants.ofBranch(target)));
    return targets.some(isForeign) ? [[reader, {}]] : [];
  });
}
