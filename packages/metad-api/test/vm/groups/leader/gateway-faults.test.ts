import { GROUPS_LEVEL } from '@metad/kv-store/internal';
import { expect, test } from 'vitest';
import { GatewayNode } from '../../../support/gateway-node.ts';
import { JSON_TYPE, settle } from '../../../support/test-node.ts';

async function nodeWithMember() {
  const node = await GatewayNode.open();
  const status = node.replica.status.bind(node.replica);
  node.replica.status = () => ({ ...status(), leader: status().id ?? null });
  node.replica.applyAll([{ type: 'setFeatureLevel', level: GROUPS_LEVEL }]);
  await node.write('PUT', '/v1/data/_metad/groups/shop', {
    hosts: ['web'],
    presence: '/live',
    ttl: 15,
    slots: 1,
    slotTimeout: 30,
  });
  const pass = async (seconds: number, { isGatewayUp }: { isGatewayUp: boolean }) => {
    for (let step = 0; step < 2 * seconds; step += 1) {
      if (isGatewayUp && step % 8 === 0)
        await node.relay('/', { headers: { 'X-Metad-Gateway-Query': 'status' } });
      node.clock.advance(500);
      await settle();
    }
  };
  const isPresent = () => node.replica.state.read((view) => view.value('data', '/live/web')) !== undefined;
  node.apps.maintain();
  await pass(12, { isGatewayUp: true });
  expect(await node.relay('/group/up', { method: 'PUT' })).toBe(
    '200 {"group":"shop","interval":5,"slot":null}',
  );
  await pass(1, { isGatewayUp: true });
  expect(isPresent()).toBe(true);
  return { node, pass, isPresent };
}

test('a silent member behind a working gateway leaves', async () => {
  const { pass, isPresent } = await nodeWithMember();
  await pass(16, { isGatewayUp: true });
  expect(isPresent()).toBe(false);
});

test('a holder behind a lost gateway keeps its slot, and loses it after the gateway has returned', async () => {
  const { node, pass } = await nodeWithMember();
  const holds = async () =>
    (await (await node.manage('GET', '/v1/groups', undefined, { headers: JSON_TYPE })).text()).includes(
      '"host":"web"',
    );
  expect(await node.relay('/group/take', { method: 'PUT' })).toMatch(/^200/);
  await pass(120, { isGatewayUp: false });
  expect(await holds()).toBe(true);
  await pass(50, { isGatewayUp: true });
  expect(await holds()).toBe(false);
});

test('a member behind a lost gateway is kept, until the gateway has been back for a while', async () => {
  const { node, pass, isPresent } = await nodeWithMember();
  await pass(90, { isGatewayUp: false });
  expect(await (await node.manage('GET', '/v1/groups')).text()).toContain(
    'kept, because the gateway hv1 has not',
  );
  await pass(20, { isGatewayUp: true });
  expect(isPresent()).toBe(true);
  await pass(20, { isGatewayUp: true });
  expect(isPresent()).toBe(false);
});
