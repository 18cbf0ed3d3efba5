import { join } from 'node:path';
import { send } from '../../../examples/learner-capacity/fleet.ts';
import { whyNoReleases } from '../../harness/earlier-releases.ts';
import { median, until } from '../cells.mjs';
import {
  ask,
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
import { digits, printTable } from '../report.mjs';
import { timeOf } from './operator.ts';

export const COMPARED_RELEASE = '0.9.0';
const HOSTS = 100_000;
const WAITING_HOSTS = 10_000;
const TURNS_PER_PASS = 5;
const WRITERS = 16;

/** What is measured on each node alone, after a restart. */
interface Figures {
  readonly firstReadSeconds: number;
  readonly wakeMs: number;
  readonly readingMib: number;
  readonly waitingMib: number;
}

/**
 * Measures first and cached reads, wakes, writes, backups, and the memory with long polls, beside the last release. A
 * second node of that release shows the noise.
 */
export async function measureLastRelease({ dir, seconds, passes, scale }: SuiteOptions): Promise<void> {
  const obstacle = whyNoReleases();
  if (obstacle !== null) throw new Error(`cannot build ${COMPARED_RELEASE}: ${obstacle}`);
  const own = await FleetNode.start(dir);
  const earlier = await FleetNode.startRelease(dir, COMPARED_RELEASE);
  const again = await FleetNode.startRelease(join(dir, 'again'), COMPARED_RELEASE);
  again.name += ' again';
  const nodes = [own, earlier, again];
  const work = { hosts: { from: 0, count: Math.ceil(HOSTS * scale) }, question: SELF_AS_JSON, seconds };
  const count = Math.ceil(WAITING_HOSTS * scale);
  for (const node of nodes) await node.register(work.hosts);
  const results: (Figures & { readonly node: FleetNode })[] = [];
  for (let pass = 0; pass < passes; pass += 1)
    for (const node of rotate(nodes, pass))
      results.push({ node, ...(await measureAlone(node, work, count)) });
  const medianOf = (node: FleetNode, figure: keyof Figures): number =>
    median(results.filter((one) => one.node === node).map((one) => one[figure]));

  const compared = [own, again];
  const ratiosOf = (figure: keyof Figures): number[] =>
    compared.map((node) => medianOf(node, figure) / medianOf(earlier, figure));
  const measureRatios = async (
    turns: number,
    measure: (node: FleetNode) => Promise<number>,
  ): Promise<number[]> => {
    const ratios = compared.map((node) => ({ node, values: [] as number[] }));
    for (let turn = 0; turn < turns; turn += 1)
      for (const { node, values } of rotate(ratios, turn)) values.push(await measure(node));
    return ratios.map(({ values }) => median(values));
  };
  // The machine's speed changes more between two turns than the releases differ.
  const atSameTime = (measure: (node: FleetNode) => Promise<number>): Promise<number[]> =>
    measureRatios(TURNS_PER_PASS * passes, async (node) => {
      const [ours, theirs] = await Promise.all([measure(node), measure(earlier)]);
      return ours / theirs;
    });
  await warmUp(nodes, work);
  const ratios = {
    'CPU of a cached read': await atSameTime(async (node) => 1 / (await read(node, work))),
    'CPU of a first read': ratiosOf('firstReadSeconds'),
    'time to wake all hosts': ratiosOf('wakeMs'),
    'memory with long polls': ratiosOf('waitingMib'),
    'time of a backup': await measureRatios(
      passes,
      async (node) => (await backupMs(node)) / (await backupMs(earlier)),
    ),
    'writes per second': await atSameTime((node) => countWrites(node, seconds)),
  };
  for (const { child } of nodes) await end(child, 'SIGTERM');

  printTable(
    ['peak RSS, MiB', 'all hosts read', `and ${count} long polls`],
    nodes.map((node) => [
      node.name,
      digits(medianOf(node, 'readingMib'), 0),
      digits(medianOf(node, 'waitingMib'), 0),
    ]),
  );
  printTable(
    [`relative to ${COMPARED_RELEASE}`, ...compared.map(({ name }) => name)],
    Object.entries(ratios).map(([name, values]) => [name, ...values.map((ratio) => digits(ratio, 2))]),
  );
}

async function measureAlone(node: FleetNode, work: Work, count: number): Promise<Figures> {
  await node.restart();
  const { perCpuSecond, firstFailure } = await ask(node, { ...work, seconds: null });
  if (firstFailure !== null) throw new Error(`a first read of ${node.name} failed: ${firstFailure}`);
  await ask(node, work);
  const readingMib = residentMib(node).peak;
  const waits = { port: node.port, count, held: () => node.metric('metad_waiters') };
  const waitingMib = await whileWaiting(waits, async () => {
    // Reading the metric starts a count of all guests, which takes memory too. Every node must have finished it.
    await untilIdle([node]);
    return residentMib(node).peak;
  });
  await until(async () => (await waits.held()) === 0, { what: 'the end of the long polls', everyMs: 100 });
  // Some wakes include a full garbage collection, and take much longer. A median would be one kind or the other.
  let totalMs = 0;
  for (let turn = 0; turn < TURNS_PER_PASS; turn += 1) totalMs += await wakeMs(node, count);
  return { firstReadSeconds: 1 / perCpuSecond, wakeMs: totalMs / TURNS_PER_PASS, readingMib, waitingMib };
}

/** Returns the responses per CPU-second. */
async function read(node: FleetNode, work: Work): Promise<number> {
  const { perCpuSecond, firstFailure } = await whileGrowing(node, () => ask(node, work));
  if (firstFailure !== null) throw new Error(`a read of ${node.name} failed: ${firstFailure}`);
  return perCpuSecond;
}

/** Includes the comparison before it, and the download. */
function backupMs({ cluster }: FleetNode): Promise<number> {
  return timeOf(async () => {
    const response = await fetch(`${urlOf(cluster)}/backup`);
    if (!response.ok) throw new Error(`a backup failed: ${await response.text()}`);
    await response.body?.pipeTo(new WritableStream());
  });
}

async function countWrites({ manage }: FleetNode, seconds: number): Promise<number> {
  const endsAt = performance.now() + 1000 * seconds;
  let count = 0;
  const writer = async (_: unknown, key: number): Promise<void> => {
    for (; performance.now() < endsAt; count += 1)
      await send('PUT', `${urlOf(manage)}/v1/data/bench/${key}`, String(performance.now()));
  };
  await Promise.all(Array.from({ length: WRITERS }, writer));
  return count;
}
