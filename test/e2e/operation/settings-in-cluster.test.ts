import { beforeAll, expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { type Reply, send } from '../../harness/http.ts';
import { waitUntil } from '../../harness/wait-until.ts';

// Two voters and a learner with a long election timeout. While one voter hangs, the other one keeps leading,
// and every write waits. These settings limit how many writes wait, and for how long.

const cluster = useCluster();
const LEADER = 1;
const VOTER = 2;
const LEARNER = 3;
const STANDBY = 4;
const MAX_INFLIGHT = { leader: 5, learner: 2 };
const SHORT_TIMEOUT = ['--propose_timeout', '100ms'];
const LONG_TIMEOUT = ['--propose_timeout', '20s'];

beforeAll(async () => {
  for (const id of [LEADER, VOTER, LEARNER, STANDBY]) {
    await cluster.add(id, '--election_timeout', '1m', '--heartbeat_interval', '50ms');
  }
  await cluster.start(
    LEADER,
    ...['--max_inflight_proposals', String(MAX_INFLIGHT.leader)],
    ...['--max_uncommitted_size', '4KiB', '--max_body_size', '2KiB', ...LONG_TIMEOUT],
  );
  cluster.launch(VOTER, '--join', cluster.node(LEADER).addr, ...SHORT_TIMEOUT);
  await cluster.ready(VOTER);
  expect(await cluster.changeMembership(LEADER, [LEADER, VOTER])).toHaveProperty('Ok');
  await startLearner(...LONG_TIMEOUT);
  await cluster.converged();
});

async function startLearner(...flags: string[]): Promise<void> {
  const { addr } = cluster.node(LEADER);
  const inflight = ['--max_inflight_proposals', String(MAX_INFLIGHT.learner)];
  cluster.launch(LEARNER, '--join', addr, ...inflight, ...flags);
  await cluster.ready(LEARNER);
}

function put(id: number, value = 'x'): Promise<Reply> {
  return cluster.post(id, '/write', { Put: { key: 'a', value } });
}

/** Starts one write more than allowed. Once one is refused, returns the others. */
async function fill(id: number, room: number, value = 'x'): Promise<Promise<Reply>[]> {
  const writes = Array.from({ length: room + 1 }, () => put(id, value));
  const { first, reply } = await Promise.race(
    writes.map(async (write) => ({ first: write, reply: await write })),
  );
  expect([reply.status, reply.text]).toEqual([503, '"Err"']);
  expect(reply.headers).toMatchObject({
    'x-metad-error': expect.stringMatching(/too many writes/),
    'retry-after': expect.stringMatching(/^\d+$/),
  });
  return writes.filter((write) => write !== first);
}

async function whileHanging<T>(id: number, act: () => Promise<T>): Promise<T> {
  cluster.pause(id);
  try {
    return await act();
  } finally {
    cluster.resume(id);
  }
}

async function lastLogIndex(): Promise<number> {
  return (await cluster.metrics(LEADER)).Ok.last_log_index ?? 0;
}

/** Returns the answer, or the result of a wait on that node if that comes first. Pass just less than the default limit. */
function beforeSeconds(seconds: number, node: number, answer: Promise<Reply>): Promise<Reply> {
  const { metadata: port } = cluster.node(node).ports;
  return Promise.race([answer, send({ port, path: `/?wait=true&timeout=${seconds}` })]);
}

test('max_inflight_proposals limits the writes of each node, and on the leader those of all nodes', async () => {
  const writes = await whileHanging(VOTER, async () => {
    const before = await lastLogIndex();
    const throughLearner = await fill(LEARNER, MAX_INFLIGHT.learner);
    await waitUntil(
      async () => (await lastLogIndex()) === before + MAX_INFLIGHT.learner,
      "the leader to have the learner's writes",
    );
    const room = MAX_INFLIGHT.leader - MAX_INFLIGHT.learner;
    return [...throughLearner, ...(await fill(LEADER, room))];
  });
  for (const reply of await Promise.all(writes)) expect([reply.status, reply.text]).toEqual([200, '"OK"']);
});

test('max_uncommitted_size limits the writes that are not committed', async () => {
  const writes = await whileHanging(VOTER, () => fill(LEADER, 2, 'x'.repeat(1500)));
  for (const reply of await Promise.all(writes)) expect([reply.status, reply.text]).toEqual([200, '"OK"']);
});

test('propose_timeout limits how long a follower waits for the leader', async () => {
  await cluster.stop(LEARNER);
  await startLearner(...SHORT_TIMEOUT);
  const reply = await whileHanging(VOTER, () => beforeSeconds(4.8, LEADER, put(LEARNER)));
  expect([reply.status, reply.text]).toEqual([504, '"Err"']);
});

test('propose_timeout limits how long a leader waits for a commit', async () => {
  expect(await cluster.post(LEADER, '/transfer-leader', VOTER)).toMatchObject({ status: 200 });
  await waitUntil(async () => (await cluster.leader()) === VOTER, 'the other voter to lead');
  const reply = await whileHanging(LEADER, () => beforeSeconds(4.8, VOTER, put(VOTER)));
  expect([reply.status, reply.text]).toEqual([504, '"Err"']);
});

test('leader_wait limits how long a node without a cluster holds a write', async () => {
  cluster.launch(STANDBY, '--standby', '--leader_wait', '0');
  await cluster.listening(STANDBY);
  const reply = await beforeSeconds(2.8, VOTER, put(STANDBY));
  expect([reply.status, reply.text]).toEqual([503, '"Err"']);
});
