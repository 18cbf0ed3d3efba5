import { nodeId } from '@metad/raft-core';
import { z } from 'zod';
import { isSigned, KEY, type KeyPair, SIGNATURE, type Statement } from './key-pair.ts';

// The voter list tells an invited learner which voters to dial and to trust, with their addresses and public keys. Each
// list has a serial, and is signed by a voter of the list before it. An invitation contains the list that was current
// when it was created. From that list on, the learner follows the chain of signatures, and saves the last list that it
// has reached. So the learner still trusts the cluster after all voters were replaced. And it never goes back to a
// lower serial, so a removed voter can't regain its trust with an old list.
//
// Stored and transmitted data call a voter list a "roster".

export const VOTER_LIST = z.object({
  cluster: z.string().max(128),
  serial: z.int().min(1),
  voters: z.array(z.object({ id: z.int().min(1).transform(nodeId), addr: z.string(), key: KEY })).min(1),
});

/** The voters that an invited learner dials and trusts. */
export type VoterList = z.output<typeof VOTER_LIST>;

export const SIGNED_VOTER_LIST = VOTER_LIST.extend({ signer: KEY, signature: SIGNATURE });
export type SignedVoterList = z.output<typeof SIGNED_VOTER_LIST>;

export function signVoterList(list: VoterList, key: KeyPair): SignedVoterList {
  return { ...list, signer: key.publicKey, signature: key.sign(statementOf(list)) };
}

/**
 * Follows the chain of signatures from a trusted list through the offered lists, oldest first. Skips each list that
 * does not continue the chain. Returns the last list that is reached.
 */
export function followVoterLists(trusted: VoterList, offered: readonly SignedVoterList[]): VoterList {
  return offered.reduce((last: VoterList, { signer, signature, ...next }) => {
    const isNext = next.cluster === last.cluster && next.serial > last.serial && hasKey(last, signer);
    return isNext && isSigned(statementOf(next), signer, signature) ? next : last;
  }, trusted);
}

/** Whether the signature matches the list. This does not check whether the signer is trusted. */
export function isIntact(list: SignedVoterList): boolean {
  return isSigned(statementOf(list), list.signer, list.signature);
}

export function hasKey({ voters }: Pick<VoterList, 'voters'>, publicKey: string | undefined): boolean {
  return voters.some(({ key }) => key === publicKey);
}

function statementOf({ cluster, serial, voters }: VoterList): Statement {
  // 'roster' is part of the signed bytes. With another word, all existing signatures would be invalid.
  return ['roster', cluster, serial, voters.map(({ id, addr, key }) => [id, addr, key])];
}
