import type { X509Certificate } from 'node:crypto';
import { findChain, isRoot, isSignedBy, readCertificates } from './chain.ts';

/** The certificates on which the ports of a node depend. The node reports when they expire. */
export interface CertificatesInUse {
  /** The certificates of the ports, by the setting that names the file. */
  readonly own: ReadonlyMap<string, X509Certificate>;
  /** The authorities in their chains. */
  readonly issuers: readonly X509Certificate[];
  /**
   * The other authorities in the setting `tls_ca`, which may have signed certificates of clients or peers. An authority
   * is left out if another one with the same name expires later.
   */
  readonly trusted: readonly X509Certificate[];
}

export function findCertificatesInUse(
  files: readonly { readonly setting: string; readonly cert: string }[],
  ca: string,
): CertificatesInUse {
  const authorities = readCertificates(ca).certificates;
  const leaves = new Map<string, X509Certificate>();
  const issuers = new Map<string, X509Certificate>();
  for (const { setting, cert } of files) {
    const [leaf, ...intermediates] = readCertificates(cert).certificates;
    if (leaf === undefined) continue;
    leaves.set(setting, leaf);
    const chain =
      findChain(leaf, { trusted: authorities, intermediates }) ?? chainInFile(leaf, intermediates);
    for (const issuer of chain.slice(1)) issuers.set(issuer.fingerprint256, issuer);
  }
  const isReplaced = ({ subject, validToDate }: X509Certificate): boolean =>
    authorities.some((other) => other.subject === subject && other.validToDate > validToDate);
  const trusted = authorities.filter((one) => !issuers.has(one.fingerprint256) && !isReplaced(one));
  return { own: leaves, issuers: [...issuers.values()], trusted };
}

/**
 * Returns the chain of a certificate whose authority is not in `ca`. Its file lists each issuer after the certificate
 * that the issuer has signed.
 */
function chainInFile(leaf: X509Certificate, [next, ...rest]: readonly X509Certificate[]): X509Certificate[] {
  return next !== undefined && !isRoot(leaf) && isSignedBy(leaf, next)
    ? [leaf, ...chainInFile(next, rest)]
    : [leaf];
}
