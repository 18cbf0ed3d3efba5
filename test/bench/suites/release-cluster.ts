import { join } from 'node:path';
import { buildPreviousRelease, whyNoPreviousRelease } from '../../harness/previous-release.ts';
import { until } from '../cells.mjs';
import { statusOf } from '../cluster.mjs';
import { CRASH, killNodes } from '../failover/faults.ts';
import { metad, metadOf, type Node, untilSettled } from '../failover/products.ts';
import { Proxies } from '../failover/proxies.ts';
import { rotate, type SuiteOptions } from '../fleet/comparison.ts';
import { end, runJob } from '../processes.mjs';
import { selected } from '../slow/cases.ts';
import { runRound } from './failover.ts';
import { COMPARED_RELEASE, printComparison } from './last-release.ts';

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

/** Compares three healthy nodes with the previous release. A second cluster of that release shows the noise. */
export async function measureReleaseCluster({
  dir,
  seconds,
  passes,
  scale,
  only,
}: SuiteOptions): Promise<void> {
  const cases = selected(CASES, only);
  const obstacle = whyNoPreviousRelease();
  if (obstacle !== null) throw new Error(`cannot build ${COMPARED_RELEASE}: ${obstacle}`);
  const released = metadOf(buildPreviousRelease().metad);
  const builds = [metad, released, released].map((start) => ({
    start,
    results: cases.map((): number[] => []),
  }));
  // Two clusters of the same build can differ by 10 % for as long as they run, and the cluster that starts first tends
  // to be the slowest. Each round therefore starts new clusters in a different order.
  for (let round = 0; round < builds.length * scale; round += 1) {
    const clusters: { nodes: Node[]; results: number[][] }[] = [];
    for (const { start, results } of rotate(builds, round))
      clusters.push({ nodes: await start(join(dir, `${round}-${clusters.length}`)), results });
    for (const { nodes } of clusters) await writesPerSecond(64, 100)(nodes, WARM_UP_SECONDS * scale);
    for (const [row, [, measure]] of cases.entries()) {
      for (let pass = 0; pass < passes; pass += 1)
        for (const { nodes, results } of rotate(clusters, pass))
          results[row]?.push(await measure(nodes, seconds));
    }
    await killNodes(clusters.flatMap(({ nodes }) => nodes));
  }
  printComparison(cases.map(([name], row) => [name, builds.map(({ results }) => results[row] ?? [])]));
}
