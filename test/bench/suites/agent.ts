import type { ChildProcess } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, watch, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { buildAgent } from '../../harness/agent.ts';
import { until } from '../cells.mjs';
import { put, startCluster } from '../cluster.mjs';
import { CpuClock } from '../cpu-clock.ts';
import type { SuiteOptions } from '../fleet/comparison.ts';
import { end, residentBytes, start } from '../processes.mjs';
import { digits, printTable } from '../report.mjs';
import { sampleInTurns, send, type Times } from '../wake-times.ts';

const WARM_UP_ROUNDS = 300;
/** The long poll is held again by then, and the nodes are idle. */
const PAUSE_MS = 20;
/** Includes two ends of a long poll. */
const IDLE_MS = 60_000;
const ROUND_LIMIT_MS = 30_000;

/** A running agent. It keeps the file `out/release` of its folder equal to the value with its name. */
interface Agent {
  readonly name: string;
  readonly out: string;
  readonly child: ChildProcess;
}

/** Measures agents that wait on a follower: the time from a write to the replaced file, and then their cost while idle. */
export async function measureAgent({ dir, seconds, passes, scale }: SuiteOptions): Promise<void> {
  const { BENCH_CONFD } = process.env;
  const programs = { 'metad-agent': await buildAgent(), ...(BENCH_CONFD && { confd: BENCH_CONFD }) };
  const cluster = await startCluster(join(dir, 'metad'));
  const leader = await cluster.leader();
  const follower = cluster.nodes.find((node) => node !== leader);
  const data = { 'metad-agent': { release: 'none' }, confd: { release: 'none' } };
  await put(leader, 'hosts/web', { addresses: ['127.0.0.1'], data });
  const agents: Agent[] = [];
  for (const [name, program] of Object.entries(programs))
    agents.push(await startAgent({ name, program, dir: join(dir, name), port: follower?.metadata }));

  for (const agent of agents)
    for (let round = 0; round < WARM_UP_ROUNDS * scale; round += 1) await change(agent, leader.manage);
  const rounds = agents.map((agent) => () => change(agent, leader.manage));
  printTimes(agents, await sampleInTurns(rounds, { seconds, passes }));
  await printIdleCost(agents, IDLE_MS * scale);
  for (const { child } of agents) await end(child, 'SIGTERM');
  await cluster.stop();
}

interface AgentOptions {
  readonly name: string;
  readonly program: string;
  readonly dir: string;
  readonly port: number | undefined;
}

/** Each agent has a prefix of its own, so that a write wakes only one. */
async function startAgent({ name, program, dir, port }: AgentOptions): Promise<Agent> {
  const out = join(dir, 'out');
  for (const folder of ['conf.d', 'templates', 'out']) mkdirSync(join(dir, folder), { recursive: true });
  writeFileSync(join(dir, 'templates/release.tmpl'), '{{getv "/release"}}');
  writeFileSync(
    join(dir, 'conf.d/release.toml'),
    `[template]\nprefix = "/self/node/${name}"\nkeys = ["/release"]\nsrc = "release.tmpl"\ndest = "${out}/release"\n`,
  );
  const flags = ['-backend', 'metad', '-watch', '-confdir', dir, '-node', `127.0.0.1:${port}`];
  const child = start(program, name === 'confd' ? flags : [...flags, '-state-dir', join(dir, 'state')]);
  await until(() => existsSync(join(out, 'release')), { what: `the first file of ${name}` });
  return { name, out, child };
}

let writes = 0;

/** Writes a new value through the manage port. Resolves to the time until the agent's file has it. */
async function change({ name, out }: Agent, port: number): Promise<number> {
  writes += 1;
  const value = `release-${writes}`;
  await sleep(PAUSE_MS);
  const { promise, resolve, reject } = Promise.withResolvers<number>();
  const limit = setTimeout(() => reject(new Error(`${name} did not write ${value}`)), ROUND_LIMIT_MS);
  const watcher = watch(out, (_, file) => {
    if (file === 'release' && readFileSync(join(out, file), 'utf8') === value) resolve(performance.now());
  });
  const sentAt = performance.now();
  send(port, 'PUT', `/v1/data/nodes/web/${name}/release`, value).then(
    (response) => response.resume(),
    reject,
  );
  try {
    return (await promise) - sentAt;
  } finally {
    clearTimeout(limit);
    watcher.close();
  }
}

function printTimes(agents: readonly Agent[], times: readonly Times[]): void {
  const p50s = times.map(({ p50 }) => p50);
  printTable(
    ['from a write to the replaced file', 'writes', 'p50 ms', 'p99 ms', 'ratio'],
    times.map(({ cells }, i) => [agents[i]?.name ?? '', ...cells, ratio(p50s, i)]),
  );
}

async function printIdleCost(agents: readonly Agent[], idleMs: number): Promise<void> {
  await sleep(PAUSE_MS);
  const clocks = agents.map(({ child }) => new CpuClock(child));
  const before = clocks.map((clock) => clock.ms());
  await sleep(idleMs);
  const used = clocks.map((clock, i) => clock.ms() - (before[i] ?? 0));
  const mib = agents.map(({ child }) => residentBytes({ pid: child.pid }) / 2 ** 20);
  printTable(
    ['a waiting agent', 'resident MiB', 'ratio', `CPU ms in ${idleMs / 1000} s`, 'ratio'],
    agents.map(({ name }, i) => [name, digits(mib[i], 1), ratio(mib, i), digits(used[i], 1), ratio(used, i)]),
  );
}

/** Relative to the second agent, which is confd. */
function ratio(figures: readonly number[], index: number): string {
  const base = figures[1];
  return digits(base ? (figures[index] ?? 0) / base : null, 2);
}
