import { isIP } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { withMembers } from '../bootstrap/cluster-plan.ts';
import { waitForNodes } from '../bootstrap/form-cluster.ts';
import { addressIn, clusterAddressOf, endpointOf } from '../bootstrap/node-settings.ts';
import { moveMembers } from '../cluster/member-move.ts';
import { conflict } from '../framework/command-error.ts';
import { isInvited, type RecordedLearner, type RecordedNode, votersOf } from '../setup/cluster-record.ts';
import { moveSchedule } from './backup-schedule.ts';
import { listGateways, namesOf, tellHypervisors } from './hypervisors.ts';
import { InstalledNode, planSetup, START } from './installed-node.ts';
import type { KnownCluster } from './known-cluster.ts';
import { recordOf, setUpLearner, tellToPrefer } from './learner.ts';

/** Twice the longest time between two probes of a gateway. */
const GATEWAYS_LEARN_MS = 10_000;

/** `cluster move`. Each machine says which node it has. */
export async function move(addresses: readonly string[], cluster: KnownCluster): Promise<void> {
  await cluster.refresh(addresses.map((address) => endpointOf({ address })));
  const before = cluster.record.nodes;
  const installed = new Map<string, InstalledNode>();
  const moved: RecordedNode[] = [];
  const learners: RecordedLearner[] = [];
  for (const address of addresses) {
    const node = await InstalledNode.expect(address, cluster);
    installed.set(address, node);
    const known = node.isLearner ? recordOf(node, address, cluster) : before.find(({ id }) => id === node.id);
    if (known === undefined)
      throw conflict(`the node at ${address} is not a member; metadctl status lists them`);
    if (isInvited(known)) learners.push({ ...known, address });
    else if (moved.some(({ id }) => id === known.id))
      throw conflict(`two of these addresses lead to node ${known.id}`);
    else moved.push({ ...known, address });
  }
  const nodesAfter = (done: readonly RecordedNode[]) =>
    before.map((old) => done.find(({ id }) => id === old.id) ?? old);
  const planned = withMembers(cluster.record, nodesAfter(moved));
  if (new Set(planned.nodes.map(({ address }) => address)).size < before.length)
    throw conflict('another member has one of these addresses; name its new address too');

  // `present` has the address at which each node answers now. The `live` nodes still serve at their old address, so
  // they are restarted one at a time, which keeps the quorum. The others move together.
  const present = new Map((await cluster.answering(before)).map(({ id, address }) => [id, address]));
  const live = moved.filter(({ id, address }) => present.has(id) && present.get(id) !== address);
  const down = moved.filter(({ id }) => !present.has(id));
  for (const { address } of cluster.isForced ? [] : down)
    await refuseUnseen(installed.get(address) as InstalledNode);
  const movesAll = votersOf(planned).every(({ id }) => moved.some((node) => node.id === id));
  const canFollow = !movesAll || (live.length > 0 && moved.length > 1);
  const gateways = movesAll && canFollow ? await listGateways(cluster) : [];
  const old = gateways.filter(({ state, release }) => release === null && ['up', 'unknown'].includes(state));
  if (old.length > 0 && !cluster.isForced)
    throw conflict(
      `these gateways may be of release 0.6.0, and would not follow; upgrade them, or pass --force: ${namesOf(old)}`,
    );
  if (live[0] !== undefined && down.length === 0) await cluster.expectSpare(live[0].id);
  const steps = await planSetup(moved, installed, cluster, planned);

  const moveTogether = async (group: readonly RecordedNode[]): Promise<void> => {
    for (const node of group) {
      const { machine } = installed.get(node.address) as InstalledNode;
      await steps[moved.indexOf(node)]?.();
      await moveSchedule(node, machine);
      await machine.run([...(present.get(node.id) === node.address ? [] : ['systemctl stop metad']), START]);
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
    await cluster.expectSpare(node.id);
    // A gateway learns the new addresses only from a node that it knows.
    if (node === live.at(-1) && gateways.length > 0)
      await sleep(GATEWAYS_LEARN_MS, undefined, { signal: cluster.signal });
    await moveTogether([node]);
  }
  if (moved.length > 0) await tellHypervisors(canFollow ? ' that was off, or has fixed_nodes' : '', cluster);
  for (const learner of learners) {
    await setUpLearner(learner, installed.get(learner.address) ?? null, cluster);
    tellToPrefer(learner.address, cluster);
  }
  // A learner that has not moved still dials the old addresses of the voters. It is not restarted here, because it may
  // be the only node that the gateways reach until the operator has run `metad-gateway use`.
  for (const { address } of canFollow ? [] : (planned.learners ?? []))
    if (!addresses.includes(address))
      cluster.warn(`a learner serves old data until you then run metadctl cluster add-learner ${address}`);
  cluster.print('Give Prometheus, and other clients, the new addresses.');
}

/** A node that only the operator can't reach may still serve, so it must not be restarted together with others. */
async function refuseUnseen(node: InstalledNode): Promise<void> {
  const { machine, id } = node;
  const old = addressIn(node.settings) ?? '';
  if (old === machine.address || isIP(old) === 0 || !(await node.hasAddress(old))) return;
  if (await machine.test('systemctl is-active --quiet metad'))
    throw conflict(
      `node ${id} runs at ${old}, but does not answer there; see metadctl status. To restart it all the same, pass --force`,
    );
}
