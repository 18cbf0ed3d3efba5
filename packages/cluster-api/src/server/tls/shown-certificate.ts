import { X509Certificate } from 'node:crypto';
import type { Duplex } from 'node:stream';
import type { DetailedPeerCertificate, TLSSocket } from 'node:tls';
import { expiryOf, findChain, readCertificates } from '../certificates/chain.ts';

/** A longer chain counts only until `tls_ca` changes. */
const MAX_INTERMEDIATES = 8;
const MAX_REMEMBERED_CERTIFICATES = 1024;

/** The certificate of the other end of a connection. TLS verifies it only once, but trust can end later. */
export class ShownCertificate {
  readonly leaf: X509Certificate;
  readonly #intermediates: readonly X509Certificate[];
  #ca: string | null;
  /** Under `#ca`, in ms since 1970. */
  #trustedUntil: number;

  /** TLS has verified the certificate with `ca`. */
  constructor(leaf: X509Certificate, intermediates: readonly X509Certificate[], ca: string) {
    this.leaf = leaf;
    this.#intermediates = intermediates;
    this.#ca = ca;
    this.#trustedUntil = this.#expiryUnder(ca) ?? expiryOf([leaf]);
  }

  /** Whether it leads to one of these authorities, and no certificate on the way has expired. */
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

/** A reload asks about all connections with the same text. */
let lastRead = { ca: '', ...readCertificates('') };

function authoritiesIn(ca: string): readonly X509Certificate[] {
  if (lastRead.ca !== ca) lastRead = { ca, ...readCertificates(ca) };
  return lastRead.certificates;
}

/** Reads the certificates of the connections that TLS has verified with one `tls_ca`. */
export class ShownCertificates {
  readonly #ca: string | null;
  /** By fingerprint. A resumed session has no chain, and many connections of one client need only one check. */
  readonly #known = new Map<string, { readonly chain: string; readonly shown: ShownCertificate }>();

  constructor(ca: string | null) {
    this.#ca = ca;
  }

  /** Returns null if the other end has shown no certificate, or one that TLS did not accept. */
  read(connection: Duplex): ShownCertificate | null {
    const socket = connection as TLSSocket;
    if (this.#ca === null || !socket.authorized) return null;
    // A client with a shared key is authorized without a certificate.
    const [leaf, ...issuers] = chainOf(socket);
    if (leaf === undefined) return null;
    const chain = issuers.map(({ fingerprint256 }) => fingerprint256).join();
    const known = this.#known.get(leaf.fingerprint256);
    if (known && (known.chain === chain || socket.isSessionReused())) return known.shown;
    const intermediates = issuers.map(({ raw }) => new X509Certificate(raw));
    const shown = new ShownCertificate(new X509Certificate(leaf.raw), intermediates, this.#ca);
    if (this.#known.size >= MAX_REMEMBERED_CERTIFICATES) this.#known.clear();
    this.#known.set(leaf.fingerprint256, { chain, shown });
    return shown;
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
