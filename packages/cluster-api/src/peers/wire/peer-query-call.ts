import type { PeerQueryOutcome } from '@metad/metad-api/internal';
import { mapped, TEXT } from './codec.ts';

// The encoding of a peer query's outcome. The HTTP thread responds, so the query and the response are text that the
// consensus threads pass on without parsing.

export function unresponsive(reason: string): PeerQueryOutcome {
  return { type: 'silent', reason };
}

/**
 * Encodes the outcome as one string. A node that can't respond sends an empty string, without its reason: an invited
 * learner is not trusted, and could send any text as the reason.
 */
export const PEER_QUERY_OUTCOME = mapped(
  TEXT,
  (outcome: PeerQueryOutcome) => (outcome.type === 'answered' ? outcome.text : ''),
  (text): PeerQueryOutcome => (text === '' ? unresponsive('it is not serving') : { type: 'answered', text }),
);
