import { execFile } from 'node:child_process';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { isDeepStrictEqual, promisify } from 'node:util';
import { addressOf, nameOf, SHARED_PATH } from '../../../examples/learner-capacity/fleet.ts';
import { reservePorts } from '../../harness/ports.ts';
import { until } from '../cells.mjs';
import { METAD, untilReady } from '../cluster.mjs';
import { ask, type SuiteOptions } from '../fleet/comparison.ts';
import { Followers } from '../fleet/followers.ts';
import { FleetNode, residentMib, SELF_AS_JSON, type Server, urlOf } from '../fleet/servers.ts';
import { InvitedCluster, type Member, metricOf } from '../learners/invited-cluster.ts';
import { end, start } from '../processes.mjs';
import { digits, printGoals, printTable } from '../report.mjs';

const HOSTS = 100_000;
const WAITING_HOSTS = 10_000;
const MIN_HOSTS = 10;
/** The difference is small, so it needs more passes than other measurements. */
const READ_PASSES_FACTOR = 3;

const METADCTL = METAD.replace(/metad\.js$/, 'metadctl.js');
const MAIN = fileURLToPath(new URL('../../../packages/cluster-api/src/main.ts', import.meta.url));
const WITHOUT_LOG = fileURLToPath(new URL('../programs/without-request-log.ts', import.meta.url));

const median = (values: readonly number[]): number =>
  values.toSorted((a, b) => a - b)[values.length >> 1] ?? 0;

/** Measures what the request log costs, and how long `readers` and `rollout` take. */
export async function measureDelivery(options: SuiteOptions): Promise<void> {
  const count = Math.max(MIN_HOSTS, Math.ceil(HOSTS * options.scale));
  const node = await FleetNode.start(options.dir);
  await node.register({ from: 0, count });
  await node.restart();
  const readersMs = await measureReaders(node, count, options);
  await end(node.child, 'SIGTERM');
  const ratio = await measureReads(node.dir, count, options);
  const rolloutMs = await measureRollout({ ...options, dir: join(options.dir, 'cluster') });
  printGoals([
    { goal: 'cached reads / the same without the log', measured: ratio, atLeast: 0.95 },
    { goal: 'readers of a path that one host sees', measured: readersMs / 1000, unit: ' s', atMost: 1 },
    { goal: 'rollout names three stuck hosts', measured: rolloutMs / 1000, unit: ' s', atMost: 2 },
  ]);
}

/** The median time of the whole command, with its start. Throws unless it prints exactly these lines. */
async function timeCommand(
  { manage }: Pick<Member, 'manage'>,
  args: readonly string[],
  { lines, passes }: { readonly lines: readonly string[]; readonly passes: number },
): Promise<number> {
  const times: number[] = [];
  for (let pass = 0; pass < passes; pass += 1) {
    const startedAt = performance.now();
    const line = [METADCTL, ...args, '-o', 'value', '--endpoints', urlOf(manage)];
    const { stdout, stderr } = await promisify(execFile)(process.execPath, line);
    times.push(performance.now() - startedAt);
    if (stderr !== '' || !isDeepStrictEqual(stdout.trim().split('\n').sort(), lines.toSorted()))
      throw new Error(`metadctl ${args.join(' ')} printed:\n${stdout.slice(0, 1000)}${stderr}`);
  }
  return median(times);
}

async function measureReaders(node: FleetNode, count: number, { passes }: SuiteOptions): Promise<number> {
  const host = count >> 1;
  const expected = { lines: [addressOf(host)], passes };
  const ms = await timeCommand(node, ['readers', `/nodes/${nameOf(host)}/key`], expected);
  printTable([`readers of a path, ${count} hosts`, 'ms'], [['that one host sees', digits(ms, 0)]]);
  return ms;
}

/** Both nodes run from the sources, on copies of one data directory. They are under load together, so noise hits both. */
async function measureReads(
  dataDir: string,
  count: number,
  { seconds, passes }: SuiteOptions,
): Promise<number> {
  const servers = [
    await startCopy(dataDir, 'with', []),
    await startCopy(dataDir, 'without', ['--import', WITHOUT_LOG]),
  ];
  const work = { hosts: { from: 0, count }, question: SELF_AS_JSON };
  const askBoth = (limit: number | null) =>
    Promise.all(servers.map((one) => ask(one, { ...work, seconds: limit })));
  await askBoth(null);
  await askBoth(seconds);
  for (const { name, manage } of servers) {
    const { requests } = JSON.parse(await (await fetch(`${urlOf(manage)}/v1/requests?limit=1`)).text());
    if (requests.length !== Number(name === 'with'))
      throw new Error(`the node ${name} the log has the wrong one`);
  }
  const rates: number[][] = [];
  for (let pass = 0; pass < READ_PASSES_FACTOR * passes; pass += 1) {
    const results = await askBoth(seconds);
    const failure = results.find(({ failed }) => failed > 0);
    if (failure) throw new Error(`a read has failed: ${failure.firstFailure}`);
    rates.push(results.map(({ perCpuSecond }) => perCpuSecond));
  }
  const ratios = rates.map(([own = 0, base = 1]) => own / base);
  printTable(
    [`cached reads of ${count} hosts`, 'per CPU-second', 'resident MiB'],
    servers.map((server, i) => [
      `${server.name} the request log`,
      digits(median(rates.map((pair) => pair[i] ?? 0)), 0),
      digits(residentMib(server).now, 0),
    ]),
  );
  console.log(`ratios of the passes: ${ratios.map((one) => digits(one, 3)).join(' ')}\n`);
  for (const { child } of servers) await end(child, 'SIGKILL');
  return median(ratios);
}

async function startCopy(
  dataDir: string,
  name: string,
  nodeFlags: readonly string[],
): Promise<Server & Member> {
  const copy = `${dataDir}-${name}`;
  cpSync(dataDir, copy, { recursive: true });
  const [port = 0, manage = 0, cluster = 0] = await reservePorts(3);
  const ports = Object.entries({ listen: port, listen_manage: manage, listen_cluster: cluster });
  const child = start(process.execPath, [
    ...[...nodeFlags, MAIN, '--data_dir', copy, '--xff', '--log_level', 'warn'],
    ...ports.flatMap(([flag, number]) => [`--${flag}`, `127.0.0.1:${number}`]),
  ]);
  await untilReady({ id: 1, manage, child });
  return { name, port, metadata: port, manage, child };
}

/** Returns the longer of two times: with each host on its first node, and after all have changed nodes. */
async function measureRollout({ dir, passes, scale }: SuiteOptions): Promise<number> {
  const count = Math.max(MIN_HOSTS, Math.ceil(WAITING_HOSTS * scale));
  const cluster = await InvitedCluster.start(dir, count);
  await cluster.join(1);
  const members = [...cluster.voters, ...cluster.learners];
  const leader = await cluster.leader();
  const followers = new Followers(
    count,
    members.map(({ metadata }) => metadata),
  );
  const untilWaiting = (hosts: number) =>
    until(
      async () =>
        (await Promise.all(members.map((one) => metricOf(one, 'metad_waiters')))).reduce((a, b) => a + b) ===
        hosts,
      { what: `${hosts} waiting hosts`, limitMs: 120_000, everyMs: 200 },
    );
  let changes = 0;
  const change = async (): Promise<number> => {
    const body = JSON.stringify(`change ${++changes}`);
    const response = await fetch(`${urlOf(leader.manage)}/v1/data${SHARED_PATH}/setting-0`, {
      method: 'PUT',
      body,
    });
    const version = Number(response.headers.get('x-metad-version'));
    const isEverywhere = () =>
      followers.versions.every((seen, host) => seen >= version || followers.stuck.has(host));
    await until(isEverywhere, { what: 'a delivered change', limitMs: 120_000 });
    await untilWaiting(count - followers.stuck.size);
    return version;
  };
  await followers.move();
  await untilWaiting(count);
  const stuck = [1, count >> 1, count - 1];
  for (const host of stuck) followers.stuck.add(host);
  await change();
  const rows: [string, number][] = [];
  for (const [i, name] of ['on their first node', 'after all have changed nodes'].entries()) {
    if (i > 0) await followers.move();
    const args = ['rollout', String(await change())];
    rows.push([
      name,
      await timeCommand(cluster.voters[i] ?? leader, args, { lines: stuck.map(nameOf), passes }),
    ]);
  }
  followers.stop();
  await cluster.stop();
  printTable(
    [`rollout with ${count} waiting hosts`, 'ms'],
    rows.map(([name, ms]) => [name, digits(ms, 0)]),
  );
  return Math.max(...rows.map(([, ms]) => ms));
}
