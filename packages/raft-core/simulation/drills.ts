import type { NodeId } from '@metad/raft-core';
import type { Clients } from './clients.ts';
import { Violation } from './invariant.ts';
import type { Link } from './network.ts';
import type { SimulatedCluster } from './simulated-cluster.ts';
import type { SimulatedNode } from './simulated-node.ts';

/** The length of a fault, in election timeouts. Longer than any timer of a node. */
const TIMEOUTS = 3;
/** The time limit for electing a new leader. Votes may be split a few times. */
const MAX_TIMEOUTS_TO_REPLACE = 30;

/**
 * Causes single faults in a healthy cluster, each with an exact expected result. This finds bugs that only
 * cost time, such as an unnecessary election. Among many random faults, they would not be noticed.
 */
export function drill(cluster: SimulatedCluster, clients: Clients): void {
  leaderStaysDuring(cluster, 'is isolated', (node, others) => [
    ...links(node, others),
    ...links(others, node),
  ]);
  leaderStaysDuring(cluster, 'receives nothing', (node, others) => links(others, node));
  leaderStaysDuring(cluster, 'cannot send', (node, others) => links(node, others));
  transferToIsolatedNode(cluster, clients);
  revertChange(cluster, clients);
  leaderIsReplacedDuring(cluster, clients, 'receives nothing', (node, others) => links(others, node));
  leaderIsReplacedDuring(cluster, clients, 'is isolated', (node, others) => [
    ...links(node, others),
    ...links(others, node),
  ]);
  setBackDiskWithLaggards(cluster, clients);
}

type Cut = (node: readonly NodeId[], others: readonly NodeId[]) => readonly Link[];

/**
 * A fault of one other node must not depose the leader, neither during the fault nor after it (thesis §4.2.3,
 * §9.6).
 */
function leaderStaysDuring(cluster: SimulatedCluster, what: string, cut: Cut): void {
  const leader = leaderOf(cluster);
  const victim = cluster.world.random.pick(cluster.nodes.filter((node) => node !== leader));
  const voters = leader.status?.membership.membership.configs.flat() ?? [];
  // The other nodes must be a quorum.
  if (victim === undefined || (voters.includes(victim.id) && voters.length < 3)) return;
  const term = leader.status?.term;
  const whose = `while n${victim.id} ${what}`;
  cluster.world.trace.note('drill', () => whose);
  during(cluster, cut([victim.id], idsWithout(cluster, victim)), () => wait(cluster, TIMEOUTS));
  wait(cluster, TIMEOUTS);
  if (leader.status?.role !== 'leader' || leader.status.term !== term) {
    throw new Violation(
      'undisturbed',
      `leader ${leader.id} of term ${term} was deposed ${whose}, or afterwards`,
    );
  }
}

/** A leader that receives nothing must be replaced, and must notice it (thesis §6.2). */
function leaderIsReplacedDuring(cluster: SimulatedCluster, clients: Clients, what: string, cut: Cut): void {
  const leader = leaderOf(cluster);
  const voters = leader.status?.membership.membership.configs.flat() ?? [];
  if (voters.length < 3) return;
  const whose = `while leader n${leader.id} ${what}`;
  cluster.world.trace.note('drill', () => whose);
  during(cluster, cut([leader.id], idsWithout(cluster, leader)), () => {
    const replaced = cluster.until(
      () => cluster.leader() !== undefined && cluster.leader() !== leader && leader.status?.role !== 'leader',
      MAX_TIMEOUTS_TO_REPLACE * cluster.profile.limits.electionTimeoutTicks,
    );
    if (!replaced) throw new Violation('replaced', `there is no other single leader ${whose}`);
    expectCommit(cluster, clients, whose);
  });
  expectCommit(cluster, clients, 'after that');
}

/** A transfer to an isolated node must time out, and writes must succeed afterwards (thesis §3.10). */
function transferToIsolatedNode(cluster: SimulatedCluster, clients: Clients): void {
  const leader = leaderOf(cluster);
  const voters = leader.status?.membership.membership.configs.flat() ?? [];
  const target = cluster.nodes.find((node) => node !== leader && voters.includes(node.id));
  if (target === undefined || voters.length < 3) return;
  const whose = `after a transfer to n${target.id}, which is isolated`;
  cluster.world.trace.note('drill', () => whose);
  const around = [
    ...links([target.id], idsWithout(cluster, target)),
    ...links(idsWithout(cluster, target), [target.id]),
  ];
  during(cluster, around, () => {
    leader.input((raft) => raft.transferLeadership(target.id));
    wait(cluster, 2);
    expectCommit(cluster, clients, whose);
  });
}

/**
 * A write is on the disks of the smallest possible majority, and one of these disks is set back. The write
 * must not be lost, as long as the node with that disk first hears from another one that knows of the write.
 */
function setBackDiskWithLaggards(cluster: SimulatedCluster, clients: Clients): void {
  const leader = leaderOf(cluster);
  const [voters = []] = leader.status?.membership.membership.configs ?? [];
  const [victim, ...others] = voters.filter((id) => id !== leader.id).map((id) => cluster.node(id));
  if (victim === undefined || voters.length < 3) return;
  const laggards = others.slice(Math.floor(voters.length / 2) - 1).map(({ id }) => id);
  const holders = voters.filter((id) => id !== victim.id && !laggards.includes(id));
  const whose = `while n${victim.id} is set back and ${laggards} are behind`;
  cluster.world.trace.note('drill', () => whose);
  const around = (ids: readonly NodeId[]) => [
    ...links(ids, idsBut(cluster, ids)),
    ...links(idsBut(cluster, ids), ids),
  ];
  during(cluster, around(laggards), () => {
    victim.store.keepCopy();
    expectCommit(cluster, clients, whose);
    victim.crash({ powerLoss: false });
    victim.setBack();
    victim.start();
    // There is no majority, so the nodes start elections. Their messages tell the victim that its disk was
    // set back.
    const maxTicks = MAX_TIMEOUTS_TO_REPLACE * cluster.profile.limits.electionTimeoutTicks;
    cluster.until(() => victim.isQuarantined, maxTicks);
  });
  during(cluster, around(holders), () => wait(cluster, 2 * TIMEOUTS));
  expectCommit(cluster, clients, 'after a disk was set back');
}

/** If a new voter fails directly after a change of voters, the leader must revert the change. */
function revertChange(cluster: SimulatedCluster, clients: Clients): void {
  wait(cluster, 1);
  const leader = leaderOf(cluster);
  const { term, membership } = leader.status ?? {};
  const { configs: [old = []] = [], nodes = new Map<NodeId, unknown>() } = membership?.membership ?? {};
  const victim = cluster.nodes.find((node) => {
    const isSpare = nodes.has(node.id) && (old.length > 2 || !old.includes(node.id));
    return node !== leader && isSpare && node.isMemberOf(leader);
  });
  if (victim === undefined) return;
  const voters = [leader.id, victim.id];
  const whose = `when n${victim.id} of the new voters ${voters.join(', ')} fails`;
  cluster.world.trace.note('drill', () => whose);
  const { type } = leader.input((raft) => raft.proposeMembership({ type: 'setVoters', voters }));
  if (type !== 'appended') throw new Violation('change reverted', `${type} ${whose}`);
  const others = idsWithout(cluster, victim);
  during(cluster, [...links([victim.id], others), ...links(others, [victim.id])], () => {
    const isBack = () => leader.status?.membership.membership.configs.join(';') === old.join();
    const done = cluster.until(isBack, TIMEOUTS * cluster.profile.limits.electionTimeoutTicks);
    if (!done || leader.status?.role !== 'leader' || leader.status.term !== term)
      throw new Violation('change reverted', `leader ${leader.id} does not continue with [${old}] ${whose}`);
    expectCommit(cluster, clients, whose);
  });
  expectCommit(cluster, clients, 'after that');
}

export function expectCommit(cluster: SimulatedCluster, clients: Clients, when: string): void {
  const { coverage } = cluster.world;
  const before = coverage.count('write acknowledged');
  let asked: SimulatedNode | undefined;
  const done = cluster.until(() => {
    const leader = cluster.leader();
    if (leader !== undefined && leader !== asked) {
      asked = leader;
      clients.put(0, leader);
    }
    return coverage.count('write acknowledged') > before;
  }, MAX_TIMEOUTS_TO_REPLACE * cluster.profile.limits.electionTimeoutTicks);
  if (!done) throw new Violation('commits', `nothing is committed ${when}`);
}

function during(cluster: SimulatedCluster, cut: readonly Link[], act: () => void): void {
  cluster.world.network.cut(cut);
  act();
  cluster.world.network.mend(cut);
}

export function wait(cluster: SimulatedCluster, timeouts: number): void {
  cluster.run(timeouts * cluster.profile.limits.electionTimeoutTicks);
}

export function leaderOf(cluster: SimulatedCluster): SimulatedNode {
  const leader = cluster.leader();
  if (leader === undefined) throw new Violation('commits', 'a healthy cluster must have a leader');
  return leader;
}

function links(from: readonly NodeId[], to: readonly NodeId[]): Link[] {
  return from.flatMap((one) => to.map((other) => ({ from: one, to: other })));
}

function idsWithout(cluster: SimulatedCluster, node: SimulatedNode): NodeId[] {
  return idsBut(cluster, [node.id]);
}

function idsBut(cluster: SimulatedCluster, left: readonly NodeId[]): NodeId[] {
  return cluster.nodes.map(({ id }) => id).filter((id) => !left.includes(id));
}
