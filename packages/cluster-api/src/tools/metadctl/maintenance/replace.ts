import { withNodesAt } from '../bootstrap/cluster-plan.ts';
import { waitForNodes } from '../bootstrap/form-cluster.ts';
import { clusterAddressOf, endpointOf, OWN_SETTINGS_ADVICE } from '../bootstrap/node-settings.ts';
import { MemberChanges } from '../cluster/member-changes.ts';
import { CommandError, conflict, EXIT } from '../framework/command-error.ts';
import type { RecordedNode } from '../setup/cluster-record.ts';
import { findSchedule, installSchedule } from './backup-schedule.ts';
import { InstalledNode, planSetup, START } from './installed-node.ts';
import { isHealthy, type KnownCluster } from './known-cluster.ts';

/** `cluster replace`. At the old address, the node keeps its id. */
export async function replace(
  id: number,
  newAddress: string | undefined,
  cluster: KnownCluster,
): Promise<void> {
  const view = await cluster.refreshWithQuorum();
  const old = [...cluster.record.nodes, ...(cluster.record.non_members ?? [])].find((node) => node.id === id);
  if (old === undefined)
    throw new CommandError(`the cluster has no voter ${id}; metadctl status lists them`, EXIT.notFound);
  const works = (node: RecordedNode): boolean =>
    view.members.some((one) => one.id === node.id && one.isWorking && one.damage === null);
  if (old.votes === false && !works(old))
    throw conflict(`node ${id} is a learner; remove it with metadctl member remove ${id}`);
  const address = newAddress ?? old.address;
  const { nodes, record } = withNodesAt([address], cluster.record, cluster.keys);
  const node = nodes[0] as RecordedNode;
  const isSame = node.id === id;
  if (!isSame && view.voters.includes(id) && view.voters.includes(node.id))
    throw conflict(`${address} is the voter ${node.id}; choose another machine`);
  const isMember = (wanted: number): boolean => view.members.some((one) => one.id === wanted);
  // If neither node is a member, an even number of voters means that one is missing, as after `member remove` or an
  // interrupted run. With an odd number, there is nothing to replace.
  if (!isMember(id) && !isMember(node.id) && view.voters.length % 2 === 1)
    throw conflict(`node ${id} is not a member; to add a voter, run metadctl init --add ${address}`);
  cluster.record = record;
  await cluster.installer.prepare([address]);
  const present = await InstalledNode.findMember(address, cluster);
  if (present !== null && present.id !== node.id)
    throw conflict(
      `${address} has node ${present.id}. If that has moved there, run metadctl cluster move ${address}`,
    );
  const others = record.nodes.filter((one) => ![id, node.id].includes(one.id));
  const living = others.find((one) => isHealthy(view, one.id));
  const schedule = await findSchedule(living ? [await cluster.machineAt(living.address)] : [], cluster);
  const steps = await planSetup([node], new Map([[address, present]]), cluster);

  await cluster.save();
  for (const step of steps) await step();
  const change = (act: (changes: MemberChanges) => Promise<void>) =>
    cluster.withSession(
      (session) => act(new MemberChanges(session)),
      others.length > 0 ? others : record.nodes,
    );
  // A node that works has its data from the cluster: it needs no repair, or an earlier run has added it.
  if (!works(node)) {
    if (isMember(node.id)) await change((changes) => changes.remove(node.id));
    await present?.setDataAside(cluster.options.print);
    await present?.machine.run([START]);
  } else if (isSame && view.voters.includes(id)) cluster.print(`node ${id} works, so it keeps its data`);
  await waitForNodes([node], cluster);
  await change((changes) =>
    changes.replace(id, { id: node.id, address: clusterAddressOf(node), votes: true }),
  );
  await cluster.refresh([endpointOf(node)]);
  await cluster.save();
  await cluster.waitUntilHealthy([node]);
  if (schedule !== null) await installSchedule(schedule, [node], cluster);
  if (present === null) cluster.print(OWN_SETTINGS_ADVICE);
  if (!isSame)
    cluster.print(
      `If ${old.address} still runs, stop it. Give Prometheus, and gateways with fixed_nodes, the new address.`,
    );
}
