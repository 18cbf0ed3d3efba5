import { X509Certificate } from 'node:crypto';
import { findChain, isRoot, isSignedBy, readCertificates } from '../certificates/chain.ts';
import {
  type Chain,
  explainChain,
  explainDates,
  explainRefusal,
  explainUsage,
  quoteName,
  type RefusalCause,
} from '../certificates/refusal-causes.ts';
import { tryHandshake } from '../certificates/trial-handshake.ts';
import { type Certificate, expiryAdvice, PORT_NAMES, type PortName, type TlsConfig } from './tls.ts';

/** A reason for which peers or clients would refuse a certificate. `text` begins with the setting. */
export interface TlsFault extends RefusalCause {
  /** The port whose certificate has the fault. Null: the fault is in `tls_ca` alone. */
  readonly port: PortName | null;
  /**
   * Which links between nodes can't open because of the fault. `oneDirection`: the certificate is refused only as a
   * server's or only as a client's. One link is enough, so two nodes still work together if the peer's certificate is
   * correct.
   */
  readonly brokenLinks: 'none' | 'oneDirection' | 'all';
}

/**
 * Verifies the certificates of all ports that use TLS. During a reload, `running` is the configuration that `tls`
 * should replace.
 */
export async function findTlsFaults(tls: TlsConfig, running: TlsConfig = tls): Promise<TlsFault[]> {
  const ca = tls.ca ?? '';
  const faults = verifyAuthorities(ca);
  for (const port of PORT_NAMES) {
    const { mode, certificate } = tls.ports[port];
    if (mode === 'off' || certificate === null) continue;
    const before = running.ports[port].certificate ?? certificate;
    const { causes, broken } =
      port === 'cluster'
        ? await verifyForPeers(certificate, ca)
        : await verifyForClients(certificate, { ca, before });
    // In the mode `both`, nodes fall back to another way to connect, so the fault breaks no link.
    const brokenLinks = mode === 'both' ? 'none' : broken;
    for (const { kind, text } of causes)
      faults.push({ port, kind, brokenLinks, text: `${certificate.setting}: ${text}` });
  }
  return faults;
}

/** Returns the text of each fault once, although several ports may share a certificate. */
export function describeFaults(faults: readonly TlsFault[]): string[] {
  return [...new Set(faults.map(({ text }) => text))];
}

interface CertificateResult {
  readonly causes: readonly RefusalCause[];
  readonly broken: TlsFault['brokenLinks'];
}

function verifyAuthorities(ca: string): TlsFault[] {
  const { certificates, isDamaged } = readCertificates(ca);
  const fault = (kind: string, text: string): TlsFault[] => [
    { port: null, brokenLinks: 'none', kind, text: `tls_ca: ${text}` },
  ];
  if (isDamaged)
    return fault(
      'damaged',
      `certificate ${certificates.length + 1} in the file is damaged or incomplete; copy the file again`,
    );
  // OpenSSL's TRUSTED CERTIFICATE format can make any certificate a trust anchor, not only a root.
  if (ca === '' || certificates.some(isRoot) || ca.includes('BEGIN TRUSTED')) return [];
  return fault(
    'no root',
    'the file has no root certificate, and certificates cannot be verified with an intermediate alone; add the root',
  );
}

/**
 * Verifies the certificate of the cluster port as a server and as a client. Assumes that the peers have the same
 * `tls_ca`.
 */
async function verifyForPeers(certificate: Certificate, ca: string): Promise<CertificateResult> {
  const { cert, key } = certificate;
  const { server, client } = await tryHandshake({ cert, key, ca });
  const refusal = server ?? client;
  if (refusal === null) return { causes: [], broken: 'none' };
  const [leaf, ...intermediates] = chainIn(cert);
  const trusted = readCertificates(ca).certificates;
  const chain = findChain(leaf, { trusted, intermediates }) ?? [leaf];
  const causes = [
    ...explainDates(chain, expiryAdvice(certificate)),
    ...explainUsage(chain, 'serverAuth'),
    ...explainUsage(chain, 'clientAuth'),
    ...explainChain([leaf, ...intermediates], trusted),
  ];
  return {
    causes: causes.length > 0 ? causes : [explainRefusal(refusal)],
    broken: server !== null && client !== null ? 'all' : 'oneDirection',
  };
}

/**
 * Verifies the certificate of the manage or the metadata port. Clients may trust other authorities than those in
 * `tls_ca`, so the chain need not end there. `before` is the certificate that this one replaces.
 */
async function verifyForClients(
  certificate: Certificate,
  { ca, before }: { readonly ca: string; readonly before: Certificate },
): Promise<CertificateResult> {
  const { cert, key } = certificate;
  const [leaf, ...others] = chainIn(cert);
  const issuer = [...others, ...readCertificates(ca).certificates].find((other) => isSignedBy(leaf, other));
  const chain = issuer !== undefined && !isRoot(issuer) ? [leaf, issuer] : [leaf];
  const causes = [...explainDates(chain, expiryAdvice(certificate)), ...explainUsage(chain, 'serverAuth')];
  if (causes.length === 0) {
    const { server } = await tryHandshake({ cert, key, ca: chain.join(''), allowPartialTrustChain: true });
    if (server !== null) causes.push(explainRefusal(server));
  }
  // A missing issuer is normal if it is a root that the clients have. It is a fault if the earlier file had it as an
  // intermediate, or if this file has further certificates but not the issuer.
  const hadIntermediate = chainIn(before.cert).some((other) => !isRoot(other) && isSignedBy(leaf, other));
  if (issuer === undefined && (hadIntermediate || others.length > 0)) {
    const text = `the intermediate ${quoteName(leaf.issuer)} is missing; append it to the certificate's file`;
    causes.push({ kind: 'chain', text });
  }
  if (!/(^|, )(DNS|IP Address):/.test(leaf.subjectAltName ?? '')) {
    const text =
      'the certificate has no DNS name or IP address in subjectAltName; add the names and addresses at which clients reach this node';
    causes.push({ kind: 'names', text });
  }
  return { causes, broken: 'none' };
}

function chainIn(pem: string): Chain {
  return [new X509Certificate(pem), ...readCertificates(pem).certificates.slice(1)];
}
