import type { FoundingProposal } from '@metad/kv-store/internal';
import { majority, type NodeId, nodeId } from '@metad/raft-core';
import { Random } from '@metad/raft-core/simulation';
import type { Founding, MemberProbe } from '../../src/node/founding/founding.ts';

/** What is on disk. */
interface Disk {
  readonly instance: string;
  cluster: string | null;
  proposal: FoundingProposal | null;
}

interface Process {
  readonly founding: Founding;
  /** The results of the current round. Members are probed one after the other. */
  probes: Map<NodeId, MemberProbe>;
}

interface Machine {
  readonly node: NodeId;
  disk: Disk;
  process: Process | null;
}

/**
 * Simulates nodes that found a cluster, for one random seed: with crashes, broken links, lost disks, and an operator
 * who leaves members out.
 */
export class FoundingWorld {
  readonly #random: Random;
  readonly #type: typeof Founding;
  readonly #members: ReadonlyMap<NodeId, string>;
  readonly #machines: readonly Machine[];
  readonly #cut = new Set<string>();
  readonly #mayLeaveOut: boolean;
  readonly #mayLoseDisks: boolean;
  #ids = 0;

  constructor(seed: number, type: typeof Founding) {
    this.#random = new Random(seed);
    this.#type = type;
    const ids = Array.from({ length: 1 + this.#random.below(5) }, (_, i) => nodeId(i + 1));
    this.#members = new Map(ids.map((node) => [node, `host:${node}`]));
    this.#machines = ids.map((node) => ({ node, disk: this.#emptyDisk(), process: null }));
    this.#mayLeaveOut = this.#random.chance(0.4);
    this.#mayLoseDisks = this.#random.chance(0.4);
  }

  /** Throws if two clusters have a majority of their members. */
  trouble(steps: number): void {
    for (let i = 0; i < steps; i += 1) {
      const machine = this.#pick();
      if (this.#random.chance(0.85)) this.#look(machine);
      else this.#disturb(machine);
      this.#check();
    }
  }

  /** Starts and connects all nodes. Throws unless all members that were not left out form one cluster. */
  peace(): void {
    this.#cut.clear();
    for (let i = 0; i < 400 * this.#machines.length; i += 1) {
      const machine = this.#pick();
      if (machine.process === null) this.#start(machine);
      // The operator runs `metadctl member bootstrap` on one node. By chance, none may have started with --found.
      if (i === 0) machine.process?.founding.allow([]);
      this.#look(machine);
      this.#check();
    }
    // Lost disks and members left out by mistake need an operator.
    if (this.#mayLeaveOut || this.#mayLoseDisks) return;
    const clusters = new Set(this.#machines.map(({ disk }) => disk.cluster));
    if (clusters.size !== 1 || clusters.has(null)) throw new Error('not all nodes are in one cluster');
  }

  #look(machine: Machine): void {
    const { process, disk, node } = machine;
    if (process === null || disk.cluster !== null) return;
    const unseen = this.#machines.filter((other) => other !== machine && !process.probes.has(other.node));
    const next = this.#random.pick(unseen);
    if (next !== undefined) {
      process.probes.set(next.node, this.#probe(node, next));
      return;
    }
    const step = process.founding.decide(process.probes);
    process.probes = new Map();
    if (step.type === 'wait') return;
    if (step.type === 'found') disk.cluster = step.proposal.cluster;
    disk.proposal = step.proposal;
    // The node may crash before the others see its new state.
    if (this.#random.chance(0.1)) machine.process = null;
    else process.founding.agreed(step.proposal);
  }

  #probe(from: NodeId, { node, disk, process }: Machine): MemberProbe {
    if (process === null || this.#cut.has(`${from}-${node}`))
      return { type: 'unreachable', reason: 'no answer' };
    const { instance, cluster } = disk;
    return {
      type: 'answered',
      node,
      instance,
      cluster,
      founding: cluster === null ? process.founding.view : null,
    };
  }

  #disturb(machine: Machine): void {
    const kind = this.#random.below(5);
    if (machine.process === null) this.#start(machine);
    else if (kind === 0) machine.process = null;
    else if (kind === 1 && this.#mayLeaveOut) machine.process.founding.allow([this.#pick().node]);
    else if (kind === 2 && this.#mayLoseDisks) {
      machine.process = null;
      machine.disk = this.#emptyDisk();
    } else this.#turnLink(machine.node, this.#pick().node);
  }

  #turnLink(from: NodeId, to: NodeId): void {
    const link = `${from}-${to}`;
    if (!this.#cut.delete(link)) this.#cut.add(link);
  }

  #start(machine: Machine): void {
    const { node, disk } = machine;
    // No node remembers an empty node.
    if (disk.proposal === null && disk.cluster === null) machine.disk = this.#emptyDisk();
    const founding = new this.#type({
      node,
      instance: machine.disk.instance,
      members: this.#members,
      isAllowed: this.#random.chance(0.9) || disk.proposal !== null,
      proposal: disk.proposal,
      newClusterId: () => this.#newId('cluster'),
    });
    machine.process = { founding, probes: new Map() };
  }

  /** A cluster works if a majority of its members have its first entry. */
  #check(): void {
    const alive = new Set<string>();
    for (const { disk } of this.#machines) {
      if (disk.cluster === null || disk.proposal === null) continue;
      const { nodes } = disk.proposal.membership;
      const founded = this.#machines.filter(
        (other) =>
          other.disk.cluster === disk.cluster && nodes.get(other.node)?.instance === other.disk.instance,
      );
      if (founded.length >= majority(nodes.size)) alive.add(disk.cluster);
    }
    if (alive.size > 1) throw new Error(`${alive.size} clusters: ${[...alive].join(', ')}`);
  }

  #emptyDisk(): Disk {
    return { instance: this.#newId('disk'), cluster: null, proposal: null };
  }

  #newId(kind: string): string {
    this.#ids += 1;
    return `${kind}-${this.#ids}`;
  }

  #pick(): Machine {
    const machine = this.#random.pick(this.#machines);
    if (machine === undefined) throw new Error('there is a machine');
    return machine;
  }
}
