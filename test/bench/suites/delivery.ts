import { execFile } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { isDeepStrictEqual, promisify } from 'node:util';
import { addressOf, nameOf, SHARED_PATH } from '../../../examples/learner-capacity/fleet.ts';
import { until } from '../cells.mjs';
import { METAD, untilReady } from '../cluster.mjs';
import { ask, type SuiteOptions } from '../fleet/comparison.ts';
import { Followers } from '../fleet/followers.ts';
import { FleetNode, SELF_AS_JSON, urlOf } from '../fleet/servers.ts';
import { InvitedCluster, type Member, metricOf } from '../learners/invited-cluster.ts';
import { end, start } from '../processes.mjs';
import { digits, printRatios, printTable } from '../report.mjs';

const HOSTS = 100_000;
const WAITING_HOSTS = 10_000;
const MIN_HOSTS = 10;
/** The difference is small, so it needs more time than other measurements. */
const READ_FACTOR = 4;

const METADCTL = METAD.replace(/metad\.js$/, 'metadctl.js');
const MAIN = fileURLToPath(new URL('../../../packages/cluster-api/src/main.ts', import.meta.url));
const SWITCH = fileURLToPath(new URL('../programs/switch-request-log.ts', import.meta.url));

const median = (values: readonly number[]): number =>
  values.toSorted((a, b) => a - b)[values.length >> 1] ?? 0;

/** Measures what the request log costs, and how long `readers` and `rollout` take. */
export async function measureDelivery(options: SuiteOptions): Promise<void> {
  const count = Math.max(MIN_HOSTS, Math.ceil(HOSTS * options.scale));
  const node = await FleetNode.start(options.dir);
  await node.register({ from: 0, count });
  await node.restart();
  await measureReaders(node, count, options);
  await end(node.child, 'SIGTERM');
  const ratio = await measureReads(node, count, options);
  await measureRollout({ ...options, dir: join(options.dir, 'cluster') });
  printRatios([{ name: 'cached reads / the same without the log', ratio }]);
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

async function measureReaders(node: FleetNode, count: number, { passes }: SuiteOptions): Promise<void> {
  const host = count >> 1;
  const expected = { lines: [addressOf(host)], passes };
  const ms = await timeCommand(node, ['readers', `/nodes/${nameOf(host)}/key`], expected);
  printTable([`readers of a path, ${count} hosts`, 'ms'], [['that one host sees', digits(ms, 0)]]);
}

/** Two processes differ by more than the log costs. So one node, run from its sources, switches the log on and off. */
async function measureReads(
  node: FleetNode,
  count: number,
  { seconds, passes }: SuiteOptions,
): Promise<number> {
  const ports = { listen: node.metadata, listen_manage: node.manage, listen_cluster: node.cluster };
  node.child = start(process.execPath, [
    ...['--import', SWITCH, MAIN, '--data_dir', node.dir, '--xff', '--log_level', 'warn'],
    ...Object.entries(ports).flatMap(([flag, port]) => [`--${flag}`, `127.0.0.1:${port}`]),
  ]);
  await untilReady(node);
  const work = { hosts: { from: 0, count }, question: SELF_AS_JSON };
  // The first round fills the cache.
  for (let round = 0; round < 2; round += 1) await ask(node, { ...work, seconds: null });
  await ask(node, { ...work, seconds });
  const file = join(node.dir, 'turns');
  const rates: (readonly [on: number, off: number])[] = [];
  for (let pass = 0; pass < passes; pass += 1) {
    writeFileSync(file, '');
    const { firstFailure } = await ask(node, { ...work, seconds: Math.max(READ_FACTOR * seconds, 1) });
    if (firstFailure !== null) throw new Error(`a read has failed: ${firstFailure}`);
    const turns = readFileSync(file, 'utf8')
      .split('\n')
      .map((line) => line.split(' ').map(Number));
    const sum = (mode: number, column: number) =>
      turns.reduce((total, turn) => total + (turn[0] === mode ? (turn[column] ?? 0) : 0), 0);
    rates.push([(1e6 * sum(1, 1)) / sum(1, 2), (1e6 * sum(0, 1)) / sum(0, 2)]);
  }
  await end(node.child, 'SIGKILL');
  printTable(
    [`cached reads of ${count} hosts, per CPU-second`, 'with the log', 'without', 'ratio'],
    rates.map(([on, off], pass) => [`pass ${pass + 1}`, digits(on, 0), digits(off, 0), digits(on / off, 3)]),
  );
  return median(rates.map(([on, off]) => on / off));
}

/** Measures twice: with each host on its first node, and after all have changed nodes. */
async function measureRollout({ dir, passes, scale }: SuiteOptions): Promise<void> {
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
}
