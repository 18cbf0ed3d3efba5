import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { addressOf, SHARED_PATH, send } from '../../../examples/learner-capacity/fleet.ts';
import { median, until } from '../cells.mjs';
import type { SuiteOptions } from '../fleet/comparison.ts';
import { residentMib, urlOf } from '../fleet/servers.ts';
import {
  InvitedCluster,
  LEARNER_FLAGS,
  LEARNER_NICENESS,
  type Member,
  metricOf,
} from '../learners/invited-cluster.ts';
import { type Writes, whileWriting } from '../learners/steady-writes.ts';
import { cpuSeconds } from '../processes.mjs';
import { digits, printTable } from '../report.mjs';

const LEARNERS = [0, 10, 50, 100];
const HOSTS = 10_000;
const WRITES_PER_SECOND = 10;
/** Every learner applies every write. At a higher rate, a hundred on a small machine would never catch up. */
const JOIN_WRITES_PER_SECOND = 1;
const SAMPLES_PER_PASS = 7;
/** Before each sample, so that it does not measure the work that its preparation has left. */
const PAUSE_MS = 200;

/** The cells of one table, by their headings. */
type Cells = Readonly<Record<string, string>>;

interface Measured {
  readonly cells: Cells;
  readonly writes?: Writes;
}

/** Measures how invited learners join three voters, and what they cost the leader. */
export async function measureLearners(options: SuiteOptions): Promise<void> {
  const hosts = Math.ceil(HOSTS * options.scale);
  console.log(
    `Each row has a new cluster: three voters with ${hosts} hosts and a compacted log. All its learners start at once.\n` +
      `A client registers ${JOIN_WRITES_PER_SECOND} host a second during the join, and ${WRITES_PER_SECOND} for the columns on writes. CPU is in % of a core.\n` +
      `Links are the TCP connections between any two members.\n` +
      `The learners share this machine, so they run with nice ${LEARNER_NICENESS} and ${LEARNER_FLAGS.join(' ')}.\n`,
  );
  const rows: Measured[][] = [];
  const counts = [...new Set(LEARNERS.map((count) => Math.ceil(count * options.scale)))];
  for (const count of counts) {
    const dir = join(options.dir, String(count));
    const cluster = await InvitedCluster.start(dir, hosts);
    rows.push([
      await measureJoin(cluster, count),
      await measureLeader(cluster, options),
      await measureWaits(cluster, options),
    ]);
    await cluster.stop();
    rmSync(dir, { recursive: true });
  }
  for (const [table, title] of [
    'learners that join',
    'learners that follow',
    'learners with a waiter',
  ].entries()) {
    const cells = rows.map((row) => row[table]?.cells ?? {});
    printTable(
      [title, ...Object.keys(cells[0] ?? {})],
      cells.map((one, row) => [String(counts[row]), ...Object.values(one)]),
    );
  }
  const [failure] = rows.flat().flatMap(({ writes }) => writes?.failures ?? []);
  if (failure !== undefined) console.log(`first failure of a write: ${failure}\n`);
}

async function measureJoin(cluster: InvitedCluster, count: number): Promise<Measured> {
  const ofVoters = (series: string) => Promise.all(cluster.voters.map((voter) => metricOf(voter, series)));
  const term = async () => Math.max(...(await ofVoters('metad_raft_term')));
  const termBefore = await term();
  const [ms, writes] = await whileWriting(await cluster.leader(), JOIN_WRITES_PER_SECOND, () =>
    timeOf(() => cluster.join(count)),
  );
  const installed = (learner: Member) => metricOf(learner, 'metad_snapshots_total{event="installed"}');
  const snapshots = await Promise.all(cluster.learners.map(installed));
  const cells = {
    'last is ready, s': digits(count === 0 ? null : ms / 1000, 1),
    'snapshots installed': String(snapshots.reduce((sum, one) => sum + one, 0)),
    elections: String((await term()) - termBefore),
    writes: String(writes.latenciesMs.length),
    failed: String(writes.failures.length),
    'slowest, ms': digits(Math.max(...writes.latenciesMs), 0),
  };
  return { cells, writes };
}

async function measureLeader(cluster: InvitedCluster, { seconds, passes }: SuiteOptions): Promise<Measured> {
  const leader = await cluster.leader();
  const { pid } = leader.child;
  const busyPercent = async (): Promise<number> => {
    const before = cpuSeconds({ pid });
    const ms = await timeOf(() => sleep(seconds * passes * 1000));
    return (100_000 * (cpuSeconds({ pid }) - before)) / ms;
  };
  const [, warmUp] = await whileWriting(leader, WRITES_PER_SECOND, busyPercent);
  const [writing, { latenciesMs, failures }] = await whileWriting(leader, WRITES_PER_SECOND, busyPercent);
  const writes = { latenciesMs, failures: [...warmUp.failures, ...failures] };
  const cells = {
    links: String(cluster.countLinks()),
    "leader's CPU: idle": digits(await busyPercent(), 1),
    writing: digits(writing, 1),
    "leader's RSS, MiB": digits(residentMib(leader).now, 0),
    "a learner's": digits(median(cluster.learners.map((learner) => residentMib(learner).now)), 0),
    'a write, ms: median': digits(median(latenciesMs), 1),
    worst: digits(Math.max(...latenciesMs), 1),
  };
  return { cells, writes };
}

async function measureWaits(cluster: InvitedCluster, { passes }: SuiteOptions): Promise<Measured> {
  const { learners } = cluster;
  const leader = await cluster.leader();
  const wakes: number[] = [];
  const lists: number[] = [];
  for (let sample = 0; sample < passes * SAMPLES_PER_PASS; sample += 1) {
    if (learners.length > 0) wakes.push(await timeWake(leader, learners, `change-${sample}`));
    await sleep(PAUSE_MS);
    lists.push(await timeOf(() => read(`${urlOf(leader.manage)}/v1/cluster/members`)));
  }
  const cells = {
    'write to last waiter, ms: median': digits(median(wakes), 1),
    worst: digits(wakes.length === 0 ? null : Math.max(...wakes), 1),
    'GET /v1/cluster/members, ms: median': digits(median(lists), 1),
  };
  return { cells };
}

/** The time from sending a write until a long poll on each learner has returned its value. */
async function timeWake(leader: Member, learners: readonly Member[], value: string): Promise<number> {
  const polls = learners.map(async ({ metadata }) => {
    const text = await read(`${urlOf(metadata)}/self/cluster/setting-0?wait=true&timeout=600`);
    if (text.trim() !== value) throw new Error(`a long poll returned "${text}" instead of "${value}"`);
  });
  const write = async (): Promise<number> => {
    const hasWaiter = async (learner: Member) => (await metricOf(learner, 'metad_waiters')) > 0;
    await Promise.all(learners.map((learner) => until(() => hasWaiter(learner), { what: 'a waiter' })));
    await sleep(PAUSE_MS);
    const sentAt = performance.now();
    await send('PUT', `${urlOf(leader.manage)}/v1/data${SHARED_PATH}/setting-0`, value);
    return sentAt;
  };
  const [sentAt, lastAt] = await Promise.all([write(), Promise.all(polls).then(() => performance.now())]);
  return lastAt - sentAt;
}

async function read(url: string): Promise<string> {
  const response = await fetch(url, { headers: { 'X-Forwarded-For': addressOf(0) } });
  const text = await response.text();
  if (!response.ok) throw new Error(`GET ${url}: ${response.status} ${text.slice(0, 300)}`);
  return text;
}

async function timeOf(work: () => Promise<unknown>): Promise<number> {
  const startedAt = performance.now();
  await work();
  return performance.now() - startedAt;
}
