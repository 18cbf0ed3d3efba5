import { beforeAll, expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { metadctl, metadctlFailure, metadctlOk } from '../../harness/metadctl.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { LONG_ONLY } from '../../skips.ts';

// All machines return with new addresses. The nodes cannot find each other, so no leader can correct the
// membership.

const cluster = useCluster();
const ids = [1, 2, 3];

beforeAll(async () => {
  await cluster.form(3);
  await cluster.write(1, 'kept', 'as it is');
  await cluster.converged();
});

/** Stops every node and starts it on other ports. */
async function moveAll(): Promise<void> {
  await Promise.all(ids.map((id) => cluster.stop(id)));
  for (const id of ids) await cluster.add(id);
  for (const id of ids) cluster.launch(id);
  for (const id of ids) await cluster.listening(id);
}

function moves(): string[] {
  return ids.map((id) => `${id}=${cluster.node(id).addr}`);
}

async function addresses(): Promise<unknown> {
  return (await cluster.metrics(1)).Ok.membership_config.membership.nodes;
}

async function expectWhole(): Promise<void> {
  for (const id of ids) {
    await cluster.ready(id);
    expect(await cluster.read(id, 'kept')).toBe('as it is');
  }
  const here = Object.fromEntries(ids.map((id) => [id, { addr: cluster.node(id).addr }]));
  await waitUntil(
    async () => JSON.stringify(await addresses()) === JSON.stringify(here),
    'the new addresses',
  );
}

test('one command tells a node all new addresses, and the next leader records them', async () => {
  await moveAll();
  const { output } = await metadctl('status', ...cluster.endpoints(1));
  expect(output).toMatch(/the cluster has no leader/);
  expect(cluster.process(2).log).toMatch(
    new RegExp(`look for this node at .*; run metadctl member move 2=${cluster.node(2).addr}`),
  );
  expect(await metadctlOk('member', 'move', ...moves(), ...cluster.endpoints(1))).toBe(
    `told 127.0.0.1:${cluster.node(1).ports.manage}\nthe cluster has recorded the new addresses\n`,
  );
  await expectWhole();
});

test('a single node that has moved can be told as well', async () => {
  await cluster.stop(3);
  await cluster.add(3);
  cluster.launch(3);
  await cluster.listening(3);
  await metadctlOk('member', 'move', `3=${cluster.node(3).addr}`, ...cluster.endpoints(2));
  await expectWhole();
});

test('nodes remember the new addresses if they restart before there is a leader', LONG_ONLY, async () => {
  await moveAll();
  await cluster.kill9(2, 3);
  const endpoints = ids.map((id) => `127.0.0.1:${cluster.node(id).ports.manage}`).join();
  expect(await metadctl('member', 'move', ...moves(), '--endpoints', endpoints)).toEqual({
    code: 5,
    output: expect.stringMatching(/^told .*\n.*ECONNREFUSED.* When these nodes run, repeat this command\n$/),
  });
  await cluster.kill9(1);
  for (const id of ids) cluster.launch(id);
  await expectWhole();
});

test('unknown members and invalid addresses are refused', async () => {
  expect(await metadctlFailure('member', 'move', '9=127.0.0.1:1', ...cluster.endpoints(1))).toMatch(
    /node 9 is not a member/,
  );
  expect(await metadctl('member', 'move', '2:127.0.0.1:1')).toEqual({
    code: 2,
    output: expect.stringContaining('expected ID=HOST:PORT for each node'),
  });
});
