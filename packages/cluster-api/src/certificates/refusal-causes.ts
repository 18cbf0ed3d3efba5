import type { X509Certificate } from 'node:crypto';
import { expiryOf, findChain, isRoot, isSignedBy, readCertificates } from './chain.ts';

// TLS refuses a certificate with one short code. These functions find the cause, and say how to correct it.

export interface RefusalCause {
  /** The kind of mistake. It is equal for two certificates with the same mistake. */
  readonly kind: string;
  /** The mistake and its remedy, for the operator. */
  readonly text: string;
}

/** A certificate, followed by the certificates of its issuers. */
export type Chain = readonly [X509Certificate, ...X509Certificate[]];

/** Writes a subject or an issuer in one line. Node.js gives no text for an empty name. */
export function quoteName(name: string | undefined): string {
  return JSON.stringify((name ?? '').replaceAll('\n', ', '));
}

/**
 * Names a certificate in a message. `depth` is its position in the chain: 0 is the leaf, the others are authorities.
 */
function nameAt({ subject }: X509Certificate, depth: number): string {
  return depth === 0 ? 'the certificate' : `its authority ${quoteName(subject)}`;
}

export const NOT_YET_VALID = 'not yet valid';

/** The remedy for an expiry of the certificate in `tls_cert`, unless its authority expires with it. */
export const RENEW_ADVICE = 'run metadctl cluster renew';

/**
 * The remedy for a node whose certificate has expired. TLS does not report whether the authority in `ca` is the cause.
 */
export function expiredNodeAdvice(ca: string | null): string {
  const { certificates } = readCertificates(ca ?? '');
  return certificates.length > 0 && certificates.every((one) => expiryOf([one]) <= Date.now())
    ? 'the CA has expired, so rotate it'
    : `to renew a node's tls_cert, ${RENEW_ADVICE}`;
}

/** `advice` is the remedy if only the leaf has expired. */
export function explainDates(chain: readonly X509Certificate[], advice: string): RefusalCause[] {
  return chain.flatMap((certificate, depth) => {
    const { validFromDate: from, validToDate: to } = certificate;
    const name = nameAt(certificate, depth);
    const remedy = depth === 0 && Date.now() < expiryOf(chain.slice(1)) ? advice : 'replace it';
    if (Date.now() >= to.getTime())
      return { kind: 'expired', text: `${name} expired at ${to.toISOString()}; ${remedy}` };
    if (Date.now() >= from.getTime()) return [];
    return {
      kind: NOT_YET_VALID,
      text: `${name} is not yet valid; wait until ${from.toISOString()}, or correct the clock`,
    };
  });
}

const USAGES = {
  serverAuth: { id: '1.3.6.1.5.5.7.3.1', use: 'accept connections' },
  clientAuth: { id: '1.3.6.1.5.5.7.3.2', use: 'connect to other nodes' },
};

export function explainUsage(chain: readonly X509Certificate[], usage: keyof typeof USAGES): RefusalCause[] {
  const { id, use } = USAGES[usage];
  return chain.flatMap((certificate, depth) => {
    // In Node.js, `keyUsage` is the extended key usage. Without that extension, every usage is allowed.
    if (certificate.keyUsage?.includes(id) ?? true) return [];
    const lack = `${nameAt(certificate, depth)} does not have the extended key usage ${usage}`;
    return { kind: usage, text: `${lack}, which a node needs to ${use}; issue it again with ${usage}` };
  });
}

/** Says why a certificate does not lead to a root among `trusted`. */
export function explainChain(
  [leaf, ...intermediates]: Chain,
  trusted: readonly X509Certificate[],
): RefusalCause[] {
  if (findChain(leaf, { trusted, intermediates }) !== null) return [];
  const unused = new Set([...trusted, ...intermediates]);
  const climb = (certificate: X509Certificate): X509Certificate => {
    const issuer = [...unused].find((candidate) => isSignedBy(certificate, candidate));
    return issuer !== undefined && unused.delete(issuer) ? climb(issuer) : certificate;
  };
  return [{ kind: 'chain', text: describeChainEnd(climb(leaf), trusted, [...unused]) }];
}

/**
 * Says why a chain stops at `last`, the highest certificate that could be reached from the leaf. `unused` are the known
 * certificates that are not in the chain.
 */
function describeChainEnd(
  last: X509Certificate,
  trusted: readonly X509Certificate[],
  unused: readonly X509Certificate[],
): string {
  const issuer = quoteName(last.issuer);
  if (isRoot(last))
    return `its chain ends at the self-signed ${issuer}, which is not in tls_ca; add that authority, or use another certificate`;
  if (trusted.includes(last))
    return `tls_ca has the intermediate ${quoteName(last.subject)}, but not its issuer ${issuer}; add the chain up to the root to tls_ca`;
  const namesake = unused.find(({ subject }) => subject === last.issuer);
  if (namesake === undefined)
    return `its issuer ${issuer} is not in tls_ca; append the missing intermediate to the certificate's file, or add the right authority to tls_ca`;
  if (last.verify(namesake.publicKey))
    return `its issuer ${issuer} is not allowed to sign certificates; ${AUTHORITY_NEEDS}`;
  return `it was signed by another authority with the same name, ${issuer}; add the right authority to tls_ca`;
}

const AUTHORITY_NEEDS = 'an authority needs CA:TRUE and the key usage keyCertSign';
const HINTS: Readonly<Record<string, string>> = {
  INVALID_PURPOSE: `it needs the key usage digitalSignature, and ${AUTHORITY_NEEDS}`,
  INVALID_CA: AUTHORITY_NEEDS,
  PATH_LENGTH_EXCEEDED:
    'the chain has more intermediate certificates than the pathlen constraint of a CA allows',
};

/** Describes OpenSSL's error code. This is the fallback when no other function here finds a cause. */
export function explainRefusal(code: string): RefusalCause {
  const hint = HINTS[code] ?? 'check the key types, digests and extensions of its chain';
  return { kind: code, text: `TLS refuses the certificate (${code}); ${hint}` };
}
