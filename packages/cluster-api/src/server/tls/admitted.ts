import type { Duplex } from 'node:stream';
import type { TlsMode } from '../config/tls.ts';
import type { SharedKey } from './shared-key.ts';
import type { ShownCertificate } from './shown-certificate.ts';

/** Requests check the expiry by themselves. This interval is for waits, streams and idle connections. */
const EXPIRY_CHECK_MS = 1000;

/** The settings of a port that decide which connections it admits. */
export interface TlsPolicy {
  readonly mode: TlsMode;
  /** Clients may show certificates of these authorities, a PEM text. null: none is asked for. */
  readonly ca: string | null;
  /** A client that knows one of these keys need not check the certificate. */
  readonly sharedKeys: readonly SharedKey[];
}

/** The result of the TLS handshake with a client. */
export interface Handshake {
  readonly shown: ShownCertificate | null;
  /** The name of a client in `shown`. */
  readonly clientName: string | null;
  /** The certificate that the port had, a PEM text. */
  readonly own: string | null;
  /** The names of the shared keys on which the connection depends. */
  readonly keyNames: readonly string[];
}

const handshakes = new WeakMap<Duplex, Handshake>();

/** Returns null for a plain connection. */
export function handshakeOf(socket: Duplex): Handshake | null {
  return handshakes.get(socket) ?? null;
}

/** The open connections of a port with TLS. Closes each one as soon as the port would no longer admit it. */
export class AdmittedConnections {
  readonly #tls: () => TlsPolicy;
  readonly #open = new Set<Duplex>();
  #timer: NodeJS.Timeout | null = null;

  constructor(tls: () => TlsPolicy) {
    this.#tls = tls;
  }

  /** Returns false if the port does not admit the connection. `handshake` is null for a plain one. */
  add(socket: Duplex, handshake: Handshake | null): boolean {
    if (!admits(this.#tls(), handshake)) return false;
    if (handshake !== null) handshakes.set(socket, handshake);
    if (handshake?.shown) this.#timer ??= setInterval(() => this.review(), EXPIRY_CHECK_MS).unref();
    this.#open.add(socket);
    socket.once('close', () => this.#remove(socket));
    return true;
  }

  review(): void {
    const tls = this.#tls();
    for (const socket of this.#open) if (!admits(tls, handshakeOf(socket))) socket.destroy();
  }

  #remove(socket: Duplex): void {
    this.#open.delete(socket);
    if (this.#open.size > 0 || this.#timer === null) return;
    clearInterval(this.#timer);
    this.#timer = null;
  }
}

function admits({ mode, ca, sharedKeys }: TlsPolicy, handshake: Handshake | null): boolean {
  if (handshake === null) return mode !== 'only';
  const { shown, keyNames } = handshake;
  if (shown !== null && !shown.isTrusted(ca)) return false;
  return keyNames.every((used) => sharedKeys.some(({ name }) => name === used));
}
