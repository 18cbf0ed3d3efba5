import { randomBytes } from 'node:crypto';
import { existsSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, beforeAll, describe, expect, test } from 'vitest';
import { agreedState, useCluster } from '../../harness/cluster.ts';
import { send, versionOf } from '../../harness/http.ts';
import { TcpProxy } from '../../harness/tcp-proxy.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { LONG_ONLY } from '../../runner/skips.ts';

const cluster = useCluster();
const proxies: TcpProxy[] = [];

const SHORT_LOG = ['--snapshot_log_entries', '40', '--snapshot_keep_entries', '5'];
const LEAVES_PER_WRITE = 100;
const LEAF_BYTES = 30_000;
/** A lower bound. */
const STATE_BYTES = 3 * LEAVES_PER_WRITE * LEAF_BYTES;
const HELD_TIMEOUT_MS = 150_000;
const CLIENT = '192.0.2.7';

beforeAll(async () => {
  await cluster.form(1, ...SHORT_LOG);
  await compacted();
});

afterEach(async () => {
  for (const proxy of proxies.splice(0)) await proxy.close();
});

/** Writes until the leader has compacted everything that it had applied before, plus `more` entries. */
async function compacted(more = 0): Promise<void> {
  for (let number = 0; number < more; number += 1)
    await cluster.write(1, `small/${number % 10}`, `${number}`);
  const applied = (await cluster.metrics(1)).Ok.last_applied?.index ?? 0;
  await waitUntil(async () => {
    for (let number = 0; number < 50; number += 1)
      await cluster.write(1, `small/${number % 10}`, `${number}`);
    return ((await cluster.metrics(1)).Ok.purged?.index ?? 0) > applied;
  }, `a log that begins after entry ${applied}`);
}

/** Starts a new node that the leader reaches through a {@link cuttingProxy}. */
async function addBehindProxy(id: number, cutAfterBytes: number): Promise<void> {
  const [port = 0] = await cluster.ports(1);
  const node = await cluster.add(id, '--advertise_cluster', `127.0.0.1:${port}`);
  proxies.push(await cuttingProxy(node.ports.cluster, cutAfterBytes).listen(port));
  cluster.launch(id, '--standby', ...SHORT_LOG);
  await cluster.listening(id);
}

async function remove(id: number): Promise<void> {
  expect((await cluster.post(1, '/remove-learner', id)).status).toBe(200);
  await cluster.kill9(id);
}

/** The total size of the files in `directory` whose name matches. */
function bytesOf(directory: string, name: RegExp): number {
  const files = existsSync(directory) ? readdirSync(directory).filter((file) => name.test(file)) : [];
  const sizes = files.map((file) => statSync(join(directory, file), { throwIfNoEntry: false })?.size ?? 0);
  return sizes.reduce((sum, size) => sum + size, 0);
}

/** Checks every millisecond, because the stages of an installation are short. */
async function until(condition: () => boolean): Promise<void> {
  const deadline = performance.now() + 60_000;
  while (!condition()) {
    if (performance.now() > deadline) throw new Error('the stage was not reached');
    await sleep(1);
  }
}

function offsets(id: number): number[] {
  return [...cluster.process(id).log.matchAll(/"offset":(\d+),"msg":"receiving a snapshot/g)].map(
    ([, offset]) => Number(offset),
  );
}

test('a wait on a node that installs a snapshot returns the new state and version', async () => {
  await cluster.add(4);
  cluster.launch(4, '--standby', ...SHORT_LOG);
  await cluster.listening(4);
  expect(await cluster.addLearner(1, 4)).toHaveProperty('Ok');
  await cluster.ready(4);
  await cluster.manage(1, 'PUT', '/v1/rule', { [CLIENT]: [{ path: '/', mode: 1 }] });
  await cluster.write(1, 'awaited/key', 'old');
  await cluster.converged();
  const before = versionOf(await cluster.metadata(4, '/awaited/key', CLIENT));
  const waiting = send({
    port: cluster.node(4).ports.metadata,
    path: `/awaited/key?wait=true&timeout=600&prev_version=${before}`,
    headers: { Accept: 'application/json', 'X-Forwarded-For': CLIENT },
    timeoutMs: HELD_TIMEOUT_MS,
  });
  const late = (): Promise<unknown> =>
    cluster.metadata(4, `/awaited/key?wait=true&prev_version=${before}`, CLIENT);
  await waitUntil(
    async () => /^metad_waiters 1$/m.test((await cluster.manage(4, 'GET', '/metrics')).text),
    'a waiter',
  );
  cluster.pause(4);
  // More entries than the leader sends without an answer. The node needs a snapshot for the rest.
  await compacted(300);
  await cluster.write(1, 'awaited/key', 'new');
  await compacted();
  cluster.resume(4);
  const reply = await waiting;
  await waitUntil(
    () => cluster.process(4).log.match(/installed a snapshot/g)?.length === 2,
    'the second snapshot',
  );
  expect(reply.text).toContain('new');
  expect(versionOf(reply)).toBeGreaterThan(before);
  // The node no longer knows what changed since `before`, so it answers at once.
  expect(await late()).toMatchObject({ status: 200 });
  await agreedState(cluster);
  await remove(4);
});

describe('with a large state', () => {
  // Repetitive values would be compressed so well that the transfer ends before the cut.
  const randomValue = () => randomBytes(LEAF_BYTES).toString('base64').slice(0, LEAF_BYTES);

  beforeAll(async () => {
    for (let part = 0; part < 3; part += 1) {
      const leaves = Object.fromEntries(
        Array.from({ length: LEAVES_PER_WRITE }, (_, number) => [`k${number}`, randomValue()]),
      );
      expect((await cluster.manage(1, 'PUT', `/v1/data/large/${part}`, leaves)).status).toBe(200);
    }
    await compacted();
  });

  test('a snapshot transfer continues after a broken connection', async () => {
    await addBehindProxy(2, STATE_BYTES / 2);
    expect(await cluster.addLearner(1, 2, cluster.node(2).flags[1])).toHaveProperty('Ok');
    await cluster.ready(2);
    await agreedState(cluster);
    await expect.poll(() => offsets(2).length).toBeGreaterThan(1);
    const [first, second = 0] = offsets(2);
    expect(first).toBe(0);
    expect(second).toBeGreaterThan(STATE_BYTES / 4);
    await remove(2);
  });

  test(
    'a receiver killed at any stage of the transfer gets the whole snapshot in the end',
    LONG_ONLY,
    async () => {
      await cluster.add(3);
      const { dataDir } = cluster.node(3);
      const received = () => bytesOf(join(dataDir, 'snapshots'), /^received/);
      const isInstalling = () => readdirSync(dataDir).filter((name) => /^state.*\.db$/.test(name)).length > 1;
      const stages = [
        () => received() > STATE_BYTES / 2,
        isInstalling,
        () => received() > 0,
        () => received() >= STATE_BYTES,
      ];
      cluster.launch(3, '--standby', ...SHORT_LOG);
      await cluster.listening(3);
      const added = cluster.addLearner(1, 3);
      for (const [number, isThere] of stages.entries()) {
        await until(() => isThere() || cluster.process(3).log.includes('installed a snapshot'));
        await cluster.kill9(3);
        await cluster.write(1, 'after/kill', `${number}`);
        await compacted();
        cluster.launch(3, ...SHORT_LOG);
      }
      await added;
      await cluster.ready(3);
      const { content } = await agreedState(cluster);
      expect(content.get('after/kill')).toBe(`${stages.length - 1}`);
      await remove(3);
    },
  );
});

/** A proxy that cuts all its connections once, when its clients have sent `bytes` to `port`. */
function cuttingProxy(port: number, bytes: number): TcpProxy {
  let left = bytes;
  const proxy = new TcpProxy({ port }, (client, connect) => {
    const target = connect();
    client.on('close', () => target.destroy());
    target.on('close', () => client.destroy());
    target.pipe(client);
    client.on('data', (chunk) => {
      left -= chunk.length;
      if (left <= 0) {
        left = Number.POSITIVE_INFINITY;
        proxy.cut();
      } else if (!target.write(chunk)) {
        client.pause();
        target.once('drain', () => client.resume());
      }
    });
  });
  return proxy;
}
