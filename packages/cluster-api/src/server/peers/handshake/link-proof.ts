import type { Duplex } from 'node:stream';
import { handshakeOf } from '../../tls/admitted.ts';
import type { ClientTls } from '../../tls/connect.ts';
import { type ShownCertificate, ShownCertificates } from '../../tls/shown-certificate.ts';

/** The credentials with which a link was opened. It may stay open only as long as they are trusted. */
export interface LinkProof {
  /** The cluster token that both ends have proved. */
  readonly token: string | null;
  readonly isEncrypted: boolean;
  /** The certificate of the peer. */
  readonly shown: ShownCertificate | null;
  /** The certificate of this node, a PEM text. Null if the link uses none. */
  readonly own: string | null;
}

export function acceptedProof(socket: Duplex, token: string | null): LinkProof {
  const handshake = handshakeOf(socket);
  const shown = handshake?.shown ?? null;
  return { token, isEncrypted: handshake !== null, shown, own: shown && (handshake?.own ?? null) };
}

export function dialledProof(socket: Duplex, way: ClientTls | null, token: string | null): LinkProof {
  if (way?.type !== 'certificate') return { token, isEncrypted: way !== null, shown: null, own: null };
  const shown = new ShownCertificates(way.ca).read(socket);
  return { token, isEncrypted: true, shown, own: way.certificate?.cert ?? null };
}
