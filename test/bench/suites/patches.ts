import { join } from 'node:path';
import { MetadClient } from '@metad/metad-api/client';
import { type Case, measureRuns, type Run } from '../app-cluster/measurements.ts';
import { startAppServer } from '../app-cluster/servers.ts';
import { addressOf, changeWrite, setUpWrites } from '../app-cluster/workload.ts';
import { median } from '../cells.mjs';
import type { SuiteOptions } from '../fleet/comparison.ts';
import { urlOf } from '../fleet/servers.ts';
import { end } from '../processes.mjs';
import { digits, printTable } from '../report.mjs';
import { selected } from '../slow/cases.ts';

const CASES: Readonly<Record<string, (Case & { readonly count: number }) | null>> = {
  'own-small': { change: 'own', count: 1000 },
  // With 10,000, the two nodes could not take turns.
  'own-large': { change: 'own', count: 9900 },
  shared: { change: 'many', count: 1000 },
  'shared-large': { change: 'many', count: 10_000 },
  'shared-private': { change: 'many', rules: 'private', count: 1000 },
  client: null,
};
/** Their entries have 20,000 values. */
const CLIENT_MEMBERS = 1334;
const CLIENT_TURNS = 10;
const CHANGES_PER_TURN = 20;

/** Compares the CPU time of patches with that of whole documents. */
export async function measurePatches(options: SuiteOptions): Promise<void> {
  const scaled = (count: number): number => Math.max(Math.ceil(count * options.scale), 5);
  const rows: string[][] = [];
  for (const [title, workload] of selected(CASES, options.only)) {
    const count = scaled(workload?.count ?? CLIENT_MEMBERS);
    const run = { ...options, dir: join(options.dir, title), count };
    const [whole = 0, patch = 0] = await (workload === null
      ? measureClient(run)
      : measureNodes(title, workload, run));
    rows.push([title, String(count), digits(whole, 1), digits(patch, 1), digits(patch / whole, 2)]);
  }
  printTable(['CPU ms for one write', 'members', 'whole documents', 'patches', 'ratio'], rows);
}

type Sized = SuiteOptions & { readonly count: number };

/** Returns the CPU time that a node needs for one write: with whole documents, and with patches. */
async function measureNodes(title: string, workload: Case, run: Sized): Promise<number[]> {
  const runs = [false, true].map(
    (usesPatches): Run => ({
      ...run,
      name: 'metad',
      dir: `${run.dir}-${usesPatches}`,
      workload: { ...workload, usesPatches },
    }),
  );
  const results = await measureRuns(runs);
  for (const { firstFailure } of results)
    if (firstFailure !== null) console.log(`first failure of ${title}: ${firstFailure}\n`);
  return results.map(({ cpuMs }) => cpuMs);
}

/** Like `measureNodes`, for the client library. The first half of the turns is the warm-up. */
async function measureClient({ dir, count }: Sized): Promise<number[]> {
  const server = await startAppServer('metad', dir, setUpWrites({}, count));
  const headers = { 'X-Forwarded-For': addressOf(0) };
  const client = new MetadClient({ endpoints: [urlOf(server.port)], headers });
  const watch = client.watch('/self');
  const readers = [() => client.get('/self'), () => watch.next()].map((read) => ({
    read,
    times: [] as number[],
  }));
  let change = 0;
  for (let turn = 0; turn < CLIENT_TURNS; turn += 1)
    for (const { read, times } of readers) {
      const costs: number[] = [];
      while (costs.length < CHANGES_PER_TURN) {
        change += 1;
        await server.write(changeWrite({}, count, change));
        const before = process.threadCpuUsage();
        await read();
        const { user, system } = process.threadCpuUsage(before);
        costs.push((user + system) / 1000);
      }
      times.push(costs.reduce((sum, one) => sum + one) / CHANGES_PER_TURN);
    }
  client.close();
  await end(server.child, 'SIGKILL');
  return readers.map(({ times }) => median(times.slice(CLIENT_TURNS / 2)));
}
