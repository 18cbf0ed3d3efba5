import type { Duplex } from 'node:stream';
import { handshakeOf } from '../../tls/admitted-connections.ts';
import type { ClientTls } from '../../tls/connect.ts';
import { type PresentedCertificate, PresentedCertificates } from '../../tls/presented-certificate.ts';

/** The credentials with which a link was opened. It may stay open only as long as they are trusted. */
export interface LinkProof {
  /** The cluster token that both ends have proved. */
  readonly token: string | null;
  readonly isEncrypted: boolean;
  readonly presented: PresentedCertificate | null;
  /** The certificate of this node, a PEM text. Null if the link uses none. */
  readonly ownCertificate: string | null;
}

/** Returns the credentials of a connection that this node has accepted. */
export function acceptedProof(socket: Duplex, token: string | null): LinkProof {
  const handshake = handshakeOf(socket);
  const presented = handshake?.presented ?? null;
  return {
    token,
    isEncrypted: handshake !== null,
    presented,
    ownCertificate: presented && (handshake?.ownCertificate ?? null),
  };
}

/** Returns the credentials of a connection that this node has opened. */
export function dialledProof(socket: Duplex, way: ClientTls | null, token: string | null): LinkProof {
  if (way?.type !== 'certificate')
    return { token, isEncrypted: way !== null, presented: null, ownCertificate: null };
  const presented = new PresentedCertificates(way.ca).read(socket);
  return { token, isEncrypted: true, presented, ownCertificate: way.certificate?.cert ?? null };
}
