import { setTimeout as sleep } from 'node:timers/promises';
import { addressOf, type Block } from '../../../examples/learner-capacity/fleet.ts';
import { until } from '../cells.mjs';
import { recordAnswer } from '../cluster.mjs';
import { cpuSeconds, end, runJob, startBareHttp } from '../processes.mjs';
import type { FleetJob, FleetResult } from '../programs/fleet-load.ts';
import { digits, printTable } from '../report.mjs';
import { type Question, sourceOf } from './requests.ts';
import { type Server, urlOf } from './servers.ts';

export interface SuiteOptions {
  readonly dir: string;
  readonly seconds: number;
  readonly passes: number;
  readonly scale: number;
  /** Selects the cases whose names contain this text. */
  readonly only?: string;
}

/** Who asks what, and for how long. See `FleetJob`. */
export type Work = Pick<FleetJob, 'hosts' | 'question' | 'seconds'>;

export interface Row extends FleetResult {
  readonly work: string;
  readonly server: string;
  /** Responses per CPU-second, as a share of those of node:http. */
  readonly ratio: number;
}

const CONNECTIONS = 64;
const IDLE_MS = 500;
const NEW_HOSTS_PER_SECOND = 10;
/** The hosts that are registered meanwhile have numbers beyond all others. */
let nextNewHost = 2 ** 22;

export function ask(server: Server, work: Work): Promise<FleetResult> {
  const { port, child, question = work.question } = server;
  return runJob('fleet-load.ts', { ...work, port, pid: child.pid, question, connections: CONNECTIONS });
}

/** Runs `work` while new hosts are registered. */
export async function whileGrowing<T>(server: Server, work: () => Promise<T>): Promise<T> {
  let isOver = false;
  const grow = async (): Promise<void> => {
    for (let due = performance.now(); !isOver; due += 1000 / NEW_HOSTS_PER_SECOND) {
      await sleep(Math.max(due - performance.now(), 0));
      await server.register?.({ from: nextNewHost++, count: 1 });
    }
  };
  const worked = work().finally(() => {
    isOver = true;
  });
  return (await Promise.all([worked, grow()]))[0];
}

export async function untilIdle(servers: readonly Server[]): Promise<void> {
  const used = (): number => servers.reduce((sum, { child: { pid } }) => sum + cpuSeconds({ pid }), 0);
  const isIdle = async (): Promise<boolean> => {
    const before = used();
    await sleep(IDLE_MS);
    return used() - before < (0.1 * IDLE_MS) / 1000;
  };
  await until(isIdle, { what: 'idle servers' });
}

/** Reads each host twice, because a node caches a small response only when it is requested again. */
export async function fillCache(server: Server, work: Work): Promise<void> {
  for (let round = 0; round < 2; round += 1) await ask(server, { ...work, seconds: null });
}

/** Waits until the servers have finished the work that an import leaves, such as snapshots. Then gives each the same load. */
export async function warmUp(servers: readonly Server[], work: Work): Promise<void> {
  await untilIdle(servers);
  for (const server of servers) await whileGrowing(server, () => ask(server, work));
}

/** Starts a node:http server that repeats what `server` answers to one host. */
export async function startBare(server: Server, hosts: Block, question: Question): Promise<Server> {
  const [path, accept, client] =
    question.type === 'read'
      ? [question.path, question.accept, addressOf(hosts.from)]
      : ['/latest/meta-data/', '*/*', sourceOf(hosts.from)];
  const answer = await recordAnswer(urlOf(server.port) + path, { Accept: accept, 'X-Forwarded-For': client });
  const { port, child } = await startBareHttp(answer);
  const bare = { name: 'node:http', port, child };
  await ask(bare, { hosts, question, seconds: Math.min(hosts.count / 1000, 1) });
  return bare;
}

/** Measures node:http and the servers in turns, once for each item of `passes`. The median ratio counts. */
export async function compare(
  work: string,
  servers: readonly [Server, ...Server[]],
  passes: readonly [Work, ...Work[]],
): Promise<Row[]> {
  const bare = await startBare(servers[0], passes[0].hosts, passes[0].question);
  const measured: Row[] = [];
  for (const pass of passes) {
    let base: number | null = null;
    for (const server of [bare, ...servers]) {
      const result = await whileGrowing(server, () => ask(server, pass));
      base ??= result.perCpuSecond;
      measured.push({ ...result, work, server: server.name, ratio: result.perCpuSecond / base });
    }
  }
  await end(bare.child, 'SIGKILL');
  return [...Map.groupBy(measured, ({ server }) => server).values()].flatMap((rows) => {
    const failure = rows.find(({ failed }) => failed > 0);
    const sorted = rows.toSorted((a, b) => a.ratio - b.ratio || a.perCpuSecond - b.perCpuSecond);
    return failure ?? sorted[rows.length >> 1] ?? [];
  });
}

export function repeated<T>(passes: number, of: (pass: number) => T): [T, ...T[]] {
  return [of(0), ...Array.from({ length: passes - 1 }, (_, i) => of(i + 1))];
}

export function rotate<T>(items: readonly T[], steps: number): T[] {
  const first = steps % items.length;
  return [...items.slice(first), ...items.slice(0, first)];
}

export function printRows(title: string, rows: readonly Row[]): void {
  printTable(
    [title, 'server', 'per second', 'per CPU-second', 'ratio', 'p99 ms', 'failed'],
    rows.map((row, i) => [
      row.work === rows[i - 1]?.work ? '' : row.work,
      row.server,
      digits(row.perSecond, 0),
      digits(row.perCpuSecond, 0),
      digits(row.ratio, 2),
      digits(row.p99Ms, 1),
      String(row.failed),
    ]),
  );
  const failure = rows.find(({ firstFailure }) => firstFailure !== null);
  if (failure) console.log(`first failure of "${failure.work}": ${failure.firstFailure}\n`);
}
