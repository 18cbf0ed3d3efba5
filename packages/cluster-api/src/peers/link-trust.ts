import type { NodeId } from '@metad/raft-core';
import type { DialOutcome } from './dial.ts';
import type { LinkSecurity } from './handshake/cluster-credentials.ts';
import type { ClusterToken } from './handshake/cluster-token.ts';
import type { LinkProof } from './handshake/link-proof.ts';
import type { PeerLink } from './link.ts';

type LinkOutcome = Exclude<DialOutcome, { type: 'identified' }>;

/**
 * Checks open links between nodes against the cluster tokens and certificates in effect. A link is closed when its
 * credentials are withdrawn, and its open calls are then lost. To avoid that, the dialling end renews the link as soon
 * as either end has new credentials: it opens a new link, and retires the old one after its calls. So a rotation loses
 * no call.
 */
export class LinkTrust {
  readonly #token: ClusterToken;
  readonly #security: LinkSecurity;

  constructor(token: ClusterToken, security: LinkSecurity) {
    this.#token = token;
    this.#security = security;
  }

  /** Returns why a link may not stay open, or null. */
  check(proof: LinkProof, node: NodeId): string | null {
    if (!this.#token.accepts(proof.token))
      return 'the peer did not authenticate with a currently accepted cluster token';
    return this.#security.checkLink(proof, node);
  }

  /** Turns a successful dial into a failure if its credentials were withdrawn while it was in progress. */
  confirm(outcome: LinkOutcome): LinkOutcome {
    if (outcome.type !== 'opened') return outcome;
    const reason = this.check(outcome.proof, outcome.peer.node);
    if (reason === null) return outcome;
    outcome.socket.destroy();
    return { type: 'failed', reason };
  }

  /** Whether this node would use other credentials for the link now. The dialling end chooses the token. */
  isOutdated({ proof, direction }: PeerLink): boolean {
    if (direction === 'dialled' && proof.token !== this.#token.value) return true;
    return proof.ownCertificate !== null && proof.ownCertificate !== this.#security.certificate;
  }

  /**
   * Whether this node should replace the link that it has dialled. Only the dialling end can renew a link. It learns of
   * a new certificate of the peer from the link in the other direction, which the peer renews: `latestAcceptedProof`
   * holds the credentials of that link.
   */
  needsRenewal(dialled: PeerLink, latestAcceptedProof: LinkProof | null): boolean {
    const newestFingerprint = latestAcceptedProof?.presented?.leaf.fingerprint256;
    return (
      this.isOutdated(dialled) ||
      (newestFingerprint !== undefined && newestFingerprint !== dialled.proof.presented?.leaf.fingerprint256)
    );
  }
}

/**
 * Whether a peer's new link may be the renewal of its older link. That is assumed for each link with a certificate,
 * because this end can't see every change of the peer's chain.
 */
export function mayRenew(newer: LinkProof, older: LinkProof): boolean {
  return newer.token !== older.token || newer.presented !== null;
}
