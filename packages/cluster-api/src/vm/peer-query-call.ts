import type { PeerQueryOutcome } from '@metad/metad-api/internal';
import { SMALL_FRAME_BYTES } from '../peers/bulk-queue.ts';
import { mapped, TEXT } from '../peers/wire/codec.ts';
import type { MemberCall } from '../peers/wire/member-call.ts';

function unresponsive(reason: string): PeerQueryOutcome {
  return { type: 'silent', reason };
}

/**
 * A node asks a member about its request log, its gateways or its manage address. The query and the response are text
 * that the consensus threads pass on without parsing.
 */
export const PEER_QUERY_CALL: MemberCall<string, PeerQueryOutcome> = {
  request: TEXT,
  // A node that can't respond sends an empty string, without its reason: an invited learner is not trusted, and could
  // send any text as the reason.
  outcome: mapped(
    TEXT,
    (outcome: PeerQueryOutcome) => (outcome.type === 'answered' ? outcome.text : ''),
    (text): PeerQueryOutcome =>
      text === '' ? unresponsive('it is not serving') : { type: 'answered', text },
  ),
  timeoutMs: 2000,
  unanswered: unresponsive,
  isLimited: false,
  isBulk: (outcome) => outcome.type === 'answered' && outcome.text.length > SMALL_FRAME_BYTES,
  withAbsence: (outcome, awayMs) => (outcome.type === 'silent' ? { ...outcome, awayMs } : outcome),
};
