import { isMacClient, networkNameOf } from '@metad/kv-store/internal';
import { dataPathOf, ownedBranchOf, profileNameOf } from '@metad/kv-store/internal/vm';
import type {
  BatchCondition,
  ManagedNetwork,
  NetworkSettings,
  WritePreview,
  WriteResult,
} from '@metad/metad-api/client';
import { type Difference, networkDifferences } from '../../../operator-shared/src/differences.ts';
import { grantOf, NO_GRANT } from '../../../operator-shared/src/grant.ts';
import {
  enrollmentProfilesOf,
  readNetworksIfAllowed,
  warningsOfEmptyBoot,
} from '../../../operator-shared/src/hosts/held-networks.ts';
import { planRange } from '../../../operator-shared/src/hosts/range-changes.ts';
import { type DesiredState, mergeGrant } from '../desired-state/desired-state.ts';
import { conflict } from '../framework/command-error.ts';
import type { ManageSession } from '../framework/manage-command.ts';
import { warningsOfUnreached } from '../hosts/unreached-networks.ts';
import { type ActualState, type ReadScope, readActualState, rootsOf } from './actual-state.ts';
import { findSpared, type Spared } from './enrolled-data.ts';
import { warnOfUnstatedExposures, withExposures } from './exposures.ts';
import { planData } from './plan-data.ts';
import { HostPlanner, stepOf } from './plan-hosts.ts';
import { planProfiles, prunedProfilePaths } from './plan-profiles.ts';
import {
  batchOf,
  conditionAfterPart,
  fitsOneWrite,
  joinSteps,
  PHASE,
  partsOf,
  type Step,
  VERSION_PLACEHOLDER,
} from './steps.ts';

// A plan is the list of writes that take the cluster from its actual state to the desired one. Each write is a part. A
// part is either a batch of steps (see steps.ts) or the settings of one network. A small plan is a single atomic batch.
// "Records" are hosts, profiles, addresses and ranges, as opposed to the data tree.

export interface PlanOptions {
  /** Paths of the data and names of networks, in which everything is removed that the files omit. */
  readonly prune: readonly string[];
  /** `--take-over`: whether a host may get an address that has another owner, or move to another network. */
  readonly takesOver: boolean;
  /** `--take-data`: whether a host, a profile or their data may pass to another tenant. */
  readonly takeData?: true | undefined;
  readonly expose?: true | undefined;
}

/** One write of a plan. It fails with 412 if the paths and records that it changes were modified after `version`. */
export interface Part {
  readonly differences: readonly Difference[];
  readonly send: (version: number) => Promise<WriteResult>;
  /**
   * Set if the part may be sent while the previous part is still in flight. It fails with 412 if it arrives before that
   * part.
   */
  readonly sendEarly?: (version: number) => Promise<WriteResult>;
  /**
   * Previews the part on the cluster's present state, without its conditions. With `reach`, the preview also reports
   * the affected guests.
   */
  readonly preview: (reach?: boolean) => Promise<WritePreview>;
  /**
   * Separates the step that the node has refused from the rest of the part. `position` is the index of the refused
   * operation in the batch, or null if the refusal does not specify an operation.
   */
  readonly split: (position: number | null) => {
    readonly refused: RefusedStep | null;
    readonly rest: Part | null;
  };
}

export type RefusedStep = Pick<Step, 'differences' | 'subject'>;

export interface Plan {
  /** The version at which the cluster was read for this plan. */
  readonly version: number;
  readonly parts: readonly Part[];
  readonly spared: Spared;
  readonly warnings: readonly string[];
}

/**
 * Reads the cluster, and plans the writes that give it the desired state. Throws a CommandError if the two conflict.
 */
export async function makePlan(
  desired: DesiredState,
  options: PlanOptions,
  session: ManageSession,
): Promise<Plan> {
  const { data, hosts, addresses, ranges, networks, profiles, isTable } = desired;
  expectUsableSessions(desired);
  const prunedPaths = options.prune.filter((one) => one.startsWith('/'));
  const prunedNetworks = new Set(options.prune.filter((one) => !one.startsWith('/')));
  // A table lists only hosts, so it prunes neither the ranges nor the settings of a network.
  const fullyPrunedNetworks = isTable ? new Set<string>() : prunedNetworks;
  const prunedProfiles = prunedProfilePaths(desired, prunedPaths);
  const namesProfiles =
    profiles.size > 0 ||
    [...hosts.values()].some((one) => one.settings?.profiles?.length) ||
    [...networks.values()].some((one) => enrollmentProfilesOf(one).length > 0);
  const scope: ReadScope = {
    roots: rootsOf(function* () {
      yield* data.values.keys();
      yield* data.lists;
      yield* prunedPaths;
    }),
    hosts: hosts.size + addresses.size + prunedNetworks.size > 0,
    ranges: ranges.size + fullyPrunedNetworks.size > 0,
    networks: networks.size + fullyPrunedNetworks.size > 0,
    exposures: desired.exposures.size + fullyPrunedNetworks.size > 0,
    profiles: namesProfiles ? 'needed' : prunedProfiles.length > 0 && 'optional',
    wantsBootFiles(owner) {
      const [host, profile] = [hosts.get(owner), profiles.get(profileNameOf(owner) ?? '')];
      if (profile !== undefined) return profile.cloudInit !== undefined || prunedProfiles.length > 0;
      return (
        host !== undefined && ((host.cloudInit ?? host.meta) !== undefined || fullyPrunedNetworks.size > 0)
      );
    },
  };
  const actual = await readActualState(scope, session);
  const planner = new HostPlanner(desired, actual, { ...options, prune: prunedNetworks });
  const hostSteps = planner.plan();
  const presentNetworks =
    !scope.networks && prunedProfiles.length > 0
      ? await readNetworksIfAllowed(session)
      : [...actual.networks.values()];
  const kept = presentNetworks.filter(({ name }) => networks.has(name) || !fullyPrunedNetworks.has(name));
  const profileSteps = planProfiles(desired, actual, {
    prune: prunedProfiles,
    prunedHosts: planner.pruned,
    takeData: options.takeData,
    keptNetworks: new Map(kept.map((one) => [one.name, one])),
  });
  // A profile can be removed only after the write that takes it from a network.
  const enrolling = new Set(presentNetworks.flatMap((one) => enrollmentProfilesOf(one)));
  const isLast = ({ removedProfile = '' }: Step) => enrolling.has(removedProfile);
  const recordSteps = [
    ...profileSteps.filter((step) => !isLast(step)),
    ...withExposures([...hostSteps, ...planRanges(desired, actual, fullyPrunedNetworks)], desired, actual),
  ];
  if (fullyPrunedNetworks.size > 0) warnOfUnstatedExposures(desired, actual, session);
  const spared = await findSpared(desired, actual, options.prune, session);
  const dataStepsAt = await planData(desired, actual, { prune: prunedPaths, spared: spared.hosts }, session);
  const stepsAt = (depth: number) => mergeSteps(recordSteps, dataStepsAt(depth));
  // The changes of the data are grouped by branches with two segments, such as /nodes/web-1.
  let steps = stepsAt(2);
  // Groups of whole top-level branches, such as /nodes, need fewer operations and conditions, which may let the plan
  // fit one write.
  if (!fitsOneWrite(steps) && fitsOneWrite(recordSteps)) {
    const coarseSteps = stepsAt(1);
    if (fitsOneWrite(coarseSteps)) steps = coarseSteps;
  }
  const sender = { ...session, literal: desired.isLiteral || undefined, expose: options.expose };
  const batches = partsOf(steps).map((part, i, all) =>
    batchPart(part, sender, conditionAfterPart(all[i - 1] ?? [])),
  );
  const { early, late } = planNetworks(
    desired,
    actual,
    { prune: fullyPrunedNetworks, hasBatches: batches.length > 0 },
    session,
  );
  const last = partsOf(profileSteps.filter(isLast)).map((part) => batchPart(part, session));
  const toReach = planner.addressesToReach.filter((address) => {
    const settings = networks.get(networkNameOf(address));
    return isMacClient(address) || !(settings?.neutron || settings?.proxies?.length);
  });
  const hasFiles = (profile: string) =>
    profiles.get(profile)?.cloudInit?.size ?? actual.profiles.get(profile)?.files.length;
  const bare = [...desired.tableHosts].flatMap((name) => {
    const { addresses = [], macs = [], cloudInit, settings } = hosts.get(name) ?? {};
    return cloudInit || settings?.profiles?.some(hasFiles) || actual.hosts.has(name)
      ? []
      : { name, addresses: [...addresses, ...macs] };
  });
  return {
    version: actual.version,
    spared,
    parts: [...early, ...batches, ...late, ...last],
    warnings: [
      ...planner.warnings,
      ...(await warningsOfUnreached(toReach, session)),
      ...(await warningsOfEmptyBoot(
        bare,
        'list the boot files in a column, and select it with --cloud-init-column',
        session,
      )),
    ],
  };
}

/**
 * Combines the steps into one batch. `afterPrevious` is a condition that holds once the previous part is written; see
 * `conditionAfterPart`.
 */
function batchPart(
  steps: readonly Step[],
  session: ManageSession & { readonly [Flag in 'literal' | 'expose']?: true | undefined },
  afterPrevious: BatchCondition | null = null,
): Part {
  const { client, signal, literal, expose } = session;
  const send = (version: number, ...more: BatchCondition[]) => {
    const batch = batchOf(steps, version);
    return client.batch({ ...batch, literal, expose, if: [...more, ...(batch.if ?? [])] }, { signal });
  };
  return {
    differences: steps.flatMap((step) => step.differences),
    send,
    ...(afterPrevious !== null && { sendEarly: (version) => send(version, afterPrevious) }),
    preview: (reach) =>
      client.dryRun.batch(
        { do: steps.flatMap((step) => step.operations), literal, expose },
        { signal, reach, brief: true },
      ),
    split(position) {
      const stepByOperation = steps.flatMap((step) => step.operations.map(() => step));
      const refused = (steps.length === 1 ? steps[0] : stepByOperation[position ?? -1]) ?? null;
      const others = steps.filter((step) => step !== refused);
      return { refused, rest: refused === null || others.length === 0 ? null : batchPart(others, session) };
    },
  };
}

/**
 * Refuses a host that requires session tokens in a network with the metadata proxy of OpenStack Neutron, which drops
 * them. The cluster's preview can't find this conflict, because the settings of a network and the hosts are separate
 * writes.
 */
function expectUsableSessions({ hosts, networks, locations }: DesiredState): void {
  for (const [name, { addresses = [], settings }] of hosts) {
    const network = addresses.map(networkNameOf).find((one) => networks.get(one)?.neutron);
    if (network !== undefined && settings?.session === 'required')
      throw conflict(
        locations.locate(
          `hosts/${name}`,
          `${name} can't require session tokens while the network ${network} uses Neutron's proxy, which drops them`,
        ),
      );
  }
}

/**
 * Merges the steps of the records and of the data. The data of a new host is not written before the host, which gives it
 * a tenant. Its first part shares a step with the host, so that the machine never reads an empty `/self`.
 */
function mergeSteps(recordSteps: readonly Step[], data: Map<string, Step[]>): Step[] {
  const groups = recordSteps.map((step): [Step, ...Step[]] => [step]);
  const positions = new Map<string | null, number>(
    recordSteps.flatMap(({ createdHost }, at) => (createdHost ? [[dataPathOf(createdHost), at]] : [])),
  );
  const others = [...data].flatMap(([anchor, steps]) => {
    // An anchor above the branches of hosts, such as /nodes, waits for the last of its hosts.
    let at = -1;
    for (const { place } of steps.flatMap((step) => step.differences))
      at = Math.max(at, positions.get(ownedBranchOf(place)) ?? -1);
    const group = groups[at];
    if (group === undefined) return steps;
    const first = steps.findIndex(({ differences }) => differences.some(({ to }) => to !== null));
    for (const step of first < 0 ? [] : steps.splice(first)) {
      if (group[0] === recordSteps[at] && ownedBranchOf(anchor)) group[0] = joinSteps(group[0], step);
      else group.push({ ...step, phase: PHASE.addition });
    }
    return steps;
  });
  return [...others, ...groups.flat()];
}

/** Plans the grant of each range, which is an address prefix. */
function planRanges(desired: DesiredState, actual: ActualState, prune: ReadonlySet<string>): Step[] {
  const { ranges } = desired;
  const names = new Set([
    ...ranges.keys(),
    ...[...actual.ranges.keys()].filter((one) => prune.has(networkNameOf(one))),
  ]);
  // A longer prefix can restrict some addresses of a shorter one. It comes first: if a new 10.0.0.0/16 were written
  // before a stricter 10.0.8.0/24, it would serve the addresses of the /24 between the two writes.
  const prefixLengthOf = (range: string) => Number(range.split(/[/@]/)[1]);
  return [...names]
    .sort((a, b) => prefixLengthOf(b) - prefixLengthOf(a))
    .flatMap((range) => {
      const [found, wanted] = [actual.ranges.get(range), ranges.get(range)];
      if (wanted === undefined) desired.expectSafeToPrune(`/ranges/${range}`, `the range ${range}`);
      const grant = found === undefined ? null : grantOf(found);
      const plan = planRange(
        { range, grant, version: VERSION_PLACEHOLDER },
        wanted ? mergeGrant(grant ?? NO_GRANT, wanted) : null,
      );
      // Even a new or a removed range can restrict: it decides which other range serves its addresses.
      const step = { ...stepOf(wanted ? PHASE.access : PHASE.removal, plan), subject: `ranges/${range}` };
      if (plan.differences.length > 0) return [step];
      return grant === null
        ? [{ ...step, differences: [{ kind: 'record', place: `range ${range}`, from: null, to: '(empty)' }] }]
        : [];
    });
}

/**
 * A batch can't contain the settings of networks, so each network is a write of its own, before or after the batches.
 * Enrollment with further profiles begins after them: those profiles must exist, and a VM must not be enrolled just
 * before the plan gives it a host. A new tenant begins before them, because their hosts and data inherit it.
 */
function planNetworks(
  desired: DesiredState,
  actual: ActualState,
  { prune, hasBatches }: { readonly prune: ReadonlySet<string>; readonly hasBatches: boolean },
  { client, signal }: ManageSession,
) {
  const tenantOfProfile = (name: string) =>
    desired.profiles.get(name)?.tenant ?? actual.profiles.get(name)?.tenant;
  const tenantOf = ({ tenant, enroll }: NetworkSettings) =>
    tenant || enroll?.map(tenantOfProfile).find(Boolean) || '';
  const [early, late]: [Part[], Part[]] = [[], []];
  const partOf = (name: string, from: NetworkSettings | null, to: NetworkSettings | null): Part[] => {
    const differences = networkDifferences(name, from, to);
    const options = (version: number) => ({ onlyIf: from ? { version } : ('absent' as const), signal });
    const part: Part = {
      differences,
      preview: (reach) => client.dryRun.network(name, to, { signal, reach }),
      split: () => ({ refused: { differences, subject: `networks/${name}` }, rest: null }),
      send: (version) =>
        to ? client.networks.put(name, to, options(version)) : client.networks.delete(name, options(version)),
    };
    return differences.length === 0 ? [] : [part];
  };
  for (const name of new Set([...desired.networks.keys(), ...prune])) {
    const [found, wanted] = [actual.networks.get(name), desired.networks.get(name)];
    const { name: _, ...present }: ManagedNetwork = found ?? { name };
    const before = found ? present : null;
    if (wanted === undefined) {
      if (found) desired.expectSafeToPrune(`/networks/${name}`, `the settings of ${name}`);
      late.push(...partOf(name, before, null));
      continue;
    }
    const after = { ...present, ...wanted };
    const { enroll, enrollChoices, tenant } = present;
    const addsProfile =
      after.enroll?.some((one) => !enroll?.includes(one)) ||
      after.enrollChoices?.some((one) => !enrollChoices?.includes(one));
    // The new tenant must not be offered the old tenant's profiles, not even between two writes.
    const passesOn =
      Boolean(enroll?.length) && (after.tenant !== tenant || tenantOf(after) !== tenantOf(present));
    const waits = hasBatches && (addsProfile || passesOn);
    const offered = passesOn ? { enroll: [], enrollChoices: [] } : { enroll, enrollChoices };
    const inherits = waits && tenantOf({ ...after, ...offered }) !== tenantOf(after);
    const between = waits ? { ...after, ...offered, ...(inherits && { tenant: tenantOf(after) }) } : after;
    const first = waits && networkDifferences(name, present, between).length === 0 ? before : between;
    early.push(...partOf(name, before, first));
    late.push(...partOf(name, first, inherits ? { ...after, tenant: '' } : after));
  }
  return { early, late };
}
