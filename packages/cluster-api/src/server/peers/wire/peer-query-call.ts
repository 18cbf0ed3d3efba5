import type { WireReader } from '@metad/kv-store/internal';
import type { PeerQueryOutcome } from '@metad/metad-api/internal';

// The encoding of a peer query's outcome. In a peer query, a node asks a member about its request log (the record of
// the requests to its metadata port), its gateways or its manage address. The HTTP thread responds, so the query and
// the response are text that the consensus threads pass on without parsing.

/** Returns the outcome of a peer query that got no response. */
export function unresponsive(reason: string): PeerQueryOutcome {
  return { type: 'silent', reason };
}

/**
 * Encodes the outcome as one string. A node that can't respond sends an empty string, without its reason: an invited
 * learner is not trusted, and could send any text as the reason.
 */
export function writePeerQueryOutcome(outcome: PeerQueryOutcome): string {
  return outcome.type === 'answered' ? outcome.text : '';
}

export function readPeerQueryOutcome(reader: WireReader): PeerQueryOutcome {
  const text = reader.string();
  return text === '' ? unresponsive('it is not serving') : { type: 'answered', text };
}
