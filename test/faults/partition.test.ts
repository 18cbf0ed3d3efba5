import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { useCluster } from '../harness/cluster.ts';
import { waitUntil } from '../harness/wait-until.ts';
import { LONG_ONLY } from '../runner/skips.ts';
import { formBehind, PeerNetwork } from './causes/peer-network.ts';
import { SHORT_LOG } from './kill-loop.ts';
import { Load } from './load/load.ts';
import { read } from './load/requests.ts';

// Connections between nodes are blocked, while clients reach every node. Isolated nodes must refuse requests
// or let them wait.

const cluster = useCluster();
const network = new PeerNetwork();

afterAll(() => network.close());

beforeAll(() => formBehind(cluster, network, ...SHORT_LOG, '--leader_wait', '1s', '--propose_timeout', '1s'));

/** The ids of the leader and the two other nodes. */
async function roles(): Promise<{ leader: number; others: number[] }> {
  const leader = await cluster.leader();
  return { leader, others: cluster.ids.filter((id) => id !== leader) };
}

/** Waits for a new leader and returns its id. */
async function nextLeader(old: number): Promise<number> {
  return waitUntil(async () => {
    const leader = await cluster.leader(cluster.ids.filter((id) => id !== old));
    return leader !== old && leader;
  }, `a leader other than ${old}`);
}

/** Repeats the write, because a busy machine can exceed the short timeouts of these nodes. */
async function write(id: number, key: string, value: string): Promise<void> {
  await waitUntil(() => cluster.write(id, key, value).then(() => true), `node ${id} to write ${key}`);
}

async function heal(load: Load): Promise<void> {
  network.heal();
  for (const id of cluster.ids) await cluster.ready(id);
  await load.moreWrites();
  expect(await load.problems()).toEqual([]);
}

describe('under clients of every node', () => {
  test('an isolated leader serves no stale reads', async () => {
    const load = await Load.start(cluster, 'alone');
    await load.moreWrites();
    const { leader, others } = await roles();
    await write(leader, 'seen', 'before');
    network.part([leader], others);
    const next = await nextLeader(leader);
    await write(next, 'seen', 'since');
    const answers = await Promise.all([0, 1, 2].map((api) => read(api, cluster.node(leader), 'seen')));
    expect(answers, 'it cannot know the new value').toEqual([undefined, undefined, undefined]);
    await load.moreWrites(10);
    await heal(load);
    expect(await waitUntil(() => cluster.read(leader, 'seen'), 'a read')).toBe('since');
  });

  test('a leader that receives nothing steps down, even if the others receive its messages', async () => {
    const load = await Load.start(cluster, 'deaf');
    await load.moreWrites();
    const { leader, others } = await roles();
    for (const other of others) network.block(other, leader);
    await nextLeader(leader);
    await load.moreWrites(10);
    await heal(load);
  });

  test('a broken connection between followers changes neither leader nor term', LONG_ONLY, async () => {
    const load = await Load.start(cluster, 'bridge');
    await load.moreWrites();
    const { leader, others } = await roles();
    const term = (await cluster.metrics(leader)).Ok.current_term;
    const unchanged = cluster.ids.map(() => ({ Ok: { current_leader: leader, current_term: term } }));
    const views = () => Promise.all(cluster.ids.map((id) => cluster.metrics(id)));
    network.part(...others.map((id) => [id]));
    await waitUntil(async () => {
      const pages = await Promise.all(others.map((id) => cluster.manage(id, 'GET', '/metrics')));
      return pages.every(({ text }) => /^metad_peer_link\{.*\} 0$/m.test(text));
    }, 'both followers to notice the broken link');
    await load.moreWrites(60);
    for (const id of others) await write(id, 'through', `${id}`);
    expect(await views()).toMatchObject(unchanged);
    await heal(load);
    expect(await views()).toMatchObject(unchanged);
  });

  test('three isolated nodes acknowledge nothing, and agree after they reconnect', LONG_ONLY, async () => {
    const load = await Load.start(cluster, 'parted');
    await load.moreWrites();
    network.part(...cluster.ids.map((id) => [id]));
    await waitUntil(async () => {
      const states = await Promise.all(cluster.ids.map(async (id) => (await cluster.metrics(id)).Ok.state));
      return !states.includes('Leader');
    }, 'no node to lead');
    const { ok } = load.clients.tally;
    const { unknown, failed } = load.clients.tally;
    await waitUntil(
      () => load.clients.tally.unknown + load.clients.tally.failed >= unknown + failed + 10,
      'writes that are not acknowledged',
    );
    expect(load.clients.tally.ok).toBe(ok);
    await heal(load);
  });
});
