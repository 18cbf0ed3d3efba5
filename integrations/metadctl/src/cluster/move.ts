import { type RecordedLearner, type RecordedNode, votersOf } from '../access/cluster-record.ts';
import { moveMembers } from '../admin/member-move.ts';
import { conflict } from '../framework/command-error.ts';
import { withMembers } from '../setup/cluster-plan.ts';
import { askEach, waitForNodes } from '../setup/form-cluster.ts';
import { clusterAddressOf, endpointOf } from '../setup/node-settings.ts';
import { moveSchedule } from './backup-schedule.ts';
import { expectGatewaysAt, tellHypervisors } from './hypervisors.ts';
import { planSetup, START } from './installed-node.ts';
import type { KnownCluster } from './known-cluster.ts';
import { recordOf, setUpLearner, tellToPrefer } from './learner.ts';
import { planMove } from './plans/upkeep-plans.ts';
import { Machines } from './survey.ts';

/** `cluster move`. Each machine says which node it has. */
export async function move(addresses: readonly string[], cluster: KnownCluster): Promise<void> {
  await cluster.refresh(addresses.map((address) => endpointOf({ address })));
  const before = cluster.record.nodes;
  const machines = await Machines.survey(addresses, cluster);
  const answers = await askEach(before.map(endpointOf), cluster);
  const answering = before.filter(({ id }, at) => typeof answers[at] === 'object' && answers[at].id === id);
  const plan = planMove(machines, { addresses, members: before, answering, isForced: cluster.isForced });
  const { moved, live } = plan;
  const learners: RecordedLearner[] = [];
  for (const address of plan.learners) {
    const known = recordOf(machines.at(address), address, cluster);
    if (known === undefined)
      throw conflict(`the node at ${address} is not a member; metadctl status lists the members`);
    learners.push({ ...known, address });
  }
  const nodesAfter = (done: readonly RecordedNode[]) =>
    before.map((old) => done.find(({ id }) => id === old.id) ?? old);
  const planned = withMembers(cluster.record, nodesAfter(moved));
  // The address at which each node responds now.
  const present = new Map(answering.map(({ id, address }) => [id, address]));
  const down = moved.filter(({ id }) => !present.has(id));
  const movesAll = votersOf(planned).every(({ id }) => moved.some((node) => node.id === id));
  const canFollow = !movesAll || (live.length > 0 && moved.length > 1);
  if (live[0] !== undefined && down.length === 0) await cluster.expectSpare(live[0].id);
  if (!(await cluster.agreesTo(plan, machines))) return;
  const steps = await planSetup(moved, machines.installed, cluster, planned);

  const moveTogether = async (group: readonly RecordedNode[]): Promise<void> => {
    for (const node of group) {
      const { machine } = machines.at(node.address);
      await steps[moved.indexOf(node)]?.();
      await moveSchedule(node, machine);
      await machine.run(present.get(node.id) === node.address ? START : `systemctl stop metad; ${START}`);
      present.set(node.id, node.address);
    }
    await waitForNodes(group, cluster);
    const running = [...present].map(([id, address]) => ({
      ...before.find((one) => one.id === id),
      id,
      address,
    }));
    await cluster.save(withMembers(planned, nodesAfter(running)));
    const wanted = new Map(group.map((node) => [node.id, clusterAddressOf(node)]));
    await cluster.withSession(
      (session) => moveMembers(wanted, { ...session, print: () => undefined }),
      running,
    );
    await cluster.waitUntilHealthy(group);
    for (const { id, address } of group) cluster.print(`node ${id} runs at ${address}`);
  };
  if (live.length < moved.length) await moveTogether(moved.filter((node) => !live.includes(node)));
  for (const node of live) {
    if (node === live.findLast(({ votes }) => votes !== false))
      await expectGatewaysAt(
        votersOf(planned).filter(({ id }) => id !== node.id),
        node,
        cluster,
      );
    await cluster.expectSpare(node.id);
    await moveTogether([node]);
  }
  if (moved.length > 0) await tellHypervisors(canFollow ? 'gatewaysFollow' : 'gatewaysCutOff', cluster);
  for (const learner of learners) {
    await setUpLearner(learner, machines.at(learner.address), cluster);
    tellToPrefer(learner.address, cluster);
  }
  // A learner that has not moved still dials the old addresses of the voters. It is not restarted here, because it may
  // be the only node that the gateways reach until the operator has run `metad-gateway use`.
  for (const { address } of canFollow ? [] : (planned.learners ?? []))
    if (!addresses.includes(address))
      cluster.warn(
        `the learner at ${address} still uses the old voter addresses and serves stale data; first run metad-gateway use on the hypervisors, as shown above. Then, to give the learner the new addresses, run metadctl cluster add-learner ${address}`,
      );
  cluster.print('Update the node addresses in Prometheus and other clients.');
}
