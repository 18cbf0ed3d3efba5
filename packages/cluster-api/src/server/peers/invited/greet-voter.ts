import { hostname } from 'node:os';
import { ZERO_LOG_ID } from '@metad/raft-core';
import type { KeyPair } from '../../invitations/key-pair.ts';
import { followRosters, type Roster } from '../../invitations/voter-list.ts';
import type { PeerIdentity } from '../handshake/peer-identity.ts';
import { Dialogue, LEARNER, QUESTION, VERDICT, type Verdict, VOTER } from './dialogue.ts';
import type { Encrypted } from './encrypt.ts';

/** Enough for all rosters that a voter keeps. */
const MAX_LINE_BYTES = 1024 * 1024;

/** A voter that has proved its key. The learner has told it nothing of itself yet. */
export interface GreetedVoter {
  readonly peer: PeerIdentity;
  /** Proves the learner's keys. */
  introduce(
    self: Pick<PeerIdentity, 'run' | 'levels'>,
    key: KeyPair,
    invitation: KeyPair | null,
  ): Promise<Verdict>;
  /** See {@link Dialogue.handOver}. */
  handOver(): Buffer;
}

/** The learner's trust in the voters. */
export interface Trust {
  readonly roster: Roster;
  /** Ignores a roster that is not later than the present one. */
  follow(roster: Roster): void;
}

/** The learner's side of the dialogue. Rejects unless the other end is a voter of its cluster. */
export async function greetVoter(connection: Encrypted, trust: Trust): Promise<GreetedVoter> {
  const dialogue = new Dialogue(connection, MAX_LINE_BYTES);
  const { cluster, serial } = trust.roster;
  dialogue.say(QUESTION, { cluster, serial });
  const answer = await dialogue.hear(VOTER);
  if (answer === null)
    throw new Error(
      'it belongs to another cluster; after a restore, start with a new invitation and an empty data_dir',
    );
  const { rosters, proof, run, levels } = answer;
  trust.follow(followRosters(trust.roster, rosters));
  const voter = trust.roster.voters.find(({ key }) => key === proof.key);
  if (voter === undefined || !dialogue.isProved('voter', proof))
    throw new Error('it has not proved that it is a voter of this cluster');
  return {
    peer: { node: voter.id, instance: voter.key, run, cluster, membership: ZERO_LOG_ID, levels },
    introduce(self, key, invitation) {
      dialogue.say(LEARNER, {
        run: self.run,
        levels: self.levels,
        name:
          hostname()
            .replace(/\..*|[^\w-]/g, '')
            .slice(0, 63) || 'learner',
        proof: dialogue.prove('learner', key),
        invitation: invitation && dialogue.prove('invitation', invitation),
      });
      return dialogue.hear(VERDICT);
    },
    handOver: () => dialogue.handOver(),
  };
}
