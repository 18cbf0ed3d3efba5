import { expect, test } from 'vitest';
import { ModelAgent } from '../../../support/model-agent.ts';
import { ObservedNode } from '../../../support/observed-nodes.ts';

// Rollouts, by claims, of versions that take a host's access or give it back.

const A = '10.0.0.1';
const APPLIED = 'applied=true';
const FORBIDDEN = 'it is locked out: its rules hide every target of its mapping';

async function shop(paths?: readonly string[]) {
  const node = new ObservedNode();
  await node.write('PUT', '/v1/data', { roles: { web: { port: '80' } }, app: { name: 'shop' } });
  await node.addWeb('a', A);
  await node.allow(A, '/roles/web', '/app');
  const agent = new ModelAgent(node, A, paths);
  await agent.round();
  const hostsOf = async (version: number) => (await node.rollout(version, APPLIED)).hosts;
  return { node, agent, hostsOf };
}

test('a lock-out fails at once with its cause, also if the guest empties its files and reports a success', async () => {
  const { node, agent, hostsOf } = await shop();
  const version = await node.allow(A, '/role/web');
  const failed = [{ state: 'failed', lockedOut: true, failingSince: null, reason: FORBIDDEN }];
  expect(await hostsOf(version)).toMatchObject(failed);
  await agent.stop();
  await node.read(A, `/self?applied=${version}`);
  expect(await hostsOf(version)).toMatchObject(failed);
  expect(await node.states(version)).toEqual({ a: 'delivered' });
  const undo = await node.write('POST', '/v1/undo', { version });
  await agent.round();
  expect(await node.rollout(version, APPLIED)).toMatchObject({ complete: false, supersededBy: undo });
  expect(await node.states(undo, APPLIED)).toEqual({ a: 'applied' });
});

test('a lock-out is the fault of its version even on a host that was failing, and a later version names it too', async () => {
  const { node, agent, hostsOf } = await shop(['/app']);
  agent.isBroken = true;
  await agent.round();
  const before = node.replica.version();
  // The only value that the agent reads stays the same.
  const version = await node.allow(A, '/app');
  await agent.react();
  expect(await hostsOf(version)).toMatchObject([{ state: 'failed', failingSince: null, reason: FORBIDDEN }]);
  const later = await node.write('PUT', '/v1/data/app/name', 'store');
  await agent.react();
  expect(await hostsOf(later)).toMatchObject([
    { state: 'failed', lockedOut: true, reason: `already failing since version ${before}; ${FORBIDDEN}` },
  ]);
});

test('the end of a lock-out needs a claim, even if the answer is as empty as before', async () => {
  const { node, agent } = await shop();
  await node.allow(A, '/role/web');
  await node.write('DELETE', '/v1/data/roles');
  await agent.round();
  const version = await node.allow(A, '/roles/web');
  expect(await node.rollout(version, APPLIED)).toMatchObject({ complete: false, counts: { failed: 0 } });
  await agent.react();
  expect(await node.states(version, APPLIED)).toEqual({ a: 'applied' });
});

test('one forbidden path, and another host for the address, are no lock-out', async () => {
  const { node, agent } = await shop(['/self', '/app']);
  const narrower = await node.allow(A, '/roles/web');
  await agent.react();
  expect(await node.states(narrower, APPLIED)).toEqual({ a: 'applied' });
  const takeOver = await node.addWeb('b', A, { takeOver: true });
  await agent.react();
  expect(await node.rollout(takeOver, APPLIED)).toMatchObject({ complete: true, counts: { applied: 1 } });
});
