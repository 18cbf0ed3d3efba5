import { type ChildProcess, execFile } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { MetadManageClient } from '@metad/metad-api/client';
import { reservePorts } from '../../harness/ports.ts';
import { METADCTL } from '../../harness/script-process.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { median } from '../cells.mjs';
import { startNode, statusOf, untilReady } from '../cluster.mjs';
import { end } from '../processes.mjs';
import { digits, printRatios, printTable } from '../report.mjs';

const SIZES = [1000, 100_000] as const;
const HOSTS_PER_WRITE = 500;
const MAX_OUTPUT_BYTES = 256 * 1024 * 1024;
/** Quick requests are repeated this often in each pass. */
const REPEATS = 20;

export interface Fleet {
  readonly hosts: number;
  readonly endpoint: string;
  readonly pid: number;
  readonly metadata: number;
  readonly cluster: number;
  readonly client: MetadManageClient;
  readonly stop: () => Promise<void>;
}

interface Task {
  readonly name: string;
  readonly run: (fleet: Fleet) => Promise<unknown>;
  readonly repeats?: number;
  /** Whether its time must not depend on the size of the fleet. */
  readonly isFlat?: true;
}

export const nameOf = (host: number): string => `host-${String(host).padStart(6, '0')}`;
export const addressOf = (host: number): string => `10.${host >> 16}.${(host >> 8) & 255}.${host & 255}`;

/** Measures the commands of an operator on two single nodes, one with a hundred times the hosts of the other. */
export async function measureOperator(options: {
  readonly dir: string;
  readonly passes: number;
  readonly scale: number;
}): Promise<void> {
  const { dir, passes, scale } = options;
  mkdirSync(dir, { recursive: true });
  const fleets: Fleet[] = [];
  for (const size of SIZES) fleets.push(await startFleet(join(dir, String(size)), Math.ceil(size * scale)));
  console.log(
    'Each host has an address, two keys, two rules and 12 values. A command includes the start of metadctl.\n',
  );
  const rows: { readonly task: Task; readonly times: number[]; readonly growth: number }[] = [];
  for (const task of tasksFor(Math.ceil(SIZES[0] * scale))) {
    const times = await measure(task, fleets, passes);
    rows.push({ task, times, growth: (times[1] ?? 0) / (times[0] ?? 0) });
  }
  printTable(
    ["an operator's commands: ms", ...fleets.map(({ hosts }) => `${hosts} hosts`), 'ratio'],
    rows.map(({ task, times, growth }) => [
      task.name,
      ...times.map((ms) => digits(ms, 1)),
      digits(growth, 2),
    ]),
  );
  for (const fleet of fleets.slice(-1)) await measureGuest(fleet);
  for (const fleet of fleets) await fleet.stop();
  printRatios(
    rows
      .filter(({ task }) => task.isFlat)
      .map(({ task, growth }) => ({
        name: `${task.name}: large fleet / small`,
        ratio: growth,
      })),
  );
}

/** The first page has `pageSize` hosts in both fleets. */
function tasksFor(pageSize: number): Task[] {
  const command = (line: (hosts: number) => string) => (fleet: Fleet) => metadctl(line(fleet.hosts), fleet);
  return [
    { name: 'metadctl --version', run: command(() => '--version'), repeats: 3 },
    { name: 'host show NAME', run: command((n) => `host show ${nameOf(n - 1)}`), repeats: 3, isFlat: true },
    {
      name: 'host show ADDRESS',
      run: command((n) => `host show ${addressOf(n - 1)}`),
      repeats: 3,
      isFlat: true,
    },
    {
      name: 'host show, its request alone',
      run: ({ client, hosts }) => client.hosts.page({ prefix: nameOf(hosts - 1), pageSize: 1 }),
      repeats: REPEATS,
      isFlat: true,
    },
    {
      name: 'host list, first page',
      run: command(() => `host list --limit ${pageSize}`),
      repeats: 3,
      isFlat: true,
    },
    {
      name: 'host list, first request alone',
      run: ({ client }) => client.hosts.page({ pageSize }),
      repeats: REPEATS,
      isFlat: true,
    },
    { name: 'host list, all', run: command(() => 'host list') },
    { name: 'list /', run: command(() => 'list /'), repeats: 3 },
    { name: 'list /nodes', run: command(() => 'list /nodes') },
    { name: 'find, one value', run: command((n) => `find value-7.of.${nameOf(n - 1)}`) },
  ];
}

export function metadctl(line: string, { endpoint }: Fleet): Promise<unknown> {
  const env = { METADCTL_CONFIG: '/dev/null', METADCTL_ENDPOINTS: endpoint };
  return promisify(execFile)(process.execPath, [METADCTL, ...line.split(' ')], {
    env,
    maxBuffer: MAX_OUTPUT_BYTES,
  });
}

export async function timeOf(run: () => Promise<unknown>): Promise<number> {
  const started = performance.now();
  await run();
  return performance.now() - started;
}

/** Returns the median for each fleet. The fleets take turns, so that other load slows both. */
async function measure(
  { run, repeats = 1 }: Task,
  fleets: readonly Fleet[],
  passes: number,
): Promise<number[]> {
  const times = fleets.map((): number[] => []);
  for (let round = 0; round < passes * repeats; round += 1)
    for (const [at, fleet] of fleets.entries()) times[at]?.push(await timeOf(() => run(fleet)));
  return times.map((all) => median(all));
}

/** One guest reads without a pause: first during searches, and then as long again without them. */
async function measureGuest(fleet: Fleet): Promise<void> {
  const read = async (): Promise<void> => {
    const status = await statusOf(`http://127.0.0.1:${fleet.metadata}/self`, {
      'X-Forwarded-For': addressOf(0),
    });
    if (status !== 200) throw new Error(`the guest got the status ${status}`);
  };
  const latencies = async (isOver: () => boolean): Promise<string[]> => {
    const times: number[] = [];
    do times.push(await timeOf(read));
    while (!isOver());
    times.sort((a, b) => a - b);
    return [0.5, 0.99, 1].map((share) => digits(times[Math.ceil(share * times.length) - 1], 2));
  };
  await read();
  let searchMs: number | null = null;
  const [during, took] = await Promise.all([
    latencies(() => searchMs !== null),
    timeOf(() => metadctl(`find value-7.of.${nameOf(0)}`, fleet)).then((ms) => {
      searchMs = ms;
      return ms;
    }),
  ]);
  const until = performance.now() + took;
  const alone = await latencies(() => performance.now() > until);
  printTable(
    [`a guest's GET /self, ${fleet.hosts} hosts: ms`, 'p50', 'p99', 'max'],
    [
      ['alone', ...alone],
      ['during find', ...during],
    ],
  );
}

/** `script` starts the node of the previous release. */
export async function startFleet(dir: string, hosts: number, script?: string): Promise<Fleet> {
  const [metadata = 0, manage, cluster = 0] = await reservePorts(3);
  const node = {
    id: 1,
    metadata,
    manage,
    cluster,
    dir,
    child: null as ChildProcess | null,
    options: { script },
  };
  startNode(node, ['--initial_cluster', `1=127.0.0.1:${cluster}`]);
  await untilReady(node);
  const endpoint = `http://127.0.0.1:${manage}`;
  // The feature level of hosts comes a moment after the first leader.
  await waitUntil(async () => (await statusOf(`${endpoint}/v1/hosts`)) === 200, 'the feature level');
  const client = new MetadManageClient({ endpoints: [endpoint] });
  for (let first = 0; first < hosts; first += HOSTS_PER_WRITE) {
    const length = Math.min(HOSTS_PER_WRITE, hosts - first);
    await client.batch({ do: Array.from({ length }, (_, at) => registrationOf(first + at)) });
  }
  const stop = (): Promise<void> => {
    client.close();
    return end(node.child, 'SIGTERM');
  };
  return { hosts, endpoint, metadata, cluster, pid: node.child?.pid ?? 0, client, stop };
}

function registrationOf(host: number) {
  const name = nameOf(host);
  const mapping = { node: `/nodes/${name}`, cluster: '/clusters/shop' };
  const rules = Object.values(mapping).map((path) => ({ path, mode: 1 }));
  const data = Object.fromEntries(
    Array.from({ length: 12 }, (_, i) => [`key-${i}`, `value-${i}.of.${name}`]),
  );
  return { put: `/v1/hosts/${name}`, value: { addresses: [addressOf(host)], mapping, rules, data } };
}
