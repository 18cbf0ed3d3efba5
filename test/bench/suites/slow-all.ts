import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { metricsOf } from '../cluster.mjs';
import { metad } from '../failover/products.ts';
import type { SuiteOptions } from '../fleet/comparison.ts';
import { end, runJob, start } from '../processes.mjs';
import { digits, printTable } from '../report.mjs';
import { selected } from '../slow/cases.ts';
import { startSlowCluster } from '../slow/slow-cluster.ts';

const SECONDS = 600;
const CASES = {
  'busy-machine': { fault: {}, loopsPerCore: 4, connections: 64 },
  'all-disks-200ms': { fault: { syncMs: 200 }, loopsPerCore: 0, connections: 6 },
};
const WRITE = { method: 'PUT', path: '/v1/data/bench/{c}/k', body: `"{n} ${'x'.repeat(100)}"` };

/** Counts the leadership transfers while all nodes are equally slow. There must be none. */
export async function measureAllSlow({ dir, scale, only }: SuiteOptions): Promise<void> {
  const seconds = SECONDS * scale;
  const rows: string[][] = [];
  for (const [name, { fault, loopsPerCore, connections }] of selected(CASES, only)) {
    await using cluster = await startSlowCluster(metad, join(dir, name), fault);
    cluster.slowDown(...cluster.nodes);
    const loops = Array.from({ length: loopsPerCore * availableParallelism() }, () =>
      start('sh', ['-c', 'while :; do :; done']),
    );
    const ports = cluster.nodes.map(({ writePort }) => ({ port: writePort }));
    const { perSecond, p50Ms, failed } = await runJob('load.mjs', {
      ports,
      connections,
      seconds,
      warmUpSeconds: 0,
      request: WRITE,
    });
    await Promise.all(loops.map((child) => end(child, 'SIGKILL')));
    let transfers = 0;
    for (const { port } of ports)
      transfers += Number(
        /^metad_slow_leader_transfers_total (\d+)/m.exec(await metricsOf({ manage: port }))?.[1],
      );
    rows.push([
      name,
      ...[perSecond, p50Ms, failed, transfers, await cluster.newTerms()].map((value) => digits(value, 0)),
    ]);
  }
  printTable(
    [`equally slow for ${digits(seconds, 0)} s`, 'writes/s', 'p50 ms', 'failed', 'transfers', 'new terms'],
    rows,
  );
}
