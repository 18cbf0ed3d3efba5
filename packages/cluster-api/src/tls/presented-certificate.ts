import { X509Certificate } from 'node:crypto';
import type { Duplex } from 'node:stream';
import type { DetailedPeerCertificate, TLSSocket } from 'node:tls';
import { expiryOf, findChain, readCertificates } from '../certificates/chain.ts';

/**
 * Maximum number of issuers to remember. A longer chain can't be checked again, so its certificate stays trusted only
 * until `tls_ca` changes.
 */
const MAX_INTERMEDIATES = 8;
const MAX_REMEMBERED_CERTIFICATES = 1024;

/**
 * The certificate that the other end of a connection has presented. TLS verifies it only during the handshake. This
 * class checks it again later, because it may expire, or its authority may be removed from `tls_ca`.
 */
export class PresentedCertificate {
  readonly leaf: X509Certificate;
  readonly #intermediates: readonly X509Certificate[];
  #ca: string | null;
  /** When the chain to an authority in `#ca` expires, in ms since 1970. 0 if there is no such chain. */
  #trustedUntil: number;

  /** TLS must already have verified the certificate against `ca`. */
  constructor(leaf: X509Certificate, intermediates: readonly X509Certificate[], ca: string) {
    this.leaf = leaf;
    this.#intermediates = intermediates;
    this.#ca = ca;
    this.#trustedUntil = this.#expiryUnder(ca) ?? expiryOf([leaf]);
  }

  /** Whether the certificate has a chain to an authority in `ca`, and no certificate in that chain has expired. */
  isTrusted(ca: string | null = this.#ca): boolean {
    if (ca !== this.#ca) this.#trustedUntil = this.#expiryUnder(ca ?? '') ?? 0;
    this.#ca = ca;
    return Date.now() < this.#trustedUntil;
  }

  #expiryUnder(ca: string): number | null {
    const chain = findChain(this.leaf, { trusted: authoritiesIn(ca), intermediates: this.#intermediates });
    return chain && expiryOf(chain);
  }
}

/** The last parsed `tls_ca`. A reload checks all connections against the same text, so it is parsed only once. */
let lastRead = { ca: '', ...readCertificates('') };

function authoritiesIn(ca: string): readonly X509Certificate[] {
  if (lastRead.ca !== ca) lastRead = { ca, ...readCertificates(ca) };
  return lastRead.certificates;
}

export class PresentedCertificates {
  readonly #ca: string | null;
  /**
   * The certificates seen so far, by fingerprint. A resumed session does not send its chain again, and many connections
   * of one client need only one check.
   */
  readonly #known = new Map<string, { readonly chain: string; readonly presented: PresentedCertificate }>();

  constructor(ca: string | null) {
    this.#ca = ca;
  }

  /** Returns the other end's certificate. Null if it has presented none, or one that TLS did not accept. */
  read(connection: Duplex): PresentedCertificate | null {
    const socket = connection as TLSSocket;
    if (this.#ca === null || !socket.authorized) return null;
    // A client with a shared key is authorized without a certificate.
    const [leaf, ...issuers] = chainOf(socket);
    if (leaf === undefined) return null;
    const chain = issuers.map(({ fingerprint256 }) => fingerprint256).join();
    const known = this.#known.get(leaf.fingerprint256);
    if (known && (known.chain === chain || socket.isSessionReused())) return known.presented;
    const intermediates = issuers.map(({ raw }) => new X509Certificate(raw));
    const presented = new PresentedCertificate(new X509Certificate(leaf.raw), intermediates, this.#ca);
    if (this.#known.size >= MAX_REMEMBERED_CERTIFICATES) this.#known.clear();
    this.#known.set(leaf.fingerprint256, { chain, presented });
    return presented;
  }
}

function chainOf(socket: TLSSocket): DetailedPeerCertificate[] {
  const chain: DetailedPeerCertificate[] = [];
  let next: DetailedPeerCertificate | undefined = socket.getPeerCertificate(true);
  // A root is its own issuer.
  while (next?.raw !== undefined && !chain.includes(next) && chain.length <= MAX_INTERMEDIATES) {
    chain.push(next);
    next = next.issuerCertificate;
  }
  return chain;
}
