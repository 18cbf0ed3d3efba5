import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '../cells.mjs';
import { metad, type Node, type Product } from '../failover/products.ts';
import type { SuiteOptions } from '../fleet/comparison.ts';
import { end } from '../processes.mjs';
import { digits, printTable } from '../report.mjs';
import { Sampler } from '../slow/sampler.ts';
import { startSlowCluster } from '../slow/slow-cluster.ts';

const WRITES_PER_SECOND = 20;

/** Gives the first node a priority. Unlike flags, a wrapper also applies after a restart. */
const withPreferredVoter: Product = (dir, advertise) => {
  let firstPort: number | undefined;
  const wrapper = (port: number): string[] => {
    firstPort ??= port;
    return port === firstPort ? ['env', 'METAD_LEADER_PRIORITY=100'] : [];
  };
  return metad(dir, advertise, { wrapper });
};

/** Restarts the preferred voter. One other voter is 30 ms away, and the third is 150 ms from both. */
export async function measurePreferredVoter({ dir, seconds }: SuiteOptions): Promise<void> {
  const rows: string[][] = [];
  for (const signal of ['SIGTERM', 'SIGKILL']) {
    await using cluster = await startSlowCluster(withPreferredVoter, join(dir, signal), { link: {} });
    const [preferred, near, far] = cluster.nodes as [Node, Node, Node];
    cluster.proxies.slowDown(near, [preferred], { delayMs: 15 });
    cluster.proxies.slowDown(far, [preferred, near], { delayMs: 75 });
    const termOfPreferred = (after: number): Promise<number> => {
      const look = async () => {
        const { leader, term } = await near.status();
        return leader === preferred.id && term > after && term;
      };
      return until(look, { everyMs: 100, what: 'the preferred voter as the leader' });
    };
    const firstTerm = await termOfPreferred(0);
    const writes = new Sampler(WRITES_PER_SECOND, [near.write('near'), far.write('far')]);
    await sleep(seconds * 1000);
    await end(preferred.child(), signal);
    const restartedAt = performance.now();
    preferred.restart();
    const lastTerm = await termOfPreferred(firstTerm);
    const returnMs = performance.now() - restartedAt;
    await sleep(seconds * 1000);
    await writes.stop();
    rows.push([
      `after ${signal}`,
      digits(returnMs / 1000, 1),
      ...[lastTerm - firstTerm, writes.samples.length, writes.failed].map(String),
      digits(Math.max(...writes.samples.map(({ ms }) => ms)), 0),
    ]);
  }
  printTable(
    ['the preferred voter restarts', 'leads again, s', 'new terms', 'writes', 'failed', 'longest, ms'],
    rows,
  );
}
