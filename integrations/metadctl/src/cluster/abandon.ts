import { recordBefore } from '../access/cluster-record.ts';
import { SCRIPTS } from '../remote/scripts.ts';
import { withMembers } from '../setup/cluster-plan.ts';
import type { KnownCluster } from './known-cluster.ts';
import { planAbandon } from './plans/restore-plan.ts';
import { Machines } from './survey.ts';

export async function abandonRestore(cluster: KnownCluster): Promise<void> {
  const { record } = cluster;
  const machines = await Machines.survey([], cluster);
  const plan = planAbandon(machines, record);
  if (!(await cluster.agreesTo(plan, machines))) return;
  for (const address of plan.empty) await machines.at(address).setDataAside(cluster.options.print);
  for (const address of plan.takeBack) {
    const { machine, dataDir } = machines.at(address);
    if (await machine.run(SCRIPTS.takeBack, { DATA: dataDir, CLUSTER: record.cluster ?? 'unknown' }))
      cluster.print(
        `${address} has its old data again. To start its node, run there: systemctl enable --now metad`,
      );
  }
  const [old_nodes = [], before] = [record.restore?.unfinished?.old_nodes, recordBefore(record)];
  const earlier = before?.restore?.unfinished && before.restore;
  await cluster.save({
    // Release 0.7.0 has recorded only the old members.
    ...withMembers(record, before?.nodes ?? [...new Map(old_nodes.map((one) => [one.id, one])).values()]),
    cluster: before?.cluster ?? 'unknown',
    not_retired: plan.notRetired,
    learners: before?.learners ?? record.learners,
    // Guests may have seen the versions of the abandoned cluster, so the next restore must begin above them.
    restore: { source: '', checksum: '', ...earlier, version: record.restore?.version ?? 0 },
  });
  cluster.print(
    earlier
      ? 'The last restore is abandoned, but the one before it is not finished either. To abandon that restore too, leave all nodes stopped and run this command again.'
      : `The restore is abandoned, and ${machines.keys} refers to the old cluster again.`,
  );
}
