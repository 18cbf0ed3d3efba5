import { X509Certificate } from 'node:crypto';

const PEM_BLOCK = /-----BEGIN (?:TRUSTED |X509 )?CERTIFICATE-----[^-]*(?:-----END [A-Z0-9 ]+-----)?/g;

/** Reads the certificates of a PEM text. Like TLS, it stops at the first damaged one. */
export function readCertificates(pem: string): {
  readonly certificates: readonly X509Certificate[];
  readonly isDamaged: boolean;
} {
  const certificates: X509Certificate[] = [];
  try {
    for (const [block] of pem.matchAll(PEM_BLOCK)) certificates.push(new X509Certificate(block));
    return { certificates, isDamaged: false };
  } catch {
    return { certificates, isDamaged: true };
  }
}

export function isRoot(certificate: X509Certificate): boolean {
  return certificate.subject === certificate.issuer && certificate.verify(certificate.publicKey);
}

export function isSignedBy(certificate: X509Certificate, issuer: X509Certificate): boolean {
  return certificate.checkIssued(issuer) && certificate.verify(issuer.publicKey);
}

/**
 * Returns the chain from a certificate to a root among `trusted`, or null. Prefers the issuers that expire last. Checks
 * only the signatures: usages and constraints are the job of the TLS handshake.
 */
export function findChain(
  leaf: X509Certificate,
  { trusted, intermediates }: Record<'trusted' | 'intermediates', readonly X509Certificate[]>,
): X509Certificate[] | null {
  // Each issuer is followed once, so that authorities that sign each other cause no loop.
  const unused = new Set([...trusted, ...intermediates].sort((a, b) => expiryOf([b]) - expiryOf([a])));
  const follow = (certificate: X509Certificate): X509Certificate[] | null => {
    if (trusted.some(({ raw }) => raw.equals(certificate.raw)) && isRoot(certificate)) return [certificate];
    for (const issuer of unused) {
      if (!isSignedBy(certificate, issuer)) continue;
      unused.delete(issuer);
      const rest = follow(issuer);
      if (rest !== null) return [certificate, ...rest];
    }
    return null;
  };
  return follow(leaf);
}

/** When the first of these certificates expires, in ms since 1970. */
export function expiryOf(chain: readonly X509Certificate[]): number {
  return Math.min(...chain.map(({ validToDate }) => validToDate.getTime()));
}
