import { PACKAGE_VERSION } from '@metad/cluster-api/internal';
import { isTooOld, OLDEST_RELEASE } from '@metad/metad-api/internal/releases';
import type { ClusterView } from '../../../operator-shared/src/cluster-view.ts';
import { printable } from '../../../operator-shared/src/text.ts';
import { CommandError } from '../framework/command-error.ts';
import { confirm } from '../framework/confirm.ts';
import { readPackage } from '../setup/machine.ts';
import { backUpBesideKeys } from './backup-schedule.ts';
import { listGateways, namesOf } from './hypervisors.ts';
import { START } from './installed-node.ts';
import { isHealthy, type KnownCluster } from './known-cluster.ts';
import { waitForPort } from './node-port.ts';
import { addressesOrAll, chooseNodes, planUpgrade } from './plans/upkeep-plans.ts';
import { renew } from './renew.ts';
import { surveyWithQuorum } from './survey.ts';

const MAX_SHORT_LIFE_MS = 367 * 86_400_000;

export interface UpgradeFlags {
  readonly package: string;
  readonly renew?: true;
}

export async function upgrade(
  addresses: readonly string[],
  flags: UpgradeFlags,
  cluster: KnownCluster,
): Promise<void> {
  const bytes = readPackage(flags.package);
  const { machines, view: before } = await surveyWithQuorum(
    () => addressesOrAll(addresses, cluster.record),
    cluster,
  );
  const chosen = chooseNodes(machines, addresses, cluster.record);
  const outdated: typeof chosen = [];
  let release = '';
  const runs = ({ members }: ClusterView, id: number) =>
    members.some((one) => one.id === id && one.status?.release === release);
  for (const one of chosen) {
    const { machine } = machines.at(one.holder.address);
    cluster.print(`${one.holder.address}: checking the package`);
    const [version = '', installed] = (await machine.usePackage(bytes, 'check')).split('\n');
    // A learner is untrusted, so the version that it reports is used only if no member reports one.
    if (release === '' || !one.node.isLearner) release = printable(version);
    // A package may be installed while the old process still runs.
    if (installed === undefined || (!one.node.isLearner && !runs(before, one.node.id))) outdated.push(one);
  }
  const healthy = before.members.map(({ id }) => id).filter((id) => isHealthy(before, id));
  const plan = planUpgrade(machines, { chosen, outdated, release, healthy, leader: before.leader?.id });
  const { due, done } = plan;
  const firstMember = due.find(({ node }) => !node.isLearner);
  if (firstMember !== undefined) await cluster.expectSpare(firstMember.node.id);
  const risks = [...plan.risks, ...(due.length > 0 ? await risksOfOldGateways(cluster) : [])];
  if (!(await cluster.agreesTo({ ...plan, risks }, machines))) return;
  if (due.length > 0) await backUpBesideKeys(`before-${release}`, cluster);
  await cluster.save();

  // Those that an earlier run has upgraded come first: if one is not healthy, no other node gets the release.
  for (const one of [...done, ...due]) {
    const { holder, node } = one;
    const { machine } = machines.at(holder.address);
    if (due.includes(one)) {
      if (!node.isLearner) await cluster.expectSpare(node.id);
      await machine.usePackage(bytes, 'install');
    }
    await machine.run(START);
    const obstacle = `node ${node.id} is not yet healthy on release ${release}`;
    if (node.isLearner) await waitForPort(holder, 'data', cluster);
    else await cluster.waitFor((view) => (runs(view, node.id) && isHealthy(view, node.id) ? null : obstacle));
    cluster.print(`${holder.address} runs ${release}`);
  }
  await tellWhatIsOlder(release, cluster);
  const hasShortLife = chosen
    .flatMap(({ holder }) => cluster.keys.certificateOf(holder) ?? [])
    .some(
      ({ validFromDate, validToDate }) => validToDate.getTime() - validFromDate.getTime() < MAX_SHORT_LIFE_MS,
    );
  if (hasShortLife && (flags.renew || (await agreesToRenew(cluster))))
    await renew(addresses, undefined, cluster);
}

async function risksOfOldGateways(cluster: KnownCluster): Promise<string[]> {
  const old = (await listGateways(cluster)).filter(({ release }) => release !== null && isTooOld(release));
  if (old.length === 0) return [];
  return [
    `These gateways are older than ${OLDEST_RELEASE}, so their VMs may get no metadata after the upgrade; upgrade these gateways first: ${namesOf(old)}`,
  ];
}

async function tellWhatIsOlder(release: string, cluster: KnownCluster): Promise<void> {
  const isOlder = (other: string | null | undefined): boolean =>
    (other ?? '').localeCompare(release, 'en', { numeric: true }) < 0;
  const gateways = (await listGateways(cluster)).filter((one) => one.state !== 'new' && isOlder(one.release));
  if (gateways.length > 0)
    cluster.print(
      `These gateways have an older release, or have not reported their release; install metad-gateway ${release} there: ${namesOf(gateways)}`,
    );
  if (isOlder(PACKAGE_VERSION))
    cluster.print(`This metadctl is still release ${PACKAGE_VERSION}; install the package here too.`);
}

async function agreesToRenew(cluster: KnownCluster): Promise<boolean> {
  cluster.print(
    'The certificates of the nodes last only a year. metadctl cluster renew replaces them with certificates that are valid until the CA expires.',
  );
  try {
    if (!cluster.flags.yes) await confirm('Renew them now?', cluster.signal);
    return true;
  } catch (error) {
    if (error instanceof CommandError) return false;
    throw error;
  }
}
