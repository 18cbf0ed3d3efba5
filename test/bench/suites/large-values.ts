import { join } from 'node:path';
import { median } from '../cells.mjs';
import { put, startCluster } from '../cluster.mjs';
import { digits, printTable } from '../report.mjs';

const SMALL_VALUES = 11_000;
const LARGE_VALUES = 28;
const LARGE_BYTES = 1_000_000;

interface Options {
  readonly dir: string;
  readonly passes: number;
  readonly scale: number;
}

/** Measures one write of many small values on three nodes: alone, and with large values as their neighbours. */
export async function measureLargeValues({ dir, passes, scale }: Options): Promise<void> {
  const count = Math.ceil(SMALL_VALUES * scale);
  const small = Object.fromEntries(Array.from({ length: count }, (_, i) => [i, String(i)]));
  const [alone, beside]: [number[], number[]] = [[], []];
  for (let pass = 0; pass < passes; pass += 1) {
    alone.push(await timeWrite(join(dir, `alone-${pass}`), small, 0));
    beside.push(await timeWrite(join(dir, `beside-${pass}`), small, LARGE_VALUES));
  }
  const row = (name: string, ms: number) => [name, digits(ms, 0), digits(ms / median(alone), 2)];
  printTable(
    [`one write of ${count} small values`, 'ms', 'times alone'],
    [row('alone', median(alone)), row(`beside ${LARGE_VALUES} values of 1 MB`, median(beside))],
  );
}

/** Takes a new cluster: small values of an earlier pass would keep the new ones away from the large ones. */
async function timeWrite(dir: string, small: object, largeValues: number): Promise<number> {
  const cluster = await startCluster(dir);
  const leader = await cluster.leader();
  // The same number of writes warms both kinds of cluster up.
  for (let i = 0; i < LARGE_VALUES; i += 1)
    await put(leader, `data/large/${i}`, 'x'.repeat(i < largeValues ? LARGE_BYTES : 1));
  const started = performance.now();
  await put(leader, 'data/small', small);
  const ms = performance.now() - started;
  await cluster.stop();
  return ms;
}
