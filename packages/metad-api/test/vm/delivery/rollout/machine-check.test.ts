import { expect, test } from 'vitest';
import { MAX_EARLIER_VERSIONS } from '../../../../src/vm/request-log/client-record.ts';
import { ObservedNode } from '../../../support/observed-nodes.ts';
import { settle, versionOf } from '../../../support/test-node.ts';

// Claims of guests, and rollouts with `applied=true`.

const [A, B, C] = ['10.0.0.1', '10.0.0.2', '10.0.0.3'];
const APPLIED = 'applied=true';

/** Two members, and the hosts a, b and c. */
async function shop() {
  const node = new ObservedNode();
  node.start(2);
  await node.write('PUT', '/v1/data/roles/web', { port: '80', tls: 'off' });
  for (const [name, address] of Object.entries({ a: A, b: B, c: C })) await node.addWeb(name, address);
  let port = 80;
  /** Reads, and says what became of the answer: `applied`, or the step that has failed. */
  const take = async (client: string, outcome: string, { path = '/self', at = 1 } = {}) => {
    const version = versionOf(await node.read(client, path, { at }));
    const claim = outcome === 'applied' ? `applied=${version}` : `failed=${version}&step=${outcome}`;
    await node.read(client, `${path}?${claim}`, { at });
  };
  return {
    node,
    take,
    change: () => node.write('PUT', '/v1/data/roles/web/port', String(++port)),
    stateOf: async (version: number, query = '') => (await node.states(version, `${APPLIED}&${query}`)).a,
  };
}

test('a host passes when it says that it has applied the version, and not when it was only sent it', async () => {
  const { node, change, take } = await shop();
  for (const client of [A, B]) await node.read(client, '/self');
  const version = await change();
  expect(await node.states(version, APPLIED)).toEqual({ a: 'behind', b: 'behind', c: 'idle' });
  await take(A, 'applied', { at: 2 });
  await node.read(B, '/self');
  expect(await node.get(`/v1/rollout/${version}?${APPLIED}`)).toMatchObject({
    complete: false,
    counts: { applied: 1, failed: 0, delivered: 1, behind: 0, idle: 1, unknown: 0 },
    hosts: [
      { host: 'b', state: 'delivered', claim: null, reason: expect.stringContaining('never reported') },
    ],
  });
  await node.hold(`/self?wait=true&prev_version=${version}&applied=${version}`, { client: B });
  expect(await node.rollout(version, APPLIED)).toMatchObject({ complete: true, counts: { applied: 2 } });
});

test('without the parameter, claims change nothing', async () => {
  const { node, change, take } = await shop();
  const version = await change();
  await take(A, 'check');
  const { complete, counts, hosts } = await node.rollout(version);
  expect([complete, counts]).toEqual([true, { delivered: 1, behind: 0, idle: 2, unknown: 0 }]);
  expect(hosts[0]).not.toHaveProperty('claim');
  const refused = await node.manage('GET', `/v1/rollout/${version}?state=failed`);
  expect([refused.status, await refused.text()]).toEqual([
    400,
    expect.stringContaining('needs applied=true'),
  ]);
});

test.for([
  ['applied=abc', 'applied: "abc" is not a version'],
  ['applied=-1', 'applied: "-1" is not a version'],
  ['failed=9999999999999999&step=check', 'failed: "9999999999999999" is not a version'],
  ['failed=1', 'step: expected one of render, check, install, reload, not ""'],
  ['failed=1&step=Check', 'step: expected one of'],
  ['applied=1&step=check', 'step: this parameter is valid only together with "failed"'],
  ['applied=1&failed=1&step=check', 'not both'],
])('refuses %s', async ([query, message]) => {
  const { node } = await shop();
  const response = await node.read(A, `/self?wait=true&${query}`);
  expect([response.status, await response.text()]).toEqual([400, expect.stringContaining(message ?? '')]);
});

test('a failed host comes first with its step, until a retry at any node mends it', async () => {
  const { node, change, take } = await shop();
  const version = await change();
  for (const client of [A, B]) await node.read(client, '/self');
  await take(C, 'reload');
  expect(await node.get(`/v1/rollout/${version}?${APPLIED}&limit=1`)).toMatchObject({
    complete: false,
    truncated: true,
    hosts: [{ host: 'c', state: 'failed', path: '/self', claim: { failed: version, step: 'reload' } }],
  });
  await take(C, 'applied', { at: 2 });
  expect((await node.states(version, APPLIED)).c).toBe('applied');
});

test.for([1, 2])('a later claim at node %i takes back an earlier one', async (at) => {
  const { node, change, take, stateOf } = await shop();
  const version = await change();
  await take(A, 'applied');
  node.clock.advance(60_000);
  await node.read(A, `/self?applied=${version - 1}`, { at });
  expect(await stateOf(version)).toBe('delivered');
  node.clock.advance(60_000);
  await take(A, 'applied');
  node.clock.advance(60_000);
  await take(A, 'reload', { at });
  expect(await stateOf(version)).toBe('failed');
});

test('the end of an older long poll, and a request without a claim, leave the last claim', async () => {
  const { node, change, stateOf } = await shop();
  const version = await change();
  const older = await node.hold(`/self?wait=true&timeout=5&applied=${version - 1}`, { client: A });
  await node.read(A, '/self');
  await node.read(A, `/self?applied=${version}`);
  node.clock.advance(5000);
  await older.response;
  for (const query of ['', '?applied=', '?applied=0', '?step=1'])
    expect((await node.read(A, `/self${query}`)).status).toBe(200);
  expect(await stateOf(version)).toBe('applied');
  expect((await node.requests('host=a')).requests).toMatchObject([{ claim: { applied: version } }]);
});

test('each path with claims needs its own, and any claim answers for a path without one', async () => {
  const { node, change, take, stateOf } = await shop();
  await node.read(A, '/roles/web/port');
  await take(A, 'applied', { path: '/self/role' });
  const version = await change();
  await take(A, 'applied');
  expect(await stateOf(version)).toBe('delivered');
  await take(A, 'render', { path: '/self/role' });
  expect(await stateOf(version)).toBe('failed');
  await take(A, 'applied', { path: '/self/role' });
  expect(await stateOf(version)).toBe('applied');
});

test("a failure is not this version's if it is older, newer, or of a path that the version has left alone", async () => {
  const { change, take, stateOf } = await shop();
  await take(A, 'check');
  const version = await change();
  await take(A, 'check', { path: '/self/node' });
  expect(await stateOf(version)).toBe('behind');
  await take(A, 'applied');
  const later = await change();
  await take(A, 'check');
  expect([await stateOf(version), await stateOf(later)]).toEqual(['applied', 'failed']);
});

test('applying the undo of a version is not applying it', async () => {
  const { node, change, take } = await shop();
  const version = await change();
  for (const client of [A, B]) await node.read(client, '/self');
  await take(C, 'check');
  const undo = await node.write('POST', '/v1/undo', { version });
  // Both may still be at work.
  expect(await node.rollout(version, APPLIED)).toMatchObject({
    supersededBy: null,
    counts: { delivered: 2 },
  });
  await node.read(B, `/self?applied=${version}`);
  for (const client of [A, B, C]) await take(client, 'applied', { at: 2 });
  expect(await node.states(version, APPLIED)).toEqual({ a: 'behind', b: 'applied', c: 'behind' });
  expect(await node.rollout(version, APPLIED)).toMatchObject({ complete: false, supersededBy: undo });
  expect(await node.rollout(undo, APPLIED)).toMatchObject({ complete: true, counts: { applied: 3 } });
});

test('a claim that moves up with the same answer pushes out no earlier one', async () => {
  const { node, change, take, stateOf } = await shop();
  const version = await change();
  await take(A, 'applied');
  await change();
  for (let round = 0; round < 2 * MAX_EARLIER_VERSIONS; round += 1) {
    await take(A, 'applied');
    await node.write('PUT', '/v1/data/other', String(round));
  }
  expect(await stateOf(version)).toBe('applied');
  for (let round = 0; round < MAX_EARLIER_VERSIONS; round += 1) {
    await change();
    await take(A, 'applied');
  }
  expect(await stateOf(version)).toBe('unknown');
});

test('no claim counts from a HEAD, from a refused request, or for a version that the node lacks', async () => {
  const { node, change, stateOf } = await shop();
  await node.read(A, `/self?applied=${node.replica.version() + 1}`);
  const version = await change();
  await node.read(A, `/self?applied=${version + 1}`);
  await node.read(A, `/self?applied=${version}`, { method: 'HEAD' });
  await node.read(A, `/self?applied=${version}&wait=true&timeout=x`);
  expect(await stateOf(version)).toBe('delivered');
  await node.write('PUT', '/v1/networks/default', { session: 'required' });
  expect((await node.read(A, `/self?applied=${version}`)).status).toBe(401);
  expect(await stateOf(version)).toBe('delivered');
});

test('the claim of a skipped version is dropped, and a rollout follows the version after the skip', async () => {
  const { node, change, take, stateOf } = await shop();
  const last = await change();
  node.replica.applyAll([{ type: 'skipVersions', time: 2e12 }]);
  const version = await change();
  await node.read(A, `/self?applied=${last + 1}`);
  expect(await stateOf(last)).not.toBe('applied');
  expect(await stateOf(version)).toBe('delivered');
  await take(A, 'applied');
  expect([version, await stateOf(version)]).toEqual([2e14, 'applied']);
});

test('a claim stays with its host when the address changes hands', async () => {
  const { node, change, take } = await shop();
  const version = await change();
  await take(A, 'applied');
  await take(B, 'check');
  await node.addWeb('d', A, { takeOver: true });
  await node.addWeb('e', B, { takeOver: true });
  for (const client of [A, B]) await node.read(client, '/self');
  expect((await node.requests('host=d')).requests[0]).not.toHaveProperty('claim');
  await node.read(B, `/self?applied=${version}`);
  const states = { a: 'applied', b: 'failed', c: 'idle', d: 'delivered', e: 'delivered' };
  expect(await node.states(version, APPLIED)).toEqual(states);
});

test('after a restart, the next claim is enough', async () => {
  const { node, change, take, stateOf } = await shop();
  const version = await change();
  await take(A, 'applied', { at: 2 });
  node.start(2);
  await settle();
  expect(await stateOf(version)).toBe('unknown');
  await node.read(A, `/self?applied=${version}`, { at: 2 });
  expect(await stateOf(version)).toBe('applied');
});

test('a host that has stopped asking is left out by active, also after a failure', async () => {
  const { node, change, take, stateOf } = await shop();
  const version = await change();
  await take(A, 'install');
  node.clock.advance(120_000);
  expect([await stateOf(version), await stateOf(version, 'active=60')]).toEqual(['failed', 'idle']);
});

test('a setting leaves nothing to apply, but can lock a host out', async () => {
  const { node, take, stateOf } = await shop();
  await take(A, 'applied');
  const version = await node.write('PUT', '/v1/networks/default', { session: 'required' });
  expect(await stateOf(version)).toBe('behind');
  const undo = await node.write('POST', '/v1/undo', { version });
  await node.read(A, '/self');
  expect(await stateOf(undo)).toBe('idle');
});
