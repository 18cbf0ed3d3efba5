// Compares leases with etcd's JSON gateway, on three nodes each: node test/bench/leases.ts [LEASES]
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
import { median } from './cells.mjs';
import { CpuClock } from './cpu-clock.ts';
import { etcdVersion, startEtcd } from './etcd.mjs';

const LEASES = Number(process.argv[2] ?? 10_000);
/** A batch of renewals is at most as large as the number of connections. */
const CONNECTIONS = [64, 256];
const WARM_UP_ROUNDS = 2;
const ROUNDS = 3;
const WARM_UP_LOCKS = 500;
const TAKEOVERS = 41;
/** Longer than the 100 ms that etcd needs to start a watch, which would otherwise delay its takeover. */
const HOLD_MS = 150;
const TTL = 3600;

type Action = () => Promise<unknown>;

interface Subject {
  readonly pids: readonly (number | undefined)[];
  /** Resolves to the function that renews the lease. */
  readonly grant: () => Promise<Action>;
  /** Waits for the lock, and resolves to the function that releases it. */
  readonly lock: () => Promise<Action>;
}

const agent = new Agent({ keepAlive: true });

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

async function measure(name: string, { pids, grant, lock }: Subject): Promise<void> {
  const renewals: Action[] = [];
  await inParallel(Array.from({ length: LEASES }, () => async () => renewals.push(await grant())));
  for (let round = 0; round < WARM_UP_ROUNDS; round += 1) await inParallel(renewals);
  const clocks = pids.map((pid) => new CpuClock({ pid }));
  const cpuMs = () => clocks.reduce((sum, clock) => sum + clock.ms(), 0);
  for (const connections of CONNECTIONS) {
    const costs: number[] = [];
    while (costs.length < ROUNDS) {
      const before = cpuMs();
      await inParallel(renewals, connections);
      costs.push(((cpuMs() - before) / LEASES) * 1000);
    }
    console.log(
      `${name}: ${median(costs).toFixed(0)} µs of CPU time per renewal, ${connections} connections`,
    );
  }
  for (let round = 0; round < WARM_UP_LOCKS; round += 1) await (await lock())();
  const takeovers: number[] = [];
  for (let release = await lock(); takeovers.length < TAKEOVERS;) {
    const waiting = lock();
    await sleep(HOLD_MS);
    const releasedAt = performance.now();
    const released = release();
    release = await waiting;
    takeovers.push(performance.now() - releasedAt);
    await released;
  }
  console.log(`${name}: median takeover ${median(takeovers).toFixed(1)} ms`);
}

const cluster = new Cluster();
try {
  await cluster.form(3);
  await untilHighestLevel(cluster);
  const port = cluster.node(await cluster.leader()).ports.manage;
  const acquire = async (path: string, method: string) => {
    const { token } = await call<{ token: number }>(port, 'POST', path, { ttl: TTL, wait: 60 });
    return () => call(port, method, `${path}?token=${token}`);
  };
  await measure('metad', {
    pids: cluster.ids.map((id) => cluster.process(id).pid),
    // Real holders do not renew in the order of the leases' names.
    grant: () => acquire(`/v1/leases/l/${randomUUID()}`, 'PUT'),
    lock: () => acquire('/v1/leases/lock', 'DELETE'),
  });
} finally {
  await cluster.close();
}

if (etcdVersion() !== null) {
  const folder = mkdtempSync(join(tmpdir(), 'metad-bench-'));
  const etcd = await startEtcd(folder);
  const post = <T>(path: string, body: unknown) => call<T>(etcd.leader.client, 'POST', `/v3/${path}`, body);
  const grant = () => post<{ ID: string }>('lease/grant', { TTL });
  try {
    await measure(`${etcdVersion()}`, {
      pids: etcd.children.map(({ pid }) => pid),
      grant: () =>
        grant().then(
          ({ ID }) =>
            () =>
              post('lease/keepalive', { ID }),
        ),
      async lock() {
        const { key } = await post<{ key: string }>('lock/lock', {
          name: btoa('lock'),
          lease: (await grant()).ID,
        });
        return () => post('lock/unlock', { key });
      },
    });
  } finally {
    await etcd.stop();
    rmSync(folder, { recursive: true });
  }
}
agent.destroy();
