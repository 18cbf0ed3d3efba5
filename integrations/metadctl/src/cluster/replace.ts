import type { RecordedNode } from '../access/cluster-record.ts';
import { MemberChanges } from '../admin/member-changes.ts';
import { notFound } from '../framework/command-error.ts';
import { withNodesAt } from '../setup/cluster-plan.ts';
import { waitForNodes } from '../setup/form-cluster.ts';
import { clusterAddressOf, endpointOf, OWN_SETTINGS_ADVICE } from '../setup/node-settings.ts';
import { installSchedule } from './backup-schedule.ts';
import { planSetup, START } from './installed-node.ts';
import { isHealthy, type KnownCluster } from './known-cluster.ts';
import { planReplacement } from './plans/upkeep-plans.ts';
import { findSchedule } from './schedule-file.ts';
import { surveyWithQuorum } from './survey.ts';

/** `cluster replace`. At the old address, the node keeps its id. */
export async function replace(
  id: number,
  newAddress: string | undefined,
  cluster: KnownCluster,
): Promise<void> {
  const { machines, view } = await surveyWithQuorum(() => (newAddress ? [newAddress] : []), cluster);
  const old = [...cluster.record.nodes, ...(cluster.record.non_members ?? [])].find((node) => node.id === id);
  if (old === undefined) throw notFound(`the cluster has no voter ${id}; metadctl status lists the members`);
  const address = newAddress ?? old.address;
  const { nodes, record } = withNodesAt([address], cluster.record, cluster.keys);
  const node = nodes[0] as RecordedNode;
  const isSame = node.id === id;
  await machines.include([address]);
  const plan = planReplacement(machines, { old, node }, view);
  const present = machines.installed.get(address);
  await cluster.installer.findLacking([address]);
  if (!(await cluster.agreesTo(plan, machines))) return;
  cluster.record = record;
  await cluster.installer.prepare([address]);
  const others = record.nodes.filter((one) => ![id, node.id].includes(one.id));
  const living = others.find((one) => isHealthy(view, one.id) && machines.installed.has(one.address));
  const schedule = await findSchedule(living ? [await cluster.machineAt(living.address)] : [], cluster);
  const steps = await planSetup([node], machines.installed, cluster);

  await cluster.save();
  for (const step of steps) await step();
  const change = (act: (changes: MemberChanges) => Promise<void>) =>
    cluster.withSession(
      (session) => act(new MemberChanges(session)),
      others.length > 0 ? others : record.nodes,
    );
  if (plan.empties) {
    if (plan.removes) await change((changes) => changes.remove(node.id));
    await present?.setDataAside(cluster.options.print);
    await present?.machine.run(START);
  } else if (isSame && view.voters.includes(id)) cluster.print(`node ${id} is healthy, so it keeps its data`);
  await waitForNodes([node], cluster);
  await change((changes) =>
    changes.replace(id, { id: node.id, address: clusterAddressOf(node), votes: true }),
  );
  await cluster.refresh([endpointOf(node)]);
  await cluster.save();
  await cluster.waitUntilHealthy([node]);
  if (schedule !== null) await installSchedule(schedule, [node], cluster);
  if (present === undefined) cluster.print(OWN_SETTINGS_ADVICE);
  if (!isSame)
    cluster.print(
      `If the old node at ${old.address} still runs, stop it. Update the node address in Prometheus, and in gateways that use fixed_nodes.`,
    );
}
