import { afterEach, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import type { z } from 'zod';
import { KeyPair, newSecret } from '../../../packages/cluster-api/src/invitations/key-pair.ts';
import {
  CLUSTER_LINE,
  DECISION_LINE,
  type LEARNER_LINE,
  LearnerHandshake,
  VOTER_LINE,
} from '../../../packages/cluster-api/src/invited-learners/links/learner-handshake.ts';
import { useCluster } from '../../harness/cluster.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { LEVELS, TestLearner } from './test-learner.ts';
import { stateOfVoters } from './voter-state.ts';

// A voter checks what a learner says in the handshake.

const CLOSED = 'the connection was closed during the handshake';

const cluster = useCluster();
const api = () => cluster.client([1]).cluster;
const addr = () => cluster.node(1).addr;
let invitation: string;
let member: TestLearner;

beforeAll(async () => {
  await cluster.form(1);
  ({ invitation } = await api().invite({ uses: null }));
  member = new TestLearner(invitation);
  (await member.link(addr())).close();
});

/** Goes through the first two lines. `line` is the honest third one. */
async function begin(learner = new TestLearner(invitation), name = learner.voterList.cluster) {
  const connection = await learner.dial(addr());
  const { socket } = connection;
  onTestFinished(() => void socket.destroy());
  const dialogue = new LearnerHandshake(connection, 1024 * 1024);
  dialogue.send(CLUSTER_LINE, { cluster: name, serial: 0 });
  const voter = await dialogue.receive(VOTER_LINE);
  const line: z.output<typeof LEARNER_LINE> = {
    run: learner.run,
    levels: LEVELS,
    name: 'test',
    proof: dialogue.prove('learner', learner.key),
    invitation: learner.invitation && dialogue.prove('invitation', learner.invitation),
  };
  const say = (changed: object) => {
    socket.write(`${JSON.stringify({ ...line, ...changed })}\n`);
    return dialogue.receive(DECISION_LINE);
  };
  return { learner, socket, dialogue, voter, line, say };
}

type Begun = Awaited<ReturnType<typeof begin>>;

const LIES: Record<string, (begun: Begun) => object | Promise<object>> = {
  'the key of another learner': ({ line }) => ({ proof: { ...line.proof, key: member.key.publicKey } }),
  'the key of the voter': ({ line, voter }) => ({ proof: { ...line.proof, key: voter?.proof.key } }),
  'the proof of the voter': ({ voter }) => ({ proof: voter?.proof }),
  'the proof of a member from another connection': async () => ({ proof: (await begin(member)).line.proof }),
  'the proof of a member for another role': ({ dialogue }) => ({
    proof: dialogue.prove('invitation', member.key),
  }),
  'the proof of an invitation from another connection': async () => ({
    invitation: (await begin()).line.invitation,
  }),
  'the proof of an invitation for another role': ({ dialogue, learner }) => ({
    invitation: learner.invitation && dialogue.prove('learner', learner.invitation),
  }),
  'the public key of an invitation without its secret': ({ dialogue, line }) => ({
    invitation: { ...dialogue.prove('invitation', new KeyPair(newSecret())), key: line.invitation?.key },
  }),
  'a key that is none': ({ line }) => ({ proof: { ...line.proof, key: '_'.repeat(43) } }),
  'level 0': () => ({ levels: { known: 0, allowed: 0 } }),
  'a level beyond the format': () => ({ levels: { known: 2 ** 40, allowed: 2 ** 40 } }),
  'a name with control characters': () => ({ name: 'a\u001b[2J\n' }),
  'a name with an address': () => ({ name: 'web@10.0.0.1' }),
  'a long name': () => ({ name: 'a'.repeat(64) }),
  'an overlong line': () => ({ padding: 'x'.repeat(5_000) }),
};

describe('nothing changes', () => {
  let before: unknown;
  beforeAll(async () => {
    before = await stateOfVoters(cluster, [1]);
  });
  afterEach(async () => {
    // Proofs are checked in order, so an earlier one has had its effect after this refusal.
    const stranger = Object.assign(new TestLearner(invitation), { invitation: null });
    expect(await stranger.verdictOf(addr())).toMatchObject({ type: 'final' });
    expect(await stateOfVoters(cluster, [1])).toEqual(before);
  });

  test.for(Object.entries(LIES))('by %s', async ([, lie]) => {
    const begun = await begin();
    await expect(begun.say(await lie(begun))).rejects.toThrow(CLOSED);
  });

  test('by a learner of another cluster, which learns nothing', async () => {
    const { voter, say } = await begin(undefined, 'another');
    expect(voter).toBeNull();
    await expect(say({})).rejects.toThrow(CLOSED);
  });

  test('by a release that is too old, which is told so', async () => {
    for (const learner of [new TestLearner(invitation), member])
      expect(await (await begin(learner)).say({ levels: { known: 3, allowed: 3 } })).toEqual({
        type: 'final',
        reason: expect.stringContaining('this release is too old: it supports feature levels up to 3'),
      });
  });

  test('by a member that claims a later release', async () => {
    const later = LEVELS.known + 1;
    expect(await (await begin(member)).say({ levels: { known: later, allowed: later } })).toEqual({
      type: 'admitted',
    });
  });

  test('by a second process with the key of a member', async () => {
    const first = await member.link(addr());
    onTestFinished(() => first.close());
    expect(await (await begin(member)).say({ run: 'second' })).toEqual({
      type: 'final',
      isCopy: true,
      reason: expect.stringContaining(`another process is already connected as node ${member.id}`),
    });
    expect(await first.after()).toBe('open');
  });
});

test('a connection that is cut after the third line uses nothing more up', async () => {
  const made = await api().invite();
  const listed = async () => (await api().invitations()).find(({ id }) => id === made.id);
  const { learner, socket, line } = await begin(new TestLearner(made.invitation));
  socket.end(`${JSON.stringify(line)}\n`);
  await waitUntil(async () => (await listed())?.used === 1, 'the join');
  await waitUntil(
    async () => (await api().status()).invited?.[learner.id]?.absent_ms,
    'the end of the connection',
  );
  learner.run = 'restarted';
  expect(await learner.verdictOf(addr())).toEqual({ type: 'admitted' });
  expect(await listed()).toMatchObject({ used: 1, learners: [learner.id] });
});
