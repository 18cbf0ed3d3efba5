import { writeOf } from '@metad/kv-store';
import { expect, test } from 'vitest';
import type { Replica } from '../../../../src/core/replica.ts';
import { REQUEST_LIMITS } from '../../../../src/vm/request-log/quota.ts';
import { ObservedNode, sentBy } from '../../../support/observed-nodes.ts';
import { settle } from '../../../support/test-node.ts';
import { TestStream } from '../../../support/test-stream.ts';

const [A, B, C] = ['10.0.0.1', '10.0.0.2', '10.0.0.3'];

/** Two members, and the hosts a, b and c. */
async function shop(...args: ConstructorParameters<typeof ObservedNode>) {
  const node = new ObservedNode(...args);
  node.start(2);
  await node.write('PUT', '/v1/data/roles/web', { port: '80', tls: 'off' });
  for (const [name, address] of Object.entries({ a: A, b: B, c: C })) await node.addWeb(name, address);
  let port = 80;
  const change = () => node.write('PUT', '/v1/data/roles/web/port', String(++port));
  return { node, change };
}

/** Lets something happen after the next look has begun, and before the other member answers. */
function beforePeerQuery({ replica }: ObservedNode, happen: () => Promise<unknown>): void {
  const { survey } = replica as Replica;
  const delayed = async (id: number, question: string) => {
    Object.assign(replica, { survey });
    await happen();
    return survey?.(id, question);
  };
  Object.assign(replica, { survey: delayed });
}

test('sorts the hosts that a version concerns, whichever node they ask', async () => {
  const { node, change } = await shop();
  await node.write('PUT', '/v1/hosts/db', { addresses: ['10.0.0.9'] });
  const before = node.replica.version();
  for (const client of [A, B, B, B, '10.0.0.9']) await node.read(client, '/self');
  const version = await change();
  await node.read(A, '/roles/web/port', { at: 2 });
  await node.read(B, '/self/role/tls');
  await node.read(C, '/self/node');
  expect(await node.states(version)).toEqual({ a: 'delivered', b: 'behind', c: 'idle' });
  expect(await node.get(`/v1/rollout/${version}`)).toMatchObject({
    complete: false,
    counts: { delivered: 1, behind: 1, idle: 1, unknown: 0 },
    hosts: [{ host: 'b', address: B, node: 1, path: '/self', version: before, waiting: false }],
  });
  await node.read(B, '/self');
  expect(await node.get(`/v1/rollout/${version}`)).toMatchObject({ complete: true, hosts: [] });
});

test('a host is behind until it was sent every changed value that it follows', async () => {
  const { node } = await shop();
  for (const path of ['port', 'tls']) await node.read(A, `/self/role/${path}`);
  const version = await node.write('POST', '/v1/data/roles/web', { port: '443' });
  await node.read(A, '/self/role/port');
  expect((await node.states(version)).a).toBe('behind');
  expect((await node.read(A, '/self/role/tls')).status).toBe(404);
  expect((await node.states(version)).a).toBe('delivered');
});

test('a HEAD, a refusal and a 304 for any version deliver nothing, but a real 304 does', async () => {
  const { node, change } = await shop();
  const version = await change();
  await node.read(A, '/self', { method: 'HEAD' });
  await node.read(B, '/self', { headers: { 'if-none-match': '*' } });
  await node.read(C, '/self?wait=true&timeout=x');
  expect(await node.states(version)).toEqual({ a: 'idle', b: 'behind', c: 'behind' });
  expect((await node.rollout(version)).hosts.at(-1)).toMatchObject({
    reason: 'invalid timeout',
    version: null,
  });
  expect((await node.read(B, '/self', { headers: { 'if-none-match': `"${version}"` } })).status).toBe(304);
  expect((await node.states(version)).b).toBe('delivered');
});

test('a wait counts from the version that it names, and when it is answered', async () => {
  const { node, change } = await shop({}, { random: () => 0.5 });
  const first = await change();
  await node.hold(`/self?wait=true&prev_version=${first}`, { client: A });
  await node.hold('/self?wait=true', { client: B });
  const delayed = await node.hold(`/self?wait=true&prev_version=${first}&jitter=10`, { client: C });
  expect(await node.states(first)).toEqual({ a: 'delivered', b: 'behind', c: 'delivered' });
  const second = await change();
  expect(await node.states(second)).toEqual({ a: 'delivered', b: 'delivered', c: 'behind' });
  node.clock.advance(10_000);
  await delayed.response;
  expect((await node.states(second)).c).toBe('delivered');
});

test('a stream that does not read is behind, and a later write without effect holds no stream back', async () => {
  const { node, change } = await shop();
  await TestStream.open(node, '/self', { client: A });
  const slow = await TestStream.open(node, '/self', { client: B });
  slow.pauseReading();
  const version = await change();
  await node.write('PATCH', '/v1/hosts/a', { tenant: 'shop' });
  await settle();
  expect(await node.states(version)).toEqual({ a: 'delivered', b: 'behind', c: 'idle' });
  await slow.resumeReading();
  expect((await node.states(version)).b).toBe('delivered');
});

test('an unresponsive node is named, and leaves unknown whoever is not proven to have everything', async () => {
  const { node, change } = await shop();
  const version = await change();
  await node.read(A, '/self');
  await node.read(B, '/self', { at: 2 });
  node.unreachable.add(2);
  expect(await node.states(version)).toEqual({ a: 'delivered', b: 'unknown', c: 'unknown' });
  expect(await node.rollout(version)).toMatchObject({
    complete: false,
    silent: [{ node: 2, reason: 'it is down' }],
  });
  const both = await node.write('PUT', '/v1/data/roles/web', { port: '1', tls: 'on' });
  await node.read(A, '/self/role/port');
  await node.read(C, '/self/role/port');
  expect(await node.states(both)).toMatchObject({ a: 'behind', c: 'unknown' });
});

test.for(['restart', 'removal'])('a %s leaves earlier hosts unknown, until they ask', async (loss) => {
  const { node, change } = await shop();
  await node.read(B, '/self', { at: 2 });
  if (loss === 'restart') node.start(2);
  else node.remove(2);
  await node.addWeb('new', '10.0.0.4');
  const version = await change();
  node.clock.advance(61_000);
  await node.read(A, '/self');
  expect(await node.states(version)).toEqual({ a: 'delivered', b: 'unknown', c: 'unknown', new: 'idle' });
  expect((await node.states(version, 'active=120')).b).toBe('unknown');
  expect(await node.states(version, 'active=60')).toMatchObject({ a: 'delivered', b: 'idle' });
});

test('with "active", a host that has read once long ago is idle, and an old open wait still counts', async () => {
  const { node, change } = await shop();
  await node.read(A, '/self');
  const version = await change();
  await node.hold('/self?wait=true&timeout=600', { client: B });
  await node.read(C, '/self');
  node.clock.advance(61_000);
  expect(await node.states(version)).toMatchObject({ a: 'behind', b: 'behind' });
  expect(await node.states(version, 'active=60')).toMatchObject({ a: 'idle', b: 'behind', c: 'delivered' });
});

test('a limit leaves a host unknown, but not the paths of its boot', async () => {
  const { node, change } = await shop({}, { requestLimits: { ...REQUEST_LIMITS, maxPaths: 4 } });
  await node.write('PATCH', '/v1/hosts/b', { cloudInit: { 'user-data': 'x' } });
  await node.read(A, '/self');
  for (let n = 0; n < 6; n += 1) await Promise.all([node.read(A, `/${n}`), node.read(B, `/latest/${n}`)]);
  await node.read(C, `/${'x'.repeat(200)}`);
  expect(await node.states(await change())).toEqual({ a: 'unknown', b: 'idle', c: 'unknown' });

  const maxClients = { ...REQUEST_LIMITS.maxClients, registered: 1 };
  const full = await shop({}, { requestLimits: { ...REQUEST_LIMITS, maxClients } });
  for (const client of [A, B]) await full.node.read(client, '/self');
  expect(await full.node.states(await full.change())).toMatchObject({ a: 'behind', b: 'unknown' });
});

test('nothing passes to the next owner of an address, or to another tenant', async () => {
  const { node, change } = await shop();
  await node.write('PUT', '/v1/networks/red', { proxies: ['192.0.2.1'] });
  await node.addWeb('tenant', `${B}@red`);
  const version = await change();
  await node.read(B, '/self');
  const held = await node.hold(`/self/role?wait=true&prev_version=${version}`, { client: A });
  await node.write('POST', '/v1/batch', {
    do: [
      { delete: '/v1/hosts/a' },
      { put: '/v1/hosts/next', value: { addresses: [A], mapping: { role: '/roles/web' } } },
    ],
  });
  expect((await held.response).status).toBe(404);
  expect(await node.states(version)).toEqual({ next: 'idle', b: 'delivered', tenant: 'idle', c: 'idle' });
  await node.metadata('/self', sentBy(`${B}@red`));
  expect((await node.states(version)).tenant).toBe('delivered');
});

test('one address of a host is enough, if it may read the value', async () => {
  const { node, change } = await shop();
  await node.write('PUT', '/v1/hosts/a/addresses/fd00::1');
  await node.read(A, '/self');
  const version = await change();
  await node.read('fd00::1', '/self');
  expect((await node.states(version)).a).toBe('delivered');
  await node.allow('fd00::1', '/roles/web/tls');
  const next = await node.write('PUT', '/v1/data/roles/web', { port: '1', tls: 'on' });
  await node.read('fd00::1', '/self');
  expect((await node.states(next)).a).toBe('behind');
});

test('a response from before the host could read the value does not count', async () => {
  const { node, change } = await shop();
  await node.allow(A, '/nodes/a');
  const version = await change();
  await node.read(A, '/self');
  expect(await node.states(version)).not.toHaveProperty('a');
  const allowed = await node.allow(A, '/nodes/a', '/roles');
  expect((await node.states(version)).a).toBe('behind');
  expect(await node.states(allowed)).toEqual({ a: 'behind' });
});

test('a shadowed value concerns only those that ask for it by its own path', async () => {
  const { node, change } = await shop();
  for (const name of ['a', 'b', 'c'])
    await node.write('PATCH', `/v1/hosts/${name}`, { mapping: { config: ['/roles/web', `/nodes/${name}`] } });
  await node.write('PUT', '/v1/data/nodes', { a: { port: '1' }, b: { port: '2' } });
  await node.read(B, '/roles/web/port');
  const readAll = () => Promise.all([A, B, C].map((client) => node.read(client, '/self/config')));
  await readAll();
  const version = await change();
  expect(await node.states(version)).toEqual({ b: 'behind', c: 'behind' });
  await readAll();
  expect(await node.states(version)).toEqual({ b: 'behind', c: 'delivered' });
});

test.for(['/latest/user-data', '/openstack/latest/user_data', '/nocloud/user-data'])(
  'a boot file is delivered by %s, and not by another document',
  async (path) => {
    const { node } = await shop();
    await node.write('PATCH', '/v1/hosts/a', { cloudInit: { 'user-data': 'one' } });
    await node.write('PATCH', '/v1/hosts/b', { mapping: { 'cloud-init': '/seed' } });
    await node.write('PUT', '/v1/data/seed', { 'user-data': 'one', 'meta-data': { 'instance-id': 'i-1' } });
    for (const client of [A, B]) expect((await node.read(client, path)).status).toBe(200);
    const file = await node.write('PATCH', '/v1/hosts/a', { cloudInit: { 'user-data': 'two' } });
    const seed = await node.write('PUT', '/v1/data/seed/user-data', 'two');
    const states = async () => ({ ...(await node.states(file)), ...(await node.states(seed)) });
    for (const client of [A, B]) await node.read(client, '/latest/meta-data/instance-id');
    expect(await states()).toEqual({ a: 'behind', b: 'behind' });
    for (const client of [A, B]) await node.read(client, path);
    expect(await states()).toEqual({ a: 'delivered', b: 'delivered' });
  },
);

test('the addresses of a range are those that have asked, and no member learns those of another', async () => {
  const { node, change } = await shop();
  await node.write('PUT', '/v1/ranges/10.0.8.0/24', { mapping: { role: '/roles/web' } });
  await node.read('10.0.8.1', '/self');
  await node.read('10.0.8.2', '/self', { at: 2 });
  await node.read('10.0.9.1', '/self');
  const version = await change();
  await node.read('10.0.8.2', '/self');
  const idle = { a: 'idle', b: 'idle', c: 'idle' };
  expect(await node.states(version)).toEqual({ ...idle, '10.0.8.1': 'behind', '10.0.8.2': 'delivered' });
  expect(node.questions.join()).not.toContain('10.0.8.');
  const removed = await node.write('DELETE', '/v1/ranges/10.0.8.0/24');
  await node.read('10.0.8.1', '/self');
  expect(await node.states(removed)).toEqual({ '10.0.8.1': 'delivered', '10.0.8.2': 'behind' });
  node.start(2);
  expect(await node.states(removed)).toMatchObject({ '10.0.8.0/24': 'unknown' });
});

test('a restart leaves a range unknown for as long as its addresses would have counted', async () => {
  const node = new ObservedNode();
  await node.write('PUT', '/v1/ranges/10.0.8.0/24', { mapping: { role: '/roles/web' } });
  node.start(2);
  node.start(2);
  node.clock.advance(23 * 3_600_000);
  const version = await node.write('PUT', '/v1/data/roles/web/port', '81');
  expect(await node.states(version)).toEqual({ '10.0.8.0/24': 'unknown' });
  node.clock.advance(2 * 3_600_000);
  expect(await node.rollout(version)).toMatchObject({ complete: true });
});

test('a range without quota is unknown, and other ranges are not', async () => {
  const maxClients = { ...REQUEST_LIMITS.maxClients, range: 4 };
  const { node, change } = await shop({}, { requestLimits: { ...REQUEST_LIMITS, maxClients } });
  for (const range of ['10.0.8.0/24', '10.0.9.0/24'])
    await node.write('PUT', `/v1/ranges/${range}`, { mapping: { role: '/roles/web' } });
  const version = await change();
  for (const client of ['10.0.8.1', '10.0.8.2', '10.0.8.3', '10.0.9.1']) await node.read(client, '/self');
  expect(await node.get(`/v1/rollout/${version}`)).toMatchObject({
    counts: { delivered: 3 },
    hosts: [{ state: 'unknown', range: '10.0.8.0/24', address: null }],
  });
});

test('an undo is a version like any other, and a write of settings concerns nobody', async () => {
  const { node, change } = await shop();
  const version = await change();
  await node.read(A, '/self');
  const undone = await node.write('POST', '/v1/undo', { version });
  expect([(await node.states(version)).a, (await node.states(undone)).a]).toEqual(['delivered', 'behind']);
  expect(await node.states(await node.write('PUT', '/v1/sessions', { default: 'reported' }))).toEqual({});
});

test('a write that is too large for the history is checked by its undo data, or else concerns everybody', async () => {
  const { node } = await shop();
  const large = (text: string, undoBytes: number) => {
    const leaves = ['x', 'y'].map((name) => [`/nodes/a/${name}`, text.repeat(600_000)] as const);
    return node.replica.applyAll([{ ...writeOf([{ type: 'merge', tree: 'data', leaves }]), undoBytes }])
      .version;
  };
  large('1', 0);
  await node.read(A, '/self/node/name');
  await node.read(B, '/self');
  const kept = large('2', 10_000_000);
  expect([await node.states(kept), (await node.rollout(kept)).exact]).toEqual([{ a: 'idle' }, true]);
  const lost = large('3', 1);
  expect(await node.states(lost)).toEqual({ a: 'behind', b: 'behind', c: 'idle' });
  expect((await node.rollout(lost)).exact).toBe(false);
  for (const path of ['other', 'other2', 'roles/web/port']) {
    await node.read(A, '/self');
    await node.write('PUT', `/v1/data/${path}`, 'x');
  }
  await node.read(A, '/self');
  expect((await node.states(lost)).a).toBe('delivered');
});

test('a host that was only sent a later value has not had the version, and one that was sent both has', async () => {
  const { node, change } = await shop();
  const stream = await TestStream.open(node, '/self', { client: C });
  const version = await change();
  await node.read(A, '/self');
  expect(await stream.data()).toHaveLength(2);
  await node.write('PUT', '/v1/data/other', 'x');
  const later = await change();
  await change();
  for (const client of [A, B]) await node.read(client, '/self');
  expect(await node.states(version)).toEqual({ a: 'delivered', b: 'behind', c: 'delivered' });
  expect(await node.get(`/v1/rollout/${version}`)).toMatchObject({
    complete: false,
    supersededBy: later,
    hosts: [{ host: 'b', supersededBy: later, reason: `version ${later} has replaced the change` }],
  });
});

test('other writes push no answer out of the log, and many changes make a host unknown', async () => {
  const { node, change } = await shop();
  const version = await change();
  for (let n = 0; n < 20; n += 1) {
    await node.read(A, '/self');
    await (n === 5 ? change() : node.write('PUT', '/v1/data/other', String(n)));
  }
  expect((await node.states(version)).a).toBe('delivered');
  for (let n = 0; n < 8; n += 1) await change().then(() => node.read(A, '/self'));
  expect((await node.rollout(version)).hosts[0]).toMatchObject({
    state: 'unknown',
    supersededBy: version + 6,
  });
});

test('nor does a read by another host that is ahead of the delivered changes', async () => {
  const { node, change } = await shop();
  const version = await change();
  await node.read(A, '/self');
  await change();
  for (let n = 0; n < 20; n += 1) {
    node.replica.holdBack();
    await node.write('PUT', '/v1/data/other', String(n));
    await node.read(B, '/self');
    node.replica.publishHeldBack();
    await node.read(A, '/self');
  }
  expect((await node.states(version)).a).toBe('delivered');
});

test.for(['delivered', 'held back', 'lost in a reset'])(
  'a value that came and went between two equal answers was not sent, with the changes %s',
  async (fate) => {
    const { node, change } = await shop();
    await node.read(A, '/self');
    node.replica.holdBack();
    const version = await change();
    await node.write('PUT', '/v1/data/roles/web/port', '80');
    if (fate === 'delivered') node.replica.publishHeldBack();
    if (fate === 'lost in a reset') node.replica.installSnapshot();
    await node.read(A, '/self');
    node.replica.publishHeldBack();
    expect((await node.states(version)).a).toBe('behind');
  },
);

test.for([
  ['a later layer', 'PUT', '/v1/data/nodes/a/port', '1'],
  ['another mapping', 'PATCH', '/v1/hosts/a', { mapping: { role: '/roles/db' } }],
  ['a rule', 'PATCH', '/v1/hosts/a', { rules: [{ path: '/nodes', mode: 1 }] }],
] as const)(
  'if %s hides a value, a host is behind until it has read again',
  async ([, method, target, body]) => {
    const { node, change } = await shop();
    await node.write('PATCH', '/v1/hosts/a', { mapping: { role: ['/roles/web', '/nodes/a'] } });
    await node.read(A, '/self');
    const version = await change();
    await node.write(method, target, body);
    expect((await node.states(version)).a).toBe('behind');
    await node.read(A, '/self');
    expect(await node.rollout(version)).toMatchObject({ complete: true, supersededBy: null });
  },
);

test('a response with a version that is newer than the look proves nothing', async () => {
  const { node, change } = await shop();
  await node.read(A, '/self', { at: 2 });
  const version = await change();
  beforePeerQuery(node, () =>
    node.write('POST', '/v1/undo', { version }).then(() => node.read(A, '/self', { at: 2 })),
  );
  expect((await node.states(version)).a).toBe('behind');
});

test('an older answer from a node that lags puts a host behind again', async () => {
  const { node, change } = await shop();
  const lagging = new ObservedNode();
  await lagging.addWeb('a', A);
  const version = await change();
  await node.read(A, '/self');
  Object.assign(node.replica, {
    survey: async (_: number, question: string) => ({
      type: 'answered',
      text: await lagging.apps.observations.answer(question),
    }),
  });
  await lagging.read(A, '/self');
  node.clock.advance(60_000);
  expect((await node.states(version)).a).toBe('behind');
  await lagging.hold(`/self?wait=true&prev_version=${lagging.replica.version()}`, { client: A });
  expect((await node.states(version)).a).toBe('behind');
  await node.read(A, '/self');
  expect((await node.states(version)).a).toBe('delivered');
});

test('a host that lacks a new mapping stays behind when another host takes its address', async () => {
  const { node } = await shop();
  await node.read(A, '/self');
  const version = await node.write('POST', `/v1/mapping/${A}`, { more: '/roles/web' });
  await node.write('PUT', `/v1/hosts/b/addresses/${A}?take_over=true`);
  expect((await node.states(version)).a).toBe('behind');
});

test('a lease during the look hides no request', async () => {
  const { node, change } = await shop();
  await node.read(A, '/self', { at: 2 });
  const version = await change();
  beforePeerQuery(node, () => node.write('DELETE', `/v1/hosts/a/addresses/${A}`));
  expect((await node.states(version)).a).toBe('behind');
});

test.for([
  [
    'its key gets the target of another key',
    'PATCH',
    '/v1/hosts/a',
    { mapping: { role: '/roles/db', db: '/roles/db' } },
  ],
  [
    'a new address comes without the key',
    'PUT',
    '/v1/hosts/a',
    { addresses: ['10.0.0.4'], mapping: { db: '/roles/db' } },
  ],
] as const)('a host is behind if %s', async ([, method, target, body]) => {
  const { node } = await shop();
  await node.write('PUT', '/v1/data/roles/db/port', '5432');
  await node.write('PATCH', '/v1/hosts/a', { mapping: { role: '/roles/web', db: '/roles/db' } });
  await node.read(A, '/self/role');
  const version = await node.write(method, target, body);
  for (const client of [A, '10.0.0.4']) await node.read(client, '/self/db');
  expect((await node.states(version)).a).toBe('behind');
});

test('an address that leaves a range, or falls back into it, is behind', async () => {
  const { node } = await shop();
  await node.write('PUT', '/v1/ranges/10.0.8.0/24', { mapping: { role: '/roles/web' } });
  await node.write('PUT', '/v1/mapping/10.0.8.2', { role: '/nodes/a' });
  for (const client of ['10.0.8.1', '10.0.8.2']) await node.read(client, '/self/role');
  const added = await node.write('PUT', '/v1/hosts/new', { addresses: ['10.0.8.1'] });
  const removed = await node.write('DELETE', '/v1/mapping/10.0.8.2');
  expect([await node.states(added), await node.states(removed)]).toEqual([
    { new: 'behind' },
    { '10.0.8.2': 'behind' },
  ]);
});

test('after a restart, a new answer for /self proves a new mapping', async () => {
  const { node } = await shop();
  await node.write('PUT', '/v1/data/roles/db/port', '5432');
  node.start(2);
  const version = await node.write('PATCH', '/v1/hosts/a', { mapping: { role: '/roles/db' } });
  expect(await node.states(version)).toEqual({ a: 'unknown' });
  await node.read(A, '/self');
  expect(await node.states(version)).toEqual({ a: 'delivered' });
});

test('a later address does not supersede boot files, and later files do', async () => {
  const { node } = await shop();
  const version = await node.addWeb('new', '10.0.0.4', { cloudInit: { 'user-data': 'one' } });
  await node.write('PUT', '/v1/hosts/new/addresses/fd00::4');
  await node.read('10.0.0.4', '/latest/meta-data');
  expect(await node.states(version)).toEqual({ new: 'delivered' });
  const later = await node.write('PATCH', '/v1/hosts/new', { cloudInit: { 'user-data': 'two' } });
  await node.read('10.0.0.4', '/latest/user-data');
  expect((await node.rollout(version)).supersededBy).toBe(later);
});

test('a lease changes no state, and a node without quota for its requests leaves the host unknown', async () => {
  const { node, change } = await shop({}, { requestLimits: { ...REQUEST_LIMITS, maxFormer: 2 } });
  for (const client of [B, C]) await node.read(client, '/self');
  const version = await change();
  await node.read(A, '/self');
  for (const [name, address] of Object.entries({ a: A, b: B }))
    await node.write('DELETE', `/v1/hosts/${name}/addresses/${address}`);
  expect(await node.states(version)).toEqual({ a: 'delivered', b: 'behind', c: 'behind' });
  expect((await node.rollout(version)).hosts).toContainEqual(
    expect.objectContaining({ host: 'b', reason: 'it has no address' }),
  );
  await node.write('PUT', `/v1/hosts/b/addresses/${A}`);
  await node.write('DELETE', `/v1/hosts/c/addresses/${C}`);
  expect(await node.states(version)).toEqual({ a: 'delivered', b: 'behind', c: 'unknown' });
  await node.read(A, '/self');
  expect((await node.states(version)).b).toBe('delivered');
});

test('a restart also hides the requests of a host that an undo has brought back', async () => {
  const { node, change } = await shop();
  await node.read(A, '/self', { at: 2 });
  node.start(2);
  await node.write('POST', '/v1/undo', { version: await node.write('DELETE', '/v1/hosts/a') });
  expect((await node.states(await change())).a).toBe('unknown');
});

test('a member that has been away for longer than "active" may still have guests with old data', async () => {
  const { node, change } = await shop();
  await node.read(A, '/self', { at: 2 });
  const version = await change();
  await node.read(B, '/self');
  const survey: Replica['survey'] = async () => ({ type: 'silent', reason: 'it is down', awayMs: 90_000 });
  Object.assign(node.replica, { survey });
  expect(await node.states(version, 'active=60')).toMatchObject({ a: 'unknown', b: 'delivered' });
  expect(await node.rollout(version, 'active=60')).toMatchObject({
    complete: false,
    silent: [{ node: 2, awaySince: expect.any(String) }],
  });
});

test.for([
  ['/v1/networks/default', { session: 'required' }],
  ['/v1/sessions', { default: 'required' }],
] as const)('%s locks out the guests without a token, and its rollout says so', async ([target, body]) => {
  const { node } = await shop();
  for (const client of [A, B]) await node.read(client, '/self');
  const version = await node.write('PUT', target, body);
  expect(await node.states(version)).toEqual({ a: 'behind', b: 'behind', c: 'idle' });
  const asking = { method: 'PUT', headers: { 'x-metad-token-ttl-seconds': '60' } };
  const token = await (await node.read(A, '/latest/api/token', asking)).text();
  expect((await node.read(A, '/self', { at: 2, headers: { 'x-metad-token': token } })).status).toBe(200);
  expect((await node.rollout(version)).hosts).toMatchObject([
    { host: 'a', state: 'delivered' },
    { host: 'b', state: 'behind', reason: 'a session token is required, and the request has none' },
    { host: 'c', state: 'idle' },
  ]);
  await node.write('DELETE', `/v1/hosts/b/addresses/${B}`);
  expect((await node.states(version)).b).toBe('behind');
});

test('a lease is not blamed for a token requirement, and leaves the rollout of that requirement exact', async () => {
  const { node } = await shop();
  await node.read(A, '/self');
  const version = await node.write('PUT', '/v1/sessions', { default: 'required' });
  const acquired = await node.write('POST', '/v1/leases/locks/db', { ttl: 10 });
  const released = await node.write('DELETE', `/v1/leases/locks/db?token=${acquired}`);
  expect([await node.states(acquired), await node.states(released)]).toEqual([{}, {}]);
  expect(await node.rollout(version)).toMatchObject({ exact: true, counts: { behind: 1 } });
  const unkept = await node.write('PUT', '/v1/sessions', { default: 'off' });
  expect(await node.rollout(version)).toMatchObject({ exact: false, unkept });
});

test.for(['unpublished', 'in a snapshot'])(
  'a change of settings that is %s is not taken for a lease',
  async (how) => {
    const { node } = await shop();
    await node.read(A, '/self');
    node.replica.holdBack();
    const version = await node.write('PUT', '/v1/sessions', { default: 'required' });
    if (how === 'in a snapshot') node.replica.installSnapshot();
    expect((await node.states(version)).a).toBe('behind');
  },
);

test('a proxy that is taken away puts its guests behind, and so does the undo until they are served', async () => {
  const { node } = await shop();
  await node.write('PUT', '/v1/networks/red', { proxies: ['192.0.2.1'] });
  await node.addWeb('tenant', `${A}@red`);
  const ask = () => node.metadata('/self', sentBy(`${A}@red`));
  await Promise.all([ask(), node.read(A, '/self')]);
  const version = await node.write('PUT', '/v1/networks/red', { proxies: ['192.0.2.2'] });
  expect((await ask()).status).toBe(404);
  expect(await node.states(version)).toEqual({ tenant: 'behind' });
  const undone = await node.write('POST', '/v1/undo', { version });
  expect([await node.states(undone), (await node.rollout(version)).supersededBy]).toEqual([
    { tenant: 'behind' },
    undone,
  ]);
  await ask();
  expect(await node.states(undone)).toEqual({ tenant: 'delivered' });
});

test('a later version whose changes are not kept makes the result inexact', async () => {
  const { node, change } = await shop();
  const leaves = (text: string) => ['x', 'y'].map((name) => [`/big/${name}`, text.repeat(600_000)] as const);
  const large = (text: string) =>
    node.replica.applyAll([
      { ...writeOf([{ type: 'merge', tree: 'data', leaves: leaves(text) }]), undoBytes: 1 },
    ]);
  large('1');
  const version = await change();
  await node.read(A, '/self');
  const unkept = large('2').version;
  await node.read(B, '/self');
  expect(await node.states(version)).toEqual({ a: 'delivered', b: 'delivered', c: 'idle' });
  expect(await node.rollout(version)).toMatchObject({ exact: false, unkept });
  large('3');
  await node.read(C, '/self');
  expect(await node.states(unkept)).toEqual({ a: 'behind', b: 'delivered', c: 'delivered' });
});

test('a member answers for many hosts in several pages', async () => {
  const { node, change } = await shop();
  const clients = Array.from({ length: 1100 }, (_, n) => `10.9.${n >> 8}.${n & 255}`);
  const rules = clients.map((client) => [client, [{ path: '/roles', mode: 1 }]] as const);
  node.replica.applyAll([writeOf([{ type: 'setRules', rules }])]);
  for (const client of clients) await node.read(client, `/roles/web/${'x'.repeat(100)}`, { at: 2 });
  for (const client of clients) await node.read(client, '/roles', { at: 2 });
  const rollout = await node.rollout(await change(), 'limit=5');
  expect(rollout).toMatchObject({ counts: { behind: 1100, idle: 3 }, truncated: true, hosts: { length: 5 } });
  expect(node.questions.length).toBeGreaterThan(2);
});

test('with `pause`, a range is unknown only for that long after a restart, also within `active`', async () => {
  const node = new ObservedNode();
  node.start(2);
  await node.write('PUT', '/v1/ranges/10.0.8.0/24', { mapping: { role: '/roles/web' } });
  node.start(2);
  const version = await node.write('PUT', '/v1/data/roles/web/port', '80');
  const unknown = { '10.0.8.0/24': 'unknown' };
  node.clock.advance(1000);
  expect(await node.states(version, 'active=6000&pause=600')).toEqual(unknown);
  node.clock.advance(600_000);
  expect(await node.states(version, 'active=6000')).toEqual(unknown);
  expect(await node.states(version, 'active=6000&pause=600')).toEqual({});
});
