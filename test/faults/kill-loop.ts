import { setTimeout as sleep } from 'node:timers/promises';
import { Random } from '@metad/raft-core/simulation';
import type { Cluster } from '../harness/cluster.ts';
import { waitUntil } from '../harness/wait-until.ts';
import { causeFault, type Fault, keepsMajority } from './causes/faults.ts';
import type { PeerNetwork } from './causes/peer-network.ts';
import type { SlowNodes } from './causes/slow-nodes.ts';
import type { SmallDisk } from './causes/small-disk.ts';
import { datingError, type WallClocks } from './causes/wall-clocks.ts';
import { agreedContent, compareDigests } from './load/agreement.ts';
import { Clients } from './load/clients.ts';
import { History } from './load/history.ts';
import type { LearnerGuests } from './load/learner-guests.ts';
import { allowReader } from './load/requests.ts';
import { Totals } from './load/totals.ts';
import { VersionReader } from './load/version-reader.ts';

/** A log so short that it is compacted often, and that a node which was down for long needs a snapshot. */
export const SHORT_LOG = ['--snapshot_log_entries', '50', '--snapshot_keep_entries', '5'];

export interface KillLoopOptions {
  /** Three nodes behind `network`, with SHORT_LOG. */
  readonly cluster: Cluster;
  readonly network: PeerNetwork;
  readonly slow: SlowNodes;
  /** None of their requests may fail while a quorum is left. */
  readonly guests: LearnerGuests;
  /** Small disks, for the faults that fill them. */
  readonly disks?: ReadonlyMap<number, SmallDisk>;
  /** The kinds of faults to choose from. */
  readonly kinds: readonly Fault[];
  /** Maximum duration of a fault. */
  readonly maxFaultMs: number;
  readonly rounds: number;
  /** In each round, one clock is wrong. Null if clocks cannot be changed on this machine. */
  readonly clocks: WallClocks | null;
  /** Determines the faults and the clients' operations. Their timing depends on the machine. */
  readonly seed: number;
  /** Runs in each round, under its load and before its fault. */
  readonly beforeFault?: (round: number) => Promise<void>;
  readonly onRound?: (line: string) => void;
}

const KEYS_PER_ROUND = 4;
const WRITES_AROUND_A_FAULT = 30;
const MAX_QUIET_MS = 1_000;
const MAX_WRONG_SECONDS = 3 * 24 * 60 * 60;
/** Additional data, so that a snapshot is transferred in several chunks. */
const BALLAST = { leaves: 64, chars: 32 * 1024 };

/**
 * Causes faults while clients write and read. After each round it checks that all nodes agree, that the
 * clients' history is linearizable, and that the data of earlier rounds is unchanged. Throws with the
 * problems found.
 */
export class KillLoop {
  readonly tally = new Totals();
  readonly #options: KillLoopOptions;
  readonly #random: Random;
  /**
   * The possible values of each key from earlier rounds: its value at the end of its round, and the values of
   * writes with unknown result.
   */
  readonly #settled = new Map<string, ReadonlySet<string | null>>();

  constructor(options: KillLoopOptions) {
    this.#options = options;
    this.#random = new Random(options.seed);
  }

  async run(): Promise<Totals> {
    const { cluster, guests, rounds, kinds, onRound } = this.#options;
    await this.#prepare();
    let order: Fault[] = [];
    for (let round = 1; round <= rounds; round += 1) {
      // All kinds come once before any is repeated.
      if (order.length === 0) order = this.#random.shuffled(kinds);
      const [name = 'all', ...later] = order;
      order = later;
      const started = performance.now();
      await this.#round(round, name);
      onRound?.(`round ${round}, ${name}: ${Math.round(performance.now() - started)} ms`);
    }
    for (const id of cluster.ids) this.tally.readLog(cluster.process(id).log);
    this.tally.readLog(guests.log);
    return this.tally;
  }

  async #prepare(): Promise<void> {
    const { cluster, guests } = this.#options;
    await allowReader(cluster.node(1));
    await guests.join();
    for (let leaf = 0; leaf < BALLAST.leaves; leaf += 1) {
      const value = `${leaf}`.repeat(BALLAST.chars / `${leaf}`.length);
      await cluster.write(1, `ballast/${leaf}`, value);
      this.#settled.set(`ballast/${leaf}`, new Set([value]));
    }
  }

  async #round(round: number, name: Fault): Promise<void> {
    const { cluster, guests, seed } = this.#options;
    const keys = Array.from({ length: KEYS_PER_ROUND }, (_, key) => `round-${round}/${key}`);
    const nodes = cluster.ids.map((id) => cluster.node(id));
    const history = new History();
    const clients = new Clients({ nodes, keys, history, seed: seed + round });
    const reader = new VersionReader({ nodes, path: `/round-${round}`, seed: seed + round });
    try {
      const { served, failures } = await guests.during(() => this.#suffer(round, name, clients));
      if (keepsMajority(name) && failures.length > 0) throw new Error(`${name}: ${failures.join('\n')}`);
      this.tally.guestsServed += served;
      this.tally.guestsFailed += failures.length;
    } finally {
      await Promise.all([clients.stop(), reader.stop()]);
    }
    await this.#verify(keys, history, reader);
    await this.#verifyTime(round);
    this.tally.rounds += 1;
    this.tally.versionReads += reader.answers;
    this.tally.add(clients, keepsMajority(name));
  }

  async #suffer(round: number, name: Fault, clients: Clients): Promise<void> {
    const { cluster, network, slow, disks = new Map(), maxFaultMs, beforeFault } = this.#options;
    await this.#underLoad(clients);
    await beforeFault?.(round);
    this.#setClocks();
    await sleep(this.#random.below(MAX_QUIET_MS));
    await causeFault(name, {
      cluster,
      network,
      slow,
      disks,
      random: this.#random,
      tally: this.tally,
      maxFaultMs,
    });
    for (const id of cluster.ids) await cluster.ready(id);
    await this.#underLoad(clients);
  }

  /** Makes one clock wrong, and corrects the others. */
  #setClocks(): void {
    const { cluster, clocks } = this.#options;
    if (clocks === null) return;
    const wrong = this.#random.pick(cluster.ids);
    const seconds = this.#random.below(2 * MAX_WRONG_SECONDS) - MAX_WRONG_SECONDS;
    for (const id of cluster.ids) clocks.set(id, id === wrong ? seconds : 0);
  }

  /** With all nodes running, a single wrong clock must not affect the time of a write. */
  async #verifyTime(round: number): Promise<void> {
    const { cluster } = this.#options;
    const [key, value] = ['dated', `in round ${round}`];
    const id = this.#random.pick(cluster.ids) ?? 0;
    const error = await datingError(cluster, id, () => cluster.write(id, key, value));
    if (Math.abs(error) > 1)
      throw new Error(`a write through node ${id} has a time that is wrong by ${error} seconds`);
    this.#settled.set(key, new Set([value]));
  }

  async #underLoad({ tally }: Clients): Promise<void> {
    const before = tally.ok;
    await waitUntil(() => tally.ok >= before + WRITES_AROUND_A_FAULT, 'acknowledged writes');
  }

  async #verify(keys: readonly string[], history: History, reader: VersionReader): Promise<void> {
    const { cluster } = this.#options;
    const call = history.moment();
    const content = await agreedContent(cluster);
    history.recordContent(keys, call, content);
    await compareDigests(cluster);
    const changed = [...this.#settled].flatMap(([key, allowed]) => {
      const found = content.get(key) ?? null;
      return allowed.has(found) ? [] : [`${key} is ${found}, expected one of ${[...allowed]}`];
    });
    const unexpected = [...content.keys()].filter((key) => !keys.includes(key) && !this.#settled.has(key));
    const problems = [...history.violations(), ...reader.problems, ...changed, ...unexpected];
    if (problems.length > 0) throw new Error(problems.join('\n'));
    for (const key of keys) this.#settled.set(key, settledValues(key, history, content));
  }
}

function settledValues(key: string, { operations }: History, content: ReadonlyMap<string, string>) {
  const unknown = operations.filter(
    (operation) => operation.key === key && operation.outcome.type === 'unknown',
  );
  const values = unknown.map((operation) => (operation.type === 'put' ? operation.value : null));
  return new Set([content.get(key) ?? null, ...values]);
}
