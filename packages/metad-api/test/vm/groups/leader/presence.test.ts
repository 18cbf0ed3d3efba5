import { expect, test } from 'vitest';
import { GroupNode, SHOP, TTL_MS } from '../../../support/group-node.ts';

const LONG_MS = 5 * TTL_MS;

test('members that arrive together share a version, and steady reports write nothing', async () => {
  const node = await GroupNode.open();
  const version = node.replica.version();
  await node.join(1, 2, 3);
  expect([node.present, node.replica.version()]).toEqual([[1, 2, 3], version + 1]);
  expect(await node.states()).toEqual(['present', 'present', 'present', 'absent']);
  expect(await (await node.put(1, 'up')).json()).toEqual({ group: 'shop', interval: 2, slot: null });
  const writes = node.replica.writes.length;
  await node.pass(LONG_MS);
  expect(node.replica.writes).toHaveLength(writes);
});

test('a silent member leaves within a second after its time to live', async () => {
  const node = await GroupNode.open();
  await node.join(1, 2, 3, 4);
  node.reporting.delete(2);
  await node.pass(TTL_MS - 500);
  expect(node.present).toEqual([1, 2, 3, 4]);
  await node.pass(1250);
  expect(node.present).toEqual([1, 3, 4]);
});

test('if most members fall silent, they are kept until most are back, and "down" still counts', async () => {
  const node = await GroupNode.open(5);
  await node.join(1, 2, 3, 4, 5);
  node.reporting.clear();
  await node.pass(LONG_MS);
  expect(node.present).toEqual([1, 2, 3, 4, 5]);
  expect((await node.group())?.warning).toMatch(/^silent members are kept, because most .*: web-1, web-2/);
  expect([await node.ask(5, 'down'), node.present]).toEqual([null, [1, 2, 3, 4]]);
  await node.join(1, 2, 3);
  await node.pass(TTL_MS);
  expect(node.present).toEqual([1, 2, 3, 4]);
  await node.pass(TTL_MS);
  expect([node.present, (await node.group())?.warning]).toEqual([[1, 2, 3], null]);
});

test('removed hosts leave, even if they were most of the members', async () => {
  const node = await GroupNode.open();
  await node.join(1, 2, 3, 4);
  for (const n of [1, 2, 3]) await node.write('DELETE', `/v1/hosts/web-${n}`);
  await node.pass(TTL_MS + 1000);
  expect(node.present).toEqual([4]);
});

test('the guests of a lost node are kept, also after an election, while others still leave', async () => {
  const node = await GroupNode.open(5);
  node.addNode(2, 5);
  await node.join(1, 2, 3, 4);
  node.others.clear();
  node.reporting.delete(4);
  await node.pass(LONG_MS);
  expect(node.present).toEqual([1, 2, 3, 5]);
  node.reelect();
  await node.pass(LONG_MS);
  expect([node.present, (await node.group())?.warning]).toEqual([
    [1, 2, 3, 5],
    'silent members are kept, because node 2 does not pass on reports: web-5',
  ]);
  node.addNode(2);
  await node.pass(TTL_MS);
  expect(node.present).toContain(5);
  await node.pass(TTL_MS);
  expect(node.present).toEqual([1, 2, 3]);
});

test.each([
  ['an election', (node: GroupNode) => node.reelect()],
  ['a pause of the leader', (node: GroupNode) => node.clock.advance(10 * TTL_MS)],
])('after %s, a member has more than its time to live to report', async (_, fault) => {
  const node = await GroupNode.open(1);
  await node.join(1);
  node.reporting.clear();
  await node.pass(TTL_MS - 1000);
  fault(node);
  await node.pass(TTL_MS + 4000);
  expect(node.present).toEqual([1]);
  await node.pass(2500);
  expect(node.present).toEqual([]);
});

test('a shorter time to live applies when the members know their new interval', async () => {
  const node = await GroupNode.open(1, { ...SHOP, ttl: 30 });
  await node.join(1);
  node.reporting.clear();
  await node.write('PUT', '/v1/data/_metad/groups/shop/ttl', 3);
  await node.pass(11_000);
  expect(node.present).toEqual([1]);
});

test('a member that flaps may return three times, and then has to wait', async () => {
  const node = await GroupNode.open(1);
  const returned: boolean[] = [];
  for (let flap = 0; flap < 6; flap += 1) {
    await node.join(1);
    returned.push(node.present.length > 0);
    node.reporting.clear();
    await node.ask(1, 'down');
    expect(node.present).toEqual([]);
  }
  expect(returned).toEqual([true, true, true, true, false, false]);
  await node.join(1);
  await node.pass(30_000);
  expect(node.present).toEqual([1]);
});

test('a report that arrives after a newer one is ignored', async () => {
  const node = await GroupNode.open(1);
  await node.join(1);
  node.reporting.clear();
  await node.ask(1, 'down');
  await node.call(1, {
    kind: 'reports',
    reports: [['10.0.0.1', node.leaseOf(1), true, 900]],
    isComplete: true,
  });
  await node.pass(1000);
  expect(node.present).toEqual([]);
});

test('a deleted value returns if its member reports, and stays away if that is silent', async () => {
  const node = await GroupNode.open();
  await node.join(1, 2, 3, 4);
  for (const n of [2, 3, 4]) node.reporting.delete(n);
  await node.pass(LONG_MS);
  await node.write('DELETE', `/v1/data${SHOP.presence}`);
  await node.pass(500);
  expect(node.present).toEqual([1]);
});

test.each(['/live', '/live/shop', '/live/shop/web-1', '/live/shop/web-1/port'])(
  'the value at %s is neither replaced nor hidden',
  async (path) => {
    const node = await GroupNode.open(1);
    const version = await node.write('PUT', `/v1/data${path}`, 'mine');
    await node.join(1);
    await node.pass(1000);
    expect([node.replica.version(), (await node.group())?.warning]).toEqual([
      version,
      expect.stringContaining(`${path} holds other data`),
    ]);
    await node.write('DELETE', '/v1/data/live');
    await node.pass(1500);
    expect([node.present, (await node.group())?.warning]).toEqual([[1], null]);
  },
);

test("presence is not written into another tenant's branch", async () => {
  const node = await GroupNode.open(1, { ...SHOP, presence: '/nodes/other/live' });
  const version = await node.register('other', '10.9.9.9', { tenant: 'red' });
  await node.join(1);
  await node.pass(1000);
  expect([node.replica.version(), (await node.group())?.warning]).toEqual([
    version,
    expect.stringContaining('/nodes/other belongs to another tenant'),
  ]);
});

test('a write of an earlier leader is not applied, and a node without a leader refuses reports', async () => {
  const node = await GroupNode.open(1);
  await node.join(1);
  const [addition] = node.replica.writes
    .filter(({ operations }) => operations[0]?.type === 'merge')
    .slice(-1);
  node.reelect();
  await node.pass(500);
  expect(addition && (await node.replica.propose(addition)).type).toBe('preconditionFailed');
  node.cluster.leader = 0;
  await node.pass(500);
  expect(await node.ask(1, 'up')).toBe(503);
});
