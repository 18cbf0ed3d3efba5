import { compareLogId, type RaftStatus } from '@metad/raft-core';
import type { Clients } from './clients.ts';
import { expectCommit, leaderOf, wait } from './drills.ts';
import { Violation } from './invariant.ts';
import type { SimulatedCluster } from './simulated-cluster.ts';
import type { SimulatedNode } from './simulated-node.ts';

/** Drills for the loss of a leader: see drills.ts. */
export function drillSuccession(cluster: SimulatedCluster, clients: Clients): void {
  wait(cluster, 1);
  if (votersOf(cluster).length < 3) return;
  leaderStaysDuringFalseAlarms(cluster);
  leaderIsSucceeded(cluster, clients, 'crashes');
  leaderIsSucceeded(cluster, clients, 'loses power');
}

/** The largest minority is told again and again that the leader has crashed. */
function leaderStaysDuringFalseAlarms(cluster: SimulatedCluster): void {
  const { random, trace } = cluster.world;
  const leader = leaderOf(cluster);
  const { term } = statusOf(leader);
  const voters = votersOf(cluster);
  const followers = random.shuffled(voters.filter((node) => node !== leader));
  const confused = followers.slice(0, Math.floor(voters.length / 2));
  const whose = `while ${confused.map(({ name }) => name)} get false alarms`;
  trace.note('drill', () => whose);
  for (let tick = 0; tick < cluster.profile.limits.electionTimeoutTicks; tick += 1) {
    for (const node of confused) node.alarm(leader);
    cluster.run(1);
  }
  wait(cluster, 1);
  if (cluster.leader() !== leader || statusOf(leader).term !== term)
    throw new Violation('undisturbed', `leader ${leader.id} of term ${term} was deposed ${whose}`);
}

/**
 * If all voters rank, one of them leads in the next term, one heartbeat after the last one has noticed the loss. If they
 * notice it together, that is the one with the highest rank.
 */
function leaderIsSucceeded(
  cluster: SimulatedCluster,
  clients: Clients,
  what: 'crashes' | 'loses power',
): void {
  const { random, trace } = cluster.world;
  const { ranking, limits } = cluster.profile;
  const leader = leaderOf(cluster);
  const { term } = statusOf(leader);
  const others = votersOf(cluster).filter((node) => node !== leader);
  const whose = `after leader ${leader.name} ${what}`;
  trace.note('drill', () => whose);
  // The last entry reaches only some voters.
  const cut = random.subset(others, 0.5).map(({ id }) => ({ from: leader.id, to: id }));
  cluster.world.network.cut(cut);
  clients.put(0, leader);
  cluster.run(1);
  leader.crash({ powerLoss: what === 'loses power' });
  cluster.run(MESSAGE_TICKS);
  cluster.world.network.mend(cut);
  const [best] = others.toSorted(
    (a, b) => compareLogId(statusOf(b).lastLog, statusOf(a).lastLog) || a.id - b.id,
  );
  if (what === 'crashes') {
    for (const node of others) if (node !== best) node.alarm(leader);
    // The others wait for the rest of a heartbeat interval, and their next tick may come at once.
    cluster.run((limits.heartbeatTicks - 1) / 2);
    best?.alarm(leader);
  }
  cluster.run((what === 'crashes' ? 0 : limits.electionTimeoutTicks) + limits.heartbeatTicks);
  const next = cluster.leader();
  if (ranking === 'all' && next?.status?.term !== term + 1)
    throw new Violation('succeeded', `no node leads term ${term + 1} in time ${whose}`);
  if (ranking === 'all' && what === 'crashes' && next !== best)
    throw new Violation(
      'succeeded',
      `${next?.name} leads ${whose}, although ${best?.name} has a higher rank`,
    );
  expectCommit(cluster, clients, whose);
  leader.start();
  wait(cluster, 1);
}

/** Enough for the last messages of a crashed node to arrive. */
const MESSAGE_TICKS = 0.05;

function votersOf(cluster: SimulatedCluster): SimulatedNode[] {
  const [voters = []] = statusOf(leaderOf(cluster)).membership.membership.configs;
  return voters.map((id) => cluster.node(id));
}

function statusOf(node: SimulatedNode): RaftStatus {
  return node.process.status;
}
