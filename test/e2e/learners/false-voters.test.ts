import { once } from 'node:events';
import http from 'node:http';
import { nodeId } from '@metad/raft-core';
import { expect, onTestFinished, test } from 'vitest';
import type { z } from 'zod';
import { formatInvitation } from '../../../packages/cluster-api/src/invitations/invitation-text.ts';
import { KeyPair, newSecret } from '../../../packages/cluster-api/src/invitations/key-pair.ts';
import {
  type SignedVoterList,
  signVoterList,
  type VoterList,
} from '../../../packages/cluster-api/src/invitations/voter-list.ts';
import { acceptEncrypted } from '../../../packages/cluster-api/src/invited-learners/links/encrypted-upgrade.ts';
import {
  CLUSTER_LINE,
  DECISION_LINE,
  LEARNER_LINE,
  LearnerHandshake,
  VOTER_LINE,
} from '../../../packages/cluster-api/src/invited-learners/links/learner-handshake.ts';
import { releasePorts, reservePorts } from '../../harness/ports.ts';
import { LEVELS, TestLearner } from './test-learner.ts';

// A learner verifies the cluster before it proves anything. The servers are the test's; `verifyVoter` is the real one.

const NO_VOTER = 'the server has not proved that it is a voter of this cluster';
const [first, second, stranger] = [newKey(), newKey(), newKey()];

function newKey(): KeyPair {
  return new KeyPair(newSecret());
}

function voterListOf(serial: number, key: KeyPair, cluster = 'ours'): VoterList {
  return { cluster, serial, voters: [{ id: nodeId(1), addr: '127.0.0.1:1', key: key.publicKey }] };
}

const learnerWith = (roster: VoterList) => new TestLearner(formatInvitation({ secret: newSecret(), roster }));

type Proof = z.output<typeof LEARNER_LINE>['proof'];
type Prove = (dialogue: LearnerHandshake) => Proof | Promise<Proof>;
const by =
  (key: KeyPair): Prove =>
  (dialogue) =>
    dialogue.prove('voter', key);

/** A server that admits one learner. `heard` is the third line, or null if the connection ends without it. */
async function serve(prove: Prove, rosters: SignedVoterList[] = []) {
  const ports = await reservePorts(1);
  const server = http.createServer().listen(ports[0], '127.0.0.1');
  onTestFinished(() => {
    server.close();
    releasePorts(ports);
  });
  await once(server, 'listening');
  const heard = once(server, 'upgrade').then(async ([request, socket]) => {
    const dialogue = new LearnerHandshake(await acceptEncrypted(request, socket), 4096);
    await dialogue.receive(CLUSTER_LINE);
    dialogue.send(VOTER_LINE, { run: 'run', levels: LEVELS, rosters, proof: await prove(dialogue) });
    const line = await dialogue.receive(LEARNER_LINE).catch(() => null);
    if (line !== null) dialogue.send(DECISION_LINE, { type: 'admitted' });
    return line;
  });
  return { addr: `127.0.0.1:${ports[0]}`, heard };
}

async function expectDistrust(learner: TestLearner, ...served: Parameters<typeof serve>): Promise<void> {
  const { addr, heard } = await serve(...served);
  await expect(learner.verdictOf(addr)).rejects.toThrow(NO_VOTER);
  expect(await heard).toBeNull();
}

/** Asks a true voter for its proof, as a server in the middle would. */
async function relayed(): Promise<Proof> {
  const connection = await learnerWith(voterListOf(1, first)).dial((await serve(by(first))).addr);
  const dialogue = new LearnerHandshake(connection, 4096);
  dialogue.send(CLUSTER_LINE, { cluster: 'ours', serial: 1 });
  const answer = await dialogue.receive(VOTER_LINE).finally(() => connection.socket.destroy());
  if (answer === null) throw new Error('the voter has given no proof');
  return answer.proof;
}

test.for<[string, Prove]>([
  ['another key', by(stranger)],
  [
    "a voter's key without its signature",
    (dialogue) => ({ ...dialogue.prove('voter', stranger), key: first.publicKey }),
  ],
  ["a voter's proof for another role", (dialogue) => dialogue.prove('learner', first)],
  ["a voter's proof from another connection", relayed],
])('a server with %s hears nothing of the learner', ([, prove]) =>
  expectDistrust(learnerWith(voterListOf(1, first)), prove),
);

test.for<[string, SignedVoterList]>([
  ['that it has signed itself', signVoterList(voterListOf(6, stranger), stranger)],
  [
    'that names a voter as its signer',
    { ...signVoterList(voterListOf(6, stranger), stranger), signer: first.publicKey },
  ],
  [
    'with other voters than were signed',
    { ...signVoterList(voterListOf(6, second), first), ...voterListOf(6, stranger) },
  ],
  ['with another serial than was signed', { ...signVoterList(voterListOf(4, stranger), first), serial: 6 }],
  ['of another cluster', signVoterList(voterListOf(6, stranger, 'theirs'), first)],
  ['from the past', signVoterList(voterListOf(4, stranger), first)],
  ['with the same serial', signVoterList(voterListOf(5, stranger), first)],
])('a voter list %s is not followed', async ([, offered]) => {
  const learner = learnerWith(voterListOf(5, first));
  await expectDistrust(learner, by(stranger), [offered]);
  expect(learner.voterList).toEqual(voterListOf(5, first));
});

test('a learner follows the voter lists to a new voter, and then distrusts the removed one', async () => {
  const learner = learnerWith(voterListOf(1, first));
  const { addr, heard } = await serve(by(second), [signVoterList(voterListOf(2, second), first)]);
  expect(await learner.verdictOf(addr)).toEqual({ type: 'admitted' });
  expect(await heard).toMatchObject({ proof: { key: learner.key.publicKey } });
  await expectDistrust(learner, by(first));
  await expectDistrust(learner, by(first), [signVoterList(voterListOf(3, first), first)]);
});
