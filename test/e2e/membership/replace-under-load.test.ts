import { rmSync } from 'node:fs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { agreedState, useCluster } from '../../harness/cluster.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { findLoss, WriteStream } from '../../harness/write-stream.ts';
import { LONG_ONLY } from '../../runner/skips.ts';

// A learner and then the leader lose their disks while clients write. They are replaced as
// docs/operations/incidents.md describes. join.test.ts covers a lost disk without load.

const LEARNER = 4;
/**
 * The log is so short that a node with an empty disk needs a snapshot, and new snapshots are taken while it
 * is sent.
 */
const SHORT_LOG = ['--snapshot_log_entries', '100', '--snapshot_keep_entries', '10'];

const cluster = useCluster();
let stream: WriteStream;

beforeAll(async () => {
  for (const id of [1, 2, 3, LEARNER]) await cluster.add(id, ...SHORT_LOG);
  await cluster.form(3);
  cluster.launch(LEARNER, '--standby');
  await cluster.listening(LEARNER);
  expect(await cluster.addLearner(1, LEARNER)).toHaveProperty('Ok');
  await cluster.ready(LEARNER);
  stream = new WriteStream(cluster, 'replaced');
});

afterAll(() => stream.stop());

/** Waits until `count` more writes are acknowledged. */
async function served(count = 50): Promise<void> {
  const enough = stream.acknowledged.length + count;
  await waitUntil(() => stream.acknowledged.length >= enough, `${count} more writes`);
}

/** Kills the node and deletes its data. Then starts it with the flags that it was added with. */
async function loseDisk(id: number): Promise<void> {
  await cluster.kill9(id);
  rmSync(cluster.node(id).dataDir, { recursive: true });
  cluster.launch(id, '--standby');
  await cluster.listening(id);
}

/**
 * Waits until a member reports why it refuses the node and what to do. The node itself must not serve
 * clients.
 */
async function expectRefusal(id: number, through: number): Promise<void> {
  const advice = new RegExp(
    `node ${id} .*different data directory.*metadctl member remove ${id}; once that is done, start it with --standby \\(instead of initial_cluster\\) and a ` +
      `new, empty data directory\\. .* Then add the node with metadctl member add ${id} `,
  );
  await waitUntil(() => advice.test(cluster.process(through).log), `what to do about node ${id}`);
  expect((await cluster.manage(id, 'GET', '/ready')).status).toBe(503);
  await expect(cluster.metadata(id, '/', '192.0.2.7')).rejects.toMatchObject({ code: 'ECONNREFUSED' });
}

/** The second and third step of the instructions: adds the node with an empty data directory. */
async function addAgain(id: number, through: number): Promise<void> {
  await cluster.stop(id);
  rmSync(cluster.node(id).dataDir, { recursive: true });
  cluster.launch(id, '--standby');
  await cluster.listening(id);
  expect(await cluster.addLearner(through, id)).toHaveProperty('Ok');
  await cluster.ready(id);
  await waitUntil(() => cluster.process(id).log.includes('installed a snapshot'), 'the log of the install');
}

test('a learner with a lost disk is refused, removed and added again', LONG_ONLY, async () => {
  await served();
  await loseDisk(LEARNER);
  await expectRefusal(LEARNER, await cluster.leader([1, 2, 3]));
  await served();

  expect((await cluster.post(1, '/remove-learner', LEARNER)).status).toBe(200);
  await addAgain(LEARNER, 1);
  await served();
});

test(
  'a leader with a lost disk is refused, removed and added again, and can lead again',
  LONG_ONLY,
  async () => {
    await waitUntil(async () => {
      await cluster.post(1, '/transfer-leader', 3);
      return (await cluster.leader([1, 2, 3])) === 3;
    }, 'node 3 to lead');
    await loseDisk(3);
    await expectRefusal(3, await cluster.leader([1, 2]));
    await served();

    expect(await cluster.changeMembership(1, [1, 2])).toMatchObject({
      Ok: { membership: { configs: [[1, 2]] } },
    });
    await addAgain(3, 1);
    expect(await cluster.changeMembership(1, [1, 2, 3])).toMatchObject({
      Ok: { membership: { configs: [[1, 2, 3]] } },
    });
    await served();
    await waitUntil(async () => {
      await cluster.post(1, '/transfer-leader', 3);
      return (await cluster.leader()) === 3;
    }, 'node 3 to lead again');
    await served();
  },
);

test('no acknowledged write is lost, and all nodes have the same data', LONG_ONLY, async () => {
  await stream.stop();
  const { content } = await agreedState(cluster);
  expect(findLoss(stream.writes, content)).toEqual([]);
  const { length } = stream.acknowledged;
  console.info(
    `${stream.writes.length} writes: ${length} acknowledged, ${stream.refused.length} refused, ` +
      `${stream.writes.length - length - stream.refused.length} unknown`,
  );
});
