import type { NodeId } from '@metad/raft-core';
import { type Invariant, Violation } from '../invariant.ts';

/** An election needs the pre-votes of a quorum (thesis §9.6), or the request of the leader (thesis §3.10). */
export function preVoted(): Invariant {
  const grants = new Map<string, Set<NodeId>>();
  const requested = new Set<string>();
  return {
    received({ instance }, message) {
      if (message.type === 'timeoutNow') requested.add(`${instance} ${message.term + 1}`);
      if (message.type !== 'requestPreVoteResponse' || !message.granted) return;
      const election = `${instance} ${message.term}`;
      grants.set(election, (grants.get(election) ?? new Set<NodeId>()).add(message.from));
    },
    sent({ id, instance }, message, { role, term, membership }) {
      // Only the membership of a candidate is still that of its pre-vote.
      if (message.type !== 'requestVote' || role !== 'candidate' || term !== message.term) return;
      const election = `${instance} ${term}`;
      const agrees = (node: NodeId) => node === id || grants.get(election)?.has(node) === true;
      const hasQuorum = membership.membership.configs.every(
        (config) => 2 * config.filter(agrees).length > config.length,
      );
      if (message.transfer ? requested.has(election) : hasQuorum) return;
      throw new Violation('pre-voted', `node ${id} starts an election in term ${term} on its own`);
    },
  };
}
