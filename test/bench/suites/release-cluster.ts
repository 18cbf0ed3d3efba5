import { join } from 'node:path';
import { buildRelease, whyNoReleases } from '../../harness/earlier-releases.ts';
import { median, until } from '../cells.mjs';
import { statusOf } from '../cluster.mjs';
import { CRASH, killNodes } from '../failover/faults.ts';
import { metad, metadOf, type Node, untilSettled } from '../failover/products.ts';
import { Proxies } from '../failover/proxies.ts';
import type { SuiteOptions } from '../fleet/comparison.ts';
import { end, runJob } from '../processes.mjs';
import { digits, printTable } from '../report.mjs';
import { selected } from '../slow/cases.ts';
import { runRound } from './failover.ts';

const RELEASE = '0.8.0';
const TURNS_PER_PASS = 3;
const WARM_UP_SECONDS = 5;

type Measure = (nodes: Node[], seconds: number) => Promise<number>;

const writesPerSecond =
  (connections: number, bytes: number): Measure =>
  async (nodes, seconds) => {
    const ports = [{ port: (await untilSettled(nodes)).writePort }];
    const request = { method: 'PUT', path: '/v1/data/bench/{c}/k', body: `"{n} ${'x'.repeat(bytes)}"` };
    const { perSecond, firstFailure } = await runJob('load.mjs', {
      ports,
      connections,
      seconds,
      warmUpSeconds: seconds / 10,
      request,
    });
    if (firstFailure !== null) throw new Error(`a write failed: ${firstFailure}`);
    return perSecond;
  };

/** Measures how long a follower takes from its start until it is ready. Writes first fill its write-ahead logs. */
const startMs =
  (signal: 'SIGTERM' | 'SIGKILL'): Measure =>
  async (nodes, seconds) => {
    const leader = await untilSettled(nodes);
    const follower = nodes.find((node) => node !== leader) ?? leader;
    await writesPerSecond(1, 100)(nodes, Math.min(seconds, 1));
    await end(follower.child(), signal);
    const started = performance.now();
    follower.restart();
    await until(async () => (await statusOf(follower.healthUrl)) === 200, {
      everyMs: 5,
      what: 'a ready follower',
    });
    return performance.now() - started;
  };

/** The crashes are last, because a restarted node is no longer warm. */
const CASES: Record<string, Measure> = {
  'one client, writes/s': writesPerSecond(1, 100),
  '64 clients, writes/s': writesPerSecond(64, 100),
  'large values, writes/s': writesPerSecond(8, 120_000),
  'crash failover, ms': async (nodes) => (await runRound(CRASH, nodes, new Proxies())).ms,
  'start after a stop, ms': startMs('SIGTERM'),
  'start after a kill, ms': startMs('SIGKILL'),
};

/** Compares three healthy nodes with an earlier release. A second cluster of that release shows the noise. */
export async function measureReleaseCluster({
  dir,
  seconds,
  passes,
  scale,
  only,
}: SuiteOptions): Promise<void> {
  const cases = selected(CASES, only);
  const obstacle = whyNoReleases();
  if (obstacle !== null) throw new Error(`cannot build ${RELEASE}: ${obstacle}`);
  const released = metadOf(buildRelease(RELEASE));
  const clusters: Node[][] = [];
  for (const product of [metad, released, released])
    clusters.push(await product(join(dir, `${clusters.length}`)));
  for (const nodes of clusters) await writesPerSecond(64, 100)(nodes, WARM_UP_SECONDS * scale);
  const rows: string[][] = [];
  for (const [name, measure] of cases) {
    const runs = clusters.map((nodes) => ({ nodes, values: [] as number[] }));
    for (let turn = 0; turn < TURNS_PER_PASS * passes * scale; turn += 1) {
      const first = turn % runs.length;
      for (const { nodes, values } of [...runs.slice(first), ...runs.slice(0, first)])
        values.push(await measure(nodes, seconds));
    }
    const [own, earlier, again] = runs.map(({ values }) => median(values));
    rows.push([
      name,
      ...runs.map(({ values }) => summarize(values)),
      digits(own / earlier, 2),
      digits(again / earlier, 2),
    ]);
  }
  await killNodes(clusters.flat());
  printTable(
    [
      'median (range)',
      'metad',
      RELEASE,
      `${RELEASE} again`,
      `metad / ${RELEASE}`,
      `${RELEASE} again / ${RELEASE}`,
    ],
    rows,
  );
}

function summarize(values: readonly number[]): string {
  return `${digits(median(values), 0)} (${digits(Math.min(...values), 0)}-${digits(Math.max(...values), 0)})`;
}
