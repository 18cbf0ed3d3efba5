import { logIndex, type Message, nodeId, term } from '@metad/raft-core';
import { afterEach, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import type { PeerFrame } from '../../../packages/cluster-api/src/peers/wire/frame.ts';
import { sharedKeyOf } from '../../../packages/cluster-api/src/tls/shared-key.ts';
import { useCluster } from '../../harness/cluster.ts';
import { dialAsStranger } from '../../harness/dial.ts';
import { send } from '../../harness/http.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import {
  callsOf,
  falseProgressOf,
  HUGE,
  messagesOf,
  otherFramesOf,
  type Scene,
  snapshotFramesOf,
} from './false-frames.ts';
import { readInvitation, TestLearner, type TestLink } from './test-learner.ts';
import { stateOfVoters } from './voter-state.ts';

// An invited learner sends all that the protocol has. Nothing changes but its own progress.

const TOKEN = 'b2'.repeat(16);
const VOTERS = [1, 2, 3];
const ALLOWED: readonly string[] = ['appendEntriesResponse', 'heartbeatResponse', 'readIndexRequest'];

const cluster = useCluster();
const manage = (ids = VOTERS) => cluster.client(ids, { token: TOKEN });
let invitation: string;
let learner: TestLearner;
let other: TestLearner;
const voterWith = { leader: 0, follower: 0 };
let before: Awaited<ReturnType<typeof stateOfVoters>>;

beforeAll(async () => {
  cluster.useToken(TOKEN);
  // The tests expect one term. On a busy machine, their frames can make the leader so slow that it would hand over.
  const oneLeader = ['--election_timeout', '1m', '--avoid_slow_leader=false'];
  await cluster.form(3, '--cluster_token', TOKEN, '--manage_token', TOKEN, ...oneLeader);
  await cluster.manage(1, 'PUT', '/v1/hosts/web', { addresses: ['10.0.0.5'] });
  invitation = await waitUntil(async () => {
    const made = await manage().cluster.invite({ uses: null });
    return made.addresses.length === VOTERS.length && made.invitation;
  }, 'a voter list with all voters');
  voterWith.leader = await cluster.leader();
  voterWith.follower = (voterWith.leader % 3) + 1;
  [learner, other] = [new TestLearner(invitation), new TestLearner(invitation)];
  for (const one of [learner, other]) (await one.link(cluster.node(voterWith.leader).addr)).close();
  // The first claim of damage makes a version. Those of the tests come too soon for another.
  const version = await cluster.version(voterWith.leader);
  const claimant = await other.link(cluster.node(voterWith.leader).addr);
  await claimant.after({
    type: 'comparison',
    frame: { type: 'repair', atLeast: logIndex(HUGE), release: '0.0.0' },
  });
  claimant.close();
  await waitUntil(async () => (await cluster.version(voterWith.leader)) > version, 'a new version');
  before = await stateOfVoters(cluster, VOTERS);
  expect(before).toMatchObject(VOTERS.map(() => ({ ready: 200, errors: null })));
});

async function linkTo(id: number): Promise<TestLink> {
  const link = await learner.link(cluster.node(id).addr);
  onTestFinished(() => link.close());
  return link;
}

const frameOf = (...messages: readonly Message[]): PeerFrame => ({ type: 'messages', messages });

describe.for(['leader', 'follower'] as const)('the %s', (role) => {
  const link = () => linkTo(voterWith[role]);
  const scene = (changed: Partial<Scene> = {}): Scene => ({
    from: learner.id,
    to: nodeId(voterWith[role]),
    term: before[0]?.term ?? 0,
    logEnd: before[0]?.logEnd ?? 0,
    ...changed,
  });
  const inEachTerm = () => [0, scene().term, scene().term + 1, HUGE].map((one) => scene({ term: one }));
  const afterSending = async (frame: PeerFrame | Buffer) => (await link()).after(frame);

  afterEach(async () => expect(await stateOfVoters(cluster, VOTERS)).toEqual(before));

  test('closes the link at any message but an acknowledgement or a read, and takes no term from those', async () => {
    for (const message of inEachTerm().flatMap((one) => Object.values(messagesOf(one)).flat())) {
      const expected = ALLOWED.includes(message.type) ? 'open' : 'closed';
      expect(await afterSending(frameOf(message)), `${message.type}, term ${message.term}`).toBe(expected);
    }
  });

  test('closes the link at a message with another sender or receiver', async () => {
    const third = nodeId(6 - voterWith.leader - voterWith.follower);
    const scenes = [{ from: third }, { from: other.id }, { from: scene().to }, { to: third }].map(scene);
    for (const message of scenes.flatMap((one) => Object.values(messagesOf(one)).flat()))
      expect(await afterSending(frameOf(message)), `${message.type} of ${message.from}`).toBe('closed');
  });

  test('survives any claim about the log of the learner', async () => {
    const open = await link();
    for (const messages of falseProgressOf(scene()))
      expect(await open.after(frameOf(...messages))).toBe('open');
  });

  test('takes no acknowledgement of an entry or a round that does not exist', async () => {
    const envelope = { from: learner.id, to: scene().to, term: term(scene().term) };
    const result = { type: 'accepted', matched: logIndex(scene().logEnd + 1) } as const;
    for (const message of [
      { ...envelope, type: 'appendEntriesResponse', result, round: 0 },
      { ...envelope, type: 'heartbeatResponse', round: HUGE },
    ] as const)
      expect(await afterSending(frameOf(message))).toBe(role === 'leader' ? 'closed' : 'open');
  });

  test('answers a read request, and drops a huge one', async () => {
    const envelope = { from: learner.id, to: scene().to, term: term(scene().term) };
    const request = (reads: number[]) => frameOf({ ...envelope, type: 'readIndexRequest', reads });
    const answersIn = (frame: PeerFrame) =>
      frame.type === 'messages' ? frame.messages.filter(({ type }) => type === 'readIndexResponse') : [];
    const open = await link();
    open.send(request([7]));
    const index = role === 'leader' ? scene().logEnd : null;
    expect(await open.find((frame) => answersIn(frame)[0])).toMatchObject({ reads: [7], index });
    expect(await open.after(request(Array.from({ length: 200_000 }, () => 1)))).toBe('open');
    // Reads are answered in order.
    await cluster.readAll(voterWith[role]);
    await open.after();
    expect(open.received.flatMap(answersIn)).toHaveLength(1);
  });

  test('refuses every call', async () => {
    const open = await link();
    const calls = callsOf(scene(), { learner: other.id, invitation: learner.invitation?.publicKey ?? '' });
    for (const call of Object.values(calls).flat())
      expect(await open.call(call), call.type).toMatchObject({
        type: 'refused',
        error: { type: 'forbidden' },
      });
  });

  test('takes no snapshot, and ignores answers about one that it does not send', async () => {
    for (const frame of inEachTerm().flatMap((one) => Object.values(snapshotFramesOf(one)).flat())) {
      const expected = ['progress', 'done', 'refused'].includes(frame.type) ? 'open' : 'closed';
      expect(await afterSending({ type: 'snapshot', frame }), frame.type).toBe(expected);
    }
  });

  test('ignores digests, clocks, disks and answers without a call, and tells no token, status or request', async () => {
    const open = await link();
    expect(await open.after(...Object.values(otherFramesOf(scene())).flat())).toBe('open');
    expect(await open.find((frame) => frame.type === 'tokenAnswer' && frame.outcome)).toMatchObject({
      problem: { reason: 'forbidden' },
    });
    const { asked, others } = await membersAt(voterWith[role]);
    expect(Object.keys(asked.writable_bytes ?? {})).not.toContain(String(learner.id));
    expect(others).toHaveLength(2);
    expect(open.received.map(({ type }) => type)).not.toContain('statusAnswer');
    expect(open.received.map(({ type }) => type)).not.toContain('peerQueryAnswer');
  });

  test('closes the link at a frame that is too long or malformed', async () => {
    const frames = [
      { type: 'statusAnswer', id: 1, text: 'x'.repeat(256 * 1024) },
      { type: 'pong', sentAt: HUGE, time: 0 },
      { type: 'fragment', isBacklogged: false, bytes: Buffer.from([0, 4, 0, 1]) },
      Buffer.from([0xff, 0xff, 0xff, 0xff]),
      Buffer.from([0, 0, 0, 1, 0xc1]),
    ] as const;
    for (const frame of frames) expect(await afterSending(frame)).toBe('closed');
  });

  test('shows only the harmless part of a false status', async () => {
    const open = await link();
    const text = `\u001b[2J\n\u202e${'x'.repeat(10_000)}`;
    const real = await manage([voterWith.leader]).cluster.status();
    const lies = { sync_fault: text, rewrite: text, stuck_threads: [text], erased_version: HUGE, extra: 1 };
    open.status = JSON.stringify({ Ok: { ...real, ...lies, cluster: 'other', removed: true } });
    const shown = await waitUntil(
      async () => (await membersAt(voterWith[role])).others.find(({ id }) => id === learner.id),
      'its status',
    );
    const short = expect.stringMatching(/^\[2J x{1,196}…?$/);
    expect(shown).toMatchObject({
      state: 'Learner',
      cluster: real.cluster,
      removed: false,
      replication: null,
    });
    expect(shown).toMatchObject({
      sync_fault: short,
      rewrite: short,
      stuck_threads: [short],
      erased_version: 0,
    });
    expect(shown).not.toHaveProperty('extra');
    for (const status of ['{', 'null', JSON.stringify({ Ok: { ...real, release: text } })]) {
      open.status = status;
      const { asked } = await membersAt(voterWith[role]);
      expect(asked.silent?.[learner.id]).toEqual({ cause: 'failed', detail: 'its status is malformed' });
    }
  });
});

/** Asks until the voter has heard from the other voters and the learner. A busy machine can make them miss its time limit. */
function membersAt(id: number) {
  return waitUntil(async () => {
    const members = await manage([id]).cluster.members();
    return Object.values(members.asked.silent ?? {}).every(({ cause }) => cause !== 'timeout') && members;
  }, 'an answer of each member');
}

test('its secrets are no token on any port, and open no ordinary link', async () => {
  const { ports, addr } = cluster.node(1);
  for (const token of [
    invitation,
    readInvitation(invitation).secret,
    learner.secret,
    learner.key.publicKey,
  ]) {
    const headers = { Authorization: `Bearer ${token}` };
    for (const [port, path] of [
      [ports.manage, '/v1/data'],
      [ports.manage, '/v1/cluster/invitations'],
      [ports.cluster, '/read-all'],
    ] as const)
      expect((await send({ port, path, headers })).status, path).toBe(401);
    const outcome = await dialAsStranger({
      addr,
      token,
      ways: [{ type: 'sharedKey', sharedKey: sharedKeyOf(token) }],
    });
    expect(outcome).toMatchObject({ reason: expect.stringContaining('another cluster token') });
  }
  expect(await stateOfVoters(cluster, VOTERS)).toEqual(before);
});

test('writes and linearizable reads still work through each voter', async () => {
  for (const id of VOTERS) {
    await cluster.write(id, 'after', `${id}`);
    expect(await cluster.read((id % 3) + 1, 'after')).toBe(`${id}`);
  }
});

test('its removal closes its links, and then it gets only the refusal', async () => {
  const links = await Promise.all(VOTERS.map(linkTo));
  await manage().cluster.removeLearner(learner.id);
  await waitUntil(() => links.every(({ isClosed }) => isClosed), 'the end of its links');
  learner.invitation = null;
  for (const id of VOTERS)
    expect(await learner.verdictOf(cluster.node(id).addr)).toEqual({
      type: 'final',
      reason: expect.stringContaining('this node was removed'),
    });
  expect(await stateOfVoters(cluster, VOTERS)).toMatchObject(
    before.map(({ term, leader }) => ({ term, leader, ready: 200, errors: null })),
  );
});
