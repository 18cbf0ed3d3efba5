import { expect, test } from 'vitest';
import { REQUEST_LIMITS } from '../../../../src/vm/request-log/quota.ts';
import { ModelAgent } from '../../../support/model-agent.ts';
import { ObservedNode } from '../../../support/observed-nodes.ts';

// What the claims of all paths and nodes say together, as rollouts show it.

const [A, B] = ['10.0.0.1', '10.0.0.2'];
const APPLIED = 'applied=true';

/** Two members, and the host a with its agent. */
async function shop(paths: readonly string[], ...args: ConstructorParameters<typeof ObservedNode>) {
  const node = new ObservedNode(...args);
  node.start(2);
  await node.write('PUT', '/v1/data/roles/web', { port: '80' });
  await node.addWeb('a', A);
  const agent = new ModelAgent(node, A, paths);
  await agent.round();
  let port = 80;
  return {
    node,
    agent,
    change: () => node.write('PUT', '/v1/data/roles/web/port', String(++port)),
    hostOf: async (version: number) => (await node.rollout(version, APPLIED)).hosts[0],
  };
}

test('the old path of a template lapses, but not in a short pause', async () => {
  const { node, agent, change, hostOf } = await shop(['/roles/web']);
  agent.paths = ['/self/node'];
  await agent.round();
  const version = await change();
  expect(await hostOf(version)).toMatchObject({ state: 'behind', path: '/roles/web' });
  node.clock.advance(6000);
  expect([await hostOf(version), await node.states(version)]).toMatchObject([
    { state: 'idle' },
    { a: 'idle' },
  ]);
});

test('no path lapses for a host that has died of the change, although its other long poll stays open', async () => {
  const { node, change, hostOf } = await shop(['/roles/web', '/self/node']);
  const version = await change();
  node.clock.advance(500_000);
  expect(await hostOf(version)).toMatchObject({ state: 'delivered', path: '/roles/web' });
});

test('a path whose answer may still be at work lapses later, and not by a new failure', async () => {
  const { node, agent, change, hostOf } = await shop(['/roles/web']);
  const version = await change();
  await agent.stop();
  agent.paths = ['/self/node'];
  node.clock.advance(1000);
  await agent.round();
  node.clock.advance(10_000);
  expect(await hostOf(version)).toMatchObject({ state: 'delivered' });
  node.clock.advance(30_000);
  expect(await hostOf(version)).toMatchObject({ state: 'idle' });
  agent.isBroken = true;
  await agent.round();
  expect(await hostOf(version)).toMatchObject({ state: 'delivered' });
  node.clock.advance(6000);
  expect(await hostOf(version)).toMatchObject({ state: 'idle' });
});

test('a guest that claims at intervals keeps all its paths, also beside a wait without a claim', async () => {
  const { node, agent, change, hostOf } = await shop(['/roles/web', '/self/node']);
  await agent.stop();
  node.clock.advance(100);
  await node.read(A, `/self/node?applied=${node.replica.version()}`);
  await node.hold('/self/node?wait=true&timeout=600', { client: A });
  node.clock.advance(300_000);
  expect(await hostOf(await change())).toMatchObject({ state: 'behind', path: '/roles/web' });
});

test('after a restart, a wait with a claim speaks for the host, and one without a claim does not', async () => {
  const { node, agent, change, hostOf } = await shop(['/self/node']);
  node.start(2);
  const version = await change();
  expect(await hostOf(version)).toMatchObject({ state: 'idle' });
  await agent.stop();
  await node.hold('/self/node?wait=true&timeout=600', { client: A });
  expect(await hostOf(version)).toMatchObject({
    state: 'unknown',
    reason: 'node 2 has restarted and lost its request log',
  });
});

test('a replaced version counts as missed only if no node has restarted since', async () => {
  const { node, agent, change, hostOf } = await shop(['/roles/web']);
  node.start(2);
  await agent.stop();
  const version = await change();
  const supersededBy = await change();
  await agent.round();
  expect(await hostOf(version)).toMatchObject({ state: 'behind', supersededBy });
  node.start(2);
  expect(await hostOf(version)).toMatchObject({
    state: 'unknown',
    reason: 'node 2 has restarted and lost its request log',
    supersededBy,
  });
});

test('an agent with more paths than a node keeps passes only by a claim for the version', async () => {
  const requestLimits = { ...REQUEST_LIMITS, ownPaths: 1, maxPaths: 1 };
  const { node, change, hostOf } = await shop([], {}, { requestLimits });
  const wait = (path: string, claim: string) =>
    node.hold(`${path}?wait=true&prev_version=${node.replica.version()}&${claim}`, { client: A });
  for (const path of ['/self/node', '/roles/web']) await wait(path, `applied=${node.replica.version()}`);
  const version = await change();
  expect(await hostOf(version)).toMatchObject({ state: 'unknown' });
  await wait('/self/node', `failed=${version}&step=check`);
  expect(await hostOf(version)).toMatchObject({ state: 'unknown' });
  await wait('/self/node', `applied=${version}`);
  expect(await hostOf(version)).toMatchObject({ state: 'idle' });
});

test('a failure is older than a version until the host has recovered, at any node', async () => {
  const { node, agent, change, hostOf } = await shop(['/self']);
  const round = (at: number, isBroken: boolean) => {
    node.clock.advance(60_000);
    return Object.assign(agent, { at, isBroken }).round();
  };
  const since = node.replica.version();
  await round(2, true);
  for (const at of [2, 1]) {
    const version = await change();
    await round(at, true);
    expect(await hostOf(version)).toMatchObject({ state: 'failed', failingSince: since, lockedOut: false });
  }
  await round(1, false);
  const version = await change();
  await round(2, true);
  expect(await hostOf(version)).toMatchObject({ state: 'failed', failingSince: null });
});

test('hosts that a version has broken are listed before those that were failing', async () => {
  const { node, agent, change } = await shop(['/self']);
  await node.addWeb('b', B);
  const other = new ModelAgent(node, B);
  await Object.assign(agent, { isBroken: true }).round();
  const version = await change();
  for (const one of [agent, other]) await Object.assign(one, { isBroken: true }).round();
  expect(await node.rollout(version, `${APPLIED}&limit=1`)).toMatchObject({
    counts: { failed: 2 },
    failingBefore: 1,
    hosts: [{ host: 'b' }],
  });
});
