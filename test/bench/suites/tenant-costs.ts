import { join } from 'node:path';
import { type Block, batchesOf, hostOf, nameOf, send } from '../../../examples/learner-capacity/fleet.ts';
import type { SuiteOptions } from '../fleet/comparison.ts';
import { FleetNode, SELF_AS_JSON, urlOf } from '../fleet/servers.ts';
import { end } from '../processes.mjs';
import { digits, printTable } from '../report.mjs';
import { cpuOf, readCached, readOnce } from './read-costs.ts';

const HOSTS = 100_000;
const TENANTS = 1000;
const WRITERS = 32;

/** The hosts of the first node have tenants, and those of the second node have none. */
const DESCRIPTIONS = [(n: number) => ({ ...hostOf(n), tenant: `tenant-${n % TENANTS}` }), hostOf] as const;

/** Sends the same requests to a node with tenants and to a node without any, at the same moment. */
export async function measureTenantCosts({ dir, scale }: SuiteOptions): Promise<void> {
  // A consistency check would begin at another time on each node.
  const flags = ['--compare_interval', '0'];
  const nodes = [await FleetNode.start(dir, 1, flags), await FleetNode.start(join(dir, 'plain'), 1, flags)];
  const tenth = Math.ceil((HOSTS * scale) / 10);
  const tenths = (from: number, count: number): Block => ({ from: from * tenth, count: count * tenth });
  const inBatches = async (hosts: Block): Promise<void> => {
    for (const numbers of batchesOf(hosts)) {
      const batch = { from: numbers[0] ?? 0, count: numbers.length };
      await Promise.all(nodes.map((node, i) => node.register(batch, DESCRIPTIONS[i])));
    }
  };
  const singly = async ({ from, count }: Block): Promise<void> => {
    let next = from;
    const write = async (): Promise<void> => {
      for (let n = next++; n < from + count; n = next++) {
        const path = `/v1/hosts/${nameOf(n)}`;
        await Promise.all(
          nodes.map(({ manage }, i) => send('PUT', urlOf(manage) + path, DESCRIPTIONS[i]?.(n))),
        );
      }
    };
    await Promise.all(Array.from({ length: WRITERS }, write));
  };
  const rows: string[][] = [];
  const addRow = (name: string, [own = 0, plain = 0]: number[]) =>
    rows.push([name, digits(own, 1), digits(plain, 1), digits(own / plain, 2)]);

  // Each measurement follows the same work with other hosts, as a warm-up.
  await inBatches(tenths(0, 6));
  addRow('registration in a batch', await cpuOf(nodes, 2 * tenth, () => inBatches(tenths(6, 2))));
  await singly(tenths(8, 1));
  addRow('registration', await cpuOf(nodes, tenth, () => singly(tenths(9, 1))));
  await readOnce(nodes, tenths(0, 2), SELF_AS_JSON);
  addRow('first read', await readOnce(nodes, tenths(2, 4), SELF_AS_JSON));
  addRow('cached read', await readCached(nodes, tenths(6, 1)));
  printTable(['CPU µs per host', `${TENANTS} tenants`, 'no tenants', 'ratio'], rows);
  for (const { child } of nodes) await end(child, 'SIGKILL');
}
