import { hostname } from 'node:os';
import { ZERO_LOG_ID } from '@metad/raft-core';
import type { KeyPair } from '../../invitations/key-pair.ts';
import { followVoterLists, type VoterList } from '../../invitations/voter-list.ts';
import { explainOldRelease, type PeerIdentity } from '../../peers/handshake/peer-identity.ts';
import type { EncryptedConnection } from './encrypted-upgrade.ts';
import {
  CLUSTER_LINE,
  DECISION_LINE,
  LEARNER_LINE,
  LearnerHandshake,
  VOTER_LINE,
  type VoterDecision,
} from './learner-handshake.ts';

// The learner's side of the handshake in learner-handshake.ts. The learner trusts only the keys in its voter list.

/** Enough for all voter lists that a voter keeps. */
const MAX_LINE_BYTES = 1024 * 1024;

/** A voter that has proved its key. The learner has not yet sent its own keys or its name. */
export interface VerifiedVoter {
  readonly peer: PeerIdentity;
  /** Proves the keys of the learner and of its invitation. Resolves with the voter's decision. */
  introduce(
    self: Pick<PeerIdentity, 'run' | 'levels'>,
    key: KeyPair,
    invitation: KeyPair | null,
  ): Promise<VoterDecision>;
  /** See {@link LearnerHandshake.handOver}. */
  handOver(): Buffer;
}

export interface TrustedVoters {
  readonly voterList: VoterList;
  /** Moves on to a later voter list. Ignores a list whose serial is not higher than the present one. */
  follow(list: VoterList): void;
}

/**
 * Runs the learner's side of the handshake up to the voter's proof, and follows the voter lists that it receives.
 * Rejects unless the other end is a voter of the learner's cluster.
 */
export async function verifyVoter(
  connection: EncryptedConnection,
  trust: TrustedVoters,
): Promise<VerifiedVoter> {
  const handshake = new LearnerHandshake(connection, MAX_LINE_BYTES);
  const { cluster, serial } = trust.voterList;
  handshake.send(CLUSTER_LINE, { cluster, serial });
  const answer = await handshake.receive(VOTER_LINE);
  if (answer === null)
    throw new Error(
      'the voter belongs to another cluster; after a restore, start this learner with a new invitation and an empty data_dir',
    );
  const { rosters: laterLists, proof, run, levels } = answer;
  trust.follow(followVoterLists(trust.voterList, laterLists));
  const voter = trust.voterList.voters.find(({ key }) => key === proof.key);
  if (voter === undefined || !handshake.isProved('voter', proof))
    throw new Error('the server has not proved that it is a voter of this cluster');
  const oldReleaseReason = explainOldRelease({ node: voter.id, levels });
  if (oldReleaseReason !== null) throw new Error(oldReleaseReason);
  return {
    peer: { node: voter.id, instance: voter.key, run, cluster, membership: ZERO_LOG_ID, levels },
    introduce(self, key, invitation) {
      handshake.send(LEARNER_LINE, {
        run: self.run,
        levels: self.levels,
        // The first label of this machine's host name, without the characters that `LEARNER_LINE` refuses.
        name:
          hostname()
            .replace(/\..*|[^\w-]/g, '')
            .slice(0, 63) || 'learner',
        proof: handshake.prove('learner', key),
        invitation: invitation && handshake.prove('invitation', invitation),
      });
      return handshake.receive(DECISION_LINE);
    },
    handOver: () => handshake.handOver(),
  };
}
