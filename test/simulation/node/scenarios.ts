import { type ContentCommand, encodeCommand, StoreError, writeOf } from '@metad/kv-store';
import { decodeCommand, type LeaseId, MAX_FEATURE_LEVEL } from '@metad/kv-store/internal';
import { DEFAULT_RAFT_LIMITS } from '@metad/raft-core';
import type { Call } from '../../../packages/cluster-api/src/peers/wire/call.ts';
import { TICK } from '../../../packages/raft-core/simulation/event-queue.ts';
import { Violation } from '../../../packages/raft-core/simulation/invariant.ts';
import { linksLostBy } from '../../../packages/raft-core/simulation/minority.ts';
import { PERFECT } from '../../../packages/raft-core/simulation/network.ts';
import { Clients } from './clients.ts';
import { Cluster } from './cluster.ts';
import { type Leases, NO_LEASES } from './lease-state.ts';
import type { Machine } from './machine.ts';
import { NO_TROUBLES, type NodeProfile } from './profile.ts';
import { expectRecovery } from './progress.ts';
import type { Flaw } from './state.ts';
import type { World } from './world.ts';

/**
 * Scripted runs for situations that random faults rarely produce. A scenario fails if it does not reach its situation.
 * The seed only varies the timing, so a scenario stays valid when a change of the code shifts the random numbers.
 */
export const SCENARIOS = {
  'one voter has a full disk': writeWithOneFullDisk,
  'a large entry finds damage on a full disk': findDamageOnFullDisk,
  'the emptiest voter needs a snapshot from a full leader': replaceFullLeader,
  'a new voter can decide about a drifted learner': promoteAfterDispute,
  'a damaged node gets a snapshot right after a partition': findDamageDuringPartition,
  'a removed node finds damage': findDamageAfterRemoval,
  'all nodes restart before the version is renewed': restartBeforeRenewal,
  'a lease is renewed between two steps of its clock': renewBetweenSteps,
  'all nodes are paused during a lease': pauseDuringLease,
} as const;
export type Scenario = keyof typeof SCENARIOS;

/** Three voters with a short log, and without random faults, background clients or scheduled consistency checks. */
export const SCENARIO_PROFILE: Partial<NodeProfile> = {
  voters: 3,
  nodes: 3,
  raft: { ...DEFAULT_RAFT_LIMITS, ranksSuccessors: true, electionTimeoutTicks: 8 },
  patienceTicks: 40,
  compaction: { logEntries: 4, keepEntries: 1, logBytes: 2 ** 30 },
  compareIntervalMs: 0,
  autoRepair: true,
  network: { ...PERFECT, maxDelay: 5 },
  maxSyncMs: 1,
  troubles: NO_TROUBLES,
  faults: [],
  flaws: ['drift'],
  clients: 0,
  ticks: 0,
};

const MAX_STEP_TICKS = 300;
/** Long enough for each node to send its periodic reports of free space and of its version several times. */
const REPORT_TICKS = 60;

interface Roles {
  readonly leader: Machine;
  /** The follower with the lower id. */
  readonly follower: Machine;
  readonly other: Machine;
}

export async function playScenario(world: World, scenario: Scenario): Promise<void> {
  world.hasLeases = scenario.includes('lease');
  const script = new Script(world);
  const { cluster, clients } = script;
  await script.until('all nodes reach the feature level', () =>
    cluster.machines.every(({ disk }) => disk.state.featureLevel === MAX_FEATURE_LEVEL),
  );
  await world.run(REPORT_TICKS);
  const { leader } = cluster;
  const [follower, other] = cluster.machines.filter((machine) => machine !== leader);
  if (!leader || !follower || !other) throw new Violation('scenario', 'the cluster has no leader');
  await SCENARIOS[scenario](script, { leader, follower, other });
  await expectRecovery(cluster, clients);
}

async function writeWithOneFullDisk(script: Script, { leader, follower }: Roles): Promise<void> {
  follower.health.space = 'nearlyFull';
  await script.world.run(REPORT_TICKS);
  await script.write(leader);
}

/** The placeholder for the damaged state does not fit on the disk. The node must go into quarantine, and not crash. */
async function findDamageOnFullDisk(script: Script, { leader, follower }: Roles): Promise<void> {
  const { world, clients } = script;
  world.troubles = { ...NO_TROUBLES, largeEntry: 1 };
  script.damage(follower, 'unappliable');
  // The entry must still fit into the log, so the disk fills up only when the node begins to apply it.
  const { state } = script.processOf(follower).store;
  const applyLarge = state.applyLarge.bind(state);
  state.applyLarge = (entry) => {
    follower.health.space = 'full';
    return applyLarge(entry);
  };
  void clients.write(0, leader);
  await script.until('the node is quarantined', () => world.coverage.count('quarantine') > 0);
  world.troubles = NO_TROUBLES;
}

/** Both followers report the same free space, so the leader would prefer the first one if it ignored their logs. */
async function replaceFullLeader(script: Script, { leader, follower, other }: Roles): Promise<void> {
  follower.crash({ isPowerFailure: false });
  await script.compactBeyond(follower, leader);
  // The leader must have no possible successor until the first follower has reported its free space.
  leader.health.space = other.health.space = 'nearlyFull';
  await script.world.run(REPORT_TICKS);
  follower.start();
  await script.world.run(REPORT_TICKS);
  script.expect('the follower still needs a snapshot', needsSnapshot(follower, leader));
  // The leader may also step down by itself, so the outcome alone would not reveal a futile transfer.
  const { node } = script.processOf(leader).parts;
  const transferLeadership = node.transferLeadership.bind(node);
  node.transferLeadership = (to) => {
    script.world.check(to === other.id, 'scenario', () => `the successor n${to} needs a snapshot`);
    return transferLeadership(to);
  };
  other.health.space = 'free';
  await script.until('the up-to-date voter becomes the leader', () => script.cluster.leader === other);
}

/** A single voter cannot outvote a learner, but two voters can. */
async function promoteAfterDispute(script: Script, { leader, follower, other }: Roles): Promise<void> {
  const lastCheck = () => script.processOf(leader).parts.dataChecks.comparisons.last;
  await script.call(leader, { type: 'changeMembership', voters: [leader.id] });
  for (const { id, record } of [follower, other])
    await script.call(leader, { type: 'addLearner', node: id, addr: record.addr });
  await script.world.run(REPORT_TICKS);
  script.damage(follower, 'drift');
  await script.write(leader);
  await script.until('the rows are disputed', () => lastCheck()?.result === 'disputed');
  await script.world.run(REPORT_TICKS);
  const index = lastCheck()?.index;
  await script.world.run(REPORT_TICKS);
  script.expect('the same dispute starts no further check', lastCheck()?.index === index);
  await script.call(leader, { type: 'changeMembership', voters: [leader.id, other.id] });
  await script.until('the learner is repaired', () => !follower.isDamaged);
}

/** Raft's snapshot can repair the node between two of its requests for a repair. The version must still be renewed. */
async function findDamageDuringPartition(script: Script, { leader, follower }: Roles): Promise<void> {
  const { network, random, coverage } = script.world;
  const links = linksLostBy(random, script.cluster.ids, follower.id, 'cut off');
  network.cut(links, { holding: false });
  await script.compactBeyond(follower, leader);
  script.readCorruptPage(follower);
  await script.world.run(REPORT_TICKS + random.below(10));
  network.mend(links);
  await script.until('a snapshot repairs the node', () => coverage.count('repair installed by Raft') > 0);
}

/** The members accept no connection from a removed node, so they cannot renew the version for it. */
async function findDamageAfterRemoval(script: Script, { leader, follower, other }: Roles): Promise<void> {
  await script.call(leader, { type: 'changeMembership', voters: [leader.id, other.id] });
  const { node } = script.processOf(follower).parts;
  await script.until('the removed node stops serving', () => node.state.isRemoved && !node.state.caughtUp);
  await script.world.run(REPORT_TICKS);
  script.readCorruptPage(follower);
}

/** The repaired node no longer reports its damage, so the other nodes must remember the renewal across the restart. */
async function restartBeforeRenewal(script: Script, { leader, follower }: Roles): Promise<void> {
  const { node } = script.processOf(leader).parts;
  const propose = node.propose.bind(node);
  let isDelayed = false;
  node.propose = (command, ...rest) => {
    if (decodeCommand(command).type !== 'renewVersion') return propose(command, ...rest);
    isDelayed = true;
    return new Promise(() => undefined);
  };
  script.readCorruptPage(follower);
  await script.until('the leader tries to renew the version', () => isDelayed);
  await script.world.run(REPORT_TICKS);
  for (const machine of script.cluster.machines) machine.crash({ isPowerFailure: false });
}

async function renewBetweenSteps(script: Script, { leader }: Roles): Promise<void> {
  const { queue } = script.world;
  const { name, token } = await script.acquireLease(leader, 1000);
  // The clock steps every 200 ms. The renewal comes shortly before the next step.
  const { clock } = script.leases;
  while (script.leases.clock === clock) await script.world.run(10 / TICK);
  await script.world.run(150 / TICK);
  const sentAt = queue.now;
  await script.propose(leader, { type: 'renewLeases', leases: [{ name, token }] });
  await script.world.run((sentAt + 999 - queue.now) / TICK);
  script.expect('the lease lasts for its duration', script.leases.held.length === 1);
  await script.until('the lease ends', () => script.leases.held.length === 0);
}

async function pauseDuringLease(script: Script, { leader }: Roles): Promise<void> {
  const processes = script.cluster.machines.map((machine) => script.processOf(machine).process);
  await script.acquireLease(leader, 2000);
  await script.world.run(200 / TICK);
  for (const process of processes) process.pause();
  await script.world.run(30_000 / TICK);
  for (const process of processes) process.resume();
  await script.world.run(500 / TICK);
  script.expect('the lease has outlasted the pause', script.leases.held.length === 1);
  await script.until('the lease ends', () => script.leases.held.length === 0);
}

function needsSnapshot(follower: Machine, leader: Machine): boolean {
  return leader.disk.log.compacted.index > follower.disk.log.last.index;
}

/** The steps that scenarios share. Each step throws a Violation if it does not succeed. */
export class Script {
  readonly world: World;
  readonly cluster: Cluster;
  readonly clients: Clients;

  constructor(world: World) {
    this.world = world;
    this.cluster = new Cluster(world);
    this.clients = new Clients(this.cluster);
  }

  expect(what: string, holds: boolean): void {
    if (!holds) throw new Violation('scenario', `expected that ${what}: ${this.cluster.describe()}`);
  }

  async until(what: string, holds: () => boolean): Promise<void> {
    this.expect(what, await this.world.until(holds, MAX_STEP_TICKS));
  }

  processOf({ id, running }: Machine) {
    if (running === null) throw new Violation('scenario', `n${id} is down`);
    return running;
  }

  call(machine: Machine, call: Call): Promise<void> {
    const isDone = this.clients
      .call('operator', machine, call.type, call)
      .then(({ type }) => type === 'done');
    return this.#expectSuccess(`${call.type} succeeds`, isDone);
  }

  get leases(): Leases {
    return this.cluster.checks.latest.leases ?? NO_LEASES;
  }

  propose(machine: Machine, operation: ContentCommand): Promise<void> {
    return this.call(machine, { type: 'propose', command: encodeCommand(writeOf([operation])) });
  }

  async acquireLease(machine: Machine, ttlMs: number): Promise<LeaseId> {
    await this.propose(machine, { type: 'acquireLease', name: '/l', ttlMs, holder: '' });
    return { name: '/l', token: this.leases.held[0]?.token ?? 0 };
  }

  /** Sends several writes without retries. One is not enough, because it may be a deletion, which needs no free space. */
  async write(machine: Machine): Promise<void> {
    for (let count = 0; count < 10; count += 1)
      await this.#expectSuccess('every write succeeds', this.clients.write(0, machine));
  }

  /** Makes the leader discard entries that an unreachable follower does not have. */
  async compactBeyond(follower: Machine, leader: Machine): Promise<void> {
    await this.write(leader);
    await this.until('the follower needs a snapshot', () => needsSnapshot(follower, leader));
  }

  damage({ disk }: Machine, kind: Flaw['kind']): void {
    disk.flaw = { id: 1, kind, source: null, since: disk.state.version };
  }

  /** Reports corruption to the node, as the HTTP thread does when a guest's read fails. */
  readCorruptPage(machine: Machine): void {
    const { parts, store } = this.processOf(machine);
    this.damage(machine, 'corrupt');
    parts.node.fail(new StoreError('damaged', 'the state is corrupt', { damagedFile: store.stateFile }));
    this.expect('the node sets its state aside', store.damage !== null);
  }

  #expectSuccess(what: string, request: Promise<boolean>): Promise<void> {
    let hasSucceeded = false;
    void request.then((isDone) => {
      hasSucceeded = isDone;
    });
    return this.until(what, () => hasSucceeded);
  }
}
