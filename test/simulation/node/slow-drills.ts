import { TICK } from '../../../packages/raft-core/simulation/event-queue.ts';
import { Violation } from '../../../packages/raft-core/simulation/invariant.ts';
import type { Clients } from './clients.ts';
import type { Cluster } from './cluster.ts';
import type { Machine } from './machine.ts';

const DRILLS = {
  'slow disks in the quorum': electWithSlowDisks,
  'narrow links': writeOverNarrowLinks,
  'slow leader': replaceSlowLeader,
  'equally slow disks': keepEquallySlowLeader,
} as const;

/** The time in which a slow leader must be replaced. */
const REACTION_TICKS = 150;
/** An earlier transfer in the same run may delay the next one by this much. */
const RATE_LIMIT_TICKS = 600;
/** The faults of a run may have raised a voter's probation to its maximum. */
const PROBATION_TICKS = 5000;
/** An election and a commit take about six syncs, and a vote may be split a few times. */
const MAX_SYNCS = 25;
/** 4 Mbit/s for all links of a machine together. */
const NARROW_BYTES_PER_MS = 500;
const LARGE_WRITE_BYTES = 1024 * 1024;

interface Scene {
  readonly cluster: Cluster;
  readonly clients: Clients;
  readonly leader: Machine;
  readonly voters: readonly Machine[];
}

/** The last phase of a run. Disks, links or a process become slow and never recover, and the cluster must still commit. */
export async function expectProgressDespiteSlowness(cluster: Cluster, clients: Clients): Promise<void> {
  const { world, leader, machines } = cluster;
  // The other drills expect that a healthy leader stays.
  const name = world.hasPriorities
    ? 'priorities'
    : world.random.pick(Object.keys(DRILLS) as (keyof typeof DRILLS)[]);
  const [config, joint] = leader?.running?.parts.node.status().membership.membership.configs ?? [];
  if (name === undefined || leader === undefined || !config?.includes(leader.id) || joint !== undefined)
    return;
  const voters = machines.filter(({ id }) => config.includes(id));
  if (!voters.every((voter) => cluster.members.includes(voter))) return;
  if (name === 'slow leader' && voters.length < 3) return;
  world.trace.note('all', () => `from now on: ${name}`);
  await (name === 'priorities' ? settleOnPreferredVoter : DRILLS[name])({ cluster, clients, leader, voters });
  world.coverage.met(`lasting: ${name}`);
}

/** Each sync takes several election timeouts: on all disks, or on disks that are needed after a crash of the leader. */
async function electWithSlowDisks(scene: Scene): Promise<void> {
  const { cluster, leader, voters } = scene;
  const { random, profile } = cluster.world;
  const syncTicks = profile.raft.electionTimeoutTicks * (3 + random.below(3));
  const isEveryDiskSlow = random.chance(0.4);
  if (!isEveryDiskSlow) leader.crash({ isPowerFailure: false });
  if (voters.length < 3) leader.start();
  const alive = voters.filter(({ running }) => running !== null);
  const healthy = random.subset(alive, isEveryDiskSlow ? 0 : 0.5).slice(0, Math.floor(voters.length / 2));
  for (const voter of alive) if (!healthy.includes(voter)) voter.health.slownessMs = syncTicks * TICK;
  for (let round = 0; round < 2; round += 1) await expectCommit(scene, MAX_SYNCS * syncTicks);
}

async function writeOverNarrowLinks(scene: Scene): Promise<void> {
  const { cluster, clients, leader } = scene;
  const { world, members, checks } = cluster;
  for (const { running } of cluster.machines)
    if (running) running.process.uplink.bytesPerMs = NARROW_BYTES_PER_MS;
  const term = termOf(leader);
  const write = () => {
    const name = clients.nextWriteName;
    void clients.write(0, world.random.pick(members) ?? leader, LARGE_WRITE_BYTES);
    return name;
  };
  let name = write();
  const isEverywhere = () => {
    // A leader with a small limit refuses the write while another entry is uncommitted.
    if (checks.isRefused(name)) name = write();
    const haveLeader = members.every(({ running }) => running?.parts.node.state.leader === leader.id);
    demand(scene, haveLeader && termOf(leader) === term, 'bulk data looks like a dead leader');
    const index = checks.entryOf(name)?.index ?? Number.POSITIVE_INFINITY;
    return members.every(({ disk }) => disk.state.applied.index >= index);
  };
  const transferTicks = (members.length * LARGE_WRITE_BYTES) / NARROW_BYTES_PER_MS / TICK;
  demand(scene, await world.until(isEverywhere, 3 * transferTicks), 'a large write is not replicated');
}

/** Each fault is too short for an election timeout, so only a transfer can replace the leader. */
async function replaceSlowLeader(scene: Scene): Promise<void> {
  const { cluster, leader: slow, voters } = scene;
  const { world } = cluster;
  const process = slow.running?.process;
  if (process === undefined) return;
  // Other disks that are nearly as slow would rightly prevent a transfer.
  world.maxSyncMs = 1;
  const cause = world.random.pick(['disk', 'network', 'process']);
  world.trace.note('all', () => `the ${cause} of n${slow.id} is slow`);
  if (cause === 'disk') slow.health.slownessMs = 2 * TICK;
  if (cause === 'network') process.uplink.delayMs = 1.5 * TICK;
  if (cause === 'process') process.every(2.8 * TICK, () => process.block(2.5 * TICK));
  const hasTransferred = world.coverage.count('slow leader transfers') > 0;
  const hasMoved = () => cluster.leader !== undefined && cluster.leader !== slow;
  const ticks = REACTION_TICKS + (hasTransferred ? RATE_LIMIT_TICKS : 0);
  demand(scene, await writeUntil(scene, hasMoved, ticks), `n${slow.id} still leads with a slow ${cause}`);
  await expectCommit(scene, REACTION_TICKS);
  // Without writes, all logs become equal, so that a healthy voter can win.
  await world.run(20);
  const ends = new Set(voters.map(({ disk }) => disk.log.last.index));
  if (ends.size > 1 || slow.running?.parts.slowness.report()?.isSlow !== true) return;
  cluster.leader?.crash({ isPowerFailure: false });
  await world.until(() => cluster.leader !== undefined, REACTION_TICKS);
  demand(scene, hasMoved(), `no healthy voter has won the election against the slow n${slow.id}`);
}

async function keepEquallySlowLeader(scene: Scene): Promise<void> {
  const { cluster, leader } = scene;
  const { coverage } = cluster.world;
  // The delays of earlier faults must have left the measurements.
  await writeUntil(scene, () => false, 20);
  for (const machine of cluster.machines) machine.health.slownessMs = 2 * TICK;
  const before = coverage.count('slow leader transfers');
  const transfers = await writeUntil(scene, () => coverage.count('slow leader transfers') > before, 100);
  demand(scene, !transfers, `n${leader.id} transfers the leadership among equally slow disks`);
}

/** The voters with the highest priority are far away. One of them must lead, until its disk becomes slow. */
async function settleOnPreferredVoter(scene: Scene): Promise<void> {
  const { cluster, voters } = scene;
  const { world } = cluster;
  world.maxSyncMs = 1;
  const highest = Math.max(...voters.map(({ priority }) => priority));
  const preferred = voters.filter(({ priority }) => priority === highest);
  for (const { running } of preferred) if (running) running.process.uplink.delayMs = 0.8 * TICK;
  await expectStableLeader(scene, preferred);
  const others = voters.filter((voter) => !preferred.includes(voter));
  if (others.length === 0) return;
  for (const { health } of preferred) health.slownessMs = 2 * TICK;
  await expectStableLeader(scene, others);
}

/** One of `wanted` must keep the leadership for longer than a transfer needs. */
async function expectStableLeader(scene: Scene, wanted: readonly Machine[]): Promise<void> {
  const { cluster } = scene;
  let [last, ticks, changes] = [cluster.leader, 0, 0];
  const isStable = () => {
    const { leader = last } = cluster;
    if (leader !== last) [last, ticks, changes] = [leader, 0, changes + 1];
    demand(scene, changes <= scene.voters.length, 'the leadership keeps moving');
    return leader !== undefined && wanted.includes(leader) && ++ticks > 2 * REACTION_TICKS;
  };
  const hasSettled = await writeUntil(scene, isStable, PROBATION_TICKS + 2 * REACTION_TICKS);
  demand(scene, hasSettled, `none of the voters ${wanted.map(({ id }) => id)} keeps the leadership`);
}

/** A new write must be applied. Its client may time out first. */
async function expectCommit(scene: Scene, ticks: number): Promise<void> {
  const { cluster, clients } = scene;
  const names = new Set<string>();
  const hasCommitted = () =>
    [...names.add(clients.nextWriteName)].some((name) => cluster.checks.entryOf(name));
  demand(scene, await writeUntil(scene, hasCommitted, ticks), 'nothing is committed');
}

/** Sends one write after another to the leader, with pauses. */
function writeUntil({ cluster, clients }: Scene, done: () => boolean, ticks: number): Promise<boolean> {
  let isWriting = false;
  let tick = 0;
  return cluster.world.until(() => {
    if (done()) return true;
    const { leader } = cluster;
    if (tick++ % 5 !== 0 || isWriting || leader === undefined) return false;
    isWriting = true;
    void clients.write(0, leader).then(() => {
      isWriting = false;
    });
    return false;
  }, ticks);
}

function termOf({ running }: Machine): number | undefined {
  return running?.parts.node.state.term;
}

function demand({ cluster }: Scene, holds: boolean, problem: string): void {
  if (!holds) throw new Violation('progress despite slowness', `${problem}: ${cluster.describe()}`);
}
