import { join } from 'node:path';
import { until } from '../cells.mjs';
import {
  ask,
  compare,
  printRows,
  type Row,
  repeated,
  type SuiteOptions,
  warmUp,
} from '../fleet/comparison.ts';
import { FleetNode, SELF_AS_JSON, type Server, startOriginal } from '../fleet/servers.ts';
import { end, startBare } from '../processes.mjs';
import type { FloorJob } from '../programs/floor.ts';
import { digits, printTable } from '../report.mjs';

const HOSTS = 100_000;

/** Measures the first read of each host, as in a boot. Compares it with a floor, and with the original Metad if that is on the PATH. */
export async function measureFirstReads({ dir, seconds, passes, scale }: SuiteOptions): Promise<void> {
  const node = await FleetNode.start(dir);
  const original = await startOriginal();
  const size = Math.ceil((HOSTS * scale) / (passes + 1));
  const hosts = { from: 0, count: size * (passes + 1) };
  const job: FloorJob = { file: join(dir, 'floor.db'), hosts: hosts.count };
  const floor: Server = { name: 'the floor', ...(await startBare('floor.ts', job)) };
  const servers = [node, floor, ...(original === null ? [] : [original])] as const;
  for (const server of servers) await server.register?.(hosts);
  await warmUp(servers, { hosts, question: SELF_AS_JSON, seconds });
  const rows: Row[] = [];
  for (const connection of ['kept', 'new'] as const) {
    await node.restart();
    // A node checks all its rows soon after each start. That is not a cost of the reads.
    await until(() => node.metric('metad_comparison_timestamp_seconds'), {
      everyMs: 500,
      what: 'a consistency check',
    });
    const question = { ...SELF_AS_JSON, connection };
    const part = (pass: number) => ({ hosts: { from: pass * size, count: size }, question, seconds: null });
    for (const server of servers) await ask(server, part(passes));
    rows.push(...(await compare(`${connection} connections`, servers, repeated(passes, part))));
  }
  printRows(`first GET /self of ${hosts.count} hosts`, rows);
  const floors = rows.filter(({ server }) => server === floor.name);
  printTable(
    ["CPU of a first read / the floor's", 'server', 'ratio'],
    floors.flatMap(({ work, ratio }) =>
      rows
        .filter((row) => row.work === work && row.server !== floor.name)
        .map((row) => [work, row.server, digits(ratio / row.ratio, 2)]),
    ),
  );
  for (const { child } of servers) await end(child, 'SIGKILL');
}
