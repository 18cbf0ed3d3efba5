import type { NodeId } from '@metad/raft-core';
import { Violation } from '../../../packages/raft-core/simulation/invariant.ts';
import { CUTS, drawMinority, linksLostBy } from '../../../packages/raft-core/simulation/minority.ts';
import { type Link, PERFECT } from '../../../packages/raft-core/simulation/network.ts';
import type { Clients } from './clients.ts';
import type { Cluster } from './cluster.ts';
import { HEALTHY } from './disk.ts';
import type { Machine } from './machine.ts';
import { IDENTIFY_TICKS, MEMBERSHIP_TICKS } from './parts.ts';
import { NO_TROUBLES } from './profile.ts';
import { expectRepairs } from './repairs.ts';

const LASTING_FAULTS = ['dead', 'paused', 'disk full', 'disk hangs', ...CUTS] as const;
type LastingFault = (typeof LASTING_FAULTS)[number];

/** Enough to notice dead connections, to let calls time out, to split some votes, and to send a snapshot. */
const MAX_TICKS = 200;
/** A snapshot that the writes don't need may first wait for the report of a faulty voter, and for a comparison. */
const CONFIRM_TICKS = 350;
/** Longer than any timer that could depose a leader, and than the life of a silent connection. */
const LASTING_TICKS = 35;

/**
 * Begins right after the random faults, with whatever they have left behind. A minority gets faults that last, and the
 * others must write and read: once, and again after a while, so that the minority has had time to disturb them.
 * Nodes with a damaged state count towards that minority.
 */
export async function expectProgressOfMajority(cluster: Cluster, clients: Clients): Promise<void> {
  const { world, ids } = cluster;
  const { random, network } = world;
  world.troubles = NO_TROUBLES;
  network.quality = { ...PERFECT, maxDelay: 5 };
  const minority = drawMinority(random, { nodes: ids, configs: cluster.configs, leader: cluster.leader?.id });
  while (minority.length > 0 && !cluster.canSpare(minority)) minority.pop();
  const faults = new Map<Machine, LastingFault>();
  for (const machine of cluster.machines) {
    if (minority.includes(machine.id)) faults.set(machine, random.pick(LASTING_FAULTS) ?? 'dead');
  }
  const story = [...faults].map(([{ id }, fault]) => `n${id}: ${fault}`).join(', ') || 'none';
  world.trace.note('all', () => `the random faults end; lasting faults: ${story}`);
  const cut = [...faults].flatMap(([machine, fault]) => afflict(cluster, machine, fault));
  network.cut(cut, { holding: random.chance(0.5) });
  // A half-connected leader may keep its quorum, and a node without a link to it then has no leader.
  const needsAll = ![...faults.values()].includes('half connected');
  const majority = cluster.machines.filter((machine) => !faults.has(machine));
  const progresses = async () =>
    (await serves(cluster, clients, { machines: majority, needs: 'one', ticks: MAX_TICKS })) &&
    (!needsAll ||
      (await serves(cluster, clients, {
        machines: majority,
        needs: 'intact',
        ticks: MAX_TICKS + CONFIRM_TICKS,
      })));
  let hasProgressed = await progresses();
  if (hasProgressed && minority.length > 0) {
    await world.run(LASTING_TICKS);
    hasProgressed = await progresses();
  }
  if (hasProgressed) for (const fault of faults.values()) world.coverage.met(`lasting: ${fault}`);
  // A call of the operator that was still under way, or a copy of damage, may have made the minority indispensable.
  else if (cluster.canSpare([...minority, ...learnersAhead(majority)]))
    throw new Violation('progress', `the majority is stuck (${story}): ${cluster.describe()}`);
  network.mend(cut);
}

/**
 * The learners with a newer log than all voters among these machines. They refuse their votes, and can't campaign
 * themselves. That only matters to a voter whose log has a promotion that a later leader has dropped: see raft-core's
 * DESIGN.md.
 */
function learnersAhead(machines: readonly Machine[]): NodeId[] {
  const statuses = machines.flatMap(({ running }) => running?.parts.node.status() ?? []);
  const voters = statuses.filter(({ role }) => role !== 'learner');
  return statuses
    .filter(
      ({ role, lastLog }) => role === 'learner' && voters.every((voter) => voter.lastLog.term < lastLog.term),
    )
    .map(({ id }) => id);
}

/** Ends all faults. Then every member must be repaired, write and read, and every request must have its answer. */
export async function expectRecovery(cluster: Cluster, clients: Clients): Promise<void> {
  const { world, machines } = cluster;
  world.trace.note('all', () => 'all faults end');
  for (const machine of machines) {
    Object.assign(machine.health, HEALTHY);
    machine.running?.process.resume();
  }
  await expectRepairs(cluster);
  if (!(await serves(cluster, clients, { machines, needs: 'all', ticks: MAX_TICKS })))
    throw new Violation('recovery', `the members don't serve without faults: ${cluster.describe()}`);
  const longestCallTicks = 2 * (MEMBERSHIP_TICKS + IDENTIFY_TICKS + world.profile.patienceTicks);
  if (!(await world.until(() => clients.unanswered.length === 0, longestCallTicks)))
    throw new Violation('every request ends', `no answer to ${clients.unanswered.join(', ')}`);
}

/** Returns the connections that the fault takes. */
function afflict({ world, ids }: Cluster, machine: Machine, fault: LastingFault): Link[] {
  if (fault === 'dead') machine.crash({ isPowerFailure: world.random.chance(0.5) });
  else machine.start();
  if (fault === 'paused') machine.running?.process.pause();
  if (fault === 'disk full') machine.health.space = world.random.chance(0.5) ? 'full' : 'nearlyFull';
  if (fault === 'disk hangs') machine.health.slownessMs = Number.POSITIVE_INFINITY;
  const cut = CUTS.find((one) => one === fault);
  return cut === undefined ? [] : linksLostBy(world.random, ids, machine.id, cut);
}

interface Demand {
  readonly machines: readonly Machine[];
  /** Which of the members among `machines` must serve. */
  readonly needs: 'one' | 'intact' | 'all';
  readonly ticks: number;
}

/** Whether a write and then a read succeed in time. */
function serves(cluster: Cluster, clients: Clients, { machines, needs, ticks }: Demand): Promise<boolean> {
  const served = new Set<Machine>();
  /** The process that each machine's open attempt waits for. */
  const attempts = new Map<Machine, Machine['running']>();
  const attempt = async (machine: Machine) => {
    attempts.set(machine, machine.running);
    if ((await clients.write(0, machine)) && (await clients.read(0, machine))) served.add(machine);
    attempts.delete(machine);
  };
  return cluster.world.until(() => {
    for (const machine of machines) machine.start();
    const waiting = cluster.members.filter(
      (machine) =>
        machines.includes(machine) && !served.has(machine) && (needs === 'all' || !machine.isDamaged),
    );
    if (served.size > 0 && (waiting.length === 0 || needs === 'one')) return true;
    // While the membership changes, a new member may be the only one that can serve.
    const candidates = waiting.length > 0 ? waiting : machines;
    for (const machine of candidates) if (attempts.get(machine) !== machine.running) void attempt(machine);
    return false;
  }, ticks);
}
