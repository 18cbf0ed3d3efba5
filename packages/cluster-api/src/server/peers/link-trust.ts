import type { NodeId } from '@metad/raft-core';
import type { DialOutcome } from './dial.ts';
import type { LinkSecurity } from './handshake/cluster-credentials.ts';
import type { ClusterToken } from './handshake/cluster-token.ts';
import type { LinkProof } from './handshake/link-proof.ts';
import type { PeerLink } from './link.ts';

type LinkOutcome = Exclude<DialOutcome, { type: 'identified' }>;

/**
 * Compares links with the tokens and certificates in effect. A link is closed when its credentials are withdrawn, and its
 * open calls are lost. So it is renewed earlier, as soon as one end has new credentials: then a rotation closes none.
 */
export class LinkTrust {
  readonly #token: ClusterToken;
  readonly #security: LinkSecurity;

  constructor(token: ClusterToken, security: LinkSecurity) {
    this.#token = token;
    this.#security = security;
  }

  /** Returns why a link may not stay open, or null. */
  judge(proof: LinkProof, node: NodeId): string | null {
    if (!this.#token.accepts(proof.token)) return 'the peer has not proved a current cluster token';
    return this.#security.judgeLink(proof, node);
  }

  /** A dial uses the credentials of its beginning. This lets it fail if they were withdrawn meanwhile. */
  confirm(outcome: LinkOutcome): LinkOutcome {
    if (outcome.type !== 'opened') return outcome;
    const reason = this.judge(outcome.proof, outcome.peer.node);
    if (reason === null) return outcome;
    outcome.socket.destroy();
    return { type: 'failed', reason };
  }

  /** Whether this node would use other credentials for the link now. The dialling end chooses the token. */
  isOutdated({ proof, direction }: PeerLink): boolean {
    if (direction === 'dialled' && proof.token !== this.#token.value) return true;
    return proof.own !== null && proof.own !== this.#security.certificate;
  }

  /** Only the dialling end can renew a link. It sees a new certificate of the peer on the link that the peer renews. */
  needsRenewal(dialled: PeerLink, announced: LinkProof | null): boolean {
    const newest = announced?.shown?.leaf.fingerprint256;
    return (
      this.isOutdated(dialled) ||
      (newest !== undefined && newest !== dialled.proof.shown?.leaf.fingerprint256)
    );
  }
}

/** Whether a peer may have opened a link to renew an older one. Not every change of a chain is visible at this end. */
export function mayRenew(newer: LinkProof, older: LinkProof): boolean {
  return newer.token !== older.token || newer.shown !== null;
}
