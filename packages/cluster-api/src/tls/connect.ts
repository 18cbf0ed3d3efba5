import { connect as connectTcp, isIP, type Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import type { ConnectionOptions, TLSSocket } from 'node:tls';
import { lookupOptions } from '@metad/metad-api/internal/name-lookup';
import { expiredNodeAdvice } from '../certificates/refusal-causes.ts';
import type { Certificate } from '../config/tls.ts';
import type { SharedKey } from './shared-key.ts';

/** A certificate with its chain, and its private key, as PEM texts. */
export type ClientCertificate = Pick<Certificate, 'cert' | 'key'>;

/** How a client encrypts a connection, and how it verifies the server. */
export type ClientTls =
  /**
   * Both ends use the key that is derived from the cluster token. This does not prove which node is at the other end:
   * nodes also prove the token inside the connection (cluster-token.ts).
   */
  | { readonly type: 'sharedKey'; readonly sharedKey: SharedKey }
  | {
      readonly type: 'certificate';
      /** The trusted authorities, as a PEM text. Null: the authorities that Node.js trusts. */
      readonly ca: string | null;
      /** The certificate that the client presents if the server asks for one. */
      readonly certificate: ClientCertificate | null;
      /**
       * Checks the alternative names in the server's certificate, after TLS has verified its chain. Returns the
       * problem, or null. Default: the certificate must be valid for the host.
       */
      readonly checkNames?: (alternativeNames: string) => string | null;
    };

/**
 * How a node resolves the name of another node. A lookup fails before the dial does, so that the log shows the cause. An
 * old address is safe, because a node never sends the cluster token to a server that has not proved its identity.
 */
export const PEER_LOOKUP = lookupOptions({ timeoutMs: 2_500 });

/** Only these cipher suites work with a pre-shared key. */
const SHARED_KEY_SUITES = 'TLS_AES_128_GCM_SHA256:TLS_CHACHA20_POLY1305_SHA256';

/** The TLS settings to try, in order of preference, until one of them connects. Null stands for a plain connection. */
export type WaysToConnect = readonly (ClientTls | null)[];

export interface Connection {
  readonly socket: Socket;
  /** The TLS settings with which the connection was opened. Null: it is plain. */
  readonly way: ClientTls | null;
  /**
   * The channel binding: a secret that only the two ends of this TLS connection know (RFC 8446, section 7.5). A proof
   * that includes it is worthless on any other connection. Empty for a plain connection.
   */
  readonly binding: string;
}

/**
 * Opens a connection, trying each of `ways` in order. All outgoing connections of a node begin here, except those of an
 * invited learner (peers/invited/encrypted-upgrade.ts).
 *
 * Calls `settle` once and asynchronously, with the connection or with the error of the first way. The returned function
 * cancels the attempt and closes the socket; `settle` is not called after that.
 */
export function connect(
  target: { readonly host: string; readonly port: number },
  ways: WaysToConnect,
  settle: (outcome: Connection | Error) => void,
): () => void {
  const [way = null, ...otherWays] = ways;
  let isSettled = false;
  let giveUp = (): void => void socket.destroy();
  const finish = (outcome: Connection | Error): void => {
    if (isSettled) return;
    isSettled = true;
    settle(outcome);
  };
  const socket =
    way === null ? connectTcp({ ...target, ...PEER_LOOKUP, noDelay: true }) : connectTls(target, way);
  if (way === null) queueMicrotask(() => finish({ socket, way, binding: '' }));
  else
    socket.once('secureConnect', () => {
      // A server that does not know the key can present a certificate instead.
      const lacksKey =
        way.type === 'sharedKey' && (socket as TLSSocket).getPeerX509Certificate() !== undefined;
      if (lacksKey) socket.destroy(new SharedKeyError());
      else finish({ socket, way, binding: bindingOf(socket) });
    });
  // The listener is never removed, because an error without a listener would terminate the process.
  socket.on('error', (error) => {
    if (isSettled) return;
    const explained = explain(error, way);
    if (otherWays.length === 0) finish(explained);
    else
      giveUp = connect(target, otherWays, (outcome) =>
        finish(outcome instanceof Error ? explained : outcome),
      );
  });
  return () => {
    isSettled = true;
    giveUp();
  };
}

function connectTls(target: { readonly host: string; readonly port: number }, way: ClientTls): TLSSocket {
  return process.getBuiltinModule('node:tls').connect({
    ...target,
    ...PEER_LOOKUP,
    ALPNProtocols: ['http/1.1'],
    ...(way.type === 'sharedKey' ? sharedKeyOptions(way.sharedKey) : certificateOptions(way, target.host)),
  });
}

export class SharedKeyError extends Error {
  constructor(options?: ErrorOptions) {
    super(
      'the remote node has another cluster token, or does not use TLS: start both nodes with the same cluster_token',
      options,
    );
  }
}

/**
 * Replaces a TLS error by one that an operator can understand. OpenSSL's own messages are written for its developers.
 */
function explain(
  error: Error & { readonly code?: string; readonly reason?: string },
  way: ClientTls | null,
): Error {
  if (error.code === 'CERT_HAS_EXPIRED' && way?.type === 'certificate')
    return new Error(`${error.message}; ${expiredNodeAdvice(way.ca)}`, { cause: error });
  const isTlsError =
    error.reason !== undefined || error.code === 'EPROTO' || error.code?.startsWith('ERR_SSL') === true;
  if (!isTlsError) return error;
  if (way?.type === 'sharedKey') return new SharedKeyError({ cause: error });
  return new Error(`TLS failed: ${error.reason ?? error.message.split(':').at(-1)?.trim()}`, {
    cause: error,
  });
}

export function sharedKeyOptions({ name, key }: SharedKey): ConnectionOptions {
  return {
    minVersion: 'TLSv1.3',
    ciphers: SHARED_KEY_SUITES,
    pskCallback: () => ({ identity: name, psk: key }),
    // There is no certificate to verify. `connect` refuses a server that presents one.
    rejectUnauthorized: false,
  };
}

function certificateOptions(
  { ca, certificate, checkNames }: Extract<ClientTls, { type: 'certificate' }>,
  host: string,
): ConnectionOptions {
  return {
    minVersion: 'TLSv1.2',
    // SNI lets a server with several certificates choose one. It must not be an IP address.
    ...(isIP(host) === 0 ? { servername: host } : {}),
    ...(ca === null ? {} : { ca }),
    ...(certificate === null ? {} : { cert: certificate.cert, key: certificate.key }),
    ...(checkNames === undefined
      ? {}
      : {
          checkServerIdentity: (_host, { subjectaltname = '' }) => {
            const problem = checkNames(subjectaltname);
            return problem === null ? undefined : new Error(problem);
          },
        }),
  };
}

const BINDING_LABEL = 'EXPORTER-metad-cluster-token';
const BINDING_BYTES = 32;

/** Returns the channel binding of a socket; see {@link Connection.binding}. Both ends get the same value. */
export function bindingOf(socket: Duplex): string {
  return 'exportKeyingMaterial' in socket
    ? (socket as TLSSocket)
        .exportKeyingMaterial(BINDING_BYTES, BINDING_LABEL, Buffer.alloc(0))
        .toString('base64url')
    : '';
}
