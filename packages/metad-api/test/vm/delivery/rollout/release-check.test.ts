import { describe, expect, test } from 'vitest';
import { ModelAgent } from '../../../support/model-agent.ts';
import { ObservedNode } from '../../../support/observed-nodes.ts';
import { settle } from '../../../support/test-node.ts';

// Rollouts, by claims, of versions that remove a host or take its last address.

const A = '10.0.0.1';

describe.for([
  [`/v1/hosts/a/addresses/${A}`, `it has lost the address ${A}`],
  ['/v1/hosts/a', 'its host was removed'],
] as const)('DELETE %s', ([target, cause]) => {
  const failed = { host: 'a', state: 'failed', lockedOut: true, reason: `it is locked out: ${cause}` };
  const unknown = { host: 'a', state: 'unknown' };

  async function shop() {
    const node = new ObservedNode();
    node.start(2);
    await node.write('PUT', '/v1/data', { roles: { web: { port: '80' } }, app: { name: 'shop' } });
    await node.addWeb('a', A);
    const agent = new ModelAgent(node, A);
    agent.at = 2;
    await agent.round();
    const blocking = async (version: number) => {
      const { hosts } = await node.rollout(version, 'applied=true');
      return hosts.filter(({ state }) => state !== 'idle');
    };
    return { node, agent, blocking, release: () => node.write('DELETE', target) };
  }

  test('fails for a guest that waits, once also if a range takes it, until an undo', async () => {
    const { node, agent, blocking, release } = await shop();
    await node.write('PUT', '/v1/ranges/10.0.0.0/24', { mapping: { app: '/app' } });
    const version = await release();
    await settle();
    await node.read(A, `/self?failed=${version}&step=render`, { at: 2 });
    expect(await blocking(version)).toMatchObject([failed]);
    const undo = await node.write('POST', '/v1/undo', { version });
    await agent.round();
    expect(await node.rollout(version, 'applied=true')).toMatchObject({
      complete: false,
      supersededBy: undo,
    });
  });

  test('waits for a guest that is between two long polls, and then fails', async () => {
    const { node, agent, blocking, release } = await shop();
    await agent.stop();
    const version = await release();
    node.clock.advance(6000);
    expect(await blocking(version)).toMatchObject([unknown]);
    await agent.round();
    expect(await blocking(version)).toMatchObject([failed]);
  });

  test('waits longer for a guest that is applying an answer', async () => {
    const { node, agent, blocking, release } = await shop();
    await node.write('PUT', '/v1/data/roles/web/port', '81');
    await settle();
    node.clock.advance(20_000);
    const version = await release();
    node.clock.advance(50_000);
    expect(await blocking(version)).toMatchObject([unknown]);
    node.clock.advance(21_000);
    expect(await blocking(version)).toEqual([]);
    await agent.round();
    expect(await blocking(version)).toMatchObject([failed]);
  });

  test('waits for a guest whose node has restarted, and then fails', async () => {
    const { node, agent, blocking, release } = await shop();
    node.start(2);
    const version = await release();
    expect(await blocking(version)).toMatchObject([unknown]);
    node.clock.advance(31_000);
    expect(await blocking(version)).toEqual([]);
    await agent.round();
    expect(await blocking(version)).toMatchObject([failed]);
  });

  test('passes for a guest that was shut down, also when another host gets its address', async () => {
    const { node, agent, blocking, release } = await shop();
    await agent.stop();
    node.clock.advance(11_000);
    const version = await release();
    expect(await blocking(version)).toEqual([]);
    await node.addWeb('b', A);
    await agent.round();
    expect((await blocking(version)).filter(({ host }) => host === 'a')).toEqual([]);
  });

  test('passes for a machine that has lost power, and whose long poll was still open', async () => {
    const { node, blocking, release } = await shop();
    node.clock.advance(15_000);
    const version = await release();
    await settle();
    expect(await blocking(version)).toMatchObject([unknown]);
    node.clock.advance(11_000);
    expect(await blocking(version)).toEqual([]);
  });
});
