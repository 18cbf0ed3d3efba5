// Compares leases with the previous release and with etcd's JSON gateway, on three nodes each: node test/bench/leases.ts [LEASES]
// It measures the CPU time of a renewal, summed over all nodes, and the time from a release until a waiting client holds the lock.

import { randomUUID } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { Agent, request } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { untilHighestLevel } from '../faults/feature-level.ts';
import { Cluster } from '../harness/cluster.ts';
import { buildPreviousRelease, PREVIOUS_RELEASE } from '../harness/previous-release.ts';
import { median } from './cells.mjs';
import { CpuClock } from './cpu-clock.ts';
import { etcdVersion, startEtcd } from './etcd.mjs';

const LEASES = Number(process.argv[2] ?? 10_000);
/** At the steady rate, 10,000 leases of 20 s are renewed as often as our clients do it. */
const LOADS: Record<string, (renewals: readonly Action[]) => Promise<void>> = {
  '2,000 per second': (renewals) => paced(renewals, 2000),
  '64 busy connections': (renewals) => inParallel(renewals, 64),
  '256 busy connections': (renewals) => inParallel(renewals, 256),
};
const WARM_UP_ROUNDS = 2;
const ROUNDS = 3;
const WARM_UP_TAKEOVERS = 250;
const WARM_UP_WAIT_MS = 5;
const TAKEOVERS = 101;
/** How long the next client has waited at the release. etcd needs up to 100 ms to start a watch. */
const WAITS_MS = [20, 150];
/** The three servers take turns, so each of 10,000 leases is renewed every 15 s at the steady rate. */
const TTL = (60 * Math.max(LEASES, 10_000)) / 10_000;

type Action = () => Promise<unknown>;

interface Subject {
  readonly name: string;
  readonly pids: readonly (number | undefined)[];
  /** Resolves to the function that renews the lease. */
  readonly grant: () => Promise<Action>;
  /** Waits for the lock, and resolves to the function that releases it. */
  readonly lock: () => Promise<Action>;
}

/** After a stall, the steady load would otherwise open more connections than the manage port allows one address. */
const agent = new Agent({ keepAlive: true, maxSockets: 512, maxFreeSockets: 512 });

function call<T>(port: number, method: string, path: string, body?: unknown): Promise<T> {
  return new Promise((resolve, reject) => {
    const options = { host: '127.0.0.1', port, method, path, agent, headers: { accept: 'application/json' } };
    const sent = request(options, async (reply) => {
      const content = await text(reply);
      if (reply.statusCode === 200) resolve(JSON.parse(content));
      else reject(new Error(`${method} ${path}: ${content}`));
    });
    sent.on('error', reject).end(JSON.stringify(body));
  });
}

async function inParallel(actions: readonly Action[], connections = 256): Promise<void> {
  const left = actions.values();
  const work = async () => {
    for (const action of left) await action();
  };
  await Promise.all(Array.from({ length: connections }, work));
}

/** Starts the actions at a steady rate, whether or not the earlier ones have finished. */
async function paced(actions: readonly Action[], perSecond: number): Promise<void> {
  const startedAt = performance.now();
  const started: Promise<unknown>[] = [];
  for (const action of actions) {
    const waitMs = startedAt + (started.length * 1000) / perSecond - performance.now();
    if (waitMs > 0) await sleep(waitMs);
    started.push(action());
  }
  await Promise.all(started);
}

/** Prints the median of each subject. The subjects take turns, because the speed of a machine drifts. */
async function compare<S extends Subject>(
  subjects: readonly S[],
  { title, rounds }: { readonly title: string; readonly rounds: number },
  measure: (subject: S) => Promise<number>,
): Promise<void> {
  const samples = subjects.map((): number[] => []);
  for (let round = 0; round < rounds; round += 1)
    for (const [i, subject] of subjects.entries()) samples[i]?.push(await measure(subject));
  const figures = subjects.map(({ name }, i) => `${name} ${median(samples[i]).toPrecision(3)}`);
  console.log(`${title}: ${figures.join(', ')}`);
}

async function measureRenewals(subjects: readonly Subject[]): Promise<void> {
  const holders = subjects.map((subject) => ({ ...subject, renewals: [] as Action[] }));
  for (const { grant, renewals } of holders)
    await inParallel(Array.from({ length: LEASES }, () => async () => renewals.push(await grant())));
  for (let round = 0; round < WARM_UP_ROUNDS; round += 1)
    for (const { renewals } of holders) await inParallel(renewals);
  for (const [load, run] of Object.entries(LOADS))
    await compare(
      holders,
      { title: `µs of CPU time per renewal, ${load}`, rounds: ROUNDS },
      async (holder) => {
        const clocks = holder.pids.map((pid) => new CpuClock({ pid }));
        const cpuMs = () => clocks.reduce((sum, clock) => sum + clock.ms(), 0);
        const before = cpuMs();
        await run(holder.renewals);
        return ((cpuMs() - before) / LEASES) * 1000;
      },
    );
}

async function timeTakeover({ lock }: Subject, waitMs: number): Promise<number> {
  const release = await lock();
  const waiting = lock();
  await sleep(waitMs);
  const releasedAt = performance.now();
  const released = release();
  const releaseNext = await waiting;
  const ms = performance.now() - releasedAt;
  await released;
  await releaseNext();
  return ms;
}

async function measureTakeovers(subjects: readonly Subject[]): Promise<void> {
  for (const subject of subjects)
    for (let round = 0; round < WARM_UP_TAKEOVERS; round += 1) await timeTakeover(subject, WARM_UP_WAIT_MS);
  for (const waitMs of WAITS_MS)
    await compare(
      subjects,
      { title: `ms until a takeover, after a wait of ${waitMs} ms`, rounds: TAKEOVERS },
      (subject) => timeTakeover(subject, waitMs),
    );
}

async function metadIn(cluster: Cluster, name: string): Promise<Subject> {
  await cluster.form(3);
  await untilHighestLevel(cluster);
  const port = cluster.node(await cluster.leader()).ports.manage;
  const acquire = async (path: string, method: string) => {
    const { token } = await call<{ token: number }>(port, 'POST', path, { ttl: TTL, wait: 60 });
    return () => call(port, method, `${path}?token=${token}`);
  };
  return {
    name,
    pids: cluster.ids.map((id) => cluster.process(id).pid),
    // Real holders do not renew in the order of the leases' names.
    grant: () => acquire(`/v1/leases/l/${randomUUID()}`, 'PUT'),
    lock: () => acquire('/v1/leases/lock', 'DELETE'),
  };
}

function etcdIn({ leader, children }: Awaited<ReturnType<typeof startEtcd>>): Subject {
  const post = <T>(path: string, body: unknown) => call<T>(leader.client, 'POST', `/v3/${path}`, body);
  const grant = () => post<{ ID: string }>('lease/grant', { TTL });
  return {
    name: `${etcdVersion()}`.replace(' Version:', ''),
    pids: children.map(({ pid }) => pid),
    async grant() {
      const { ID } = await grant();
      return () => post('lease/keepalive', { ID });
    },
    async lock() {
      const { key } = await post<{ key: string }>('lock/lock', {
        name: btoa('lock'),
        lease: (await grant()).ID,
      });
      return () => post('lock/unlock', { key });
    },
  };
}

const [cluster, previous] = [new Cluster(), new Cluster()];
for (const id of [1, 2, 3]) previous.install(id, buildPreviousRelease().metad);
const folder = mkdtempSync(join(tmpdir(), 'metad-bench-'));
const etcd = etcdVersion() === null ? null : await startEtcd(folder);
try {
  const subjects = [
    await metadIn(cluster, 'metad'),
    await metadIn(previous, PREVIOUS_RELEASE.version),
    ...(etcd === null ? [] : [etcdIn(etcd)]),
  ];
  await measureTakeovers(subjects);
  await measureRenewals(subjects);
} finally {
  await cluster.close();
  await previous.close();
  await etcd?.stop();
  rmSync(folder, { recursive: true });
  agent.destroy();
}
