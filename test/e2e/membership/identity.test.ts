import { cpSync, existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import { type ShownMembership, useCluster } from '../../harness/cluster.ts';
import { json, send } from '../../harness/http.ts';
import { metadctl } from '../../harness/metadctl.ts';
import { type ScriptProcess, spawnMetad } from '../../harness/script-process.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { LONG_ONLY } from '../../runner/skips.ts';

// A node or a disk that is not the expected member is refused, with a message that says what to do. Each test
// follows that advice, after which the cluster works again. join.test.ts covers a voter with an empty disk.

const cluster = useCluster();

beforeAll(async () => {
  await cluster.form(1);
  await cluster.write(1, 'first', 'of all');
  for (const id of [2, 3]) await joinAs(id);
  await promote(1, 2, 3);
});

/** Adds a node with an empty disk. The membership records its instance id at once. */
async function joinAs(id: number): Promise<void> {
  if (!cluster.ids.includes(id)) await cluster.add(id);
  cluster.launch(id, '--standby');
  await cluster.listening(id);
  expect(await cluster.addLearner(1, id)).toHaveProperty('Ok');
}

async function promote(...voters: readonly number[]): Promise<void> {
  expect(await cluster.changeMembership(1, voters)).toHaveProperty('Ok');
  for (const id of cluster.runningIds) await cluster.ready(id);
}

async function membership(): Promise<ShownMembership> {
  return (await cluster.metrics(1)).Ok.membership_config.membership;
}

function says(process: ScriptProcess, message: RegExp): Promise<true> {
  return waitUntil(() => message.test(process.log), `a log line like ${message}`);
}

/** Waits until the node answers on this port, and expects it not to be ready. */
async function expectNotReady(port: number): Promise<void> {
  const status = await waitUntil(
    async () => (await send({ port, path: '/ready' })).status,
    `an answer on port ${port}`,
  );
  expect(status).toBe(503);
}

/** The flags of a node, some of them with other values. */
function words(id: number, changes: Readonly<Record<string, string>>): string[] {
  return cluster.args(id).map((word, index, all) => changes[all[index - 1] ?? ''] ?? word);
}

function hasPendingMove(dataDir: string): boolean {
  return existsSync(join(dataDir, 'new-addresses.json'));
}

/** Expects writes and reads to work on every running node. */
async function expectWhole(key: string): Promise<void> {
  await cluster.write(1, key, 'whole');
  for (const id of cluster.runningIds) {
    await cluster.ready(id);
    expect(await cluster.read(id, key)).toBe('whole');
  }
}

test('a copy of a running node is refused, and does not take its seat while it restarts', async () => {
  const { addr, dataDir } = cluster.node(2);
  const before = (await cluster.metrics(1)).Ok;
  const copy = join(cluster.scratch('copy'), 'node-2');
  cpSync(dataDir, copy, { recursive: true });
  const [metadata, manage = 0, peers] = await cluster.ports(3);
  const twin = spawnMetad(
    words(2, {
      '--data_dir': copy,
      '--listen': `127.0.0.1:${metadata}`,
      '--listen_manage': `127.0.0.1:${manage}`,
      '--listen_cluster': `127.0.0.1:${peers}`,
    }),
  );
  const advice = new RegExp(
    `node 2 is running twice: at ${addr}, and here on a copy of its data directory; stop this process`,
  );
  await says(twin, advice);
  await expectNotReady(manage);
  const moved = await cluster.post(1, '/add-learner', [2, `127.0.0.1:${peers}`]);
  expect([moved.status, moved.text]).toEqual([
    409,
    expect.stringContaining(`node 2 is running twice, at ${addr} and at 127.0.0.1:${peers}`),
  ]);
  const managePorts = [manage, ...cluster.ids.map((id) => cluster.node(id).ports.manage)];
  const endpoints = managePorts.map((port) => `127.0.0.1:${port}`).join();
  expect(await metadctl('member', 'move', `2=127.0.0.1:${peers}`, '--endpoints', endpoints)).toEqual({
    code: 1,
    output: expect.stringContaining(`node 2 is still running at ${addr}, so it was not moved`),
  });
  expect([copy, ...cluster.ids.map((id) => cluster.node(id).dataDir)].filter(hasPendingMove)).toEqual([]);
  await cluster.ready(2);
  await cluster.stop(2);
  await says(twin, /waits until a member reaches it at its recorded address/);
  await cluster.write(1, 'while/stopped', 'written');
  await cluster.start(2);
  await twin.end('SIGTERM');
  expect(twin.log, 'it never joined the cluster').not.toMatch(/leads|caught up/);
  expect(JSON.parse(readFileSync(join(copy, 'place.json'), 'utf8'))).toMatchObject({ isCopy: true });
  const { current_term, membership_config } = (await cluster.metrics(1)).Ok;
  expect({ current_term, membership_config }).toEqual({
    current_term: before.current_term,
    membership_config: before.membership_config,
  });
  await expectWhole('after/copy');
});

test('a pending move is canceled when the member returns to its recorded address', async () => {
  const [unused] = await cluster.ports(1);
  await cluster.stop(2);
  expect((await cluster.post(3, '/moved', [[2, `127.0.0.1:${unused}`]])).status).toBe(200);
  expect(hasPendingMove(cluster.node(3).dataDir)).toBe(true);
  await cluster.start(2);
  await waitUntil(() => !hasPendingMove(cluster.node(3).dataDir), 'the move to be canceled');
  await expectWhole('after/cancel');
});

test('a membership with a wrong address, where another node listens', async () => {
  const { addr: left } = cluster.node(3);
  await cluster.stop(3);
  // The same data directory on other ports.
  const { addr: found } = await cluster.add(3);
  const moved = cluster.launch(3);
  await cluster.add(9, '--standby');
  const stranger = spawnMetad(words(9, { '--listen_cluster': left }));
  const advice =
    /this is node 9, not node 3: correct the address of node 3 with metadctl member move 3=HOST:PORT/;
  for (const id of [1, 2]) await says(cluster.process(id), advice);
  await says(moved, new RegExp(`knows node 3 at ${left}.*metadctl member move 3=${found}`));

  const second = await cluster.post(1, '/add-learner', [9, left]);
  expect([second.status, second.text]).toEqual([
    409,
    expect.stringContaining(`${left} is already the address of node 3`),
  ]);

  expect(await cluster.addLearner(1, 3)).toHaveProperty('Ok');
  expect((await membership()).nodes[3]).toMatchObject({ addr: found });
  await expectWhole('after/address');
  await stranger.end('SIGKILL');
});

describe('a node that was removed', () => {
  const old = (): string => join(cluster.node(3).dataDir, '../..', 'old-node-3');

  test('while it was down learns how to become a member again', async () => {
    await cluster.stop(3);
    await promote(1, 2);
    const returned = cluster.launch(3);
    await says(
      returned,
      /node 3 is not a member of this cluster, or was removed; stop that node or, if no other node has its id, add it again with metadctl member add 3 /,
    );
    await expectNotReady(cluster.node(3).ports.manage);
    await cluster.stop(3);

    cpSync(cluster.node(3).dataDir, old(), { recursive: true });
    rmSync(cluster.node(3).dataDir, { recursive: true });
    await joinAs(3);
    await promote(1, 2, 3);
    await expectWhole('after/removal');
  });

  test('is refused after its id was given to another disk', async () => {
    await cluster.stop(3);
    const returned = spawnMetad(words(3, { '--data_dir': old() }));
    await says(
      returned,
      /node 3 has a different data directory from the one that joined .*metadctl member remove 3; .*metadctl member add 3 /,
    );
    await says(cluster.process(1), /node 3 has a different data directory from the one recorded in/);
    await expectNotReady(cluster.node(3).ports.manage);
    await returned.end('SIGKILL');
    await cluster.start(3);
    await expectWhole('after/old disk');
  });
});

test(
  "a node of another cluster is refused, at a member's address and as a new member",
  LONG_ONLY,
  async () => {
    await cluster.stop(3);
    const foreign = spawnMetad(words(3, { '--data_dir': cluster.scratch('foreign') }));
    await says(foreign, /caught up/);
    await says(cluster.process(1), /node 1 belongs to another cluster than node 3/);
    await foreign.end('SIGKILL');
    await cluster.start(3);
    await expectWhole('after/foreign');

    const { addr, dataDir } = await cluster.add(5);
    await cluster.start(5);
    const refused = await cluster.post(1, '/add-learner', [5, addr]);
    expect(json(refused)).toMatchObject({ Err: { APIError: expect.anything() } });
    expect(refused.text).toMatch(/node 5 at .* belongs to another cluster: start it with .*empty data dir/);
    await cluster.stop(5);
    rmSync(dataDir, { recursive: true });
    await joinAs(5);
    await expectWhole('after/stranger');
    expect((await cluster.post(1, '/remove-learner', 5)).status).toBe(200);
    await cluster.stop(5);
  },
);

test(
  "a node that was down while another one's disk was replaced follows the new disk",
  LONG_ONLY,
  async () => {
    await joinAs(4);
    await promote(1, 2, 3, 4);
    await cluster.stop(2);
    await cluster.stop(3);
    // A decision needs three of the four voters until node 3 is removed, so node 3 must run once more.
    await cluster.start(3);
    expect(await cluster.changeMembership(1, [1, 2, 4])).toHaveProperty('Ok');
    await cluster.stop(3);
    rmSync(cluster.node(3).dataDir, { recursive: true });
    await joinAs(3);
    expect(await cluster.changeMembership(1, [1, 2, 3, 4])).toHaveProperty('Ok');
    await waitUntil(async () => {
      await cluster.post(1, '/transfer-leader', 3);
      return (await cluster.leader()) === 3;
    }, 'node 3 to lead');
    await cluster.write(1, 'while/away', 'written');

    await cluster.start(2);
    expect(await cluster.read(2, 'while/away')).toBe('written');
    expect((await cluster.metrics(2)).Ok.current_leader, 'under the same leader').toBe(3);
    // The node remembers the new disk after a restart.
    await cluster.stop(2);
    await cluster.start(2);
    await expectWhole('after/all');
  },
);
