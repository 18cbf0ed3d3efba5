import { type Command, encodeCommand, StateDatabase, writeOf } from '@metad/kv-store';
import { decodeCommand, MIN_FEATURE_LEVEL } from '@metad/kv-store/internal';
import { type NodeId, nodeId, ZERO_LOG_ID } from '@metad/raft-core';
import { afterEach, beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import { LeaderCalls, type LeaderCallsOptions } from '../../../src/node/calls/leader-calls.ts';
import { StateQuota } from '../../../src/node/calls/state-quota.ts';
import type { IdentifyOutcome } from '../../../src/peers/transport.ts';
import type { Call, CallOutcome } from '../../../src/peers/wire/call.ts';
import { SYSTEM_RUNTIME } from '../../../src/process/runtime.ts';
import { type Member, NodeCluster } from '../../support/node-cluster.ts';
import { policyOf } from '../../support/transfer-policy.ts';
import { withoutLearners } from '../../support/without-learners.ts';

let cluster: NodeCluster;
let leader: Member;
let answers: Map<string, IdentifyOutcome>;
let usedBytes: number;
let requiredLevel: number;
/** The cluster's time. */
let now: number | null;
let fullDisks: NodeId[];

beforeEach(async () => {
  cluster = new NodeCluster(1);
  leader = await cluster.leader();
  // A leader refuses membership changes until it has committed an entry in its term.
  await leader.node.readBarrier();
  answers = new Map();
  usedBytes = 99;
  requiredLevel = 1;
  now = 1_700_000_000_000;
  fullDisks = [];
});

afterEach(() => cluster.close());

function identified(addr: string, node: number, clusterId: string | null = null, run = `run-${node}`): void {
  const identity = {
    node: nodeId(node),
    instance: `disk-${node}`,
    run,
    cluster: clusterId,
    membership: ZERO_LOG_ID,
    levels: { known: 2, allowed: 1 },
  };
  answers.set(addr, { type: 'identified', identity });
}

function execute(call: Call, on: Member = leader): Promise<CallOutcome> {
  return calls(on).execute(call);
}

function calls(on: Member, more: Partial<LeaderCallsOptions> = {}): LeaderCalls {
  return new LeaderCalls({
    runtime: SYSTEM_RUNTIME,
    node: on.node,
    transport: {
      call: () => Promise.reject(new Error('no call is expected')),
      identify: (addr) =>
        Promise.resolve(answers.get(addr) ?? { type: 'failed', reason: 'connection refused' }),
    },
    clusterId: () => 'test',
    rowsOf: () => 1,
    nextLeaseStepMs: () => null,
    proposeTimeoutMs: 5000,
    maxEntryBytes: 1000,
    quota: new StateQuota({ runtime: SYSTEM_RUNTIME, maxBytes: 100, usedBytes: () => usedBytes }),
    maxUndoBytes: 1000,
    votersShortOfSpace: () => fullDisks,
    currentLevel: () => MIN_FEATURE_LEVEL,
    requiredLevel: () => requiredLevel,
    now: () => now,
    identifyTimeoutMs: 100,
    membershipPatienceTicks: 50,
    ...policyOf(on.node),
    ...withoutLearners(on.node),
    ...more,
  });
}

function addLearner(node: number, addr: string): Call {
  return { type: 'addLearner', node: nodeId(node), addr };
}

function nodes(): NodeId[] {
  return [...leader.node.status().membership.membership.nodes.keys()];
}

describe('adding a learner', () => {
  test('asks the node at the address for its identity, and records its instance', async () => {
    identified('127.0.0.1:2', 2);
    expect(await execute(addLearner(2, '127.0.0.1:2'))).toMatchObject({ type: 'done' });
    expect(leader.node.status().membership.membership.nodes.get(nodeId(2))).toEqual({
      addr: '127.0.0.1:2',
      instance: 'disk-2',
    });
  });

  test('a second time changes nothing', async () => {
    identified('127.0.0.1:2', 2, 'test');
    await execute(addLearner(2, '127.0.0.1:2'));
    expect(await execute(addLearner(2, '127.0.0.1:2'))).toMatchObject({ type: 'done' });
    identified('127.0.0.1:21001', 1, 'test');
    expect(await execute(addLearner(1, '127.0.0.1:21001'))).toMatchObject({ type: 'done' });
    expect(nodes()).toEqual([1, 2]);
  });

  test('at a host name with a final dot records the name without the dot, and finds another node at that name', async () => {
    identified('metad-2.metad:2', 2);
    expect(await execute(addLearner(2, 'metad-2.metad.:2'))).toMatchObject({ type: 'done' });
    expect(leader.node.status().membership.membership.nodes.get(nodeId(2))?.addr).toBe('metad-2.metad:2');
    identified('metad-2.metad:2', 3);
    expect(await execute(addLearner(3, 'metad-2.metad.:2'))).toMatchObject({
      error: {
        type: 'conflict',
        message:
          'metad-2.metad:2 is already the address of node 2; to put node 3 in its place, run metadctl member replace 2 3 metad-2.metad:2 --learner',
      },
    });
  });

  test('that is already a member records its new address, also for this node', async () => {
    identified('127.0.0.1:2', 2);
    await execute(addLearner(2, '127.0.0.1:2'));
    identified('127.0.0.1:22', 2, 'test');
    expect(await execute(addLearner(2, '127.0.0.1:22'))).toMatchObject({ type: 'done' });
    await leader.node.changeMembership(
      { type: 'addLearner', node: leader.id, record: { addr: '127.0.0.1:21001', instance: 'disk-1' } },
      50,
    );
    expect(await execute(addLearner(1, '127.0.0.1:11'))).toMatchObject({
      type: 'refused',
      error: { type: 'unreachable' },
    });
    identified('127.0.0.1:11', 1, 'test');
    expect(await execute(addLearner(1, '127.0.0.1:11'))).toMatchObject({ type: 'done' });
    const addresses = [...leader.node.status().membership.membership.nodes.values()].map(({ addr }) => addr);
    expect(addresses).toEqual(['127.0.0.1:11', '127.0.0.1:22']);
  });

  test('that is already a member is refused while it still runs at its old address', async () => {
    identified('127.0.0.1:2', 2);
    await execute(addLearner(2, '127.0.0.1:2'));
    identified('127.0.0.1:22', 2, 'test', 'on-a-copied-disk');
    expect(await execute(addLearner(2, '127.0.0.1:22'))).toMatchObject({
      error: {
        type: 'conflict',
        message: expect.stringMatching(
          /is running twice, at 127\.0\.0\.1:2 and at 127\.0\.0\.1:22.*stop one/,
        ),
      },
    });
    answers.delete('127.0.0.1:2');
    expect(await execute(addLearner(2, '127.0.0.1:22'))).toMatchObject({ type: 'done' });
  });

  test('with too old a release is refused, whatever its max_feature_level is', async () => {
    identified('127.0.0.1:2', 2);
    requiredLevel = 3;
    expect(await execute(addLearner(2, '127.0.0.1:2'))).toMatchObject({
      error: {
        type: 'conflict',
        message: expect.stringMatching(
          /node 2 at 127\.0\.0\.1:2 runs an older release: .* up to 2, and this cluster is at level 3; start it with/,
        ),
      },
    });
    expect(nodes()).toEqual([1]);
    requiredLevel = 2;
    expect(await execute(addLearner(2, '127.0.0.1:2'))).toMatchObject({ type: 'done' });
  });

  test('takes into account a level that was raised during the identity check', async () => {
    identified('127.0.0.1:2', 2);
    const added = execute(addLearner(2, '127.0.0.1:2'));
    requiredLevel = 3;
    expect(await added).toMatchObject({ error: { type: 'conflict' } });
    expect(nodes()).toEqual([1]);
  });

  test('waits for a node that is just starting', async () => {
    const added = execute(addLearner(2, '127.0.0.1:2'));
    await leader.node.until(() => false, 1);
    identified('127.0.0.1:2', 2);
    expect(await added).toMatchObject({ type: 'done' });
  });

  test('that does not answer is refused with the command that starts it', async () => {
    const outcome = await execute(addLearner(2, '127.0.0.1:2'));
    expect(outcome).toMatchObject({
      error: { type: 'unreachable', message: expect.stringContaining('--id 2 --standby') },
    });
    expect(nodes()).toEqual([1]);
  });

  test('with another id, or from another cluster, is refused', async () => {
    identified('127.0.0.1:3', 3);
    identified('127.0.0.1:2', 2, 'elsewhere');
    expect(await execute(addLearner(2, '127.0.0.1:3'))).toMatchObject({
      error: { type: 'conflict', message: expect.stringContaining('has the id 3, not 2') },
    });
    expect(await execute(addLearner(2, '127.0.0.1:2'))).toMatchObject({
      error: { type: 'conflict', message: expect.stringContaining('another cluster') },
    });
    expect(nodes()).toEqual([1]);
  });

  test('at the address of another node is refused', async () => {
    identified('127.0.0.1:2', 2);
    await execute(addLearner(2, '127.0.0.1:2'));
    identified('127.0.0.1:2', 3);
    expect(await execute(addLearner(3, '127.0.0.1:2'))).toMatchObject({
      error: { type: 'conflict', message: expect.stringContaining('already the address of node 2') },
    });
  });
});

describe('members with new addresses', () => {
  const addresses = (pairs: Record<number, string>) =>
    new Map(Object.entries(pairs).map(([node, addr]) => [nodeId(Number(node)), addr]));
  const recorded = () =>
    Object.fromEntries(
      [...leader.node.status().membership.membership.nodes].map(([node, { addr }]) => [node, addr]),
    );

  beforeEach(async () => {
    for (const node of [2, 3]) {
      identified(`127.0.0.1:${node}`, node);
      await execute(addLearner(node, `127.0.0.1:${node}`));
    }
  });

  test('are recorded together, even if they have swapped their addresses', async () => {
    identified('127.0.0.1:2', 3, 'test');
    identified('127.0.0.1:3', 2, 'test');
    const call: Call = { type: 'moveMembers', addresses: addresses({ 2: '127.0.0.1:3', 3: '127.0.0.1:2' }) };
    expect(await execute(call)).toMatchObject({ type: 'done' });
    expect(recorded()).toMatchObject({ 2: '127.0.0.1:3', 3: '127.0.0.1:2' });
  });

  test('are recorded only at addresses where they answer', async () => {
    identified('127.0.0.1:22', 2, 'test');
    identified('127.0.0.1:33', 9, 'test');
    const call: Call = {
      type: 'moveMembers',
      addresses: addresses({ 2: '127.0.0.1:22', 3: '127.0.0.1:33' }),
    };
    expect(await execute(call)).toMatchObject({ type: 'done' });
    expect(recorded()).toMatchObject({ 2: '127.0.0.1:22', 3: '127.0.0.1:3' });
    expect(await execute({ type: 'moveMembers', addresses: addresses({ 3: '127.0.0.1:33' }) })).toMatchObject(
      {
        type: 'refused',
        error: { type: 'conflict', message: 'the node at 127.0.0.1:33 has the id 9, not 3' },
      },
    );
  });
});

describe('a change of voters', () => {
  test('that includes a learner which never catches up is refused after a while, and changes nothing', async () => {
    identified('127.0.0.1:2', 2);
    await execute(addLearner(2, '127.0.0.1:2'));
    const outcome = await execute({ type: 'changeMembership', voters: [nodeId(1), nodeId(2)] });
    expect(outcome).toMatchObject({
      error: { type: 'unreachable', message: expect.stringContaining('node 2 did not catch up') },
    });
    expect(leader.node.status().membership.membership.configs).toEqual([[1]]);
  });

  test('waits for a learner that has the whole log, but has paused', async () => {
    await cluster.close();
    cluster = new NodeCluster(2);
    leader = await cluster.leader();
    await leader.node.readBarrier();
    const paused = nodeId(3 - leader.id);
    await execute({ type: 'changeMembership', voters: [leader.id] });
    const record = { addr: `127.0.0.1:${21000 + paused}` };
    await leader.node.changeMembership({ type: 'addLearner', node: paused, record }, 500);
    await leader.node.until(({ peers, lastLog }) => peers.get(paused)?.matched === lastLog.index, 500);
    cluster.cut(paused);
    await leader.node.until(({ peers }) => peers.get(paused)?.recentlyActive === false, 500);

    const voters = [nodeId(1), nodeId(2)];
    const promotion = calls(leader, { membershipPatienceTicks: 1000 }).execute({
      type: 'changeMembership',
      voters,
    });
    await leader.node.until(() => false, 5);
    cluster.heal();

    expect(await promotion).toMatchObject({ type: 'done', membership: { configs: [voters] } });
  });

  test('does not wait for a voter that is already down', async () => {
    await cluster.close();
    cluster = new NodeCluster(3);
    leader = await cluster.leader();
    const down = cluster.members.find(({ id }) => id !== leader.id);
    cluster.cut(down?.id ?? leader.id);
    await leader.node.propose(encodeCommand({ type: 'merge', tree: 'data', leaves: [['/missed', 'x']] }));
    const voters = cluster.members.map(({ id }) => id);
    expect(await execute({ type: 'changeMembership', voters })).toMatchObject({ type: 'done' });
  });

  test('to voters without a majority that answers is refused at once, and names them', async () => {
    await cluster.close();
    cluster = new NodeCluster(3);
    leader = await cluster.leader();
    const [dead, other] = cluster.members.filter(({ id }) => id !== leader.id);
    if (!dead || !other) throw new Error('there are three nodes');
    cluster.cut(dead.id);
    // A leader changes nothing until its first entry is committed.
    await leader.node.appliedHere(leader.node.status().lastLog.index);
    const { electionTimeoutTicks } = leader.node.status().timers;
    await leader.node.until(
      ({ peers }) => peers.get(dead.id)?.recentlyActive === false,
      3 * electionTimeoutTicks,
    );
    const typo = await execute({ type: 'changeMembership', voters: [leader.id, dead.id] });
    expect(typo).toMatchObject({
      type: 'refused',
      error: {
        type: 'unreachable',
        message: expect.stringMatching(`^node ${dead.id} does not respond to the leader`),
      },
    });
    const meant = [leader.id, other.id].sort();
    expect(await execute({ type: 'changeMembership', voters: meant })).toMatchObject({
      type: 'done',
      membership: { configs: [meant] },
    });
  });

  test('whose new voters fail at once is undone, and the answer says so', async () => {
    await cluster.close();
    cluster = new NodeCluster(3);
    leader = await cluster.leader();
    await leader.node.readBarrier();
    const [lost, other] = cluster.members.filter(({ id }) => id !== leader.id);
    if (!lost || !other) throw new Error('there are three nodes');
    await leader.node.until(({ peers }) => peers.get(lost.id)?.recentlyActive === true, 500);
    cluster.cut(lost.id);
    expect(await execute({ type: 'changeMembership', voters: [leader.id, lost.id] })).toMatchObject({
      type: 'refused',
      error: { type: 'unreachable', message: expect.stringContaining('the change was undone') },
    });
    expect(leader.node.status().membership.membership.configs).toEqual([[1, 2, 3]]);
    const command = encodeCommand({ type: 'merge', tree: 'data', leaves: [['/a', '1']] });
    expect(await execute({ type: 'propose', command })).toMatchObject({ type: 'done' });
  });

  test.each([
    [[], 'emptyMembership'],
    [[1, 7], 'learnerNotFound'],
  ])('to %j is refused: %s', async (voters, type) => {
    const outcome = await execute({ type: 'changeMembership', voters: voters.map(nodeId) });
    expect(outcome).toMatchObject({ type: 'refused', error: { type } });
  });
});

test('the error for a new node at the manage port points to the cluster port', async () => {
  expect(await execute({ type: 'addLearner', node: nodeId(9), addr: '127.0.0.1:9611' })).toMatchObject({
    error: {
      type: 'unreachable',
      message: expect.stringMatching(/usually a manage port: .*--listen_cluster/),
    },
  });
});

test('removeLearner does not remove a voter', async () => {
  expect(await execute({ type: 'removeLearner', node: nodeId(1) })).toMatchObject({
    error: { type: 'conflict' },
  });
});

test("a single node can't transfer its leadership", async () => {
  expect(await execute({ type: 'transferLeader', to: null })).toMatchObject({
    error: { type: 'conflict', message: 'no other voter can become leader' },
  });
});

test('a command above the size limit is refused', async () => {
  const command = encodeCommand({ type: 'merge', tree: 'data', leaves: [['/a', 'x'.repeat(1000)]] });
  expect(await execute({ type: 'propose', command })).toEqual({
    type: 'refused',
    error: { type: 'tooLarge', maxBytes: 1000 },
  });
});

test('a command that no node can read is refused, whichever node forwards it', async () => {
  const { index } = leader.node.status().lastLog;
  const outcome = await calls(leader).executeForwarded({ type: 'propose', command: Uint8Array.of(99, 1, 2) });
  expect(outcome).toMatchObject({ type: 'refused', error: { type: 'conflict' } });
  expect(leader.node.status().lastLog.index).toBe(index);
});

test('the leader adds the cluster’s time to each write, also to a forwarded one', async () => {
  const write = (value: string) =>
    encodeCommand(writeOf([{ type: 'merge', tree: 'data', leaves: [['/a', value]] }]));
  await execute({ type: 'propose', command: write('1') });
  now = 1_699_999_999_000;
  await calls(leader).executeForwarded({ type: 'propose', command: write('2') });
  now = 1_700_000_000_001;
  await execute({ type: 'propose', command: write('3') });
  const state = StateDatabase.open(leader.store.stateFile);
  onTestFinished(() => state.close());
  const history = state.read((view) => view.history({ before: null, limit: 9 }));
  // If the time goes back a little, the last one stays.
  expect(history.map(({ time }) => time)).toEqual([1_700_000_000_001, 1_700_000_000_000, 1_700_000_000_000]);
});

test('a leader that does not know the time yet makes the caller try again', async () => {
  now = null;
  const command = encodeCommand(writeOf([{ type: 'merge', tree: 'data', leaves: [['/a', '1']] }]));
  expect(await execute({ type: 'propose', command })).toEqual({
    type: 'refused',
    error: { type: 'forwardToLeader', leader: null },
  });
  now = 1_700_000_000_000;
  expect(await execute({ type: 'propose', command })).toMatchObject({ type: 'done', result: { version: 1 } });
});

test('a follower does not add the time', async () => {
  await cluster.close();
  cluster = new NodeCluster(3);
  leader = await cluster.leader();
  const follower = cluster.members.find(({ id }) => id !== leader.id);
  if (!follower) throw new Error('there is no follower');
  const command = encodeCommand(writeOf([]));
  expect(await execute({ type: 'propose', command }, follower)).toMatchObject({ type: 'refused' });
  expect(decodeCommand(command)).toMatchObject({ time: 0 });
});

test('a feature level from another node is refused', async () => {
  const command = encodeCommand({ type: 'setFeatureLevel', level: 2 });
  const outcome = await calls(leader).executeForwarded({ type: 'propose', command });
  expect(outcome).toMatchObject({
    error: { type: 'conflict', message: expect.stringContaining('only the leader') },
  });
  expect(leader.store.state.featureLevel).toBe(1);
});

describe('below the minimum feature level', () => {
  const command = () => encodeCommand(writeOf([{ type: 'merge', tree: 'data', leaves: [['/a', '1']] }]));
  const held = () => calls(leader, { currentLevel: () => leader.store.state.featureLevel });

  test('a write waits, and is appended after the entry that raises the level', async () => {
    const write = held().executeForwarded({ type: 'propose', command: command() });
    const raise = await leader.node.propose(
      encodeCommand({ type: 'setFeatureLevel', level: MIN_FEATURE_LEVEL }),
    );
    const index = raise.type === 'done' ? raise.logId.index : 0;
    expect(await write).toMatchObject({ type: 'done', logId: { index: index + 1 } });
  });

  test('a write and a preview are refused if the level does not rise', async () => {
    await leader.node.propose(encodeCommand({ type: 'setFeatureLevel', level: MIN_FEATURE_LEVEL - 1 }));
    const { lastLog } = leader.node.status();
    const error = { type: 'noLink', message: expect.stringContaining('has not reached feature level 10') };
    expect(await held().execute({ type: 'propose', command: command() })).toEqual({ type: 'refused', error });
    expect(await held().admit(command())).toEqual(error);
    expect(leader.node.status().lastLog).toEqual(lastLog);
  });
});

describe('the maximum size of the state', () => {
  const propose = (command: Command): Call => ({ type: 'propose', command: encodeCommand(command) });
  const put = propose({ type: 'merge', tree: 'data', leaves: [['/a', '1']] });
  const full = { type: 'refused', error: { type: 'stateFull', maxBytes: 100 } };

  test('accepts everything below it, and again after deletions', async () => {
    expect(await execute(put)).toMatchObject({ type: 'done', result: { version: 1 } });
    usedBytes = 100;
    expect(await execute(put)).toEqual(full);
    usedBytes = 99;
    expect(await execute(put)).toMatchObject({ type: 'done', result: { version: 1 } });
  });

  test.each<Command>([
    { type: 'merge', tree: 'data', leaves: [] },
    { type: 'replace', tree: 'mapping', path: '/', leaves: [] },
    { type: 'setRules', rules: [] },
    writeOf([
      { type: 'delete', tree: 'data', paths: ['/a'] },
      { type: 'merge', tree: 'data', leaves: [['/b', '1']] },
    ]),
  ])('refuses %j above it', async (command) => {
    usedBytes = 100;
    expect(await execute(propose(command))).toEqual(full);
    expect(await calls(leader).executeForwarded(propose(command))).toEqual(full);
  });

  test.each<Command>([
    { type: 'delete', tree: 'data', paths: ['/a'] },
    { type: 'deleteValue', tree: 'data', path: '/a' },
    { type: 'deleteRules', hosts: ['10.0.0.1'] },
    writeOf([
      { type: 'delete', tree: 'data', paths: ['/a'] },
      { type: 'deleteRules', hosts: ['10.0.0.1'] },
    ]),
  ])('accepts %j above it', async (command) => {
    usedBytes = 1000;
    expect(await execute(propose(command))).toMatchObject({ type: 'done' });
  });

  const keyed = (key: string, value = '1') =>
    propose(writeOf([{ type: 'merge', tree: 'data', leaves: [['/a', value]] }], { idempotencyKey: key }));

  test('gives a repeated request its first outcome', async () => {
    expect(await execute(keyed('k'))).toMatchObject({ result: { type: 'applied', version: 1 } });
    await execute(propose({ type: 'merge', tree: 'data', leaves: [['/b', '1']] }));
    usedBytes = 100;
    expect(await execute(keyed('k'))).toMatchObject({ result: { type: 'repeated', version: 1 } });
    expect(await execute(keyed('k', 'other'))).toMatchObject({ result: { type: 'keyReused', version: 2 } });
    expect(await execute(keyed('another'))).toEqual(full);
  });

  test('waits for the first request if that is still in progress', async () => {
    const first = execute(keyed('k'));
    usedBytes = 100;
    expect(await execute(keyed('k'))).toMatchObject({ result: { type: 'repeated', version: 1 } });
    expect(await first).toMatchObject({ result: { type: 'applied', version: 1 } });
  });

  test('treats a forgotten idempotency key as a new one', async () => {
    await execute(keyed('k'));
    usedBytes = 100;
    now = 1_700_000_000_000 + 24 * 60 * 60 * 1000 + 1;
    expect(await execute(keyed('k'))).toEqual(full);
  });

  test('does not affect membership changes', async () => {
    usedBytes = 1000;
    identified('127.0.0.1:2', 2);
    expect(await execute(addLearner(2, '127.0.0.1:2'))).toMatchObject({ type: 'done' });
  });

  test('is that of the leader: another node names the leader instead', async () => {
    await cluster.close();
    cluster = new NodeCluster(3);
    leader = await cluster.leader();
    usedBytes = 1000;
    const follower = cluster.members.find(({ id }) => id !== leader.id);
    if (!follower) throw new Error('there is no follower');
    expect(await execute(put, follower)).toMatchObject({ error: { type: 'forwardToLeader' } });
  });

  test('is unlimited if it is 0', () => {
    const quota = new StateQuota({
      runtime: SYSTEM_RUNTIME,
      maxBytes: 0,
      usedBytes: () => Number.MAX_SAFE_INTEGER,
    });
    expect(quota.admits(encodeCommand({ type: 'setRules', rules: [] }))).toBe(true);
  });
});

describe('full disks', () => {
  const put = (key: string) =>
    writeOf([{ type: 'merge', tree: 'data', leaves: [['/a', '1']] }], { idempotencyKey: key });
  const call = (command: Command): Call => ({ type: 'propose', command: encodeCommand(command) });

  test('accept deletions and repeated requests, and refuse other writes with the names of the nodes', async () => {
    await execute(call(put('first')));
    fullDisks = [nodeId(2), nodeId(3)];
    const full = { type: 'refused', error: { type: 'disksFull', nodes: [2, 3] } };
    expect(await execute(call(put('second')))).toEqual(full);
    expect(await execute(call(put('first')))).toMatchObject({ result: { type: 'repeated' } });
    expect(await execute(call({ type: 'delete', tree: 'data', paths: ['/a'] }))).toMatchObject({
      type: 'done',
    });
    fullDisks = [];
    expect(await execute(call(put('second')))).toMatchObject({ type: 'done' });
  });
});

describe('the backlog of writes', () => {
  /** An erase is always large. */
  const large = (): Call => ({
    type: 'propose',
    command: encodeCommand(writeOf([{ type: 'erase', path: '/gone' }])),
  });
  const small = (): Call => ({
    type: 'propose',
    command: encodeCommand(writeOf([{ type: 'delete', tree: 'data', paths: ['/a'] }])),
  });
  const lastIndex = () => leader.node.status().lastLog.index;

  /** The leader applies no large entry until `release` is called. */
  function slowLeader(proposeTimeoutMs: number) {
    const { state } = leader.store;
    const applyLarge = state.applyLarge.bind(state);
    const { promise, resolve: release } = Promise.withResolvers<void>();
    state.applyLarge = (entry) => promise.then(() => applyLarge(entry));
    return { release, slow: calls(leader, { rowsOf: (command) => state.rowsOf(command), proposeTimeoutMs }) };
  }

  test('holds a large write back until the previous one is applied, but not a small write', async () => {
    const { slow, release } = slowLeader(600_000);
    const before = lastIndex();
    const outcomes = [large(), large(), small()].map((call) => slow.execute(call));
    expect(lastIndex()).toBe(before + 2);
    release();
    expect(await Promise.all(outcomes)).toMatchObject(
      [1, 3, 2].map((n) => ({ type: 'done', logId: { index: before + n } })),
    );
  });

  test('pauses after a large write that has taken long', async () => {
    let time = 0;
    const timers = new Map<number, () => void>();
    const after = (ms: number, action: () => void) => {
      timers.set(ms, action);
      return { cancel: () => timers.delete(ms) };
    };
    const slow = calls(leader, {
      rowsOf: () => Infinity,
      runtime: { ...SYSTEM_RUNTIME, now: () => time, after },
    });
    const [first, second] = [slow.execute(small()), slow.execute(small())];
    const index = lastIndex();
    time = 2001;
    await first;
    await leader.node.readBarrier();
    expect(lastIndex()).toBe(index);
    timers.get(2000)?.();
    expect(await second).toMatchObject({ type: 'done' });
  });

  test('refuses a write that has waited too long, and never appends it', async () => {
    const { slow, release } = slowLeader(200);
    const before = lastIndex();
    const first = slow.execute(large());
    expect(await slow.execute(large())).toEqual({ type: 'refused', error: { type: 'overloaded' } });
    release();
    await first;
    expect(await slow.execute(large())).toMatchObject({ type: 'done', logId: { index: before + 2 } });
  });
});

test('a forwarded write of many values is checked in a worker, and refused if it is invalid', async () => {
  const leaves = Array.from({ length: 51_000 }, (_, i) => [`/many/${i}`, 'x'] as const);
  const command = Buffer.from(encodeCommand(writeOf([{ type: 'merge', tree: 'data', leaves }])));
  const invalid = Buffer.from(command);
  invalid.write('//', invalid.lastIndexOf('/many'));
  const forward = (bytes: Uint8Array) =>
    calls(leader, { maxEntryBytes: 1e6 }).executeForwarded({ type: 'propose', command: bytes });
  expect(await forward(invalid)).toMatchObject({ type: 'refused', error: { type: 'conflict' } });
  expect(await forward(command)).toMatchObject({ type: 'done' });
});
