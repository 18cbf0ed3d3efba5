import type { NodeId } from '@metad/raft-core';
import { findNodeNameProblem } from '../../certificates/names.ts';
import { expiredNodeAdvice, RENEW_ADVICE } from '../../certificates/refusal-causes.ts';
import type { NodeConfig } from '../../config/node-config.ts';
import type { TlsConfig } from '../../config/tls.ts';
import type { ClientTls, WaysToConnect } from '../../tls/connect.ts';
import type { ServerTls } from '../../tls/server.ts';
import { ClusterToken } from './cluster-token.ts';
import type { LinkProof } from './link-proof.ts';

type CredentialSettings = Pick<NodeConfig, 'clusterTokens' | 'tls'>;

export interface LinkSecurity {
  /**
   * Returns the TLS settings to try for the cluster port of a node, in order of preference. `node` is null when any
   * node may respond. There are several only with `tls_cluster: both` (with and without TLS), because the peers may
   * then have other settings.
   */
  waysToConnect(node: NodeId | null): WaysToConnect;
  /** Returns why a link with that node may not open or stay open, or null. Does not check the cluster token. */
  checkLink(proof: LinkProof, node: NodeId): string | null;
  /** The certificate that this node presents on new links, as a PEM text. */
  readonly certificate: string | null;
}

export const PLAIN_LINKS: LinkSecurity = {
  waysToConnect: () => [null],
  checkLink: () => null,
  certificate: null,
};

/**
 * The credentials with which this node and its peers authenticate each other: the cluster token, certificates, or both.
 * With certificates, nodes use mTLS and check each other's node id. With a token alone, a key that is derived from the
 * token encrypts the connection.
 */
export class ClusterCredentials implements LinkSecurity {
  readonly token: ClusterToken;
  readonly #startedWithTls: boolean;
  #tls: TlsConfig;

  constructor({ clusterTokens, tls }: CredentialSettings) {
    this.token = new ClusterToken(clusterTokens);
    this.#startedWithTls = tls.ports.cluster.mode !== 'off';
    this.#tls = tls;
  }

  /** Applies reloaded credentials. Afterwards, the port and the transport must review their open connections. */
  set({ clusterTokens, tls }: CredentialSettings): void {
    this.token.set(clusterTokens);
    this.#tls = this.#startedWithTls ? tls : acceptingPlainLinks(tls);
  }

  get tls(): TlsConfig {
    return this.#tls;
  }

  get server(): ServerTls {
    const { ports, ca } = this.#tls;
    return { ...ports.cluster, ca, sharedKeys: this.token.sharedKeys };
  }

  get certificate(): string | null {
    const { mode, certificate } = this.#tls.ports.cluster;
    return mode === 'off' ? null : (certificate?.cert ?? null);
  }

  waysToConnect(node: NodeId | null): WaysToConnect {
    const { ports, ca } = this.#tls;
    const { mode, certificate } = ports.cluster;
    if (mode === 'off') return [null];
    const ways: ClientTls[] = [];
    if (certificate !== null && ca !== null) {
      // The address is not checked: it says nothing about which node listens there.
      const checkNames = (names: string) => findNodeNameProblem(names, node);
      ways.push({ type: 'certificate', ca, certificate, checkNames });
    }
    const [sharedKey] = this.token.sharedKeys;
    if (sharedKey !== undefined && (certificate === null || mode === 'both'))
      ways.push({ type: 'sharedKey', sharedKey });
    return mode === 'both' ? [...ways, null] : ways;
  }

  checkLink({ isEncrypted, presented }: LinkProof, node: NodeId): string | null {
    if (presented !== null && presented.leaf.validToDate.getTime() <= Date.now())
      return `the certificate of the peer has expired; ${expiredNodeAdvice(this.#tls.ca)}`;
    if (presented !== null && !presented.isTrusted(this.#tls.ca))
      return "the CA that signed the peer's certificate has expired, or is no longer in tls_ca";
    const { mode, certificate } = this.#tls.ports.cluster;
    if (mode === 'off' || mode === 'both') return null;
    if (!isEncrypted)
      return 'this node accepts peer connections only over TLS: enable tls_cluster on both nodes';
    if (certificate === null) return null;
    if (presented === null)
      return `this node requires its peers to present a certificate signed by tls_ca; if the peer's certificate has expired, ${RENEW_ADVICE}`;
    return findNodeNameProblem(presented.leaf.subjectAltName ?? '', node);
  }
}

/**
 * Lowers the mode of the cluster port to `both`, unless it is `off`. A port that has started without TLS gets none
 * until the next start. So the node must still open and accept plain links, because its peers may be in the same state.
 */
function acceptingPlainLinks({ ports, ca }: TlsConfig): TlsConfig {
  const { cluster } = ports;
  const mode = cluster.mode === 'off' ? 'off' : 'both';
  return { ca, ports: { ...ports, cluster: { ...cluster, mode } } };
}
