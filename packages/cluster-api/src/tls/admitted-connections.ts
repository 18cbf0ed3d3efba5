import type { Duplex } from 'node:stream';
import type { TlsMode } from '../config/tls.ts';
import type { PresentedCertificate } from './presented-certificate.ts';
import type { SharedKey } from './shared-key.ts';

/**
 * Interval for closing connections whose client certificate has expired. Each request checks the expiry itself, so this
 * matters only for long polls, streams and idle connections.
 */
const EXPIRY_CHECK_MS = 1000;

/** The settings of a port that decide which connections it admits. */
export interface TlsPolicy {
  readonly mode: TlsMode;
  /**
   * The authorities whose client certificates the port accepts, as a PEM text. Null: the port asks for no certificate.
   */
  readonly ca: string | null;
  /** The pre-shared keys that the port accepts. A client that uses one of them needs no server certificate. */
  readonly sharedKeys: readonly SharedKey[];
}

export interface TlsHandshake {
  /** The client's certificate. Null if it has presented none, or one that is not trusted. */
  readonly presented: PresentedCertificate | null;
  /** The client name in `presented`. Null if there is none, as in the certificate of a node. */
  readonly clientName: string | null;
  /** The certificate that the port had when the handshake began, as a PEM text. */
  readonly ownCertificate: string | null;
  /** The names of the pre-shared keys that the connection may have used. It is closed when any of them is removed. */
  readonly keyNames: readonly string[];
}

const handshakes = new WeakMap<Duplex, TlsHandshake>();

export function handshakeOf(socket: Duplex): TlsHandshake | null {
  return handshakes.get(socket) ?? null;
}

/**
 * The open connections of a port with TLS. Closes a connection as soon as the port would no longer admit it: when its
 * certificate expires, or a reload removes its authority or its shared key, or forbids plain connections.
 */
export class AdmittedConnections {
  readonly #tls: () => TlsPolicy;
  readonly #open = new Set<Duplex>();
  #timer: NodeJS.Timeout | null = null;

  constructor(tls: () => TlsPolicy) {
    this.#tls = tls;
  }

  /**
   * Starts to track a connection. Returns false if the port does not admit it. `handshake` is null for a plain
   * connection.
   */
  add(socket: Duplex, handshake: TlsHandshake | null): boolean {
    if (!admits(this.#tls(), handshake)) return false;
    if (handshake !== null) handshakes.set(socket, handshake);
    if (handshake?.presented) this.#timer ??= setInterval(() => this.review(), EXPIRY_CHECK_MS).unref();
    this.#open.add(socket);
    socket.once('close', () => this.#remove(socket));
    return true;
  }

  /** Closes the connections that the current settings do not admit. */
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

function admits({ mode, ca, sharedKeys }: TlsPolicy, handshake: TlsHandshake | null): boolean {
  if (handshake === null) return mode !== 'only';
  const { presented, keyNames } = handshake;
  if (presented !== null && !presented.isTrusted(ca)) return false;
  return keyNames.every((used) => sharedKeys.some(({ name }) => name === used));
}
