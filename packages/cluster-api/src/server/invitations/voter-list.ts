import { nodeId } from '@metad/raft-core';
import { z } from 'zod';
import { isSigned, KEY, type KeyPair, SIGNATURE, type Statement } from './key-pair.ts';

export const ROSTER = z.object({
  cluster: z.string().max(128),
  serial: z.int().min(1),
  voters: z.array(z.object({ id: z.int().min(1).transform(nodeId), addr: z.string(), key: KEY })).min(1),
});

/** The voters that an invited learner dials and trusts. */
export type Roster = z.output<typeof ROSTER>;

export const SIGNED_ROSTER = ROSTER.extend({ signer: KEY, signature: SIGNATURE });
export type SignedRoster = z.output<typeof SIGNED_ROSTER>;

export function signRoster(roster: Roster, key: KeyPair): SignedRoster {
  return { ...roster, signer: key.publicKey, signature: key.sign(statementOf(roster)) };
}

/** Returns the last roster to which signatures lead from a trusted one. */
export function followRosters(trusted: Roster, offered: readonly SignedRoster[]): Roster {
  return offered.reduce((last: Roster, { signer, signature, ...next }) => {
    const isNext = next.cluster === last.cluster && next.serial > last.serial && hasKey(last, signer);
    return isNext && isSigned(statementOf(next), signer, signature) ? next : last;
  }, trusted);
}

export function hasKey({ voters }: Pick<Roster, 'voters'>, publicKey: string | undefined): boolean {
  return voters.some(({ key }) => key === publicKey);
}

function statementOf({ cluster, serial, voters }: Roster): Statement {
  return ['roster', cluster, serial, voters.map(({ id, addr, key }) => [id, addr, key])];
}
