import type { ChildProcess } from 'node:child_process';
import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { writeManageCertificate } from '../../e2e/security/test-gateway.ts';
import { buildRelease, type Release } from '../../e2e/upgrades/earlier-releases.ts';
import { addGateways, buildFleet, GuestFleet, publish, registerGuests } from '../../harness/guest-fleet.ts';
import { median, until } from '../cells.mjs';
import { metricsOf, startCluster, startNode, untilReady } from '../cluster.mjs';
import type { SuiteOptions } from '../fleet/comparison.ts';
import { cpuSeconds, end, heldBytes } from '../processes.mjs';
import { digits, printRatios, printTable } from '../report.mjs';
import { timeOf } from './operator.ts';

const GUESTS = 10_000;
const GUESTS_PER_GATEWAY = 100;
const LIMIT_MS = 10 * 60_000;
/** Longer than the time between two probes of a gateway. */
const IDLE_MS = 10_000;

interface Variant {
  readonly name: string;
  readonly guests: number;
  readonly learners?: number;
  readonly isPlain?: boolean;
  readonly gatewayRelease?: Release;
  readonly nodeRelease?: Release;
}

interface Node {
  readonly manage: number;
  readonly metadata: number;
  readonly child: ChildProcess;
}

export interface Cluster {
  readonly nodes: readonly [Node, Node, ...Node[]];
  leader(): Promise<Node>;
  addLearner(): Promise<Node>;
}

/** By the names of the rows. */
type Figures = Map<string, number>;

const ROWS = {
  idle: 'no request, cores of the nodes',
  boot: 'a boot, CPU ms of the nodes',
  bootTime: 'all boot, s',
  reboot: 'a reboot, CPU ms of the nodes',
  open: 'opening a long poll, CPU ms',
  memory: 'a long poll, KiB',
  wake: 'one write wakes all, s',
  wakeCpu: 'waking one and its next poll, CPU ms',
};

/** Measures waiting guests behind gateways and on the metadata port, while nodes fail. */
export async function measureGateways(options: SuiteOptions): Promise<void> {
  const guests = Math.ceil(GUESTS * options.scale);
  const [plain, own, large] = await compare(options, [
    { name: 'plain port', guests, isPlain: true },
    { name: 'gateways', guests },
    { name: `${3 * guests}, two learners`, guests: 3 * guests, learners: 2 },
  ]);
  const ratio = (row: string, of?: Figures, to?: Figures): number =>
    (of?.get(row) ?? 0) / (to?.get(row) || 1);
  printRatios(
    [ROWS.boot, ROWS.reboot, ROWS.memory, ROWS.wakeCpu].flatMap((row) => [
      { name: `${row}: gateways / plain port`, ratio: ratio(row, own, plain) },
      { name: `${row}: three times the guests / gateways`, ratio: ratio(row, large, own) },
    ]),
  );
}

/** The same with gateways of 0.6.0. With twice as many guests, they may never recover from a restart of all nodes. */
export async function measureOldGateways(options: SuiteOptions): Promise<void> {
  const guests = Math.ceil(0.2 * GUESTS * options.scale);
  await compare(options, [
    { name: 'all of 0.6.0', guests, gatewayRelease: '0.6.0', nodeRelease: '0.6.0' },
    { name: 'gateways of 0.6.0', guests, gatewayRelease: '0.6.0' },
    { name: 'nodes of 0.6.0', guests, nodeRelease: '0.6.0' },
  ]);
}

async function compare({ dir, passes }: SuiteOptions, variants: readonly Variant[]): Promise<Figures[]> {
  const all: Figures[] = [];
  for (const [i, variant] of variants.entries()) all.push(await measure(join(dir, `${i}`), variant, passes));
  const cell = (value?: number): string =>
    value === undefined ? '' : digits(value, Number.isInteger(value) ? 0 : 2);
  printTable(
    [`${variants[0]?.guests} waiting guests`, ...variants.map(({ name }) => name)],
    [...(all[1]?.keys() ?? [])].map((row) => [row, ...all.map((figures) => cell(figures.get(row)))]),
  );
  return all;
}

async function measure(dir: string, variant: Variant, passes: number): Promise<Figures> {
  mkdirSync(dir, { recursive: true });
  const { flags, ca } = await writeManageCertificate(dir);
  const script = variant.nodeRelease && buildRelease(variant.nodeRelease);
  const cluster = (await startCluster(dir, { flags, script, collects: true })) as unknown as Cluster;
  const { manage } = cluster.nodes[0];
  await until(async () => /^metad_feature_level [6-9]/m.test(await metricsOf(cluster.nodes[0])), {
    what: 'level 6',
  });
  await registerGuests(manage, variant.guests);
  const keys = await addGateways(
    manage,
    variant.isPlain ? 0 : Math.ceil(variant.guests / GUESTS_PER_GATEWAY),
  );
  for (let i = 0; i < (variant.learners ?? 0); i += 1) {
    const learner = await cluster.addLearner();
    await untilReady(learner);
    Object.assign(learner, { options: { collects: true } });
  }
  // Without the garbage of the registrations.
  await Promise.all(cluster.nodes.map((node) => end(node.child, 'SIGKILL')));
  for (const node of cluster.nodes) startNode(node, flags);
  await Promise.all(cluster.nodes.map(untilReady));
  const settings = { nodes: cluster.nodes, keys, ca: readFileSync(ca, 'utf8'), guests: variant.guests };
  using fleet = new GuestFleet(await buildFleet(variant.gatewayRelease), settings);
  const run = new Run({ cluster, fleet, flags, variant });
  await run.measureCosts(passes);
  await run.measureFaults();
  await Promise.all(cluster.nodes.map((node) => end(node.child, 'SIGKILL')));
  return run.figures;
}

interface RunParts {
  readonly cluster: Cluster;
  readonly fleet: GuestFleet;
  readonly flags: string[];
  readonly variant: Variant;
}

class Run {
  readonly figures: Figures = new Map();
  readonly #parts: RunParts;
  readonly #nodes: Cluster['nodes'];
  #writes = 0;

  constructor(parts: RunParts) {
    this.#parts = parts;
    this.#nodes = parts.cluster.nodes;
  }

  async measureCosts(passes: number): Promise<void> {
    const { fleet, variant } = this.#parts;
    await this.#untilCalm();
    const idleMs = Math.min(IDLE_MS, variant.guests);
    this.figures.set(ROWS.idle, ((await this.#cpuOf(() => sleep(idleMs))) * variant.guests) / idleMs);
    // The first boot fills the nodes' caches, so it can't be repeated.
    const boot = await this.#repeat(1, () => fleet.boot());
    this.figures.set(ROWS.boot, median(boot.cpu)).set(ROWS.bootTime, median(boot.times) / 1000);
    const reboots = await this.#repeat(variant.learners ? 1 : passes, () => fleet.boot());
    this.figures.set(ROWS.reboot, median(reboots.cpu));
    const before = await this.#resident();
    this.figures.set(ROWS.open, await this.#cpuOf(() => fleet.wait().then(() => this.#untilWaiting())));
    if (!variant.nodeRelease)
      this.figures.set(ROWS.memory, ((await this.#resident()) - before) / 1024 / variant.guests);
    const wakes = await this.#repeat(
      passes,
      () => this.#wake(),
      () => this.#untilWaiting(),
    );
    this.figures.set(ROWS.wake, median(wakes.times) / 1000).set(ROWS.wakeCpu, median(wakes.cpu));
  }

  /** The CPU time includes what follows an action; its duration does not. */
  async #repeat(passes: number, action: () => Promise<unknown>, follow?: () => Promise<unknown>) {
    const [times, cpu]: [number[], number[]] = [[], []];
    for (let pass = 0; pass < passes; pass += 1)
      cpu.push(
        await this.#cpuOf(async () => {
          times.push(await timeOf(action));
          await follow?.();
        }),
      );
    return { times, cpu };
  }

  async measureFaults(): Promise<void> {
    const { cluster, flags, variant } = this.#parts;
    const restart = (node: Node): Promise<void> => {
      startNode(node, flags);
      return untilReady(node);
    };
    for (const role of ['a follower', 'the leader']) {
      const leader = await cluster.leader();
      const lost = role === 'the leader' ? leader : this.#otherThan(leader);
      await this.#fault(`crash of ${role}`, () => end(lost.child, 'SIGKILL').then(() => this.#wake(lost)));
      await restart(lost);
    }
    // On the plain port, a guest notices a hang only at its own time limit.
    if (!variant.isPlain) {
      const hung = await cluster.leader();
      await this.#fault('hang of the leader', () => {
        hung.child.kill('SIGSTOP');
        return this.#wake(hung);
      });
      hung.child.kill('SIGCONT');
    }
    await this.#fault('rolling restart', async () => {
      for (const node of this.#nodes) {
        await end(node.child, 'SIGTERM');
        await restart(node);
      }
      await this.#wake();
    });
    await this.#fault('restart of all', async () => {
      await Promise.all(this.#nodes.map((node) => end(node.child, 'SIGKILL')));
      await Promise.all(this.#nodes.map(restart));
      await this.#untilWaiting();
    });
  }

  /** Begins with the guests spread evenly, as far as they do that by themselves. */
  async #fault(name: string, action: () => Promise<unknown>): Promise<void> {
    const { fleet, variant } = this.#parts;
    await this.#untilCalm();
    // Guests of the plain port stay where a failure has sent them, so those would all meet at one node.
    if (variant.isPlain) await fleet.spread();
    await this.#wake();
    await this.#untilWaiting();
    const before = await fleet.report();
    this.figures.set(`${name}, s`, (await timeOf(action)) / 1000);
    const after = await fleet.report();
    this.figures.set(`${name}, errors`, after.errors - before.errors);
    if (!variant.isPlain && !variant.gatewayRelease)
      this.figures.set(`${name}, handshakes`, after.handshakes - before.handshakes);
  }

  /** Writes at a living node, and resolves when all guests have the value. */
  async #wake(lost?: Node): Promise<void> {
    const value = `release ${++this.#writes}`;
    const { manage } = this.#otherThan(lost);
    const write = () =>
      publish(manage, value).then(
        () => true,
        () => false,
      );
    await until(write, { what: 'a write', limitMs: LIMIT_MS });
    await this.#parts.fleet.until(value);
  }

  #otherThan(node?: Node): Node {
    return this.#nodes[this.#nodes[0] === node ? 1 : 0];
  }

  #untilCalm(): Promise<void> {
    const isCalm = async () =>
      Object.keys((await this.#parts.fleet.report()).states).every((one) => one === 'current');
    return until(isCalm, { what: 'current nodes', everyMs: 200, limitMs: LIMIT_MS });
  }

  #untilWaiting(): Promise<void> {
    // A flooded node may reset the connection.
    const waiting = async (node: Node) =>
      Number(/^metad_waiters (\d+)/m.exec(await metricsOf(node).catch(() => ''))?.[1]);
    const areAll = async () => sum(await Promise.all(this.#nodes.map(waiting))) >= this.#parts.variant.guests;
    return until(areAll, { what: 'all long polls', everyMs: 250, limitMs: LIMIT_MS });
  }

  /** Returns the milliseconds of all nodes for each guest. */
  async #cpuOf(action: () => Promise<unknown>): Promise<number> {
    const used = (): number => sum(this.#nodes.map(({ child }) => cpuSeconds({ pid: child.pid })));
    const before = used();
    await action();
    return ((used() - before) * 1000) / this.#parts.variant.guests;
  }

  async #resident(): Promise<number> {
    if (this.#parts.variant.nodeRelease) return 0;
    await sleep(1000);
    return sum(await Promise.all(this.#nodes.map(async ({ child }) => (await heldBytes(child)).resident)));
  }
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}
