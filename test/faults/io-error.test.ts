import { rmSync, writeFileSync } from 'node:fs';
import { constants } from 'node:os';
import { join } from 'node:path';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { Cluster, useCluster } from '../harness/cluster.ts';
import { waitUntil } from '../harness/wait-until.ts';
import { isLong } from '../runner/effort.ts';
import { skipFor } from '../runner/skips.ts';
import { compilePreload } from './causes/preload.ts';
import { SHORT_LOG } from './kill-loop.ts';
import { Load } from './load/load.ts';
import { allowReader, READER_IP } from './load/requests.ts';

// The leader's disk fails under load: in a sync of the log, in a write or a sync of the state, or by hanging.

const preload = compilePreload('failing-disk');
const missing = 'missing' in preload ? preload.missing : null;

const cluster = useCluster();
const trigger = join(cluster.scratch('trigger'), 'fault');

beforeAll(async () => {
  if ('missing' in preload) return;
  for (const id of [1, 2, 3]) {
    // Limits how long a write through a node with a hanging disk takes.
    await cluster.add(id, ...SHORT_LOG, '--propose_timeout', '1s');
    cluster.setEnvironment(id, { LD_PRELOAD: preload.library, FAULT_TRIGGER: trigger });
  }
  await cluster.form(3);
});

/** packages/kv-store/test/store.durability.test.ts covers failures of the state, too. */
const FAILURES = [
  ['sync', 'log.db'],
  ...(isLong
    ? ([
        ['write', 'state'],
        ['sync', 'state'],
      ] as const)
    : []),
] as const;

test.for(FAILURES)(
  'a leader whose disk fails in a %s of its %s exits with the reason, and no acknowledged write is lost',
  skipFor(missing),
  async ([call, part]) => {
    const load = await Load.start(cluster, `${call}-${part}`);
    await load.moreWrites();
    const failing = await cluster.leader();
    const { dataDir } = cluster.node(failing);
    writeFileSync(trigger, `${call} ${constants.errno.EIO} ${dataDir}/${part}`);
    const exit = await waitUntil(() => cluster.process(failing).exit, `node ${failing} to end`);
    expect(exit).toEqual({ code: 1, signal: null });
    await expect
      .poll(() => cluster.process(failing).log)
      .toMatch(new RegExp(`"fatal".*${dataDir}/${part}.*I/O error.*; check this disk`, 'i'));
    await load.moreWrites();

    rmSync(trigger);
    await cluster.start(failing);
    await load.moreWrites();
    expect(await load.problems()).toEqual([]);
  },
);

test('a node that cannot write a snapshot reports it and continues', skipFor(missing), async () => {
  const load = await Load.start(cluster, 'snapshot');
  const failing = await cluster.leader();
  writeFileSync(trigger, `write ${constants.errno.EIO} ${cluster.node(failing).dataDir}/snapshots/`);
  const refused = await cluster.post(failing, '/snapshot', null);
  expect([refused.status, refused.text]).toEqual([507, expect.stringMatching(/snapshots\/.*I\/O error/i)]);
  await load.moreWrites();
  rmSync(trigger);
  expect((await cluster.post(failing, '/snapshot', null)).status).toBe(200);
  expect(await load.problems()).toEqual([]);
  expect(cluster.process(failing).exit).toBeNull();
});

test(
  'a leader whose disk hangs is replaced, serves local reads, and continues when the disk recovers',
  skipFor(missing),
  async () => {
    const load = await Load.start(cluster, 'hang');
    await load.moreWrites();
    const hung = await cluster.leader();
    writeFileSync(trigger, `hang ${constants.errno.EIO} ${cluster.node(hung).dataDir}/log.db`);
    await waitUntil(async () => {
      const { current_leader } = (await cluster.metrics(hung)).Ok;
      return current_leader !== null && current_leader !== hung;
    }, `node ${hung} to follow another leader`);
    await load.moreWrites();
    expect((await cluster.manage(hung, 'GET', '/health')).status).toBe(200);
    expect(await cluster.version(hung)).toBeGreaterThan(0);
    expect((await cluster.post(hung, '/write', { Put: { key: 'through', value: 'hung' } })).status).toBe(504);

    rmSync(trigger);
    await load.moreWrites();
    expect(await load.problems()).toEqual([]);
    expect(await cluster.read(hung, 'through')).toBe('hung');
    expect(cluster.process(hung).exit).toBeNull();
  },
);

test(
  'a leader whose disk hangs in a checkpoint is replaced too, says that it is stuck, and serves its guests only with serve-stale',
  skipFor(missing),
  async () => {
    await waitUntil(() => allowReader(cluster.node(1)).then(() => true), 'the rule of the reader');
    const hung = await cluster.leader();
    await cluster.manage(hung, 'PUT', '/v1/data/guest', { name: 'one' });
    writeFileSync(trigger, `hang-sqlite ${constants.errno.EIO} ${cluster.node(hung).dataDir}/log.db`);
    // After a write of this size, the node makes a checkpoint at its next quiet tick. The answer may never come.
    const large = Array.from({ length: 4 }, () => 'x'.repeat(400_000));
    void cluster.manage(hung, 'PUT', '/v1/data/large', large).catch(() => null);
    await waitUntil(
      async () => (await cluster.manage(hung, 'GET', '/ready')).text.includes('thread is stuck'),
      `node ${hung} to be stuck`,
    );
    const other = await cluster.leader(cluster.ids.filter((id) => id !== hung));
    await cluster.write(other, 'during/the/hang', 'written');
    expect((await cluster.metadata(hung, '/guest/name', READER_IP)).status).toBe(503);
    cluster.serveStale(hung);
    const answer = await cluster.metadata(hung, '/guest/name', READER_IP);
    expect([answer.text, answer.headers['x-metad-stale']]).toEqual(['"one"', 'true']);

    rmSync(trigger);
    await cluster.ready(hung);
    await cluster.converged();
    expect(await cluster.read(hung, 'during/the/hang')).toBe('written');
    expect(cluster.process(hung).exit).toBeNull();
  },
);

test('a sole voter whose disk hangs in a checkpoint still serves its guests', skipFor(missing), async () => {
  const alone = new Cluster();
  onTestFinished(() => alone.close());
  const { dataDir } = await alone.add(1, ...SHORT_LOG);
  if ('library' in preload) alone.preload(1, preload.library, { FAULT_TRIGGER: trigger });
  await alone.form(1);
  await allowReader(alone.node(1));
  await alone.manage(1, 'PUT', '/v1/data/guest', { name: 'one' });
  writeFileSync(trigger, `hang-sqlite ${constants.errno.EIO} ${dataDir}/log.db`);
  onTestFinished(() => rmSync(trigger));
  const large = Array.from({ length: 4 }, () => 'x'.repeat(400_000));
  void alone.manage(1, 'PUT', '/v1/data/large', large).catch(() => null);
  await waitUntil(async () => (await alone.manage(1, 'GET', '/current')).status === 503, 'a stale node');
  const answer = await alone.metadata(1, '/guest/name', READER_IP);
  expect([answer.text, answer.headers['x-metad-stale']]).toEqual(['"one"', 'true']);
});
