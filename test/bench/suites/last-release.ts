import { join } from 'node:path';
import { send } from '../../../examples/learner-capacity/fleet.ts';
import { PREVIOUS_RELEASE, whyNoPreviousRelease } from '../../harness/previous-release.ts';
import { median, until } from '../cells.mjs';
import {
  ask,
  fillCache,
  rotate,
  type SuiteOptions,
  untilIdle,
  type Work,
  warmUp,
  whileGrowing,
} from '../fleet/comparison.ts';
import { FleetNode, residentMib, SELF_AS_JSON, urlOf } from '../fleet/servers.ts';
import { wakeMs, whileWaiting } from '../fleet/storm.ts';
import { end } from '../processes.mjs';
import type { FleetResult } from '../programs/fleet-load.ts';
import { digits, printTable } from '../report.mjs';
import { timeOf } from './operator.ts';

export const COMPARED_RELEASE = PREVIOUS_RELEASE.version;
const HOSTS = 100_000;
const WAITING_HOSTS = 10_000;
const WAKES_PER_PASS = 5;
const WRITERS = 16;

const FIGURES = {
  cachedRead: 'CPU of a cached read, ns',
  firstRead: 'CPU of a first read, ns',
  wake: 'time to wake all hosts, ms',
  reading: 'peak RSS with all hosts read, MiB',
  waiting: 'peak RSS with long polls, MiB',
  backup: 'time of a backup, ms',
  writes: 'writes per second',
};

/** A node, and its values of each figure in the order of the passes. */
interface Measured {
  readonly node: FleetNode;
  readonly values: Record<keyof typeof FIGURES, number[]>;
}

/**
 * Measures first and cached reads, wakes, writes, backups, and the memory with long polls, beside the last release. A
 * second node of that release shows the noise.
 */
export async function measureLastRelease({ dir, seconds, passes, scale }: SuiteOptions): Promise<void> {
  const obstacle = whyNoPreviousRelease();
  if (obstacle !== null) throw new Error(`cannot build ${COMPARED_RELEASE}: ${obstacle}`);
  const nodes = [
    await FleetNode.start(dir),
    await FleetNode.startPrevious(dir),
    await FleetNode.startPrevious(join(dir, 'again')),
  ];
  const all = nodes.map(
    (node): Measured => ({
      node,
      values: { cachedRead: [], firstRead: [], wake: [], reading: [], waiting: [], backup: [], writes: [] },
    }),
  );
  const work = { hosts: { from: 0, count: Math.ceil(HOSTS * scale) }, question: SELF_AS_JSON, seconds };
  for (const node of nodes) await node.register(work.hosts);
  // Two processes of the same build can differ by 10 % for as long as they run, so each pass restarts the nodes.
  for (let pass = 0; pass < passes; pass += 1) {
    const order = rotate(all, pass);
    for (const one of order) await measureAlone(one, work, Math.ceil(WAITING_HOSTS * scale));
    await warmUp(nodes, work);
    // The machine's speed changes more between two measurements than the releases differ.
    await Promise.all(
      order.map(async ({ node, values }) => values.cachedRead.push(await readNs(node, work))),
    );
  }
  // Writes come last, because they change the state that the reads use.
  for (let pass = 0; pass < passes; pass += 1) {
    const order = rotate(all, pass);
    for (const { node, values } of order) values.backup.push(await backupMs(node));
    await Promise.all(
      order.map(async ({ node, values }) => values.writes.push(await writeRate(node, seconds))),
    );
  }
  for (const { child } of nodes) await end(child, 'SIGTERM');
  const figures = Object.entries(FIGURES) as [keyof typeof FIGURES, string][];
  printComparison(figures.map(([figure, name]) => [name, all.map(({ values }) => values[figure])]));
}

/** Prints the values of three builds for each figure: the current code, and the last release twice. */
export function printComparison(figures: readonly (readonly [name: string, builds: number[][]])[]): void {
  const [earlier, again] = [COMPARED_RELEASE, `${COMPARED_RELEASE} again`];
  printTable(
    ['median (range)', 'metad', earlier, again, `metad / ${earlier}`, `${again} / ${earlier}`],
    figures.map(([name, builds]) => {
      const [own = [], base = [], twin = []] = builds;
      const ratios = [own, twin].map((values) => values.map((value, pass) => value / (base[pass] ?? 0)));
      return [name, ...builds.map((one) => summarize(one, 0)), ...ratios.map((one) => summarize(one, 2))];
    }),
  );
}

function summarize(values: readonly number[], places: number): string {
  const [least, most] = [Math.min(...values), Math.max(...values)];
  return `${digits(median(values), places)} (${digits(least, places)}-${digits(most, places)})`;
}

async function measureAlone({ node, values }: Measured, work: Work, count: number): Promise<void> {
  await node.restart();
  values.firstRead.push(nsPerRead(node, await ask(node, { ...work, seconds: null })));
  await fillCache(node, work);
  values.reading.push(residentMib(node).peak);
  const waits = { port: node.port, count, held: () => node.metric('metad_waiters') };
  await whileWaiting(waits, async () => {
    // Reading the metric starts a count of all guests, which takes memory too. Every node must have finished it.
    await untilIdle([node]);
    values.waiting.push(residentMib(node).peak);
  });
  await until(async () => (await waits.held()) === 0, { what: 'the end of the long polls', everyMs: 100 });
  // Some wakes include a full garbage collection, and take much longer. A median would be one kind or the other.
  let totalMs = 0;
  for (let wake = 0; wake < WAKES_PER_PASS; wake += 1) totalMs += await wakeMs(node, count);
  values.wake.push(totalMs / WAKES_PER_PASS);
  // The work that the wakes leave must not slow the next node.
  await untilIdle([node]);
}

async function readNs(node: FleetNode, work: Work): Promise<number> {
  return nsPerRead(node, await whileGrowing(node, () => ask(node, work)));
}

function nsPerRead({ name }: FleetNode, { perCpuSecond, firstFailure }: FleetResult): number {
  if (firstFailure !== null) throw new Error(`a read of ${name} failed: ${firstFailure}`);
  return 1e9 / perCpuSecond;
}

/** Includes the comparison before it, and the download. */
function backupMs({ cluster }: FleetNode): Promise<number> {
  return timeOf(async () => {
    const response = await fetch(`${urlOf(cluster)}/backup`);
    if (!response.ok) throw new Error(`a backup failed: ${await response.text()}`);
    await response.body?.pipeTo(new WritableStream());
  });
}

async function writeRate({ manage }: FleetNode, seconds: number): Promise<number> {
  const endsAt = performance.now() + 1000 * seconds;
  let count = 0;
  const writer = async (_: unknown, key: number): Promise<void> => {
    for (; performance.now() < endsAt; count += 1)
      await send('PUT', `${urlOf(manage)}/v1/data/bench/${key}`, String(performance.now()));
  };
  await Promise.all(Array.from({ length: WRITERS }, writer));
  return count / seconds;
}
