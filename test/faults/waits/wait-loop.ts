import { Random } from '@metad/raft-core/simulation';
import type { Cluster } from '../../harness/cluster.ts';
import { versionOf } from '../../harness/http.ts';
import { Ordinals } from '../../harness/ordinals.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { causeFault, type Fault } from '../causes/faults.ts';
import type { PeerNetwork } from '../causes/peer-network.ts';
import { trustedIds } from '../learner.ts';
import { Totals } from '../load/totals.ts';
import { Auditor } from './auditor.ts';
import { Checker, type Viewer } from './checker.ts';
import { ClientState } from './client-state.ts';
import { KnownChanges } from './known-changes.ts';
import { RandomOperations, viewersOf } from './random-operations.ts';
import { Recording } from './recording.ts';
import { StreamClient } from './stream-client.ts';
import { WaitTotals } from './wait-totals.ts';
import { WaitingClient } from './waiting-client.ts';
import { type Outcomes, Writers, write } from './writers.ts';

export interface WaitLoopOptions {
  /** Nodes without data. Those behind the network are the voters. */
  readonly cluster: Cluster;
  /** The version of these nodes. */
  readonly emptyUntil: number;
  readonly network: PeerNetwork;
  readonly kinds: readonly Fault[];
  /**
   * Maximum duration of a fault. Must be shorter than a node waits to catch up; otherwise it may answer with
   * old data.
   */
  readonly maxFaultMs: number;
  readonly clients: number;
  readonly rounds: number;
  /** Determines the faults and the clients' operations. Their timing depends on the machine. */
  readonly seed: number;
  readonly onRound?: (line: string) => void;
}

const WRITERS = 4;
const WRITES_AROUND_A_FAULT = 20;
/** The number of writes after a fault. Each must reach all clients without a further write. */
const PROBES_PER_ROUND = 40;
/**
 * Maximum number of concurrent writes. A client that was woken by the first one returns while the next ones
 * are applied.
 */
const MAX_WRITES_AT_ONCE = 4;
/** A wait that lasted longer than this had been accepted. A node that stops must answer it. */
const TAKEN_MS = 5_000;
const PROBER = 0;
/** One of this many clients reads a stream. The others wait. */
const CLIENTS_PER_STREAM = 3;

/**
 * Tests waiting clients during writes and faults, and checks every answer with a simple model of the state.
 *
 * Each round starts with concurrent writes of all kinds and one fault. Then the writers stop, and every
 * client must learn the current state without a further write. This finds lost wake-ups. After that, a few
 * writes at a time must wake exactly the clients that they concern.
 */
export class WaitLoop {
  readonly tally = new WaitTotals();
  readonly faults = new Totals();
  readonly #options: WaitLoopOptions;
  readonly #random: Random;
  readonly #recording = new Recording();
  readonly #ordinals = new Ordinals();
  readonly #checker: Checker;
  readonly #knownChanges: KnownChanges;
  readonly #viewers: readonly Viewer[];
  readonly #hosts: readonly string[];
  readonly #probes: RandomOperations;
  #clients: readonly (WaitingClient | StreamClient)[] = [];

  constructor(options: WaitLoopOptions) {
    const { cluster, clients, seed, emptyUntil } = options;
    const viewers = viewersOf(clients);
    this.#options = options;
    this.#viewers = viewers;
    this.#random = new Random(seed);
    this.#hosts = viewers.map(({ host }) => host);
    this.#knownChanges = new KnownChanges(cluster);
    this.#checker = new Checker({
      viewers,
      trackedSince: (process) => this.#ordinals.of(this.#knownChanges.since(process)),
      emptyUntil,
    });
    this.#probes = new RandomOperations({ random: this.#random, hosts: this.#hosts, name: `${seed}.probe` });
  }

  /** Throws with the problems found. */
  async run(): Promise<void> {
    const { cluster, rounds, kinds, onRound } = this.#options;
    try {
      // Version 0 means "no version", so nobody can wait from it.
      while (this.#checker.version === 0) await this.#probe();
      this.#clients = this.#viewers.map((viewer, number) => this.#client(viewer, number));
      let order: Fault[] = [];
      for (let round = 1; round <= rounds; round += 1) {
        if (order.length === 0) order = this.#random.shuffled(kinds);
        const [name = 'all', ...later] = order;
        order = later;
        const started = performance.now();
        await this.#round(round, name);
        onRound?.(`round ${round}, ${name}: ${Math.round(performance.now() - started)} ms`);
      }
      for (const id of cluster.ids) this.faults.readLog(cluster.process(id).log);
    } finally {
      await Promise.all(this.#clients.map((client) => client.stop()));
      await this.#knownChanges.stop();
      this.tally.addClients(this.#clients.map(({ client }) => client.tally));
    }
  }

  #client(viewer: Viewer, number: number): WaitingClient | StreamClient {
    const { cluster, seed } = this.#options;
    const client = new ClientState({ ...viewer, number, cluster, recording: this.#recording, seed });
    return number % CLIENTS_PER_STREAM === 0 ? new StreamClient(client) : new WaitingClient(client);
  }

  async #round(round: number, name: Fault): Promise<void> {
    const { cluster, network, seed, maxFaultMs } = this.#options;
    const recording = this.#recording;
    const nodes = trustedIds(cluster).map((id) => cluster.node(id));
    const writers = new Writers({
      nodes,
      hosts: this.#hosts,
      recording,
      seed: seed + round,
      count: WRITERS,
    });
    const auditors = [1, 2].map(
      (number) => new Auditor({ nodes, recording, seed: (seed + round) * 10 + number }),
    );
    try {
      await underWrites(writers.outcomes);
      await causeFault(name, { cluster, network, random: this.#random, tally: this.faults, maxFaultMs });
      for (const id of cluster.ids) await cluster.ready(id);
      await underWrites(writers.outcomes);
    } finally {
      await Promise.all([writers, ...auditors].map((one) => one.stop()));
    }
    this.tally.addWrites(writers.outcomes);
    await this.#calm();
    this.tally.rounds += 1;
  }

  async #calm(): Promise<void> {
    for (const client of this.#clients) client.setCalm(true);
    this.#checkUpTo(await this.#agreedVersion());
    await this.#everybodyKnows();
    for (let probe = 0; probe < PROBES_PER_ROUND; probe += 1) {
      await this.#probe();
      await this.#everybodyKnows();
    }
    this.tally.reasons = { ...this.#checker.reasons };
    for (const client of this.#clients) client.setCalm(false);
  }

  async #probe(): Promise<void> {
    const { cluster } = this.#options;
    const recording = this.#recording;
    const count = 1 + this.#random.below(MAX_WRITES_AT_ONCE);
    const writes = Array.from({ length: count }, () => {
      const nodes = this.#random.shuffled(trustedIds(cluster)).map((id) => cluster.node(id));
      return write(this.#probes.next(), { writer: PROBER, nodes, recording, idempotencyKey: '' });
    });
    const outcomes = await Promise.all(writes);
    for (const outcome of outcomes) this.tally.probes[outcome] += 1;
    const areCertain = outcomes.every((outcome) => outcome !== 'unknown');
    this.#checkUpTo(areCertain ? recording.newest : await this.#agreedVersion());
  }

  /** Checks everything up to this version. No writes may be in progress. */
  #checkUpTo(version: number): void {
    const recording = this.#recording;
    const observations = recording.takeObservations().map(this.#ordinals.in);
    this.tally.observations += observations.length;
    const problems = this.#checker.checkUntil(this.#ordinals.of(version), {
      writes: recording.takeWrites().map(this.#ordinals.in),
      refused: recording.takeRefused().map(this.#ordinals.in),
      observations,
    });
    this.#expectNone([...recording.problems, ...this.#cuts(), ...problems]);
  }

  /** Waits until each client has seen the current state. Only its waits can have told it. */
  async #everybodyKnows(): Promise<void> {
    const behind = () =>
      this.#clients
        .map(({ client }) => client)
        .filter(({ seen, number }) => seen !== this.#checker.expected(number));
    await waitUntil(() => behind().length === 0, 'all clients to see the current state').catch(
      (error: unknown) => {
        this.#expectNone(behind().map((client) => this.#describeLoss(client)));
        throw error;
      },
    );
    const late = this.#recording.takeObservations().map(this.#ordinals.in);
    this.tally.observations += late.length;
    this.#expectNone([
      ...this.#recording.problems,
      ...late.flatMap((observation) => this.#checker.checkObservation(observation)),
    ]);
  }

  #describeLoss({ host, path, node, version, seen, number }: ClientState): string {
    return (
      `lost wake-up: ${host} at ${path} waits on node ${node} from version ${version} and has seen ${seen}, but at ` +
      `version ${this.#checker.version} it is ${this.#checker.expected(number)}`
    );
  }

  #cuts(): string[] {
    return this.#recording.cuts.splice(0).flatMap(({ client, node, process, heldMs }) => {
      if (process.exit === null)
        return [`client ${client} lost its connection to node ${node}, which is running`];
      const isStopped = process.exit.code === 0 && heldMs > TAKEN_MS;
      return isStopped ? [`client ${client} got no answer from node ${node} when it stopped`] : [];
    });
  }

  /** Waits until all nodes have applied everything, and returns their version. */
  async #agreedVersion(): Promise<number> {
    const { cluster } = this.#options;
    const ids = trustedIds(cluster);
    await cluster.converged(ids);
    const replies = await Promise.all(ids.map((id) => cluster.manage(id, 'GET', '/v1/data')));
    const versions = replies.map(versionOf);
    const [version = 0] = versions;
    if (new Set(versions).size > 1) this.#expectNone([`the nodes are at versions ${versions}`]);
    for (const id of cluster.ids)
      await waitUntil(async () => (await cluster.version(id)) >= version, `node ${id} at version ${version}`);
    this.#ordinals.update(cluster, await cluster.leader(ids));
    return version;
  }

  #expectNone(problems: readonly string[]): void {
    if (problems.length > 0) throw new Error(problems.slice(0, MAX_SHOWN_PROBLEMS).join('\n'));
  }
}

const MAX_SHOWN_PROBLEMS = 30;

async function underWrites(outcomes: Outcomes): Promise<void> {
  const enough = outcomes.acknowledged + WRITES_AROUND_A_FAULT;
  await waitUntil(() => outcomes.acknowledged >= enough, 'acknowledged writes');
}
