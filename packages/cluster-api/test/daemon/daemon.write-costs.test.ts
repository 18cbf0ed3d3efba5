import { tmpdir } from 'node:os';
import { MessagePort } from 'node:worker_threads';
import { encodeCommand } from '@metad/kv-store';
import { MAX_FEATURE_LEVEL } from '@metad/kv-store/internal';
import { assert, expect, onTestFinished, test, vi } from 'vitest';
import { hostOf } from '../../../../examples/learner-capacity/fleet.ts';
import { reservePorts } from '../../../../test/harness/ports.ts';
import { recordStatements } from '../../../../test/harness/statements.ts';
import { waitFor } from '../../../../test/harness/wait-for.ts';
import { HttpThreadHandle } from '../../src/api/worker/http-thread-handle.ts';
import { loadConfig } from '../../src/config/load-config.ts';
import { WriteTrace } from '../../src/node/metrics/write-trace.ts';
import { type Member, NodeCluster } from '../support/node-cluster.ts';

// What a request costs three nodes besides its work on the state, which metad-api's metad-apps.costs.test.ts counts. Raise a count
// only if the work is worth it: compare `npm run bench` before and after.

type Loose = ReturnType<typeof JSON.parse>;

/** These follow the clock, not the requests. */
const PERIODIC = /^(ping|pong|heartbeat|heartbeatResponse)$/;

/** Gives the leader its real HTTP thread. */
async function serve({ node, store }: Member) {
  const [listen, manage, cluster] = (await reservePorts(3)).map((port) => `127.0.0.1:${port}`);
  const flags = {
    listen,
    listen_manage: manage,
    listen_cluster: cluster,
    data_dir: tmpdir(),
    log_level: 'error',
  };
  const outcome = loadConfig(
    ['--xff', ...Object.entries(flags).map(([name, value]) => `--${name}=${value}`)],
    {},
  );
  assert(outcome.type === 'config', JSON.stringify(outcome));
  const thread = new HttpThreadHandle({
    config: outcome.config,
    onFault: (error) => assert.fail(String(error)),
  });
  onTestFinished(() => thread.stop());
  await thread.listening();
  await thread.serve({
    node,
    stateFile: store.stateFile,
    cluster: () => null,
    router: { execute: ({ command }: { command: Uint8Array }) => node.propose(command) },
    now: Date.now,
    trace: new WriteTrace(),
  } as never);
  return { metadata: `http://${listen}`, manage: `http://${manage}` };
}

test('messages between threads, frames, statements on the logs and fsyncs', async () => {
  const cluster = new NodeCluster(3);
  onTestFinished(() => cluster.close());
  const leader = await cluster.leader();
  await leader.node.propose(encodeCommand({ type: 'setFeatureLevel', level: MAX_FEATURE_LEVEL }));

  let counts: Record<string, number> = {};
  const count = (name: string, type = '') => {
    if (!PERIODIC.test(type)) counts[name + type] = (counts[name + type] ?? 0) + 1;
  };
  const before = (target: Loose, method: string, look: (...args: Loose[]) => void) => {
    const original = target[method];
    const spy = vi.spyOn(target, method).mockImplementation(function (this: unknown, ...args) {
      look.apply(this, args);
      return original.apply(this, args);
    });
    onTestFinished(() => spy.mockRestore());
  };
  const ports = new WeakSet();
  before(MessagePort.prototype, 'postMessage', function (this: MessagePort, message) {
    if (message?.type === 'serve') ports.add(this.on('message', ({ type }) => count('to consensus: ', type)));
    if (ports.has(this)) count('to HTTP: ', message.type);
  });
  for (const { node, store, snapshots } of cluster.members) {
    // Its timer reads the size of the log.
    await snapshots.stop();
    before(store.log, 'sync', () => count('fsyncs'));
    before(node, 'receive', ([message]) =>
      count('frames: ', message.entries?.length === 0 ? 'commit' : message.type),
    );
  }
  const statements = recordStatements();
  const { metadata, manage } = await serve(leader);

  const isSettled = () => {
    for (const { matched } of leader.node.status().peers.values())
      expect(matched).toBe(leader.store.log.lastLog.index);
    for (const { node } of cluster.members) expect(node.version).toBe(leader.node.version);
  };
  /** Timers and slow disks only add to a count, so its lowest value is that of the request. */
  const costOf = async (request: (n: number) => Promise<Response>) => {
    const all: (typeof counts)[] = [];
    for (let n = 1; n <= 9; n += 1) {
      counts = {};
      statements.length = 0;
      const response = await request(n);
      expect(response.status, await response.text()).toBe(200);
      await waitFor(isSettled);
      for (const { file } of statements) if (file === 'log.db') count('statements on logs');
      all.push(counts);
    }
    const lowest = Object.keys(counts).map((name) => [name, Math.min(...all.map((one) => one[name] ?? 0))]);
    return Object.fromEntries(lowest.filter(([, value]) => value !== 0));
  };
  const put = (path: string, value: unknown) =>
    fetch(manage + path, { method: 'PUT', body: JSON.stringify(value) });

  const write = {
    'to consensus: propose': 1,
    'to HTTP: outcomes': 1,
    'frames: appendEntries': 2,
    'frames: commit': 2,
    'frames: appendEntriesResponse': 2,
    'statements on logs': 12,
    fsyncs: 3,
  };
  expect(await costOf((n) => put('/v1/data/app/release', n))).toEqual(write);
  expect(await costOf((n) => put(`/v1/hosts/host-${n}`, hostOf(n)))).toEqual(write);
  const firstRead = (n: number) =>
    fetch(`${metadata}/self`, { headers: { 'X-Forwarded-For': `10.0.0.${n}` } });
  expect(await costOf(firstRead)).toEqual({});
});
