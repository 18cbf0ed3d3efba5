import { writeOf } from '@metad/kv-store';
import { MAX_FEATURE_LEVEL } from '@metad/kv-store/internal';
import { expect, onTestFinished, test, vi } from 'vitest';
import { hostOf, SHARED_PATH, SHARED_VALUES } from '../../../examples/learner-capacity/fleet.ts';
import { recordStatements } from '../../../test/harness/statements.ts';
import { scheduler } from '../src/core/scheduler.ts';
import { addGateway } from './support/test-gateway.ts';
import { TestNode } from './support/test-node.ts';

// What the common requests cost. Raise a count only if the work is worth it: compare `npm run bench` before and after.
// cluster-api's daemon.write-costs.test.ts counts what consensus adds.

async function fleet(settings = {}) {
  // As time passes, an open port reads again whether there are credentials. That is no cost of a request.
  const now = vi.spyOn(Date, 'now').mockReturnValue(Date.now());
  onTestFinished(() => now.mockRestore());
  const node = new TestNode(settings);
  node.replica.applyAll([{ type: 'setFeatureLevel', level: MAX_FEATURE_LEVEL }]);
  await node.write('PUT', `/v1/data${SHARED_PATH}`, SHARED_VALUES);
  for (const n of [1, 2, 4, 5]) await node.write('PUT', `/v1/hosts/host-${n}`, hostOf(n));
  for (const n of [1, 4, 5]) await node.json('/self', `10.0.0.${n}`);
  const executed = recordStatements();
  const expectCosts = async (request: () => Promise<unknown>, expected: object) => {
    const { replica } = node;
    const [barriers, proposals] = [replica.barriers, replica.writes.length];
    executed.length = 0;
    await request();
    // In a node, the reads of a turn share one transaction, and its version.
    const reads = executed.filter(
      ({ isReader, sql }) => isReader && !/^BEGIN$|^COMMIT$|FROM state$/.test(sql),
    );
    const found = {
      reads: reads.length,
      applies: executed.filter(({ isReader }) => !isReader).length,
      barriers: replica.barriers - barriers,
      proposals: replica.writes.length - proposals,
    };
    expect(
      found,
      executed.map(({ sql, isReader }) => `${isReader ? 'read' : 'apply'}: ${sql}`).join('\n'),
    ).toEqual(expected);
  };
  return { node, expectCosts };
}

const ONE_PROPOSAL = { barriers: 0, proposals: 1 };
const LOCAL = { applies: 0, barriers: 0, proposals: 0 };

test('a small write', async () => {
  const { node, expectCosts } = await fleet();
  const write = (value: string) => () => node.write('PUT', '/v1/data/app/release', value);
  await expectCosts(write('new'), { ...ONE_PROPOSAL, reads: 0, applies: 9 });
  await expectCosts(write('changed'), { ...ONE_PROPOSAL, reads: 0, applies: 7 });
  const executed = recordStatements();
  await write('again')();
  expect(executed.filter(({ isReader }) => isReader)).toEqual([]);
});

test('a registration with 12 values', async () => {
  const { node, expectCosts } = await fleet();
  const register = () => node.write('PUT', '/v1/hosts/host-3', hostOf(3));
  await expectCosts(register, { ...ONE_PROPOSAL, reads: 2, applies: 21 });
});

test('an enrollment, and the later reads of its VM', async () => {
  const { node, expectCosts } = await fleet();
  node.replica.applyAll([writeOf([addGateway('red')])]);
  await node.write('PUT', '/v1/profiles/base', { cloudInit: { 'user-data': 'base' } });
  await node.write('PUT', '/v1/networks/red', { enroll: ['base'] });
  const read = async () => {
    const response = await node.metadata('/latest/user-data', { client: '52:54:00:00:00:01@red' });
    expect(await response.text()).toBe('base');
  };
  await expectCosts(read, { barriers: 1, proposals: 1, reads: 49, applies: 32 });
  await expectCosts(read, { ...LOCAL, barriers: 1, reads: 0 });
});

test('a first read caches nothing, and a second read caches its response', async () => {
  const { node, expectCosts } = await fleet();
  const read = async () => {
    expect(node.apps.claimants.ofConnection('10.0.0.2').rank).toBe('client');
    expect(await node.json('/self', '10.0.0.2')).toMatchObject({ node: hostOf(2).data });
  };
  const { bytes } = node.apps.cache();
  await expectCosts(read, { ...LOCAL, reads: 3 });
  expect(node.apps.cache().bytes).toBe(bytes);
  await expectCosts(read, { ...LOCAL, reads: 1 });
  await expectCosts(read, { ...LOCAL, reads: 0 });
  const readRole = async () => expect(await node.json('/self/node/role', '10.0.0.2')).toBe('web');
  await expectCosts(readRole, { ...LOCAL, reads: 1 });
});

test('a repeated long poll reads nothing before it waits, even after unrelated writes', async () => {
  const { node, expectCosts } = await fleet();
  const hold = (query = '') => node.hold(`/self?wait=true${query}`, { client: '10.0.0.1' });
  const first = await hold();
  const version = await node.write('PUT', '/v1/data/nodes/host-1/role', 'db');
  expect(await (await first.response).text()).toContain('db');
  await node.write('PUT', '/v1/data/other', 'x');
  await node.json('/self', '10.0.0.1');
  await expectCosts(() => hold(`&prev_version=${version}`), { ...LOCAL, reads: 0 });
  expect(node.apps.waiters()).toBe(1);
});

test('a first read that waits for its turn also reads only the owner of its address', async () => {
  const { node, expectCosts } = await fleet({ maxCachedClients: 16 });
  const hasTime = vi.spyOn(scheduler, 'hasTimeFor').mockReturnValue(false);
  onTestFinished(() => hasTime.mockRestore());
  await expectCosts(() => node.json('/self', '10.0.0.2'), { ...LOCAL, reads: 4 });
});
