import type { NodeId } from '@metad/raft-core';
import type { Clients } from './clients.ts';
import { Violation } from './invariant.ts';
import { CUTS, drawMinority, isMinority, linksLostBy } from './minority.ts';
import type { SimulatedCluster } from './simulated-cluster.ts';

/** In election timeouts. Votes may be split a few times. */
const MAX_TIMEOUTS_TO_COMMIT = 40;
/** Longer than any timer of a node. */
const LASTING_TIMEOUTS = 3;

/**
 * Begins right after the random faults, with whatever they have left behind. A minority stays dead, cut off or half
 * connected, and the others must commit: once, and again after a while, so that the minority has had time to disturb
 * them.
 */
export function outlastMinority(cluster: SimulatedCluster, clients: Clients): void {
  const { random, network, trace, coverage } = cluster.world;
  const nodes = cluster.nodes.map(({ id }) => id);
  const minority = drawMinority(random, {
    nodes,
    configs: cluster.memberships.configs(),
    leader: cluster.leader()?.id,
  });
  // A node whose disk was set back may stop at any time, so it can't be one of the others.
  if (minority.length === 0 || cluster.nodes.some(({ id, isSetBack }) => isSetBack && !minority.includes(id)))
    return;
  cluster.makePeace();
  for (const node of minority.map((id) => cluster.node(id))) {
    const fault = random.pick([...CUTS, 'dead'] as const) ?? 'dead';
    trace.note(node.name, () => `stays ${fault}`);
    if (fault !== 'dead') network.cut(linksLostBy(random, nodes, node.id, fault));
    else if (node.isRunning) node.crash({ powerLoss: random.chance(0.5) });
  }
  expectCommitWithout(cluster, clients, minority);
  cluster.run(LASTING_TIMEOUTS * cluster.profile.limits.electionTimeoutTicks);
  expectCommitWithout(cluster, clients, minority);
  coverage.met('lasting faults');
}

function expectCommitWithout(cluster: SimulatedCluster, clients: Clients, minority: readonly NodeId[]): void {
  const before = cluster.committed.length;
  const hasCommitted = () =>
    cluster.nodes.some(({ id, store }) => !minority.includes(id) && store.state.applied.index > before);
  for (let timeouts = 0; timeouts < MAX_TIMEOUTS_TO_COMMIT; timeouts += 1) {
    const leader = cluster.leader();
    if (leader !== undefined) clients.put(0, leader);
    if (cluster.until(hasCommitted, cluster.profile.limits.electionTimeoutTicks)) return;
  }
  // A change of the voters that was still under way may have made the minority indispensable.
  if (isMinority(minority, cluster.memberships.configs()))
    throw new Violation(
      'progress',
      `nothing is committed while the minority [${minority}] has lasting faults`,
    );
}
