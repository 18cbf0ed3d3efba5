import { send } from '../../../examples/learner-capacity/fleet.ts';
import { whyNoReleases } from '../../harness/earlier-releases.ts';
import { median, until } from '../cells.mjs';
import { ask, type SuiteOptions, type Work, warmUp, whileGrowing } from '../fleet/comparison.ts';
import { FleetNode, residentMib, SELF_AS_JSON, urlOf } from '../fleet/servers.ts';
import { wakeMs, whileWaiting } from '../fleet/storm.ts';
import { end } from '../processes.mjs';
import { digits, printRatios, printTable } from '../report.mjs';
import { timeOf } from './operator.ts';

export const COMPARED_RELEASE = '0.9.0';
const HOSTS = 100_000;
const WAITING_HOSTS = 10_000;
const TURNS_PER_PASS = 5;
const WRITERS = 16;

/** Measures first and cached reads, wakes, writes, backups, and the memory with long polls, beside the last release. */
export async function measureLastRelease({ dir, seconds, passes, scale }: SuiteOptions): Promise<void> {
  const obstacle = whyNoReleases();
  if (obstacle !== null) throw new Error(`cannot build ${COMPARED_RELEASE}: ${obstacle}`);
  const nodes = [await FleetNode.start(dir), await FleetNode.startRelease(dir, COMPARED_RELEASE)] as const;
  const [own, earlier] = nodes;
  const work = { hosts: { from: 0, count: Math.ceil(HOSTS * scale) }, question: SELF_AS_JSON, seconds };
  const count = Math.ceil(WAITING_HOSTS * scale);
  for (const node of nodes) await node.register(work.hosts);
  const results: { node: FleetNode; firstReads: number; reading: number; waiting: number; wake: number }[] =
    [];
  for (let pass = 0; pass < passes; pass += 1)
    for (const node of nodes) {
      await node.restart();
      const firstReads = (await ask(node, { ...work, seconds: null })).perCpuSecond;
      await ask(node, work);
      const reading = residentMib(node).peak;
      const waits = { port: node.port, count, held: () => node.metric('metad_waiters') };
      const waiting = await whileWaiting(waits, async () => residentMib(node).peak);
      await until(async () => (await waits.held()) === 0, {
        what: 'the end of the long polls',
        everyMs: 100,
      });
      results.push({ node, firstReads, reading, waiting, wake: await wakeMs(node, count) });
    }
  await warmUp(nodes, work);
  const speeds: number[] = [];
  for (let pass = 0; pass < TURNS_PER_PASS * passes; pass += 1) {
    // At the same time, because the machine's speed changes more between two turns than the releases differ.
    const [ours, theirs] = await Promise.all([read(own, work), read(earlier, work)]);
    speeds.push(theirs / ours);
  }
  const [writes, backups]: [number[], number[]] = [[], []];
  for (let pass = 0; pass < TURNS_PER_PASS * passes; pass += 1)
    backups.push((await backupMs(own)) / (await backupMs(earlier)));
  for (let pass = 0; pass < TURNS_PER_PASS * passes; pass += 1) {
    const [ours, theirs] = await Promise.all([countWrites(own, seconds), countWrites(earlier, seconds)]);
    writes.push(ours / theirs);
  }
  for (const { child } of nodes) await end(child, 'SIGTERM');

  const medianOf = (node: FleetNode, phase: 'firstReads' | 'reading' | 'waiting' | 'wake'): number =>
    median(results.filter((one) => one.node === node).map((one) => one[phase]));
  printTable(
    ['peak RSS, MiB', 'all hosts read', `and ${count} long polls`],
    nodes.map((node) => [
      node.name,
      digits(medianOf(node, 'reading'), 0),
      digits(medianOf(node, 'waiting'), 0),
    ]),
  );
  printRatios([
    { name: `CPU of a cached read / that of ${COMPARED_RELEASE}`, ratio: median(speeds) },
    {
      name: `CPU of a first read / that of ${COMPARED_RELEASE}`,
      ratio: medianOf(earlier, 'firstReads') / medianOf(own, 'firstReads'),
    },
    {
      name: `time to wake all hosts / that of ${COMPARED_RELEASE}`,
      ratio: medianOf(own, 'wake') / medianOf(earlier, 'wake'),
    },
    { name: `writes per second / those of ${COMPARED_RELEASE}`, ratio: median(writes) },
    { name: `time of a backup / that of ${COMPARED_RELEASE}`, ratio: median(backups) },
    {
      name: `memory with long polls / that of ${COMPARED_RELEASE}`,
      ratio: medianOf(own, 'waiting') / medianOf(earlier, 'waiting'),
    },
  ]);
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
