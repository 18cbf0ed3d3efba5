import { hostname } from 'node:os';
import { ZERO_LOG_ID } from '@metad/raft-core';
import type { KeyPair } from '../../invitations/key-pair.ts';
import { followRosters, type Roster } from '../../invitations/voter-list.ts';
import type { PeerIdentity } from '../handshake/peer-identity.ts';
import { Dialogue, LEARNER, QUESTION, VERDICT, type Verdict, VOTER } from './dialogue.ts';
import type { Encrypted } from './encrypt.ts';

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
  ): Promise<Verdict>;
  /** See {@link Dialogue.handOver}. */
  handOver(): Buffer;
}

/** The voter list that the learner trusts at present. */
export interface Trust {
  readonly roster: Roster;
  /** Moves on to a later voter list. Ignores a list whose serial is not higher than the present one. */
  follow(list: Roster): void;
}

/**
 * Runs the learner's side of the handshake up to the voter's proof, and follows the voter lists that it receives.
 * Rejects unless the other end is a voter of the learner's cluster.
 */
export async function greetVoter(connection: Encrypted, trust: Trust): Promise<VerifiedVoter> {
  const handshake = new Dialogue(connection, MAX_LINE_BYTES);
  const { cluster, serial } = trust.roster;
  handshake.say(QUESTION, { cluster, serial });
  const answer = await handshake.hear(VOTER);
  if (answer === null)
    throw new Error(
      'it belongs to another cluster; after a restore, start with a new invitation and an empty data_dir',
    );
  const { rosters: laterLists, proof, run, levels } = answer;
  trust.follow(followRosters(trust.roster, laterLists));
  const voter = trust.roster.voters.find(({ key }) => key === proof.key);
  if (voter === undefined || !handshake.isProved('voter', proof))
    throw new Error('it has not proved that it is a voter of this cluster');
  return {
    peer: { node: voter.id, instance: voter.key, run, cluster, membership: ZERO_LOG_ID, levels },
    introduce(self, key, invitation) {
      handshake.say(LEARNER, {
        run: self.run,
        levels: self.levels,
        name:
          hostname()
            .replace(/\..*|[^\w-]/g, '')
            .slice(0, 63) || 'learner',
        proof: handshake.prove('learner', key),
        invitation: invitation && handshake.prove('invitation', invitation),
      });
      return handshake.hear(VERDICT);
    },
    handOver: () => handshake.handOver(),
  };
}
