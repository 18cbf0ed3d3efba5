import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { put, startCluster } from '../cluster.mjs';
import { etcdVersion, startEtcd } from '../etcd.mjs';
import type { SuiteOptions } from '../fleet/comparison.ts';
import { digits, printTable } from '../report.mjs';
import { CLIENT, sampleInTurns, send } from '../wake-times.ts';

const KEY = btoa('/nodes/web/release');
const WARM_UP_ROUNDS = 3000;
/** The long poll is held again by then, and the nodes are idle. */
const PAUSE_MS = 5;

/** A cluster with a client that waits on a follower. */
interface Waited {
  readonly name: string;
  /** Begins to wait. Resolves to the next value. */
  next(): Promise<string>;
  /** Through the leader. */
  write(value: string): Promise<unknown>;
  stop(): Promise<unknown>;
}

/** Measures the time from sending a write until a client of another node has its value. Compares it with a watch of etcd. */
export async function measureWakes({ dir, seconds, passes, scale }: SuiteOptions): Promise<void> {
  mkdirSync(dir, { recursive: true });
  const version: string | null = etcdVersion();
  const products = [await ours(dir), ...(version === null ? [] : [await etcd(dir, version)])];
  for (const product of products)
    for (let round = 0; round < WARM_UP_ROUNDS * scale; round += 1) await wake(product, 0);
  const rounds = products.map((product) => () => wake(product, PAUSE_MS));
  const times = await sampleInTurns(rounds, { seconds, passes });
  for (const product of products) await product.stop();
  const base = times.at(-1)?.p50 ?? 0;
  printTable(
    ['from a write to a waiter on a follower', 'writes', 'p50 ms', 'p99 ms', 'times as fast'],
    times.map(({ p50, cells }, i) => [products[i]?.name ?? '', ...cells, digits(base / p50, 2)]),
  );
}

let writes = 0;

async function wake(product: Waited, pauseMs: number): Promise<number> {
  writes += 1;
  const value = `release-${writes}`;
  const next = product.next();
  if (pauseMs > 0) await sleep(pauseMs);
  const sentAt = performance.now();
  const written = product.write(value);
  const seen = await next;
  const ms = performance.now() - sentAt;
  if (seen !== value) throw new Error(`${product.name} woke its client with ${seen}, not with ${value}`);
  await written;
  return ms;
}

async function ours(dir: string): Promise<Waited> {
  const cluster = await startCluster(join(dir, 'metad'));
  const leader = await cluster.leader();
  const [follower] = cluster.nodes.filter((node) => node !== leader);
  await put(leader, 'hosts/web', { addresses: [CLIENT], data: { release: 'none' } });
  let version = '';
  const read = async (query: string): Promise<string> => {
    const response = await send(follower?.metadata, 'GET', `/self/node/release?${query}`);
    version = String(response.headers['x-metad-version']);
    return text(response);
  };
  await read('consistency=linearizable');
  return {
    name: 'metad, a long poll',
    next: () => read(`wait=true&prev_version=${version}`),
    write: async (value) => text(await send(leader.manage, 'PUT', '/v1/data/nodes/web/release', value)),
    stop: cluster.stop,
  };
}

async function etcd(dir: string, version: string): Promise<Waited> {
  const cluster = await startEtcd(join(dir, 'etcd'));
  const follower = cluster.members.find((member) => member !== cluster.leader);
  const watch = await send(follower?.client, 'POST', '/v3/watch', { create_request: { key: KEY } });
  const lines = createInterface({ input: watch })[Symbol.asyncIterator]();
  // The first line confirms the watch.
  await lines.next();
  return {
    name: `${version.replace(' Version:', '')}, a watch`,
    next: async () => atob(JSON.parse((await lines.next()).value ?? '').result.events[0].kv.value),
    write: async (value) =>
      text(await send(cluster.leader.client, 'POST', '/v3/kv/put', { key: KEY, value: btoa(value) })),
    async stop() {
      await lines.return?.();
      watch.destroy();
      await cluster.stop();
    },
  };
}
