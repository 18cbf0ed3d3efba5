import { ask, compare, printRows, type Row, repeated, type SuiteOptions } from '../fleet/comparison.ts';
import { FleetNode, residentMib, SELF_AS_JSON } from '../fleet/servers.ts';
import { whileWaiting } from '../fleet/storm.ts';
import { end } from '../processes.mjs';
import { digits, printTable } from '../report.mjs';

const SIZES = [1000, 10_000, 100_000, 1_000_000];
const MAX_WAITING_HOSTS = 10_000;
/** More than the cache holds. */
const MAX_READING_HOSTS = 200_000;

/** Measures the resident memory of one node as its fleet grows. */
export async function measureMemory({ dir, seconds, passes, scale }: SuiteOptions): Promise<void> {
  const node = await FleetNode.start(dir, 1, ['--max_state_size', '0']);
  const [lines, rows]: [string[][], Row[]] = [[], []];
  const empty = residentMib(node).now;
  let count = 0;
  for (const size of SIZES) {
    const added = { from: count, count: Math.ceil(size * scale) - count };
    count += added.count;
    await node.register(added);
    const importing = residentMib(node).peak;
    await node.restart();
    const work = { hosts: { from: 0, count }, question: SELF_AS_JSON, seconds };
    await ask(node, {
      ...work,
      hosts: { from: 0, count: Math.min(count, MAX_READING_HOSTS) },
      seconds: null,
    });
    const same = repeated(passes, () => work);
    rows.push(...(await compare(`${count} hosts`, [node], same)));
    const reading = residentMib(node).peak;
    const waits = {
      port: node.port,
      count: Math.min(count, MAX_WAITING_HOSTS),
      held: () => node.metric('metad_waiters'),
    };
    const waiting = await whileWaiting(waits, async () => residentMib(node).peak);
    const state = (await node.metric('metad_state_bytes')) / 1024 ** 2;
    lines.push([count, state, importing, reading, waiting].map((figure) => digits(figure, 0)));
    await node.restart();
  }
  await end(node.child, 'SIGTERM');
  console.log(
    `An empty node has ${digits(empty, 0)} MiB. The node restarts before each import and after it.\n`,
  );
  printTable(['hosts', 'state, MiB', 'peak RSS: import', 'reads', 'and long polls'], lines);
  printRows('GET /self, JSON', rows);
}
