import type { ChildProcess } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { hostOf, nameOf, SHARED_PATH, SHARED_VALUES } from '../../../examples/learner-capacity/fleet.ts';
import { buildPreviousRelease, PREVIOUS_RELEASE } from '../../harness/previous-release.ts';
import { startCluster } from '../cluster.mjs';
import { CpuClock } from '../cpu-clock.ts';
import { rotate, type SuiteOptions } from '../fleet/comparison.ts';
import { Connection, isSuccess } from '../fleet/connection.ts';
import { end } from '../processes.mjs';
import { digits, printTable } from '../report.mjs';
import { selected } from '../slow/cases.ts';

const MANAGE_TOKEN = 'manage-token-of-the-write-costs-suite';
const SMALL = 'x'.repeat(100);
const LARGE = 'x'.repeat(10_000);
/** In a node, the main thread runs consensus and applies the entries, and a worker serves HTTP. */
const THREADS = { all: /^/, HTTP: /WorkerThre/, main: /MainThread/ };

type Write = readonly [method: string, path: string, body?: unknown];

interface Case {
  /** The first third of the requests only warms up the nodes. */
  readonly requests: number;
  readonly connections: number;
  readonly write: (n: number) => Write;
  /** A write that must precede `write(n)`, and is not measured. */
  readonly prepare?: (n: number) => Write;
  /** Default: the leader's manage port. */
  readonly to?: 'follower' | 'cluster port';
  readonly hasCredential?: boolean;
}

/** Three nodes of one build, and the port and token that a case uses. */
interface Site {
  readonly children: readonly ChildProcess[];
  readonly port: number;
  readonly token: string | null;
}

const keyOf = (n: number): string => `/v1/data/apps/app-${n % 97}/instances/i-${n}`;
const oneKey = (n: number): Write => ['PUT', '/v1/data/bench/key', `${n} ${SMALL}`];
const newKey = (n: number): Write => ['PUT', keyOf(n), `${n} ${SMALL}`];
const newHost = (n: number): Write => ['PUT', `/v1/hosts/${nameOf(n + 1)}`, hostOf(n + 1)];
const kvPut = (n: number): Write => ['POST', '/write', { Put: { key: 'bench/key', value: `${n} ${SMALL}` } }];
const batchOf =
  (size: number, write: Case['write']) =>
  (n: number): Write => {
    const writes = Array.from({ length: size }, (_, i) => write(n * size + i));
    return ['POST', '/v1/batch', { do: writes.map(([, put, value]) => ({ put, value })) }];
  };
const deletionOf = (write: Case['write']): Pick<Case, 'prepare' | 'write'> => ({
  prepare: write,
  write: (n) => ['DELETE', write(n)[1]],
});

const CASES: Readonly<Record<string, Case>> = {
  'new hosts, 64 connections': { requests: 12_000, connections: 64, write: newHost },
  'one key, 64 connections': { requests: 45_000, connections: 64, write: oneKey },
  'new keys, 64 connections': { requests: 45_000, connections: 64, write: newKey },
  'one key, one connection': { requests: 12_000, connections: 1, write: oneKey },
  'new keys, one connection': { requests: 12_000, connections: 1, write: newKey },
  'named credential, one connection': {
    requests: 12_000,
    connections: 1,
    write: oneKey,
    hasCredential: true,
  },
  'POST /write, 64 connections': { requests: 45_000, connections: 64, write: kvPut, to: 'cluster port' },
  'POST /write, one connection': { requests: 12_000, connections: 1, write: kvPut, to: 'cluster port' },
  'batches of 20 values': { requests: 4500, connections: 8, write: batchOf(20, newKey) },
  'batches of 50 hosts': { requests: 450, connections: 2, write: batchOf(50, newHost) },
  '10 kB values': { requests: 9000, connections: 16, write: (n) => ['PUT', keyOf(n % 500), `${n} ${LARGE}`] },
  'deletions of keys': { requests: 24_000, connections: 64, ...deletionOf(newKey) },
  'deletions of hosts': { requests: 6000, connections: 64, ...deletionOf(newHost) },
  // A lease's token is the version of its acquisition, and each site starts at version 1.
  'lease renewals': {
    requests: 30_000,
    connections: 128,
    prepare: (n) => (n === 0 ? ['POST', '/v1/leases/bench', { ttl: 600 }] : ['GET', '/health']),
    write: () => ['PUT', '/v1/leases/bench?token=2'],
  },
  'lease acquisitions and releases': {
    requests: 6000,
    connections: 1,
    write: (n) =>
      n % 2 === 0 ? ['POST', '/v1/leases/bench', { ttl: 60 }] : ['DELETE', `/v1/leases/bench?token=${n + 1}`],
  },
  'through a follower, 64 connections': { requests: 45_000, connections: 64, write: newKey, to: 'follower' },
  'through a follower, one connection': { requests: 9000, connections: 1, write: newKey, to: 'follower' },
};

/** Sends the same writes to this build and to the previous release at the same moment, so noise affects both alike. */
export async function measureWriteCosts({ dir, scale, only }: SuiteOptions): Promise<void> {
  const scripts = [undefined, buildPreviousRelease().metad];
  const rows: string[][] = [];
  for (const [row, [name, one]] of selected(CASES, only).entries()) {
    const sites: Site[] = [];
    for (const script of scripts)
      sites.push(await startSite(join(dir, `${row}-${sites.length}`), script, one));
    const third = Math.ceil((one.requests * scale) / 3);
    const send = (write: Case['write'], from: number, to: number) =>
      sendAll(sites, one.connections, { write, from, to });
    if (one.prepare !== undefined) await send(one.prepare, 0, 3 * third);
    await send(one.write, 0, third);
    const [own = [], previous = []] = await cpuOf(sites, () => send(one.write, third, 3 * third));
    const times = [own, previous].map(([all = 0]) => digits((1000 * all) / (2 * third), 0));
    rows.push([name, ...times, ...own.map((ms, i) => digits(ms / (previous[i] ?? 0), 2))]);
    await Promise.all(sites.flatMap(({ children }) => children.map((child) => end(child, 'SIGKILL'))));
  }
  const ratios = Object.keys(THREADS).map((threads) => `ratio, ${threads} threads`);
  printTable(['CPU µs of three nodes per request', 'metad', PREVIOUS_RELEASE.version, ...ratios], rows);
}

async function startSite(
  dir: string,
  script: string | undefined,
  { to, hasCredential }: Case,
): Promise<Site> {
  mkdirSync(dir, { recursive: true });
  const tokenFile = join(dir, 'manage-token');
  writeFileSync(tokenFile, MANAGE_TOKEN, { mode: 0o600 });
  // A consistency check would begin at another time in each cluster.
  const flags = ['--compare_interval', '0', ...(hasCredential ? ['--manage_token_file', tokenFile] : [])];
  const cluster = await startCluster(dir, { script, flags });
  const leader = await cluster.leader();
  const node = to === 'follower' ? cluster.nodes.find((other) => other !== leader) : leader;
  const admin = new Connection(leader.manage);
  const put = (path: string, body: unknown) =>
    ask(admin, ['PUT', path, body], hasCredential ? MANAGE_TOKEN : null);
  await put(`/v1/data${SHARED_PATH}`, SHARED_VALUES);
  const created = hasCredential ? await put('/v1/credentials/bench', { scopes: { write: ['/bench'] } }) : '';
  admin.close();
  return {
    children: cluster.nodes.flatMap(({ child }) => child ?? []),
    port: to === 'cluster port' ? node.cluster : node.manage,
    token: /"token": ?"([^"]+)"/.exec(created.toString())?.[1] ?? null,
  };
}

async function ask(
  connection: Connection,
  [method, path, body]: Write,
  token: string | null,
): Promise<Buffer> {
  const text = body === undefined ? '' : JSON.stringify(body);
  const lines = [
    `${method} ${path} HTTP/1.1`,
    'Host: localhost',
    'Accept: application/json',
    ...(token === null ? [] : [`Authorization: Bearer ${token}`]),
    `Content-Length: ${Buffer.byteLength(text)}`,
  ];
  const response = await connection.ask(`${lines.join('\r\n')}\r\n\r\n${text}`);
  // `POST /write` reports a failure with status 200.
  if (!isSuccess(response) || response.includes('{"Err"'))
    throw new Error(`${method} ${path} failed: ${response.toString('latin1', 0, 600)}`);
  return response;
}

/** Each client sends its next write when all sites have acknowledged its last one. */
async function sendAll(
  sites: readonly Site[],
  clients: number,
  { write, from, to }: Pick<Case, 'write'> & { readonly from: number; readonly to: number },
): Promise<void> {
  let next = from;
  const runClient = async (): Promise<void> => {
    const links = sites.map(({ port, token }) => ({ connection: new Connection(port), token }));
    while (next < to) {
      const request = write(next++);
      await Promise.all(rotate(links, next).map(({ connection, token }) => ask(connection, request, token)));
    }
    for (const { connection } of links) connection.close();
  };
  await Promise.all(Array.from({ length: clients }, runClient));
}

/** Returns the milliseconds that each site spends on some work, for each entry of `THREADS`. */
async function cpuOf(sites: readonly Site[], work: () => Promise<void>): Promise<number[][]> {
  const clocks = sites.map(({ children }) =>
    Object.values(THREADS).map((names) => children.map((child) => new CpuClock(child, names))),
  );
  const readWhenIdle = async (): Promise<number[][]> => {
    await Promise.all(clocks.flatMap(([all = []]) => all.map((clock) => clock.untilIdle())));
    return clocks.map((site) => site.map((nodes) => nodes.reduce((sum, clock) => sum + clock.ms(), 0)));
  };
  const before = await readWhenIdle();
  await work();
  return (await readWhenIdle()).map((site, i) => site.map((ms, at) => ms - (before[i]?.[at] ?? 0)));
}
