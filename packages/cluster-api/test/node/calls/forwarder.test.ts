import { setTimeout as sleep } from 'node:timers/promises';
import { encodeCommand, writeOf } from '@metad/kv-store';
import { MIN_FEATURE_LEVEL } from '@metad/kv-store/internal';
import { logIndex, type NodeId, term } from '@metad/raft-core';
import { Random } from '@metad/raft-core/simulation';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { isLong, seeds } from '../../../../../test/runner/effort.ts';
import { CallRouter } from '../../../src/node/calls/call-router.ts';
import { LeaderCalls } from '../../../src/node/calls/leader-calls.ts';
import { StateQuota } from '../../../src/node/calls/state-quota.ts';
import { LARGE_COMMAND_BYTES } from '../../../src/node/consensus/large-commands.ts';
import { ConsensusMetrics } from '../../../src/node/metrics/consensus-metrics.ts';
import type { Call, CallOutcome } from '../../../src/peers/wire/call.ts';
import { SYSTEM_RUNTIME } from '../../../src/process/runtime.ts';
import { type Member, NodeCluster, type NodeClusterOptions } from '../../support/node-cluster.ts';
import { policyOf } from '../../support/transfer-policy.ts';
import { withoutLearners } from '../../support/without-learners.ts';

const BROKEN: CallOutcome = { type: 'unknown', message: 'the link broke' };
const NEVER = new Promise<CallOutcome>(() => undefined);

let cluster: NodeCluster;
let usedBytes: number;
let leaderCalls: Map<NodeId, LeaderCalls>;

afterEach(() => cluster.close());

async function form(options: NodeClusterOptions = {}) {
  usedBytes = 0;
  cluster = new NodeCluster(3, options);
  const leader = await cluster.leader();
  await leader.node.propose(encodeCommand({ type: 'setFeatureLevel', level: MIN_FEATURE_LEVEL }));
  await Promise.all(cluster.members.map(({ node }) => node.readBarrier()));
  leaderCalls = new Map(cluster.members.map((member) => [member.id, callsOf(member)]));
  const [follower = leader, other = leader] = cluster.members.filter((member) => member !== leader);
  return { leader, follower, other };
}

function callsOf({ node, store }: Member): LeaderCalls {
  return new LeaderCalls({
    runtime: SYSTEM_RUNTIME,
    node,
    transport: {
      call: () => Promise.reject(new Error('no call is expected')),
      identify: () => Promise.resolve({ type: 'failed', reason: 'not used' }),
    },
    clusterId: () => 'test',
    rowsOf: () => 1,
    nextLeaseStepMs: () => null,
    proposeTimeoutMs: 5000,
    maxEntryBytes: 2 ** 20,
    quota: new StateQuota({ runtime: SYSTEM_RUNTIME, maxBytes: 2 ** 30, usedBytes: () => usedBytes }),
    maxUndoBytes: 1000,
    votersShortOfSpace: () => [],
    currentLevel: () => store.state.featureLevel,
    requiredLevel: () => 1,
    now: Date.now,
    identifyTimeoutMs: 100,
    membershipPatienceTicks: 50,
    ...policyOf(node),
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
  test('without a quorum', async () => {
    const { leader, follower, other } = await form();
    for (const { id } of [leader, other]) cluster.cut(id);
    const outcome = await routerOf(follower, () => NEVER, 200).execute(create('/a'));
    expect(outcome).toEqual({ type: 'unknown', message: 'no quorum confirmed the entry in time' });
  });

  test('if a snapshot contains it', async () => {
    const { leader, follower, other } = await form({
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

describe('retries of a large write', () => {
  function large(letter = 'x', idempotencyKey = 'key'): Call {
    const write = writeOf(
      [{ type: 'merge', tree: 'data', leaves: [['/a', letter.repeat(LARGE_COMMAND_BYTES)]] }],
      {
        idempotencyKey,
        preconditions: [{ type: 'absent', tree: 'data', path: '/a' }],
      },
    );
    return { type: 'propose', command: encodeCommand(write) };
  }

  /** Lets heartbeats reach the members, but no entries. Returns a function that ends the fault. */
  function holdEntries(...members: Member[]): () => void {
    const spies = members.map(({ node }) => {
      const receive = node.receive.bind(node);
      return vi
        .spyOn(node, 'receive')
        .mockImplementation((messages) =>
          receive(messages.filter((one) => !('entries' in one && one.entries.length > 0))),
        );
    });
    return () => {
      for (const spy of spies) spy.mockRestore();
    };
  }

  async function retry(router: CallRouter, call: () => Call = large) {
    for (;;) {
      const outcome = await router.execute(call());
      if (outcome.type !== 'unknown') return resultOf(outcome);
    }
  }

  const TIMEOUT_MS = 300;
  const UNKNOWN = { type: 'unknown' };
  const countingLink = () => vi.fn<Link>((deliver) => deliver());
  const formImpatient = () => form({ patienceTicks: 40 });

  test.each([
    [['leader', 'leader', 'leader', 'leader'], 0],
    [['follower', 'follower', 'follower', 'follower'], 1],
    [['follower', 'leader', 'other', 'follower', 'other'], 2],
  ] as const)('at %j append one entry, and forward %i copies', async (names, copies) => {
    const members = await formImpatient();
    const link = countingLink();
    const routers = names.map((name) => routerOf(members[name], link, TIMEOUT_MS));
    const release = holdEntries(members.follower, members.other);
    for (const router of routers) expect(await router.execute(large())).toMatchObject(UNKNOWN);
    release();
    for (const router of routers) {
      expect(await retry(router)).toBe('repeated');
      expect(await retry(router, () => large('y'))).toBe('keyReused');
    }
    expect(link).toHaveBeenCalledTimes(copies);
    expect(await writesInLog(members.leader)).toBe(1);
  });

  test('are not forwarded while the committed entry is still on its way to this node', async () => {
    const { follower } = await formImpatient();
    const link = countingLink();
    const router = routerOf(follower, link, TIMEOUT_MS);
    const release = holdEntries(follower);
    for (let i = 0; i < 5; i += 1) expect(await router.execute(large())).toMatchObject(UNKNOWN);
    release();
    expect(await retry(router)).toBe('repeated');
    expect(link).toHaveBeenCalledOnce();
  });

  test.each([
    ['the same body get the failed precondition of the first attempt, once', 'x', 'preconditionFailed'],
    ['another body do not get the failed precondition of the first attempt', 'y', 'applied'],
  ])('with %s', async (_, letter, result) => {
    const { leader, follower, other } = await form();
    const patient = routerOf(leader, countingLink());
    await patient.execute(create('/a'));
    const release = holdEntries(follower, other);
    expect(await routerOf(leader, countingLink(), TIMEOUT_MS).execute(large())).toMatchObject(UNKNOWN);
    release();
    await leader.node.propose(encodeCommand(writeOf([{ type: 'delete', tree: 'data', paths: ['/a'] }])));
    expect(resultOf(await patient.execute(large(letter)))).toBe(result);
    expect(resultOf(await patient.execute(large(letter)))).toBe(
      result === 'applied' ? 'repeated' : 'applied',
    );
  });

  test('are sent if the link has lost the first attempt', async () => {
    const { follower } = await form();
    const lost = Promise.withResolvers<CallOutcome>();
    const link = vi.fn<Link>(() => lost.promise);
    expect(await routerOf(follower, link, TIMEOUT_MS).execute(large())).toMatchObject(UNKNOWN);
    const outcome = routerOf(follower, countingLink()).execute(large());
    lost.resolve(BROKEN);
    expect(resultOf(await outcome)).toBe('applied');
    expect(link).toHaveBeenCalledOnce();
  });

  test('are sent if a change of the leader has lost the first attempt', async () => {
    const { leader, follower, other } = await form();
    expect(await routerOf(follower, () => NEVER, TIMEOUT_MS).execute(large())).toMatchObject(UNKNOWN);
    const outcome = routerOf(follower, countingLink()).execute(large());
    await leader.node.transferLeadership(other.id);
    expect(resultOf(await outcome)).toBe('applied');
  });

  test('all get the result if many wait at once', async () => {
    const router = routerOf((await form()).leader, countingLink());
    const outcomes = await Promise.all(Array.from({ length: 12 }, () => router.execute(large())));
    expect(outcomes.map(resultOf)).toEqual(['applied', ...Array(11).fill('repeated')]);
  });

  test('are separate writes if they have no key', async () => {
    const router = routerOf((await form()).follower, countingLink());
    const outcomes = await Promise.all([router.execute(large('x', '')), router.execute(large('x', ''))]);
    expect(outcomes.map(resultOf)).toEqual(['applied', 'preconditionFailed']);
  });

  test('do not delay the timeout of a small write', async () => {
    const { leader, follower, other } = await formImpatient();
    const router = routerOf(leader, countingLink(), TIMEOUT_MS);
    holdEntries(follower, other);
    await router.execute(large());
    expect(await router.execute(create('/b'))).toMatchObject(UNKNOWN);
    expect(leader.node.inFlight).toBe(1);
  });
});
