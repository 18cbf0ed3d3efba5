import { expect, test } from 'vitest';
import { SEED } from '../../../../../../test/runner/effort.ts';
import { Random } from '../../../../../raft-core/simulation/random.ts';
import { addressOf, GroupNode, SHOP } from '../../../support/group-node.ts';
import { settle } from '../../../support/test-node.ts';

test('a released slot goes to the first waiter at once, and slots create no version', async () => {
  const node = await GroupNode.open();
  const version = node.replica.version();
  const slot = await node.ask(1, 'take');
  expect([await node.ask(3, 'take'), await node.ask(2, 'take')]).toEqual([409, 409]);
  const [second, third] = [node.put(2, 'take'), node.put(3, 'take')];
  await settle();
  expect(await node.ask(1, `release?slot=${slot}`)).toBeNull();
  expect([(await third).status, await node.holders()]).toEqual([200, ['web-3']]);
  await node.pass(1250);
  expect([(await second).status, node.replica.version()]).toEqual([409, version]);
});

test("a release needs the newest token, and cannot free another host's slot", async () => {
  const node = await GroupNode.open();
  const [old, slot] = [await node.ask(1, 'take'), await node.ask(1, 'take')];
  expect([await node.ask(1, `release?slot=${old}`), await node.ask(1, 'up')]).toEqual([slot, slot]);
  expect([await node.ask(2, `release?slot=${slot}`), await node.holders()]).toEqual([null, ['web-1']]);
  expect(await node.ask(1, `release?slot=${'a'.repeat(65)}`)).toBe(400);
});

test('a member keeps its slot while it reports, even as down, and loses it after slotTimeout of silence', async () => {
  const node = await GroupNode.open();
  await node.ask(1, 'take');
  for (let round = 0; round < 5; round += 1) {
    await node.pass(10_000);
    await node.ask(1, 'down');
    if (round === 1) node.reelect();
  }
  await node.pass(SHOP.slotTimeout * 1000 - 1000);
  expect(await node.holders()).toEqual(['web-1']);
  await node.pass(2500);
  expect(await node.holders()).toEqual([]);
});

test('a holder keeps its slot while its node is lost, and loses it after the node has returned', async () => {
  const node = await GroupNode.open();
  node.addNode(2);
  await node.pass(500);
  await node.call(2, { kind: 'take', client: addressOf(1), leaseId: node.leaseOf(1) });
  node.others.delete(2);
  await node.pass(3 * SHOP.slotTimeout * 1000);
  expect(await node.holders()).toEqual(['web-1']);
  node.addNode(2);
  await node.pass(SHOP.slotTimeout * 1000 + 1500);
  expect(await node.holders()).toEqual([]);
});

test('an operator frees a slot, and so does the removal of its host', async () => {
  const node = await GroupNode.open();
  await node.ask(1, 'take');
  await node.write('DELETE', '/v1/slots/web-1');
  expect(await node.ask(2, 'take')).toBeTypeOf('string');
  await node.write('DELETE', '/v1/hosts/web-2');
  await node.pass(1250);
  expect([await node.holders(), (await node.manage('DELETE', '/v1/slots/web-2')).status]).toEqual([[], 404]);
});

test('a host that asks too often is refused', async () => {
  const node = await GroupNode.open();
  const responses = await Promise.all(Array.from({ length: 31 }, () => node.put(1, 'release')));
  expect(responses.filter(({ status }) => status === 429)).toHaveLength(1);
});

const ACTIONS = ['take', 'take', 'release', 'repeat', 'elect', 'doubt', 'arrive'];

test('under elections, repeated releases and writes that arrive late, at most two members believe that they hold a slot', async () => {
  const node = await GroupNode.open(4, { ...SHOP, slots: 2, slotTimeout: 86_400 });
  const [held, released] = [new Map<number, string>(), new Map<number, string>()];
  const late: typeof node.replica.writes = [];
  const random = new Random(SEED);
  for (let step = 0; step < 300; step += 1) {
    const [action, n] = [random.pick(ACTIONS), 1 + random.below(4)];
    if (action === 'elect') node.reelect();
    else if (action === 'arrive') for (const write of late.splice(0)) await node.replica.propose(write);
    else if (action === 'repeat') await node.ask(n, `release?slot=${released.get(n) ?? ''}`);
    else if (action === 'release' && held.has(n)) {
      released.set(n, held.get(n) ?? '');
      held.delete(n);
      await node.ask(n, `release?slot=${released.get(n)}`);
    } else {
      const writes = node.replica.writes.length;
      node.replica.outcome = action === 'doubt' ? { type: 'unknown', message: '' } : null;
      const slot = await node.ask(n, 'take');
      if (action === 'doubt') late.push(...node.replica.writes.slice(writes));
      node.replica.outcome = null;
      if (typeof slot === 'string') held.set(n, slot);
    }
    const holders = (await node.holders()) ?? [];
    expect(holders.length).toBeLessThanOrEqual(2);
    expect(holders).toEqual(expect.arrayContaining([...held.keys()].map((one) => `web-${one}`)));
  }
  expect(released.size).toBeGreaterThan(0);
});
