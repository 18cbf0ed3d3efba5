import { SIGNING_ALGORITHMS } from '@metad/kv-store/internal/vm';
import type { Checked } from '@metad/metad-api/internal';
import type { SigningRequest } from '@metad/metad-api/internal/vm';
import { mapped, oneOf, record, TEXT } from '../../peers/wire/codec.ts';
import type { MemberCall } from '../../peers/wire/member-call.ts';

/** A JWT, or the voter's reason to refuse. After `unavailable`, another voter may be asked. */
export type TokenOutcome = Checked<string>;

/** Returns the outcome for a token that this voter could not sign. Another voter may be asked. */
export function signingUnavailable(message: string): TokenOutcome {
  return { type: 'problem', problem: { reason: 'unavailable', message } };
}

const SIGNING_REQUEST = record<SigningRequest>({
  client: TEXT,
  tenure: TEXT,
  audience: TEXT,
  algorithm: oneOf(SIGNING_ALGORITHMS, 'signing algorithm'),
});

const KINDS = ['signed', 'forbidden', 'unavailable'] as const;

const TOKEN_OUTCOME = mapped(
  record<{ kind: (typeof KINDS)[number]; text: string }>({
    kind: oneOf(KINDS, 'outcome of a request for a token'),
    text: TEXT,
  }),
  (outcome: TokenOutcome) => {
    if (outcome.type === 'ok') return { kind: 'signed', text: outcome.value } as const;
    const { reason, message } = outcome.problem;
    return { kind: reason === 'forbidden' ? reason : 'unavailable', text: message } as const;
  },
  ({ kind, text }): TokenOutcome =>
    kind === 'signed'
      ? { type: 'ok', value: text }
      : { type: 'problem', problem: { reason: kind, message: text } },
);

/**
 * A node without a signing key asks a voter to sign an identity token. It sends the client's address, the id of the
 * address lease, and the audience, but never the JWT claims: the voter reads those from its own state.
 */
export const TOKEN_CALL: MemberCall<SigningRequest, TokenOutcome> = {
  request: SIGNING_REQUEST,
  outcome: TOKEN_OUTCOME,
  // The voter may have to wait for an election.
  timeoutMs: 2500,
  unanswered: signingUnavailable,
  // Guests decide how many tokens they request.
  isLimited: true,
};
