import { writeOf } from '@metad/kv-store';
import { expect, test } from 'vitest';
import { MAX_SEGMENTS } from '../../../../src/client/vm/gateway-assignments.ts';
import { storedGatewayKey } from '../../../../src/vm/records/gateway-keys.ts';
import { QUERY_HEADER } from '../../../../src/vm/records/gateway-protocol.ts';
import { AssigningCluster, MAC } from '../../../support/assigning-cluster.ts';
import { LEARNER, NODES, TICK_MS } from '../../../support/gateway-cluster.ts';
import { guideVm } from '../../../support/test-gateway.ts';
import { askManage, JSON_TYPE, settle } from '../../../support/test-node.ts';

const RED = { network: 'red', bridge: 'br', vlan: 20 };
const BLUE = { ...RED, network: 'blue' };
const saying = (status: number, text: string) => ({ status, message: expect.stringContaining(text) });
const networks = (length: number) =>
  Array.from({ length }, (_, i) => ({ network: `n${i}`, bridge: `br${i}` }));

async function withRed() {
  const cluster = new AssigningCluster();
  const hv = await cluster.join('hv');
  await cluster.assign({ add: [RED] });
  return { cluster, hv };
}

test('a bad request says what is wrong, and like a repeated one it makes no version', async () => {
  const { cluster } = await withRed();
  const version = cluster.replica.version();
  for (const [change, status, text] of [
    [{ gateways: ['nobody'] }, 404, 'no gateway "nobody"'],
    [{ like: 'nobody' }, 404, 'no gateway "nobody"'],
    [{ add: [{ ...RED, vlan: 4095 }] }, 400, 'VLAN tag'],
    [{ add: [{ ...RED, bridge: 'br*' }] }, 400, 'name of a bridge'],
    [{ add: [RED, BLUE], force: true }, 400, 'same bridge and VLAN'],
    [{ remove: [{ network: 'red', vlan: 20 }] }, 400, '"vlan" requires "bridge"'],
    [{ prefer: ['http://a:1'] }, 400, 'https://HOST:PORT'],
    [{ prefer: ['https://a:99999'] }, 400, 'https://HOST:PORT'],
    [{ add: [{ network: 'blue', bridge: 'brv20' }] }, 409, 'red=br:20 is assigned to hv'],
    [{ remove: [RED], add: [BLUE] }, 409, 'not confirmed by hv'],
  ] as const)
    expect(await cluster.assign(change)).toMatchObject(saying(status, text));
  expect(await cluster.assign({ add: [RED] })).toEqual({
    status: 200,
    gateways: ['hv'],
    skipped: [],
    revision: 1,
    cluster: 'c',
  });
  expect((await cluster.assign({ remove: [BLUE] })).warnings).toEqual([
    'these networks cannot be withdrawn, because no gateway was assigned them: blue=br:20',
  ]);
  expect(await (await cluster.manage('POST', '/v1/undo', { version })).text()).toMatch(
    /can't be undone.*gateways/,
  );
  expect(cluster.replica.version()).toBe(version);
});

test("only * is special in a pattern, prefer needs none, and a file's own network stays", async () => {
  const cluster = new AssigningCluster();
  const [plain, odd] = [
    await cluster.join('plain', [], ['red']),
    await cluster.join('odd', ['a.b+', 'tn-*']),
  ];
  for (const [bridge, gateways] of Object.entries({ axb: [], 'xtn-1': [], 'a.b+': ['odd'], 'tn-': ['odd'] }))
    expect(await cluster.assign({ add: [{ ...RED, bridge }] })).toMatchObject(
      gateways.length > 0 ? { gateways } : { status: 409 },
    );
  expect(await cluster.reads(odd, 'red', 'a.b%2B%3A20')).toBe(true);
  expect(await cluster.reads(odd, 'red', '%')).toBe(false);
  const { warnings } = await cluster.assign({ prefer: ['https://[::1]:1'], remove: [{ network: 'red' }] });
  expect(warnings).toEqual([expect.stringContaining('configuration file lists it: plain')]);
  expect(await cluster.fetch(plain)).toEqual({
    cluster: 'c',
    revision: 3,
    networks: [],
    prefer: ['https://[::1]:1'],
  });
});

test("a withdrawal ends the open requests of its network, but not a neighbour's, and the next beat tells it", async () => {
  const { cluster, hv } = await withRed();
  await cluster.assign({ add: [{ ...BLUE, vlan: 21 }] });
  for (const name of ['red', 'blue'])
    await cluster.manage('PUT', `/v1/hosts/${name}`, { macs: [`${MAC}@${name}`], data: { a: 'old' } });
  const poll = { ':path': '/self/node/a?wait=true' };
  const [red, blue] = [cluster.ask(hv, 'red', 'br:20', poll), cluster.ask(hv, 'blue', 'br:21', poll)];
  const stream = cluster.ask(hv, 'red', 'br:20', { ':path': '/self/node/a', accept: 'text/event-stream' });
  const beats = cluster.send(hv, 1, { ':method': 'POST', [QUERY_HEADER]: 'heartbeats' }, null);
  await expect.poll(() => cluster.apps(2).waiters()).toBe(3);
  await cluster.assign({ remove: [RED] });
  expect(await red.ended).toMatchObject({ status: 0, text: '' });
  await stream.ended;
  await cluster.manage('PUT', '/v1/data/nodes/blue', { a: 'new' });
  expect(await blue.ended).toMatchObject({ status: 200, text: 'new' });
  for (const _ of [1, 2]) await cluster.pass(1000);
  expect(beats.answer.text).toMatch(/^.*"assignment":2.*\n.*"assignment":3.*\n0\n$/);
});

test('an invited learner neither tells nor confirms an assignment, and a stale node tells none', async () => {
  const { cluster, hv } = await withRed();
  cluster.isLearnerInvited = true;
  await cluster.assign({ remove: [RED] });
  await cluster.confirm({ ...hv, nodes: [LEARNER] });
  expect(await cluster.show('hv')).toMatchObject({ guard: true, assignment: { state: 'pending' } });
  expect(await cluster.assign({ add: [BLUE] })).toMatchObject(saying(409, 'not confirmed by hv'));
  await cluster.confirm({ ...hv, nodes: [2] });
  expect(await cluster.assign({ add: [BLUE] })).toMatchObject({ revision: 3 });
  expect((await cluster.fetch(hv)).networks).toEqual([{ ...BLUE, handover: 3 }]);
  cluster.cutOff.add(2);
  for (const node of [2, LEARNER])
    expect((await cluster.send(hv, node, { [QUERY_HEADER]: 'assignment' }).ended).status).toBe(503);
});

test('a report that arrives before its assignment is read again, also where it was only passed on', async () => {
  const cluster = new AssigningCluster();
  Object.assign(await cluster.join('hv'), { nodes: [2], report: { vms: [guideVm(`${MAC}@red`)] } });
  await cluster.pass(TICK_MS);
  expect(await cluster.verdicts()).toEqual({ hv: 'up warnings unserved' });
  await cluster.assign({ add: [RED] });
  await cluster.pass(TICK_MS);
  for (const node of NODES)
    expect(await cluster.show('hv', node)).toMatchObject({ problems: [], counts: { served: 1 } });
});

test('an acceptance names the cluster in the report, and does not outlive the next restore', async () => {
  const { cluster, hv } = await withRed();
  await cluster.restore(cluster.backup());
  expect(await cluster.assign({ accept: true })).toMatchObject({
    status: 409,
    message: expect.stringMatching(/all selected gateways were skipped: hv .*nothing to accept/),
  });
  hv.report = { assignment: { cluster: 'c', revision: 9, waiting: ['br:21 would go'] } };
  await cluster.pass(TICK_MS);
  expect((await cluster.show('hv')).assignment).toMatchObject({ state: 'waiting', applied: 0 });
  for (const _ of [1, 2]) await cluster.assign({ accept: true });
  expect(await cluster.fetch(hv)).toMatchObject({ cluster: 'cc', revision: 2, replaces: 'c' });
  await cluster.restore(cluster.backup());
  expect(await cluster.fetch(hv)).toEqual({ cluster: 'ccc', revision: 2, networks: [RED], prefer: [] });
});

test('prune and the warning of a removal count an assigned network', async () => {
  const { cluster } = await withRed();
  await cluster.manage('PUT', '/v1/profiles/base', {});
  await cluster.manage('PUT', '/v1/networks/red', { enroll: ['base'] });
  expect((await cluster.manage('GET', '/v1/orphans?network=red')).status).toBe(200);
  expect((await cluster.manage('DELETE', '/v1/gateways/hv')).headers.get('x-metad-warning')).toContain(
    'red has no gateway',
  );
  expect((await cluster.manage('GET', '/v1/orphans?network=red')).status).toBe(409);
});

test('concurrent writes at all nodes lose nothing', async () => {
  const { cluster, hv } = await withRed();
  const before = cluster.replica.writes.length;
  await Promise.all(networks(12).map((one, i) => cluster.assign({ add: [one] }, NODES[i % 3])));
  expect((await cluster.fetch(hv)).networks).toHaveLength(13);
  expect(cluster.replica.writes.length - before, 'some were retried').toBeGreaterThan(12);
});

async function assignOnce(cluster: AssigningCluster, key: string, change: object, at = 1) {
  const response = await askManage(cluster.apps(at), '/v1/gateways', {
    method: 'PATCH',
    body: { gateways: 'all', ...change },
    headers: { ...JSON_TYPE, 'idempotency-key': key },
  });
  return { ...((await response.json()) as object), replayed: response.headers.has('idempotency-replayed') };
}

test('a late retry neither repeats a force nor brings a withdrawn network back', async () => {
  const { cluster, hv } = await withRed();
  const force = (at: number) => assignOnce(cluster, 'job', { add: [BLUE], force: true }, at);
  const first = { gateways: ['hv'], skipped: [], revision: 2, cluster: 'c', replayed: false };
  const retried = { ...first, replayed: true };
  const moved = { disruptive: true, warnings: [expect.stringContaining('moves br:20')] };
  expect(await Promise.all([force(1), force(2)])).toEqual(
    expect.arrayContaining([first, retried].map((one) => ({ ...one, ...moved }))),
  );
  expect(await force(2)).toEqual(retried);
  await cluster.assign({ add: [RED], force: true });
  expect(await force(2)).toEqual({
    ...retried,
    revision: 3,
    warnings: [expect.stringContaining('changed since')],
  });
  expect((await cluster.fetch(hv)).networks).toMatchObject([RED]);

  // The key of a request that changed nothing counts too.
  await assignOnce(cluster, 'other-job', { add: [RED] });
  await cluster.assign({ remove: [RED] });
  expect(await assignOnce(cluster, 'other-job', { add: [RED] })).toMatchObject({ replayed: true });
  expect((await cluster.fetch(hv)).networks).toEqual([]);
});

test('a revocation passes an assignment that hangs, and a new gateway of that name inherits nothing', async () => {
  const { cluster, hv } = await withRed();
  const { propose } = cluster.replica;
  const [proposed, released] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  cluster.replica.propose = async (write) => {
    proposed.resolve();
    if (write.preconditions.length > 0) await released.promise;
    return propose(write);
  };
  const hanging = cluster.assign({ add: [{ ...BLUE, vlan: 21 }], prefer: ['https://a:1'] });
  await proposed.promise;
  expect((await cluster.manage('DELETE', '/v1/gateways/hv')).status).toBe(200);
  expect(await cluster.reads(hv, 'red')).toBe(false);
  released.resolve();
  await hanging;
  expect(await cluster.fetch(await cluster.join('hv'))).toMatchObject({
    revision: 3,
    networks: [],
    prefer: [],
  });
});

test('with 300 gateways of 100 networks, one more for all is one small write', async () => {
  const cluster = new AssigningCluster();
  const key = { networks: [], managedBridges: ['br*'], createdAt: 0, expiresAt: null };
  const settings = Array.from({ length: 300 }, (_, i) =>
    storedGatewayKey({ ...key, name: `hv${i}`, fingerprint: `${i}` }),
  );
  await cluster.replica.propose(writeOf([{ type: 'setSettings', settings }]));
  await cluster.assign({ add: networks(100) });
  cluster.replica.writes.length = 0;
  expect((await cluster.assign({ add: [RED] })).gateways).toHaveLength(300);
  await settle();
  expect(cluster.replica.writes).toHaveLength(1);
  expect(JSON.stringify(cluster.replica.writes).length).toBeLessThan(30_000);
  expect((await cluster.fetch(cluster.start('299'))).networks).toHaveLength(101);
});

test('at the limit, only a confirmed withdrawal makes space', async () => {
  const { cluster, hv } = await withRed();
  await cluster.assign({ add: networks(MAX_SEGMENTS - 1), remove: [RED] });
  const add = [{ ...BLUE, vlan: 21 }];
  expect(await cluster.assign({ add })).toMatchObject(saying(409, 'at most 8192'));
  await cluster.confirm(hv);
  expect(await cluster.assign({ add })).toMatchObject({ status: 200 });
  expect(cluster.backup().filter(([name]) => name.includes('/segment/'))).toHaveLength(MAX_SEGMENTS);
});
