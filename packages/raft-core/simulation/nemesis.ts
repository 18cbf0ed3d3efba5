import { compareLogId, type LogId, type NodeId, type Term } from '@metad/raft-core';
import { TICK } from './event-queue.ts';
import type { Link } from './network.ts';
import { cutAround, drawPartition } from './partitions.ts';
import type { SimulatedCluster } from './simulated-cluster.ts';
import type { SimulatedNode } from './simulated-node.ts';

/** How long an old copy of a disk waits until the cluster can survive its return. */
const MAX_TICKS_TO_SET_BACK = 60;

/** Causes random faults and ends them after a while. Several faults may overlap. */
export class Nemesis {
  readonly #cluster: SimulatedCluster;
  #active = true;

  constructor(cluster: SimulatedCluster) {
    this.#cluster = cluster;
    const { faultTicks, compactionTicks } = cluster.profile;
    this.#repeat(faultTicks, () => this.#causeFault());
    for (const node of cluster.nodes) {
      this.#repeat(compactionTicks, () => {
        if (node.isRunning && !node.isPaused) node.process.compact(cluster.world.random.below(6));
      });
    }
  }

  /** Causes no more faults. `SimulatedCluster.makePeace` ends the current ones. */
  stop(): void {
    this.#active = false;
  }

  #repeat(averageTicks: number, act: () => void): void {
    const { queue, random } = this.#cluster.world;
    queue.after(random.wait(averageTicks * TICK), () => {
      if (!this.#active) return;
      act();
      this.#repeat(averageTicks, act);
    });
  }

  /** Ends a fault after 1 to 2n ticks, unless `makePeace` has already ended it. */
  #later(ticks: number, act: () => void): void {
    const { queue, random } = this.#cluster.world;
    queue.after(TICK * (1 + random.below(2 * ticks)), () => {
      if (this.#active) act();
    });
  }

  #causeFault(): void {
    const { random } = this.#cluster.world;
    const fault = random.pick(this.#cluster.profile.faults);
    const someone = random.pick(this.#cluster.nodes);
    // Faults of the leader find the most bugs.
    const victim = random.chance(0.4) ? (this.#cluster.leader() ?? someone) : someone;
    if (fault === undefined || victim === undefined) return;
    switch (fault) {
      case 'partition':
        this.#partition();
        return;
      case 'crash':
        this.#crash(random.chance(0.15) ? this.#cluster.nodes : [victim]);
        return;
      case 'pause':
        this.#pause(victim);
        return;
      case 'slowDisk':
        this.#slowDisk(victim);
        return;
      case 'skewedClock':
        this.#skewClock(victim);
        return;
      case 'confusion':
        this.#confuse(victim);
        return;
      case 'falseAlarm':
        this.#alarm(this.#cluster.leader() ?? victim, random.next());
        return;
      case 'hiddenLeader':
        this.#hideLeader();
        return;
      case 'setBack':
        this.#copyDisk(victim);
        return;
    }
  }

  #partition(): void {
    const { random, network, coverage, trace } = this.#cluster.world;
    const ids = this.#cluster.nodes.map(({ id }) => id);
    const { kind, links, flapping } = drawPartition(random, ids, this.#cluster.leader()?.id ?? null);
    coverage.met(kind);
    trace.note('network', () => `${kind}: ${links.map(({ from, to }) => `${from}>${to}`).join(' ')}`);
    network.cut(links, { holding: random.chance(0.5) });
    if (flapping) this.#flap(links, 2 + random.below(6));
    else this.#later(15, () => this.#mend(links));
  }

  #flap(links: readonly Link[], times: number): void {
    this.#later(2, () => {
      this.#mend(links);
      if (times === 0) return;
      this.#later(2, () => {
        this.#cluster.world.network.cut(links);
        this.#flap(links, times - 1);
      });
    });
  }

  #mend(links: readonly Link[]): void {
    this.#cluster.world.trace.note('network', () => 'mends a partition');
    this.#cluster.world.network.mend(links);
  }

  #crash(victims: readonly SimulatedNode[]): void {
    const { random } = this.#cluster.world;
    const powerLoss = random.chance(0.5);
    for (const node of victims) if (node.isRunning) node.crash({ powerLoss });
    // A machine without power closes no connections.
    if (!powerLoss) for (const node of victims) this.#alarm(node, 0.9);
  }

  /** Each node hears with this chance, within a tick, that `about` has crashed. */
  #alarm(about: SimulatedNode, chance: number): void {
    const { queue, random } = this.#cluster.world;
    for (const node of random.subset(this.#cluster.nodes, chance)) {
      queue.after(random.below(TICK), () => {
        if (this.#active) node.alarm(about);
      });
    }
  }

  #pause(victim: SimulatedNode): void {
    if (!victim.isRunning || victim.isPaused) return;
    this.#cluster.world.coverage.met('pause');
    victim.process.pause();
    this.#later(20, () => {
      if (victim.isPaused) victim.process.resume();
    });
  }

  #slowDisk(victim: SimulatedNode): void {
    const { random, coverage, trace } = this.#cluster.world;
    coverage.met('slow disk');
    victim.syncLength = 1 + random.below(3 * TICK);
    trace.note(victim.name, () => `needs ${victim.syncLength} for a sync`);
    this.#later(20, () => {
      victim.syncLength = 0;
    });
  }

  #skewClock(victim: SimulatedNode): void {
    const { random, coverage, trace } = this.#cluster.world;
    coverage.met('skewed clock');
    victim.tickLength = random.pick([TICK / 4, TICK / 2, TICK * 2, TICK * 5]) ?? TICK;
    trace.note(victim.name, () => `ticks every ${victim.tickLength}`);
    this.#later(30, () => {
      victim.tickLength = TICK;
    });
  }

  /**
   * Copies a disk and restores the copy later, when the cluster can survive the loss of the newer data. Not
   * if the log ends with entries that a later leader may replace. Such a copy would have different entries,
   * not fewer, which cannot be detected.
   */
  #copyDisk(victim: SimulatedNode): void {
    const { instance, store } = victim;
    const { hardState, lastLog, applied, memberships } = store.initialState();
    if (applied.index < lastLog.index || lastLog.term < hardState.term) return;
    store.keepCopy();
    const configs = memberships.flatMap(({ membership }) => membership.configs);
    this.#later(20, () => this.#setBack({ victim, instance, configs }, MAX_TICKS_TO_SET_BACK));
  }

  #setBack(copy: DiskCopy, ticks: number): void {
    const { victim, instance } = copy;
    if (ticks === 0 || victim.instance !== instance || victim.isSetBack) return;
    if (!this.#canSpare(copy)) {
      this.#later(1, () => this.#setBack(copy, ticks - 1));
      return;
    }
    if (victim.isRunning) victim.crash({ powerLoss: true });
    victim.setBack();
  }

  /**
   * Whether every other voter has the victim's whole log on its disk, and knows the leader of its term. Then
   * it does no harm if the victim first talks to nodes that do not know of its loss. Checks the current
   * memberships and those in the copy.
   */
  #canSpare({ victim, configs }: DiskCopy): boolean {
    const { nodes, memberships } = this.#cluster;
    if (nodes.some(({ isSetBack }) => isSetBack)) return false;
    const { hardState, lastLog } = victim.store.initialState();
    return [...configs, ...memberships.configs()].every((config) => {
      const others = config.filter((id) => id !== victim.id).map((id) => this.#cluster.node(id));
      if (others.length === config.length) return true;
      return others.length >= 2 && others.every((node) => hasOnDisk(node, hardState.term, lastLog));
    });
  }

  /**
   * Isolates the leader, which continues to accept writes. When it returns, its successor may crash. This
   * creates situations like those in figures 7 and 8 of the paper, with long uncommitted logs.
   */
  #hideLeader(): void {
    const leader = this.#cluster.leader();
    if (leader === undefined) return;
    const { network, coverage, trace, random } = this.#cluster.world;
    const links = cutAround(
      this.#cluster.nodes.map(({ id }) => id),
      leader.id,
    );
    coverage.met('leader hidden');
    trace.note('network', () => `hides leader n${leader.id}`);
    // Often only the incoming direction fails at first, so that responses to the last heartbeats are held
    // back.
    network.cut(
      links.filter(({ to }) => to === leader.id),
      { holding: random.chance(0.7) },
    );
    this.#later(2, () => network.cut(links, { holding: random.chance(0.5) }));
    // With a slow clock, the old leader believes for longer that it leads.
    if (random.chance(0.5)) leader.tickLength = 4 * TICK;
    this.#endHiding(leader, links, 5 * this.#cluster.profile.limits.electionTimeoutTicks);
  }

  /**
   * Ends the isolation soon after a successor has committed more entries, or after `ticks` if there is none.
   */
  #endHiding(leader: SimulatedNode, links: readonly Link[], ticks: number): void {
    const { queue, random } = this.#cluster.world;
    queue.after(TICK, () => {
      if (!this.#active) return;
      const successor = this.#cluster.leader();
      const more = (successor?.status?.committed ?? 0) > (leader.status?.committed ?? 0);
      const deposed = successor !== undefined && successor !== leader && more;
      if (ticks > 0 && !(deposed && random.chance(0.3))) {
        this.#endHiding(leader, links, ticks - 1);
        return;
      }
      leader.tickLength = TICK;
      if (deposed && random.chance(0.5)) this.#crash([successor]);
      this.#mend(links);
    });
  }

  /** Calls of the core that a driver may make at any time. */
  #confuse(victim: SimulatedNode): void {
    if (!victim.isRunning || victim.isPaused) return;
    const { random, trace } = this.#cluster.world;
    const peer = random.pick(this.#cluster.nodes)?.id ?? (1 as NodeId);
    if (random.chance(0.5)) {
      trace.note(victim.name, () => 'is told to campaign');
      victim.input((raft) => raft.campaign());
    } else {
      trace.note(victim.name, () => `is told that n${peer} is unreachable`);
      victim.input((raft) => raft.reportUnreachable(peer));
    }
  }
}

interface DiskCopy {
  readonly victim: SimulatedNode;
  /** The instance of the copied disk. */
  readonly instance: string;
  /** The voters according to the copy. */
  readonly configs: readonly (readonly NodeId[])[];
}

/** Whether a node has a log at least as up to date as `last`, and an entry of `term` or later. */
function hasOnDisk({ status, store }: SimulatedNode, term: Term, last: LogId): boolean {
  const isSynced = status === null || status.persisted === status.lastLog.index;
  return isSynced && store.lastLog.term >= term && compareLogId(store.lastLog, last) >= 0;
}
