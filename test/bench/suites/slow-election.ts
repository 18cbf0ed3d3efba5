import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { median } from '../cells.mjs';
import type { Product } from '../failover/products.ts';
import type { SuiteOptions } from '../fleet/comparison.ts';
import { digits, printTable } from '../report.mjs';
import { products } from '../slow/cases.ts';
import { Sampler } from '../slow/sampler.ts';
import { startSlowCluster } from '../slow/slow-cluster.ts';

const SYNC_MS = 3000;
const BEFORE_CRASH_MS = 10_000;
const LIMIT_MS = 60_000;
const WRITES_PER_SECOND = 5;

/** Measures the time without writes after a crash of the leader, if the remaining quorum has a very slow disk. */
export async function measureSlowElection({ dir, passes, scale }: SuiteOptions): Promise<void> {
  const rows = products().map(async ([name, product]) => {
    const times: number[] = [];
    for (let pass = 0; pass < passes; pass += 1)
      times.push(await crash(product, join(dir, `${name}-${pass}`), pass, scale));
    return [name, digits(median(times), 1), times.map((time) => digits(time, 1)).join(' ')];
  });
  printTable(
    ['a crash beside a slow disk', 'median s without writes', 'each round'],
    await Promise.all(rows),
  );
}

/** Returns the seconds without writes. */
async function crash(product: Product, dir: string, pass: number, scale: number) {
  await using cluster = await startSlowCluster(product, dir, { syncMs: Math.ceil(SYNC_MS * scale) });
  const [first, second] = cluster.followers;
  // The order of the IDs can decide an election, so the followers are slow in turn.
  const [slow, healthy] = pass % 2 === 0 ? [first, second] : [second, first];
  const writes = new Sampler(WRITES_PER_SECOND, [healthy.write('slow')]);
  cluster.slowDown(slow);
  await sleep((BEFORE_CRASH_MS + Math.random() * SYNC_MS) * scale);
  cluster.leader.child().kill('SIGKILL');
  const crashAt = performance.now();
  const firstWrite = () => writes.samples.find(({ isOk, sentAt }) => isOk && sentAt > crashAt);
  while (!firstWrite() && performance.now() < crashAt + LIMIT_MS) await sleep(100);
  await writes.stop();
  const { sentAt = Number.POSITIVE_INFINITY, ms = 0 } = firstWrite() ?? {};
  return (sentAt + ms - crashAt) / 1000;
}
