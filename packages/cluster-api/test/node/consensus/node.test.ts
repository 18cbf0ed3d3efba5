import { EventEmitter, once } from 'node:events';
import { setImmediate } from 'node:timers/promises';
import { encodeCommand, StateDatabase, writeOf } from '@metad/kv-store';
import { afterEach, expect, test, vi } from 'vitest';
import { waitFor } from '../../../../../test/harness/wait-for.ts';
import { type Member, NodeCluster } from '../../support/node-cluster.ts';

let cluster: NodeCluster;

afterEach(() => cluster.close());

function put(member: Member, path: string, value = 'x') {
  return member.node.propose(encodeCommand({ type: 'merge', tree: 'data', leaves: [[path, value]] }));
}

function read(member: Member, path: string): string | undefined {
  const state = StateDatabase.open(member.store.stateFile);
  const value = state.read((view) => view.value('data', path));
  state.close();
  return value;
}

function others(leader: Member): Member[] {
  return cluster.members.filter(({ id }) => id !== leader.id);
}

test('a single node becomes leader and applies proposals', async () => {
  cluster = new NodeCluster(1);
  const leader = await cluster.leader();
  expect(await put(leader, '/a')).toMatchObject({ type: 'done', result: { version: 1 } });
  expect(read(leader, '/a')).toBe('x');
});

test('after a read barrier, every node has the proposal', async () => {
  cluster = new NodeCluster(3);
  const leader = await cluster.leader();
  expect(await put(leader, '/a', 'one')).toMatchObject({ type: 'done' });
  for (const member of others(leader)) {
    expect(await member.node.readBarrier()).toEqual({ type: 'ready' });
    expect(read(member, '/a')).toBe('one');
  }
});

test('a follower names the leader', async () => {
  cluster = new NodeCluster(3);
  const leader = await cluster.leader();
  const [follower] = others(leader);
  if (!follower) throw new Error('three nodes have two followers');
  await follower.node.until((status) => status.leader !== null, 1000);
  expect(await put(follower, '/a')).toEqual({
    type: 'refused',
    error: { type: 'forwardToLeader', leader: leader.id },
  });
});

test('proposals of one turn are one batch in the log', async () => {
  cluster = new NodeCluster(3);
  const leader = await cluster.leader();
  await put(leader, '/first');
  const append = leader.store.log.append.bind(leader.store.log);
  const batches: number[] = [];
  leader.store.log.append = (batch) => {
    if (batch.entries.length > 0) batches.push(batch.entries.length);
    append(batch);
  };
  await Promise.all(Array.from({ length: 100 }, (_, i) => put(leader, `/k/${i}`)));
  expect(batches).toEqual([100]);
});

const largeWrite = encodeCommand(
  writeOf([
    {
      type: 'merge',
      tree: 'data',
      leaves: Array.from({ length: 12_000 }, (_, i): [string, string] => [`/large/${i}`, 'x']),
    },
  ]),
);

/** Large entries are applied on that node only after the returned function is called. */
function holdLargeEntries({ store: { state } }: Member): () => void {
  const applyLarge = state.applyLarge.bind(state);
  let release = (): void => undefined;
  const released = new Promise<void>((resolve) => {
    release = resolve;
  });
  state.applyLarge = (entry) => released.then(() => applyLarge(entry));
  return release;
}

test('while a large entry is applied, the node leads and commits, and then applies the rest in order', async () => {
  cluster = new NodeCluster(3, { patienceTicks: 40 });
  const leader = await cluster.leader();
  await put(leader, '/first');
  const release = holdLargeEntries(leader);
  const large = leader.node.propose(largeWrite.slice());
  const small = put(leader, '/a');
  const { applied, term } = leader.node.status();
  expect(await leader.node.until(({ committed }) => committed === applied + 2, 500)).toBe(true);
  // Much longer than the election timeout, and than clients wait for a quorum.
  await leader.node.until(() => false, 50);
  expect(leader.node.status()).toMatchObject({ role: 'leader', term, applied });
  release();
  expect([await large, await small]).toMatchObject([{ result: { version: 2 } }, { result: { version: 3 } }]);
  expect(cluster.members.flatMap(({ faults }) => faults)).toEqual([]);
});

test('a snapshot can be installed while a large entry is applied', async () => {
  cluster = new NodeCluster(3, { settings: { logBytes: 2 ** 30, logEntries: 10, keepEntries: 0 } });
  const leader = await cluster.leader();
  const [behind] = others(leader);
  if (!behind) throw new Error('three nodes have two followers');
  const release = holdLargeEntries(behind);
  const { state } = behind.store;
  await leader.node.propose(largeWrite.slice());
  const { lastLog } = leader.node.status();
  expect(await behind.node.until(({ committed }) => committed >= lastLog.index, 500)).toBe(true);
  cluster.cut(behind.id);
  while (leader.store.log.compacted.index <= lastLog.index + 10) await put(leader, '/n');
  cluster.heal();
  await vi.waitFor(() => expect(behind.store.state).not.toBe(state), { timeout: 10_000 });
  release();
  await put(leader, '/n', 'last');
  expect(await behind.node.readBarrier()).toEqual({ type: 'ready' });
  expect([read(behind, '/n'), read(behind, '/large/7')]).toEqual(['last', 'x']);
  expect(behind.faults).toEqual([]);
});

test('a write through an isolated leader is unknown, and the writes of the others remain', async () => {
  cluster = new NodeCluster(3);
  const old = await cluster.leader();
  await put(old, '/a', 'old');
  cluster.cut(old.id);
  const lost = put(old, '/a', 'lost');
  const next = await cluster.leader();
  expect(next.id).not.toBe(old.id);
  expect(await put(next, '/a', 'new')).toMatchObject({ type: 'done' });
  cluster.heal();
  // The new leader's entry replaces its own, so in the end it knows that the write had no effect.
  expect((await lost).type).not.toBe('done');
  expect(await old.node.readBarrier()).toEqual({ type: 'ready' });
  expect(read(old, '/a')).toBe('new');
});

test('an isolated leader does not answer linearizable reads', async () => {
  cluster = new NodeCluster(3);
  const old = await cluster.leader();
  await put(old, '/a', 'old');
  cluster.cut(old.id);
  const stale = old.node.readBarrier();
  const next = await cluster.leader();
  await put(next, '/a', 'new');
  cluster.heal();
  expect(await stale).toEqual({ type: 'ready' });
  expect(read(old, '/a')).toBe('new');
});

test('a transfer ends with another leader, and a single voter has no node to transfer to', async () => {
  cluster = new NodeCluster(3);
  const leader = await cluster.leader();
  expect(await leader.node.transferLeadership(null)).toBe('transferred');
  expect((await cluster.leader()).id).not.toBe(leader.id);
  await cluster.close();
  cluster = new NodeCluster(1);
  expect(await (await cluster.leader()).node.transferLeadership(null)).toBe('noTarget');
});

test('a restarted node keeps its data and catches up', async () => {
  cluster = new NodeCluster(3);
  const leader = await cluster.leader();
  await put(leader, '/before');
  const [follower] = others(leader);
  if (!follower) throw new Error('three nodes have two followers');
  await cluster.stop(follower.id);
  await put(leader, '/meanwhile', 'missed');
  const again = cluster.start(follower.id);
  expect(again.node.state.caughtUp).toBe(false);
  await again.node.until(() => again.node.state.caughtUp, 5000);
  expect(read(again, '/meanwhile')).toBe('missed');
  expect(again.store.state.digest).toBe(leader.store.state.digest);
});

test.for(['append', 'sync'] as const)(
  'a disk error in %s stops the node and is reported, and the others go on',
  async (call) => {
    cluster = new NodeCluster(3);
    const leader = await cluster.leader();
    const { log } = leader.store;
    const healthy = log[call];
    log[call] = () => {
      throw new Error('disk I/O error');
    };
    const outcome = await put(leader, '/a');
    Object.assign(log, { [call]: healthy });
    expect(outcome.type).toBe('unknown');
    expect(leader.faults).toEqual([new Error('disk I/O error')]);
    cluster.cut(leader.id);
    expect(await put(await cluster.leader(), '/b')).toMatchObject({ type: 'done' });
  },
);

/** Syncs of that member's log end only after the returned function is called. */
function holdDisk({ store: { log } }: Member): () => void {
  const sync = log.sync.bind(log);
  const released = new EventEmitter();
  const isReleased = once(released, 'released');
  log.sync = async () => {
    await isReleased;
    await sync();
  };
  return () => void released.emit('released');
}

/** A write that is in that member's log, but on its disk only after `release` is called. */
async function holdWrite(member: Member) {
  const release = holdDisk(member);
  const write = put(member, '/a');
  const { node, store } = member;
  await waitFor(() => expect(node.status().lastLog.index).toBe(store.log.lastLog.index));
  return { write, release };
}

test('no entry is acknowledged before it is on disk, and the thread does not wait for the disk', async () => {
  cluster = new NodeCluster(3);
  const leader = await cluster.leader();
  await put(leader, '/before');
  // A follower that still syncs this entry would not take the next one.
  for (const { node } of others(leader)) await node.readBarrier();
  const releases = others(leader).map(holdDisk);
  let isDone = false;
  const write = put(leader, '/a').then((outcome) => {
    isDone = true;
    return outcome;
  });
  // The followers have the entry and can't sync it. They still receive heartbeats, as the leader's disk works.
  const at = leader.store.log.lastLog.index + 1;
  await waitFor(() => expect(others(leader).map(({ store }) => store.log.lastLog.index)).toEqual([at, at]));
  expect(isDone).toBe(false);
  expect(leader.node.status().committed).toBeLessThan(at);
  for (const release of releases) release();
  expect(await write).toMatchObject({ type: 'done' });
});

test('synced entries are applied while the disk writes later ones', async () => {
  cluster = new NodeCluster(1);
  const leader = await cluster.leader();
  const { log } = leader.store;
  const sync = log.sync.bind(log);
  let second: ReturnType<typeof put> | undefined;
  let release: (() => void) | undefined;
  log.sync = async () => {
    await sync();
    log.sync = sync;
    release = holdDisk(leader);
    // In time for the Ready that contains the first committed entry.
    second = put(leader, '/second');
  };
  expect(await put(leader, '/first')).toMatchObject({ type: 'done' });
  expect(log.lastLog.index).toBe(leader.store.state.applied.index + 1);
  release?.();
  expect(await second).toMatchObject({ type: 'done' });
});

test('the log is compacted after the current write is on disk', async () => {
  cluster = new NodeCluster(1);
  const leader = await cluster.leader();
  await put(leader, '/before');
  const { log, state } = leader.store;
  const { write, release } = await holdWrite(leader);
  const applied = state.applied.index;
  const compacting = leader.node.compactLog(applied);
  await leader.node.until(() => true, 10);
  expect(log.compacted.index).toBe(0);
  release();
  await compacting;
  expect(log.compacted.index).toBe(applied);
  expect(await write).toMatchObject({ type: 'done' });
});

test('the log is compacted even if writes never stop', async () => {
  const settings = { logBytes: 2 ** 30, logEntries: 200, keepEntries: 50 };
  cluster = new NodeCluster(1, { settings });
  const leader = await cluster.leader();
  const { log } = leader.store;
  let isDone = false;
  const writeOn = async () => {
    // Writes in each turn of the event loop, so that there is more to write when a sync ends.
    for (; !isDone; await setImmediate()) void put(leader, '/a');
  };
  const writer = writeOn();
  await vi.waitUntil(() => log.compacted.index > 20 * settings.logEntries, { timeout: 30_000 });
  isDone = true;
  await writer;
});

test('a node that was stopped during a sync sends nothing more', async () => {
  cluster = new NodeCluster(1);
  const leader = await cluster.leader();
  const { write, release } = await holdWrite(leader);
  const barrier = leader.node.readBarrier();
  leader.node.quarantine('in quarantine');
  const states: unknown[] = [];
  leader.node.onState((state) => states.push(state));
  release();
  await leader.store.log.sync();
  await setImmediate();
  expect(states).toEqual([]);
  expect(leader.node.state).toMatchObject({ leader: null, quarantine: 'in quarantine' });
  expect(await write).toMatchObject({ type: 'unknown' });
  expect(await barrier).toMatchObject({ type: 'unavailable' });
});

test('a node that stops during a sync leaves nothing open', async () => {
  cluster = new NodeCluster(1);
  const leader = await cluster.leader();
  const { write, release } = await holdWrite(leader);
  await cluster.stop(leader.id);
  expect(await write).toMatchObject({ type: 'unknown' });
  release();
  const again = cluster.start(leader.id);
  expect(await again.node.readBarrier()).toEqual({ type: 'ready' });
  expect(leader.faults).toEqual([]);
  expect(read(again, '/a')).toBe('x');
});

test('stopping answers all open calls', async () => {
  cluster = new NodeCluster(3);
  const leader = await cluster.leader();
  cluster.cut(leader.id);
  const write = put(leader, '/a');
  const barrier = leader.node.readBarrier();
  await cluster.stop(leader.id);
  expect(await write).toMatchObject({ type: 'unknown' });
  expect(await barrier).toMatchObject({ type: 'unavailable' });
  expect(await put(leader, '/b')).toEqual({ type: 'refused', error: { type: 'stopping' } });
  expect(await leader.node.transferLeadership(null)).toBe('stopping');
});

test('a caller that waits in a loop does not block the event loop', async () => {
  cluster = new NodeCluster(1);
  const leader = await cluster.leader();
  let isDone = false;
  const write = put(leader, '/a').then(() => {
    isDone = true;
  });
  while (!isDone) expect(await leader.node.until(() => true, 10)).toBe(true);
  await write;
});

test('a node that finds no leader after its start shows its last state, if it has one', async () => {
  cluster = new NodeCluster(3, { lastStateTicks: 15 });
  const leader = await cluster.leader();
  const [witness, empty] = others(leader);
  if (!witness || !empty) throw new Error('three nodes have two followers');
  await cluster.stop(empty.id);
  await put(leader, '/a');
  expect(await witness.node.readBarrier()).toEqual({ type: 'ready' });
  expect(witness.node.state.showsLastState).toBe(false);
  for (const { id } of cluster.members) await cluster.stop(id);

  const [again, blank] = [cluster.start(witness.id), cluster.start(empty.id)];
  cluster.cut(again.id);
  cluster.cut(blank.id);
  await vi.waitFor(() => expect(again.node.state.showsLastState).toBe(true), 30_000);
  expect(again.node.state.caughtUp).toBe(false);
  expect(blank.node.state.showsLastState, 'it contains no write').toBe(false);

  cluster.heal();
  await vi.waitFor(
    () => expect(again.node.state).toMatchObject({ caughtUp: true, showsLastState: false }),
    30_000,
  );
});

test('a follower with a full disk falls behind, and catches up when it has free space', async () => {
  let full: number | null = null;
  cluster = new NodeCluster(3, { admitEntries: (id) => id !== full });
  const leader = await cluster.leader();
  const [follower] = others(leader);
  if (!follower) throw new Error('three nodes have two followers');
  await put(leader, '/a', 'before');
  await follower.node.readBarrier();
  full = follower.id;
  for (const value of ['one', 'two']) expect(await put(leader, '/a', value)).toMatchObject({ type: 'done' });
  expect(leader.node.status().peers.get(follower.id)?.matched).toBeLessThan(leader.store.log.lastLog.index);
  expect(read(follower, '/a'), 'it shows its old state').toBe('before');
  full = null;
  expect(await follower.node.readBarrier()).toEqual({ type: 'ready' });
  expect(read(follower, '/a')).toBe('two');
  expect(follower.faults).toEqual([]);
});

test('a leader with a full disk loses the leadership, and follows when it has free space', async () => {
  let full: number | null = null;
  cluster = new NodeCluster(3, { admitEntries: (id) => id !== full });
  const old = await cluster.leader();
  await put(old, '/a', 'old');
  full = old.id;
  const unknown = put(old, '/b', 'unknown');
  const next = await vi.waitFor(() => {
    const found = others(old).find(({ node }) => node.state.role === 'leader');
    if (!found) throw new Error('no other node leads yet');
    return found;
  }, 10_000);
  expect(await put(next, '/a', 'new')).toMatchObject({ type: 'done' });
  full = null;
  expect(await old.node.readBarrier()).toEqual({ type: 'ready' });
  expect(read(old, '/a')).toBe('new');
  // Its entry was sent before. It is committed if the next leader had it.
  expect((await unknown).type === 'done').toBe(read(next, '/b') === 'unknown');
  expect(old.faults).toEqual([]);
});
