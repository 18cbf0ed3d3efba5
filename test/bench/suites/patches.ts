import { join } from 'node:path';
import { MetadClient } from '@metad/metad-api/client';
import { type Case, measureCase } from '../app-cluster/measurements.ts';
import { startAppServer } from '../app-cluster/servers.ts';
import { addressOf, changeWrite, setUpWrites } from '../app-cluster/workload.ts';
import type { SuiteOptions } from '../fleet/comparison.ts';
import { urlOf } from '../fleet/servers.ts';
import { end } from '../processes.mjs';
import { digits, printTable } from '../report.mjs';
import { selected } from '../slow/cases.ts';

const CASES: Readonly<Record<string, (Case & { readonly count: number }) | null>> = {
  'own-small': { change: 'own', count: 1000 },
  'own-large': { change: 'own', count: 10_000 },
  shared: { change: 'many', count: 1000 },
  'shared-large': { change: 'many', count: 10_000 },
  'shared-private': { change: 'many', rules: 'private', count: 1000 },
  client: null,
};
/** Their entries have 20,000 values. */
const CLIENT_MEMBERS = 1334;
const CLIENT_ROUNDS = 100;

/** Compares the CPU time of patches with that of whole documents. */
export async function measurePatches(options: SuiteOptions): Promise<void> {
  const scaled = (count: number): number => Math.max(Math.ceil(count * options.scale), 5);
  const rows: string[][] = [];
  for (const [title, workload] of selected(CASES, options.only)) {
    const count = scaled(workload?.count ?? CLIENT_MEMBERS);
    const times: number[] = [];
    for (const usesPatches of [false, true]) {
      const dir = join(options.dir, `${title}-${usesPatches}`);
      if (workload === null) {
        times.push(await measureClient(dir, count, usesPatches));
        continue;
      }
      const run = { ...options, dir, count, workload: { ...workload, usesPatches } };
      const { cpuMs, firstFailure } = await measureCase({ ...run, name: 'metad' });
      if (firstFailure !== null) console.log(`first failure of ${title}: ${firstFailure}\n`);
      times.push(cpuMs);
    }
    const [whole = 0, patch = 0] = times;
    rows.push([title, String(count), digits(whole, 1), digits(patch, 1), digits(patch / whole, 2)]);
  }
  printTable(['CPU ms for one write', 'members', 'whole documents', 'patches', 'ratio'], rows);
}

/** Returns the CPU time that the client library needs for one changed value. */
async function measureClient(dir: string, count: number, usesPatches: boolean): Promise<number> {
  const server = await startAppServer('metad', dir, setUpWrites({}, count));
  const headers = { 'X-Forwarded-For': addressOf(0) };
  const client = new MetadClient({ endpoints: [urlOf(server.port)], headers });
  const watch = client.watch('/self');
  const times: number[] = [];
  for (let change = 1; change <= 2 * CLIENT_ROUNDS; change += 1) {
    await server.write(changeWrite({}, count, change));
    const before = process.threadCpuUsage();
    await (usesPatches ? watch.next() : client.get('/self'));
    const { user, system } = process.threadCpuUsage(before);
    times.push((user + system) / 1000);
  }
  client.close();
  await end(server.child, 'SIGKILL');
  return times.slice(CLIENT_ROUNDS).reduce((sum, one) => sum + one) / CLIENT_ROUNDS;
}
