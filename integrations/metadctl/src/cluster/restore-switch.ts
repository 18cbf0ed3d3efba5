import { printable } from '../../../operator-shared/src/text.ts';
import { unconfirmedRestoreOf } from '../../../operator-shared/src/unconfirmed-restore.ts';
import type { ClusterRecord, RecordedNode } from '../access/cluster-record.ts';
import { MemberChanges } from '../admin/member-changes.ts';
import { CONFIRM_ADVICE } from '../backups/confirm-restore.ts';
import { CommandError, conflict } from '../framework/command-error.ts';
import { SCRIPTS } from '../remote/scripts.ts';
import { waitForNodes } from '../setup/form-cluster.ts';
import { clusterAddressOf, DATA_DIR } from '../setup/node-settings.ts';
import { backUpBesideKeys, installSchedule } from './backup-schedule.ts';
import { listGateways, namesOf, tellHypervisors } from './hypervisors.ts';
import { START } from './installed-node.ts';
import type { KnownCluster } from './known-cluster.ts';
import { setUpLearner } from './learner.ts';
import { nodeAt } from './plans/facts.ts';
import { expectNode } from './plans/plan.ts';
import type { RestorePlan } from './plans/restore-plan.ts';
import type { Schedule } from './schedule-file.ts';
import type { Machines } from './survey.ts';

// The second half of `cluster restore`: it carries out the plan.

type Restore = NonNullable<ClusterRecord['restore']>;

export function noteProgress(changes: Partial<Restore['unfinished']>, cluster: KnownCluster): Promise<void> {
  const restore = cluster.record.restore as Restore;
  const unfinished = { old_nodes: [], ...restore.unfinished, ...changes };
  return cluster.save({ restore: { ...restore, unfinished } });
}

/**
 * The old nodes stop before the first new one starts. That costs the guests some
 * seconds, but no interruption can leave two clusters that take writes.
 */
export async function switchClusters(
  plan: RestorePlan & { readonly trustsBackup: boolean | undefined },
  machines: Machines,
  cluster: KnownCluster,
) {
  const { nodes, cluster: id = '', restore } = cluster.record;
  const [first, ...others] = nodes as [RecordedNode, ...RecordedNode[]];
  const { machine, dataDir } = machines.at(first.address);
  const unmarked = await retire(plan.retire, machines, cluster);
  const setAside = async ({ address }: RecordedNode) => {
    const { data, isUnreadable } = nodeAt(machines, address) ?? {};
    if (plan.empty.includes(address))
      await machines.at(address).setDataAside(data || isUnreadable ? cluster.options.print : () => undefined);
  };
  await setAside(first);
  await machine.run(SCRIPTS.takeOver, { DATA: dataDir, CLUSTER: id });
  await machine.run(START);
  const [status] = await waitForNodes([first], cluster);
  if (status?.cluster !== id)
    throw conflict(
      `node ${first.id} has lost the restored data; to restart the restore, run this command again`,
    );
  cluster.print(`node ${first.id} serves the new cluster ${id}, from version ${restore?.version}`);
  const isHeld = status.unconfirmed_restore !== undefined;
  if (isHeld && plan.trustsBackup)
    await cluster.withSession(({ client, signal }) => client.confirmRestore({ signal }), [first]);
  await tellHypervisors('restored', cluster, { isForced: isHeld && !plan.trustsBackup });

  for (const node of others) {
    await setAside(node);
    await machines.at(node.address).machine.run(START);
  }
  const statuses = await waitForNodes(others, cluster);
  for (const [at, node] of others.entries()) {
    const member = { id: node.id, address: clusterAddressOf(node), votes: true };
    // An empty node replaces itself, if it has lost its data since an earlier run added it.
    const add = (changes: MemberChanges) =>
      statuses[at]?.cluster === id ? changes.add(member) : changes.replace(node.id, member);
    await cluster.withSession((session) => add(new MemberChanges(session)), [first]);
  }
  await cluster.waitUntilHealthy(nodes);
  const left = [...plan.notRetired, ...unmarked.filter((address) => !plan.empty.includes(address))];
  await cluster.save({ not_retired: left.length > 0 ? left : undefined });
}

/** Each node must stop. But a full or broken disk must not prevent the restore, so this returns the machines that took no mark. */
async function retire(
  addresses: readonly string[],
  machines: Machines,
  cluster: KnownCluster,
): Promise<string[]> {
  const voters = cluster.record.nodes.map(({ address }) => address);
  const values = {
    SUCCESSOR: JSON.stringify({ cluster: cluster.record.cluster, voters }),
    REASON: `a restore has replaced its cluster with the one at ${voters.join(', ')}. To use this machine for a new node, move the files in that directory away`,
  };
  const unmarked: string[] = [];
  for (const address of addresses) {
    const { machine, dataDir, id } = machines.at(address);
    await machine.run('systemctl stop metad || ! systemctl is-active --quiet metad');
    const marked = machine.run(SCRIPTS.retire, { ...values, DATA: dataDir });
    if (await cluster.attempt(marked, `could not mark the data at ${address} as retired`))
      cluster.print(`${address}: retired and stopped the old node ${id}`);
    else unmarked.push(address);
  }
  return unmarked;
}

/** The cluster works. So what fails here is reported, and does not keep the other steps from running. */
export async function finishRestore(
  schedule: Schedule | null,
  machines: Machines,
  cluster: KnownCluster,
): Promise<void> {
  const { unfinished, ...restore } = cluster.record.restore as Restore;
  const { nodes, learners = [], not_retired = [] } = cluster.record;
  for (const address of not_retired) {
    const id = unfinished?.old_nodes.find((old) => old.address === address)?.id;
    cluster.warn(
      `could not stop the old node ${id ? `${id} ` : ''}at ${address} permanently, so it is not retired and may still serve old data. ` +
        `If it belongs to the replaced cluster, run this on its machine: systemctl disable --now metad; echo retired > ${DATA_DIR}/quarantined.txt`,
    );
  }
  await machines.include(learners.map(({ address }) => address));
  for (const learner of learners) {
    const { address } = learner;
    const setUp = async () => {
      if (!expectNode(machines, address, { certifies: true }).isLearner)
        throw conflict(`the node at ${address} is not a learner`);
      await setUpLearner(learner, machines.at(address), cluster);
    };
    await cluster.attempt(
      setUp(),
      `the learner at ${address} may serve old data; stop it, or add it to the restored cluster with metadctl cluster add-learner ${address}`,
    );
  }
  const advice =
    'scheduled backups do not work on the restored cluster; to set them up again, run metadctl cluster schedule-backups';
  const isScheduled =
    schedule !== null && (await cluster.attempt(installSchedule(schedule, nodes, cluster), advice));
  if (!isScheduled) await backUpBesideKeys('after-restore', cluster);
  const gateways = namesOf(await listGateways(cluster)) || 'none';
  cluster.print(
    `The backup has these gateways: ${gateways}. If a gateway is not listed, or got a new key after the backup, register it again with metadctl gateway add.`,
  );
  await cluster.save({ restore });
  cluster.print(
    `restored ${printable(restore.source)}. Copy ${cluster.keys.shown()} to your off-site storage again, and create new tokens for people and for Prometheus.`,
  );
  const view = await cluster.view();
  if (typeof view === 'string' || unconfirmedRestoreOf(view)) cluster.print(CONFIRM_ADVICE);
  if (schedule !== null && !isScheduled) throw new CommandError(`the cluster is restored, but ${advice}`);
}
