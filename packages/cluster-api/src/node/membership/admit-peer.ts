import type { NodeIdentity } from '@metad/kv-store';
import { compareLogId, type LogId, type RaftStatus } from '@metad/raft-core';
import { checkSameCluster, isExpectedInstance } from '../../peers/handshake/handshake.ts';
import { type Admission, explainOldRelease, type PeerIdentity } from '../../peers/handshake/peer-identity.ts';
import { addAgainAdvice, replaceAdvice } from '../../peers/handshake/repair-advice.ts';

export type KnownMemberships = Pick<RaftStatus, 'membership' | 'committedMembership'>;

/**
 * Decides whether this node accepts a connection with a peer. Refuses nodes of another cluster, removed nodes, and
 * members with a different data directory (`instance`) than the membership says. Admits a peer that knows a later
 * membership: this node may not know yet that the peer was added, or that it has a new data directory.
 */
export function admitPeer(self: NodeIdentity, peer: PeerIdentity, known: KnownMemberships): Admission {
  if (peer.node === self.node)
    return refuse(
      `two nodes have the id ${self.node}; start the newer one with another --id and its own data directory`,
    );
  const otherClusterReason = checkSameCluster(self, peer);
  if (otherClusterReason !== null) return refuse(otherClusterReason);
  const oldReleaseReason = explainOldRelease(peer);
  if (oldReleaseReason !== null) return refuse(oldReleaseReason);
  const { logId, membership } = known.membership;
  // A node that is being removed is still a member until its removal is committed.
  const record = membership.nodes.get(peer.node) ?? known.committedMembership.membership.nodes.get(peer.node);
  if (!isExpectedInstance(peer, { instance: record?.instance, membership: logId })) {
    return refuse(
      `node ${peer.node} has a different data directory from the one that joined this cluster: ${replaceAdvice(peer.node)}`,
      findRemovalProof(self, peer, known),
    );
  }
  if (record || compareLogId(peer.membership, logId) > 0) return { type: 'admitted' };
  if (peer.cluster === null)
    return refuse(`node ${peer.node} is not a member of this cluster yet; add it with metadctl member add`);
  return refuse(
    `node ${peer.node} is not a member of this cluster, or was removed; stop that node or, ${addAgainAdvice(peer.node)}`,
    findRemovalProof(self, peer, known),
  );
}

/** Returns the committed membership that proves the removal of a peer, or null when this node knows none. */
function findRemovalProof(
  self: NodeIdentity,
  peer: PeerIdentity,
  { committedMembership: { logId, membership } }: KnownMemberships,
): LogId | null {
  if (self.cluster === null || self.cluster !== peer.cluster) return null;
  const record = membership.nodes.get(peer.node);
  const isMember = record !== undefined && (record.instance ?? peer.instance) === peer.instance;
  return isMember ? null : logId;
}

/**
 * `without` is the log id of a committed membership that does not contain the peer. From it the peer learns that it was
 * removed.
 */
function refuse(reason: string, without: LogId | null = null): Admission {
  return { type: 'refused', reason, without };
}
