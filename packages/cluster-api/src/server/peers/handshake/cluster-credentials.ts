import type { NodeId } from '@metad/raft-core';
import { judgeNodeNames } from '../../../common/certificates/names.ts';
import type { NodeConfig } from '../../config/node-config.ts';
import type { TlsConfig } from '../../config/tls.ts';
import type { ClientTls, Ways } from '../../tls/connect.ts';
import type { ServerTls } from '../../tls/server.ts';
import { ClusterToken } from './cluster-token.ts';
import type { LinkProof } from './link-proof.ts';

type CredentialSettings = Pick<NodeConfig, 'clusterTokens' | 'tls'>;

/** How links between nodes are encrypted. */
export interface LinkSecurity {
  /**
   * How to connect to the cluster port of a node, the best way first; `node` is null when any node may answer. The next way is
   * for a node that can't be reached by the one before. null stands for a plain connection.
   */
  waysTo(node: NodeId | null): Ways;
  /** Returns why a link with that node may not open or stay open, or null. Does not check the token. */
  judgeLink(proof: LinkProof, node: NodeId): string | null;
  /** The certificate that this node shows on new links, a PEM text. */
  readonly certificate: string | null;
}

export const PLAIN_LINKS: LinkSecurity = { waysTo: () => [null], judgeLink: () => null, certificate: null };

/** What this node and its peers know each other by: the cluster token, certificates, or both. */
export class ClusterCredentials implements LinkSecurity {
  readonly token: ClusterToken;
  readonly #startedWithTls: boolean;
  #tls: TlsConfig;

  constructor({ clusterTokens, tls }: CredentialSettings) {
    this.token = new ClusterToken(clusterTokens);
    this.#startedWithTls = tls.ports.cluster.mode !== 'off';
    this.#tls = tls;
  }

  /** Afterwards, the port and the transport must review their open connections. */
  set({ clusterTokens, tls }: CredentialSettings): void {
    this.token.set(clusterTokens);
    this.#tls = this.#startedWithTls ? tls : acceptingPlainLinks(tls);
  }

  get tls(): TlsConfig {
    return this.#tls;
  }

  /** What the cluster port shows, and accepts. */
  get server(): ServerTls {
    const { ports, ca } = this.#tls;
    return { ...ports.cluster, ca, sharedKeys: this.token.sharedKeys };
  }

  get certificate(): string | null {
    const { mode, certificate } = this.#tls.ports.cluster;
    return mode === 'off' ? null : (certificate?.cert ?? null);
  }

  waysTo(node: NodeId | null): Ways {
    const { ports, ca } = this.#tls;
    const { mode, certificate } = ports.cluster;
    if (mode === 'off') return [null];
    const ways: ClientTls[] = [];
    if (certificate !== null && ca !== null) {
      // The address is not checked: it says nothing about which node listens there.
      const judge = (names: string) => judgeNodeNames(names, node);
      ways.push({ type: 'certificate', ca, certificate, judge });
    }
    const [sharedKey] = this.token.sharedKeys;
    if (sharedKey !== undefined && (certificate === null || mode === 'both'))
      ways.push({ type: 'sharedKey', sharedKey });
    return mode === 'both' ? [...ways, null] : ways;
  }

  judgeLink({ isEncrypted, shown }: LinkProof, node: NodeId): string | null {
    if (shown !== null && !shown.isTrusted(this.#tls.ca))
      return 'the certificate of the peer has expired, or tls_ca no longer has its authority';
    const { mode, certificate } = this.#tls.ports.cluster;
    if (mode === 'off' || mode === 'both') return null;
    if (!isEncrypted) return 'this node accepts links only over TLS: set tls_cluster on both';
    if (certificate === null) return null;
    if (shown === null) return 'this node asks its peers for a certificate of tls_ca';
    return judgeNodeNames(shown.leaf.subjectAltName ?? '', node);
  }
}

/**
 * A port that has started without TLS stays without until the next start. So the node must still open and accept plain links:
 * its peers may be in the same state.
 */
function acceptingPlainLinks({ ports, ca }: TlsConfig): TlsConfig {
  const { cluster } = ports;
  const mode = cluster.mode === 'off' ? 'off' : 'both';
  return { ca, ports: { ...ports, cluster: { ...cluster, mode } } };
}
