import { PACKAGE_VERSION } from '../../../common/process/program.ts';
import type { ClusterView } from '../../shared/cluster-view.ts';
import { printable } from '../../shared/text.ts';
import { readPackage } from '../bootstrap/machine.ts';
import { SETTINGS_FILE } from '../bootstrap/node-settings.ts';
import { CommandError } from '../framework/command-error.ts';
import { confirm } from '../framework/confirm.ts';
import { backUpBesideKeys } from './backup-schedule.ts';
import { listGateways, namesOf } from './hypervisors.ts';
import { findNodes, START } from './installed-node.ts';
import { isHealthy, type KnownCluster } from './known-cluster.ts';
import { waitForPort } from './node-port.ts';
import { renew } from './renew.ts';

/** Fails if the package does not fit, or its release would not start. Prints its version, and `installed` if it is. */
const CHECK = [
  'version=$(dpkg-deb --field metad.deb Version)',
  'have=$(dpkg-query --show metad | cut -f 2)',
  'arch=$(dpkg --print-architecture)',
  '[ $(dpkg-deb --field metad.deb Architecture) = $arch ] || { echo "this machine needs the package for $arch" >&2; exit 1; }',
  'dpkg --compare-versions "$have" le $version || { echo "it has $have, which is newer than $version" >&2; exit 4; }',
  'echo $version',
  '[ "$have" != $version ] || [ -n "$(dpkg --audit metad)" ] || { echo installed; exit; }',
  'chmod 755 .',
  'dpkg-deb --extract metad.deb new',
  `runuser -u metad -- new/usr/lib/metad/bin/metad --config ${SETTINGS_FILE} --check > /dev/null`,
];

const MAX_SHORT_LIFE_MS = 367 * 86_400_000;

export interface UpgradeFlags {
  readonly package: string;
  readonly renew?: true;
}

/** `cluster upgrade`. */
export async function upgrade(
  addresses: readonly string[],
  flags: UpgradeFlags,
  cluster: KnownCluster,
): Promise<void> {
  const bytes = readPackage(flags.package);
  const before = await cluster.refreshWithQuorum();
  const found = await findNodes(addresses, cluster);
  const due: typeof found = [];
  let release = '';
  const runs = ({ members }: ClusterView, id: number) =>
    members.some((one) => one.id === id && one.status?.release === release);
  for (const one of found) {
    cluster.print(`${one.holder.address}: checking the package`);
    const [version = '', installed] = (await one.node.machine.withPackage(bytes, CHECK)).split('\n');
    // A learner is untrusted, so the version that it reports counts only if no member reports one.
    if (release === '' || !one.node.isLearner) release = printable(version);
    // A package may be installed while the old process still runs.
    if (installed === undefined || (!one.node.isLearner && !runs(before, one.node.id))) due.push(one);
  }
  // First the members that are down, which cost no quorum, and last the leader, so that the lead changes only once.
  const rankOf = ({ node }: (typeof due)[number]): number =>
    node.isLearner ? 1 : node.id === before.leader?.id ? 3 : isHealthy(before, node.id) ? 2 : 0;
  due.sort((a, b) => rankOf(a) - rankOf(b));
  const firstMember = due.find(({ node }) => !node.isLearner);
  if (firstMember !== undefined) await cluster.expectSpare(firstMember.node.id);
  if (due.length > 0) await backUpBesideKeys(`before-${release}`, cluster);
  await cluster.save();

  // Those that an earlier run has upgraded come first: if one is not healthy, no other node gets the release.
  for (const one of [...found.filter((one) => !due.includes(one)), ...due]) {
    const { holder, node } = one;
    if (due.includes(one)) {
      if (!node.isLearner) await cluster.expectSpare(node.id);
      await node.machine.installPackage(bytes);
    }
    await node.machine.run([START]);
    const obstacle = `node ${node.id} is not healthy with ${release}`;
    if (node.isLearner) await waitForPort(holder, 'data', cluster);
    else await cluster.waitFor((view) => (runs(view, node.id) && isHealthy(view, node.id) ? null : obstacle));
    cluster.print(`${holder.address} runs ${release}`);
  }
  await tellWhatIsOlder(release, cluster);
  const hasShortLife = found
    .flatMap(({ holder }) => cluster.keys.certificateOf(holder) ?? [])
    .some(
      ({ validFromDate, validToDate }) => validToDate.getTime() - validFromDate.getTime() < MAX_SHORT_LIFE_MS,
    );
  if (hasShortLife && (flags.renew || (await agreesToRenew(cluster))))
    await renew(addresses, undefined, cluster);
}

async function tellWhatIsOlder(release: string, cluster: KnownCluster): Promise<void> {
  const isOlder = (other: string | null | undefined): boolean =>
    (other ?? '').localeCompare(release, 'en', { numeric: true }) < 0;
  const gateways = (await listGateways(cluster)).filter((one) => one.state !== 'new' && isOlder(one.release));
  if (gateways.length > 0)
    cluster.print(
      `These gateways have an older release, or have not told theirs; install metad-gateway ${release} there: ${namesOf(gateways)}`,
    );
  if (isOlder(PACKAGE_VERSION))
    cluster.print(`This metadctl has ${PACKAGE_VERSION}; install the package here too.`);
}

async function agreesToRenew(cluster: KnownCluster): Promise<boolean> {
  cluster.print(
    'The certificates of the nodes last only a year. metadctl cluster renew makes them last as long as their CA.',
  );
  try {
    await confirm('Renew them now?', cluster.signal);
    return true;
  } catch (error) {
    if (error instanceof CommandError) return false;
    throw error;
  }
}
