import { type Invariant, Violation } from '../invariant.ts';

/** A leader counts an entry as stored on a peer only after that peer has acknowledged it in this term (paper §5.3). */
export function matchedAcknowledged(): Invariant {
  /** The highest index that each node has acknowledged in each term. */
  const acknowledged = new Map<string, number>();
  return {
    sent({ id }, message) {
      if (message.type !== 'appendEntriesResponse' || message.result.type !== 'accepted') return;
      const key = `${id} ${message.term}`;
      acknowledged.set(key, Math.max(acknowledged.get(key) ?? 0, message.result.matched));
    },
    moved({ node, before, after }) {
      for (const [peer, { matched }] of after.peers) {
        if (peer === node.id || matched <= (before.peers.get(peer)?.matched ?? 0)) continue;
        if (matched > (acknowledged.get(`${peer} ${after.term}`) ?? 0))
          throw new Violation(
            'matched is acknowledged',
            `node ${node.id} counts ${matched} for node ${peer}`,
          );
      }
    },
  };
}
