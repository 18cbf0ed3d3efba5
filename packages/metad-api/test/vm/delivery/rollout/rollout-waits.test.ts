import { writeOf } from '@metad/kv-store';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { AppliedState, Rollout } from '../../../../src/client/vm/delivery.ts';
import { ModelAgent } from '../../../support/model-agent.ts';
import { ObservedNode } from '../../../support/observed-nodes.ts';
import { settle, versionOf } from '../../../support/test-node.ts';

// The rollout of a path, and the requests that wait for a rollout.

const [A, B] = ['10.0.0.1', '10.0.0.2'];

async function shop() {
  const node = new ObservedNode();
  node.start(2);
  await node.write('PUT', '/v1/data/roles/web', { password: 'old' });
  for (const [name, address] of Object.entries({ a: A, b: B })) await node.addWeb(name, address);
  await node.write('PUT', '/v1/hosts/other', { addresses: ['10.0.0.9'] });
  const agent = new ModelAgent(node, A);
  agent.at = 2;
  await agent.round();
  return {
    node,
    agent,
    change: (value = 'new') => node.write('PUT', '/v1/data/roles/web/password', value),
    delivery: (version: number, query = '') =>
      node.get<Rollout<AppliedState>>(`/v1/delivery/roles/web?version=${version}&${query}`),
    /** Lets time pass until the promise is settled. */
    async during<T>(promise: Promise<T>): Promise<T> {
      let isSettled = false;
      void Promise.allSettled([promise]).then(() => {
        isSettled = true;
      });
      for (await settle(); !isSettled; await settle()) node.clock.advance(100);
      return promise;
    },
  };
}

test('a write that is repeated without effect still waits for the readers of its path', async () => {
  const { node, agent, change, delivery } = await shop();
  await change();
  const other = await node.manage('PUT', '/v1/data/elsewhere', 'x');
  const repeated = await node.manage('PUT', '/v1/data/roles/web/password', 'new');
  expect([other, repeated].map(({ headers }) => headers.get('x-metad-changed'))).toEqual([null, 'false']);
  const version = versionOf(repeated);
  expect((await node.rollout(version, 'applied=true')).complete).toBe(true);
  expect(await delivery(version, 'applied=true')).toMatchObject({ complete: false, hosts: [{ host: 'a' }] });
  await agent.react();
  expect(await delivery(version, 'applied=true')).toMatchObject({
    complete: true,
    counts: { applied: 1, idle: 1 },
  });
});

test('a guest that waits with an older claim has applied every version at which its response was the same', async () => {
  const { node, agent, change, delivery } = await shop();
  const elsewhere = () => node.write('PUT', '/v1/data/elsewhere', String(node.replica.version()));
  expect((await delivery(await elsewhere(), 'applied=true')).counts).toMatchObject({ applied: 1 });
  await change('bad');
  await agent.react();
  expect(await delivery(await elsewhere(), 'applied=true')).toMatchObject({
    counts: { failed: 1 },
    failingBefore: 1,
  });
});

test('needs no history, and a later value counts', async () => {
  const { node, change, delivery } = await shop();
  await node.read(B, '/self/role');
  const version = await change();
  await change('newer');
  const leaves = (n: number) => [['/large', String(n).repeat(400_000)] as const];
  for (let n = 0; (await node.manage('GET', `/v1/rollout/${version}`)).status !== 410; n += 1)
    node.replica.applyAll([writeOf([{ type: 'merge', tree: 'data', leaves: leaves(n % 10) }])]);
  expect(await delivery(version)).toMatchObject({ complete: false, hosts: [{ host: 'b', state: 'behind' }] });
  await node.read(B, '/self');
  expect(await delivery(version)).toMatchObject({ complete: true, exact: true, supersededBy: null });
});

test('after a restart, a reader is unknown until it was sent all of the path', async () => {
  const { node, agent, change, delivery } = await shop();
  await agent.stop();
  node.start(2);
  const version = await change();
  await node.read(A, '/self');
  await node.read(B, '/self/role/password');
  expect(await delivery(version)).toMatchObject({
    counts: { delivered: 1 },
    hosts: [{ host: 'b', state: 'unknown' }],
  });
});

test('hundreds of requests wait at once, and all end when the reader has applied the version', async () => {
  const { node, agent, change, delivery, during } = await shop();
  const version = await change();
  const waits = Array.from({ length: 200 }, () => delivery(version, 'applied=true&wait=true&timeout=600'));
  while (node.questions.length < waits.length) await settle();
  expect(await Promise.race([...waits, settle()])).toBeUndefined();
  await agent.react();
  expect((await during(Promise.all(waits))).filter(({ complete }) => !complete)).toEqual([]);
});

test('a wait ends with a failure, with an overwrite, or at its timeout, and the period of "active" stays', async () => {
  const { node, agent, change, delivery, during } = await shop();
  const start = Date.now();
  const now = vi.spyOn(Date, 'now').mockImplementation(() => start + node.clock.now());
  onTestFinished(() => now.mockRestore());
  await node.read(B, '/self');
  const version = await change('bad');
  const timedOut = await during(delivery(version, 'wait=true&timeout=3&active=1'));
  expect(timedOut).toMatchObject({ complete: false, hosts: [{ host: 'b' }] });
  await agent.react();
  expect((await delivery(version, 'applied=true&wait=true')).counts.failed).toBe(1);
  const waiting = node.rollout(version, 'wait=true&timeout=600');
  const later = await change();
  expect(await during(waiting)).toMatchObject({ complete: false, supersededBy: later });
});

test('a mistaken path does not pass as complete, but data without readers does', async () => {
  const { node } = await shop();
  const version = await node.write('PUT', '/v1/data/unread', 'x');
  const statusAt = async (path: string) =>
    (await node.manage('GET', `/v1/delivery${path}?version=${version}`)).status;
  expect(await Promise.all(['/roles/wbe', '/self/role', '/roles/*', '/unread'].map(statusAt))).toEqual([
    400, 400, 400, 200,
  ]);
});

test.for([
  ['', 400, 'version'],
  ['?version=99', 410, 'there is no version 99 yet'],
  ['?version=1&wait=30', 400, 'expected true or false'],
  ['?version=1&wait=true&timeout=x', 400, 'timeout'],
] as const)('/v1/delivery/a%s is refused', async ([query, status, message]) => {
  const response = await new ObservedNode().manage('GET', `/v1/delivery/a${query}`);
  expect([response.status, await response.text()]).toEqual([status, expect.stringContaining(message)]);
});
