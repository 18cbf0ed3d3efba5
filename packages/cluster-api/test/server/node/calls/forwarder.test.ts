import { setTimeout as sleep } from 'node:timers/promises';
import { encodeCommand, writeOf } from '@metad/kv-store';
import { TAGS_LEVEL } from '@metad/kv-store/internal';
import { logIndex, type NodeId, term } from '@metad/raft-core';
import { Random } from '@metad/raft-core/simulation';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { isLong, seeds } from '../../../../../../test/effort.ts';
import { CallRouter } from '../../../../src/server/node/calls/call-router.ts';
import { LeaderCalls } from '../../../../src/server/node/calls/leader-calls.ts';
import { StateQuota } from '../../../../src/server/node/calls/state-quota.ts';
import { ConsensusMetrics } from '../../../../src/server/node/metrics/consensus-metrics.ts';
import type { Call, CallOutcome } from '../../../../src/server/peers/wire/call.ts';
import { SYSTEM_RUNTIME } from '../../../../src/server/process/runtime.ts';
import { type Member, NodeCluster, type NodeClusterOptions } from '../../../support/node-cluster.ts';
import { withoutLearners } from '../../../support/without-learners.ts';

const BROKEN: CallOutcome = { type: 'unknown', message: 'the link broke' };
const NEVER = new Promise<CallOutcome>(() => undefined);

let cluster: NodeCluster;
let usedBytes: number;
let leaderCalls: Map<NodeId, LeaderCalls>;

afterEach(() => cluster.close());

async function form(level = TAGS_LEVEL, options: NodeClusterOptions = {}) {
  usedBytes = 0;
  cluster = new NodeCluster(3, options);
  const leader = await cluster.leader();
  await leader.node.propose(encodeCommand({ type: 'setFeatureLevel', level }));
  await Promise.all(cluster.members.map(({ node }) => node.readBarrier()));
  leaderCalls = new Map(cluster.members.map((member) => [member.id, callsOf(member)]));
  const [follower = leader, other = leader] = cluster.members.filter((member) => member !== leader);
  return { leader, follower, other };
}

function callsOf({ node, store }: Member): LeaderCalls {
  return new LeaderCalls({
    runtime: SYSTEM_RUNTIME,
    node,
    transport: { identify: () => Promise.resolve({ type: 'failed', reason: 'not used' }) },
    clusterId: () => 'test',
    maxEntryBytes: 1000,
    quota: new StateQuota({ runtime: SYSTEM_RUNTIME, maxBytes: 2 ** 30, usedBytes: () => usedBytes }),
    maxUndoBytes: 1000,
    votersShortOfSpace: () => [],
    currentLevel: () => store.state.featureLevel,
    requiredLevel: () => 1,
    now: Date.now,
    identifyTimeoutMs: 100,
    membershipPatienceTicks: 50,
    ...withoutLearners(node),
  });
}

/** Carries a call, which `deliver` hands to the node `to`. */
type Link = (deliver: () => Promise<CallOutcome>, to: NodeId) => Promise<CallOutcome>;

function routerOf({ id, node }: Member, link: Link, timeoutMs = 60_000): CallRouter {
  return new CallRouter({
    runtime: SYSTEM_RUNTIME,
    node,
    leaderCalls: leaderCalls.get(id) as LeaderCalls,
    transport: {
      call: (to, call) => link(() => (leaderCalls.get(to) as LeaderCalls).executeForwarded(call), to),
    },
    metrics: new ConsensusMetrics('test'),
    tickMs: 20,
    maxOpenCalls: 1000,
    maxOpenBytes: 2 ** 20,
    leaderWaitMs: timeoutMs,
    proposeTimeoutMs: timeoutMs,
    membershipTimeoutMs: timeoutMs,
  });
}

/** Only the first of these for a path is applied. */
function create(path: string): Call {
  const write = writeOf([{ type: 'merge', tree: 'data', leaves: [[path, 'x']] }], {
    preconditions: [{ type: 'absent', tree: 'data', path }],
  });
  return { type: 'propose', command: encodeCommand(write) };
}

const resultOf = (outcome: CallOutcome) => (outcome.type === 'done' ? outcome.result.type : outcome);

/** Counts refused writes too, which make no version. */
async function writesInLog({ node, store }: Member): Promise<number> {
  await node.readBarrier();
  const entries = store.log.entries({
    from: logIndex(1),
    to: logIndex(store.log.lastLog.index + 1),
    maxBytes: 2 ** 30,
  });
  return entries.filter(({ payload }) => payload.type === 'command' && payload.data[0] !== 1).length;
}

describe('a forwarded write gets its real result and is applied once', () => {
  test('if the answer of the leader never comes', async () => {
    const { follower } = await form();
    const router = routerOf(follower, (deliver) => deliver().then(() => NEVER));
    const outcomes = await Promise.all([router.execute(create('/a')), router.execute(create('/a'))]);
    expect(outcomes.map(resultOf)).toEqual(['applied', 'preconditionFailed']);
    expect(await writesInLog(follower)).toBe(2);
  });

  test('if only the log of a leader that is cut off has it', async () => {
    const { leader, follower } = await form();
    cluster.cut(leader.id);
    const router = routerOf(follower, (deliver, to) =>
      deliver().then((answer) => (to === leader.id ? NEVER : answer)),
    );
    expect(resultOf(await router.execute(create('/a')))).toBe('applied');
    cluster.heal();
    expect(await writesInLog(leader)).toBe(1);
  });

  test('if its first copy reaches the leader after the second one', async () => {
    const { leader, follower } = await form();
    const held: (() => Promise<CallOutcome>)[] = [];
    const router = routerOf(follower, (deliver) =>
      held.push(deliver) === 1 ? Promise.resolve(BROKEN) : deliver(),
    );
    expect(resultOf(await router.execute(create('/a')))).toBe('applied');
    expect(await held[0]?.()).toMatchObject({ type: 'done', result: { type: 'applied' } });
    // The leader has forgotten the ticket now.
    expect(resultOf(await router.execute(create('/b')))).toBe('applied');
    expect(await held[0]?.()).toMatchObject({ type: 'unknown' });
    expect(await writesInLog(leader)).toBe(2);
  });

  test('if its first copy reaches the old leader when that leads again', async () => {
    const { leader, follower, other } = await form();
    const held: (() => Promise<CallOutcome>)[] = [];
    const router = routerOf(follower, (deliver) => (held.push(deliver) === 1 ? NEVER : deliver()));
    const outcome = router.execute(create('/a'));
    await leader.node.transferLeadership(other.id);
    expect(resultOf(await outcome)).toBe('applied');
    await other.node.transferLeadership(leader.id);
    expect(await held[0]?.()).toMatchObject({ type: 'refused', error: { type: 'forwardToLeader' } });
    expect(await writesInLog(leader)).toBe(1);
  });

  test('if it arrives between the first message of the next leader and the next turn', async () => {
    const { leader, follower, other } = await form();
    const router = routerOf(follower, (deliver, to) => (to === leader.id ? NEVER : deliver()));
    const outcome = Promise.withResolvers<CallOutcome>();
    const receive = follower.node.receive.bind(follower.node);
    const spy = vi.spyOn(follower.node, 'receive').mockImplementation((messages) => {
      const problem = receive(messages);
      if (follower.node.status().term === follower.node.state.term) return problem;
      spy.mockRestore();
      outcome.resolve(router.execute(create('/a')));
      return problem;
    });
    await leader.node.transferLeadership(other.id);
    expect(resultOf(await outcome.promise)).toBe('applied');
  });

  test.each(seeds(isLong ? 8 : 1))('among random faults, seed %i', async (seed) => {
    await form();
    const random = new Random(seed);
    const later = <T>(act: () => T | Promise<T>) => sleep(random.below(60)).then(act);
    const links: Link[] = [
      (deliver) => deliver(),
      (deliver) => deliver().then(() => BROKEN),
      () => Promise.resolve(BROKEN),
      (deliver) => Promise.race([BROKEN, later(deliver)]),
    ];
    const routers = cluster.members.map((member) =>
      routerOf(member, (...call) => (random.pick(links) as Link)(...call)),
    );
    const outcomes: Promise<CallOutcome>[] = [];
    const [rounds, paths] = [6, 10];
    for (let round = 0; round < rounds; round += 1) {
      const leader = await cluster.leader();
      for (let path = 0; path < paths; path += 1)
        for (const router of routers) outcomes.push(later(() => router.execute(create(`/${round}/${path}`))));
      await later(() => cluster.cut(leader.id));
      for (const { node } of cluster.members) node.peerEvents.down(leader.id);
      await (await cluster.leader()).node.readBarrier();
      cluster.heal();
      await Promise.all(outcomes);
    }
    const results = (await Promise.all(outcomes)).map(resultOf);
    expect(results.filter((result) => result === 'applied')).toHaveLength(rounds * paths);
    expect(results.filter((result) => result === 'preconditionFailed')).toHaveLength(2 * rounds * paths);
    expect(await writesInLog(await cluster.leader())).toBe(results.length);
  });
});

test.each([
  ['the write', () => Promise.resolve(BROKEN)],
  ['its refusal', (deliver) => deliver().then(() => BROKEN)],
] as [string, Link][])('a refusal reaches the client although the link has lost %s', async (_, broken) => {
  const { follower } = await form();
  usedBytes = 2 ** 31;
  const overloaded: Link = () => Promise.resolve({ type: 'refused', error: { type: 'overloaded' } });
  const links = [broken, overloaded];
  const router = routerOf(follower, (deliver, to) => links.shift()?.(deliver, to) ?? deliver());
  expect(await router.execute(create('/a'))).toMatchObject({ type: 'refused', error: { type: 'stateFull' } });
});

test('a leader appends a write only in the term of its ticket', async () => {
  const { leader } = await form();
  const ticket = { origin: 1, serial: 1, oldest: 1, term: term(leader.node.state.term - 1) };
  const outcome = await leader.node.propose(encodeCommand(writeOf([])), ticket);
  expect(outcome).toMatchObject({ type: 'refused', error: { type: 'forwardToLeader' } });
});

test('the deposed leader sends its own writes to the next one, however long its log was', async () => {
  const { leader } = await form();
  cluster.cut(leader.id);
  const router = routerOf(leader, (deliver) => deliver());
  const outcomes = ['/a', '/b', '/c', '/d'].map((path) => router.execute(create(path)));
  await (await cluster.leader()).node.readBarrier();
  cluster.heal();
  expect((await Promise.all(outcomes)).map(resultOf)).toEqual(Array(4).fill('applied'));
  expect(await writesInLog(leader)).toBe(4);
});

describe('the outcome of a forwarded write is unknown, and it is not sent to the next leader', () => {
  test('below the feature level of tags', async () => {
    const { leader, follower } = await form(TAGS_LEVEL - 1);
    const router = routerOf(follower, (deliver) => deliver().then(() => BROKEN));
    expect(await router.execute(create('/a'))).toEqual(BROKEN);
    const { lastLog } = leader.store.log;
    const [entry] = leader.store.log.entries({
      from: lastLog.index,
      to: logIndex(lastLog.index + 1),
      maxBytes: 1,
    });
    expect(entry?.payload).toMatchObject({ data: { 0: 3 } });
  });

  test('without a quorum', async () => {
    const { leader, follower, other } = await form();
    for (const { id } of [leader, other]) cluster.cut(id);
    const outcome = await routerOf(follower, () => NEVER, 200).execute(create('/a'));
    expect(outcome).toEqual({ type: 'unknown', message: 'no quorum confirmed the entry in time' });
  });

  test('if a snapshot contains it', async () => {
    const { leader, follower, other } = await form(TAGS_LEVEL, {
      settings: { logBytes: 2 ** 30, logEntries: 5, keepEntries: 0 },
    });
    cluster.cut(follower.id);
    const sentTo: NodeId[] = [];
    const outcome = routerOf(follower, (deliver, to) => {
      sentTo.push(to);
      return deliver().then(() => NEVER);
    }).execute(create('/a'));
    const atLeader = routerOf(leader, (deliver) => deliver());
    const tagged = leader.node.status().lastLog.index;
    for (let path = 0; leader.node.status().compacted.index < tagged; path += 1)
      await atLeader.execute(create(`/${path}`));
    cluster.heal();
    await follower.node.readBarrier();
    await leader.node.transferLeadership(other.id);
    await follower.node.readBarrier();
    await cluster.stop(follower.id);
    expect(await outcome).toMatchObject({ type: 'unknown' });
    expect(sentTo).toEqual([leader.id]);
  });
});
