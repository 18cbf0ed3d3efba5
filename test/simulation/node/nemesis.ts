import { COMPARISON_LEVEL } from '@metad/kv-store/internal';
import { type NodeId, unreachable } from '@metad/raft-core';
import { TICK } from '../../../packages/raft-core/simulation/event-queue.ts';
import type { Link } from '../../../packages/raft-core/simulation/network.ts';
import { drawPartition } from '../../../packages/raft-core/simulation/partitions.ts';
import type { Cluster } from './cluster.ts';
import type { Machine } from './machine.ts';
import type { Fault } from './profile.ts';

/** Causes the random faults of a run, ends each after a while, and restarts the processes that have ended. */
export class Nemesis {
  readonly #cluster: Cluster;
  /** How to end each fault that has not ended yet. */
  readonly #cures = new Set<() => void>();
  #isStopped = false;
  #flaws = 0;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    const { world, machines } = cluster;
    const { random, profile } = world;
    world.repeat(profile.faultTicks, () => {
      const fault = random.pick(profile.faults);
      const victim = (random.chance(0.5) ? cluster.leader : undefined) ?? random.pick(machines);
      if (!this.#isStopped && fault !== undefined && victim !== undefined) this.#cause(fault, victim);
      return !this.#isStopped;
    });
    world.repeat(1, () => {
      if (!this.#isStopped) random.pick(machines)?.start();
      return !this.#isStopped;
    });
  }

  /** Ends all faults. Processes that have ended stay down. */
  stop(): void {
    this.#isStopped = true;
    for (const cure of this.#cures) cure();
    this.#cures.clear();
  }

  #cause(fault: Fault, victim: Machine): void {
    const { world, machines } = this.#cluster;
    const { random, coverage } = world;
    const { health, running } = victim;
    world.trace.note('nemesis', () => (fault === 'partition' ? fault : `${fault} of n${victim.id}`));
    switch (fault) {
      case 'crash':
        victim.crash({ isPowerFailure: false });
        return;
      case 'powerFailure':
        for (const machine of random.chance(0.3) ? machines : [victim])
          machine.crash({ isPowerFailure: true });
        return;
      case 'stop':
        victim.stop();
        return;
      case 'pause':
        running?.process.met('pause');
        running?.process.pause();
        this.#cureLater(`n${victim.id} resumes`, () => running?.process.resume());
        return;
      case 'skewedClock':
        if (running === null) return;
        coverage.met('skewed clock');
        this.#setForAWhile(victim, running.process, 'clockRate', 0.5 + 1.5 * random.next(), 1);
        return;
      case 'slowSync':
        this.#setForAWhile(victim, health, 'slownessMs', TICK * (1 + random.below(12)), 0);
        return;
      case 'failedSync':
        this.#setForAWhile(victim, health, 'failsNextSync', true, false);
        return;
      case 'fullDisk':
        this.#setForAWhile(victim, health, 'space', random.chance(0.6) ? 'full' : 'nearlyFull', 'free');
        if (health.space === 'nearlyFull') coverage.met('disk nearly full');
        return;
      case 'partition':
        this.#partition();
        return;
      case 'reset':
        for (const connection of random.subset(running?.parts.transport.connections ?? [], 0.7))
          connection.reset();
        return;
      case 'damage':
        this.#damage(victim);
        return;
      default:
        unreachable(fault);
    }
  }

  #setForAWhile<T, K extends keyof T & string>(
    { id }: Machine,
    target: T,
    key: K,
    value: T[K],
    normal: T[K],
  ): void {
    target[key] = value;
    this.#cluster.world.trace.note('nemesis', () => `${key} of n${id} is ${value}`);
    this.#cureLater(`${key} of n${id} is ${normal}`, () => {
      target[key] = normal;
    });
  }

  /** Spares a node that could not repair itself, or that the profile needs intact. */
  #damage(victim: Machine): void {
    const { world, checks, configs, wantedVoters, machines } = this.#cluster;
    const { featureLevel, membership } = victim.disk.record.remembered;
    const canRepair =
      featureLevel >= COMPARISON_LEVEL && membership.logId.index === checks.latest.membership.logId.index;
    const isMinority = this.#cluster.canSpare([victim.id], [...configs, ...wantedVoters]);
    const isWhole = (id: NodeId) => machines.some((one) => one.id === id && one !== victim && !one.isDamaged);
    const leavesOne = world.profile.damagesMajority && configs.every((voters) => voters.some(isWhole));
    if (victim.isDamaged || !canRepair || !(isMinority || leavesOne)) return;
    if (!isMinority) world.coverage.met('damaged majority');
    const kind = world.random.pick(world.profile.flaws) ?? 'silent';
    this.#flaws += 1;
    victim.disk.flaw = { id: this.#flaws, kind, source: null, since: victim.disk.state.version };
    world.coverage.met(`damage: ${kind}`);
    world.trace.note('nemesis', () => `the state of n${victim.id} has flaw ${this.#flaws}: ${kind}`);
  }

  #partition(): void {
    const { world, ids, leader } = this.#cluster;
    const { kind, links, flapping } = drawPartition(world.random, ids, leader?.id ?? null);
    world.coverage.met(kind);
    this.#cut(links, flapping ? 3 : 1);
  }

  #cut(links: readonly Link[], times: number): void {
    const { network, random, queue, trace } = this.#cluster.world;
    if (times === 0 || this.#isStopped) return;
    const names = links.map(({ from, to }) => `${from}>${to}`).join(' ');
    trace.note('nemesis', () => `cuts ${names}`);
    network.cut(links, { holding: random.chance(0.6) });
    this.#cureLater(`mends ${names}`, () => {
      network.mend(links);
      queue.after(random.wait(2 * TICK), () => this.#cut(links, times - 1));
    });
  }

  /** Most faults outlast an election timeout. */
  #cureLater(what: string, action: () => void): void {
    const { queue, random, profile, trace } = this.#cluster.world;
    const cure = () => {
      trace.note('nemesis', () => what);
      action();
    };
    this.#cures.add(cure);
    queue.after(random.wait(2 * profile.raft.electionTimeoutTicks * TICK), () => {
      if (this.#cures.delete(cure)) cure();
    });
  }
}
