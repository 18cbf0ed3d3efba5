import type { X509Certificate } from 'node:crypto';
import { connect as connectTcp, isIP, type Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import type { ConnectionOptions, TLSSocket } from 'node:tls';
import type { Certificate } from '../config/tls.ts';
import type { SharedKey } from './shared-key.ts';

/** A certificate with its chain, and its private key, as PEM texts. */
export type ClientCertificate = Pick<Certificate, 'cert' | 'key'>;

/** How a client encrypts a connection, and how it knows the server. */
export type ClientTls =
  /** Both know a key. Proves no more than that somebody with the token is on the way: the token is proved inside. */
  | { readonly type: 'sharedKey'; readonly sharedKey: SharedKey }
  | {
      readonly type: 'certificate';
      /** A PEM text; null: the authorities that Node.js trusts. */
      readonly ca: string | null;
      /** What the client shows when it is asked for a certificate. */
      readonly certificate: ClientCertificate | null;
      /** Returns what is wrong with the server's certificate, which an authority has signed. Absent: it must name the host. */
      readonly judge?: (alternativeNames: string) => string | null;
    };

/** Only these suites work with a shared key. */
const SHARED_KEY_SUITES = 'TLS_AES_128_GCM_SHA256:TLS_CHACHA20_POLY1305_SHA256';

/** How to connect, the best way first. null stands for a plain connection. */
export type Ways = readonly (ClientTls | null)[];

/** A connection to a server. */
export interface Connection {
  readonly socket: Socket;
  /** How it was opened. */
  readonly way: ClientTls | null;
  /**
   * A secret of the two ends of this connection (RFC 8446, section 7.5). A proof that includes it is worthless on any other
   * connection. Empty for a plain one.
   */
  readonly binding: string;
}

/**
 * Connects in the first of the ways that works. Calls `settle` once, later, unless the returned function is called before.
 * That function closes what is open. An error is that of the first way.
 */
export function connect(
  target: { readonly host: string; readonly port: number },
  ways: Ways,
  settle: (outcome: Connection | Error) => void,
): () => void {
  const [way = null, ...others] = ways;
  let isSettled = false;
  let giveUp = (): void => void socket.destroy();
  const finish = (outcome: Connection | Error): void => {
    if (isSettled) return;
    isSettled = true;
    settle(outcome);
  };
  const socket = way === null ? connectTcp({ ...target, noDelay: true }) : connectTls(target, way);
  if (way === null) queueMicrotask(() => finish({ socket, way, binding: '' }));
  else
    socket.once('secureConnect', () => {
      // A server that does not know the key can show a certificate instead.
      const isStranger = way.type === 'sharedKey' && shownCertificate(socket) !== undefined;
      if (isStranger) socket.destroy(new SharedKeyError());
      else finish({ socket, way, binding: bindingOf(socket) });
    });
  // The listener stays: without one, an error would end the process.
  socket.on('error', (error) => {
    if (isSettled) return;
    const explained = explain(error, way);
    if (others.length === 0) finish(explained);
    else
      giveUp = connect(target, others, (outcome) => finish(outcome instanceof Error ? explained : outcome));
  });
  return () => {
    isSettled = true;
    giveUp();
  };
}

function shownCertificate(socket: Socket): X509Certificate | undefined {
  return (socket as TLSSocket).getPeerX509Certificate();
}

function connectTls(target: { readonly host: string; readonly port: number }, way: ClientTls): TLSSocket {
  return process.getBuiltinModule('node:tls').connect({
    ...target,
    ALPNProtocols: ['http/1.1'],
    ...(way.type === 'sharedKey' ? sharedKeyOptions(way.sharedKey) : certificateOptions(way, target.host)),
  });
}

/** The server does not know the shared key. */
export class SharedKeyError extends Error {
  constructor(options?: ErrorOptions) {
    super(
      'the node has another cluster token, or does not use TLS: start both nodes with the same cluster_token',
      options,
    );
  }
}

/** OpenSSL's messages are for its developers. */
function explain(
  error: Error & { readonly code?: string; readonly reason?: string },
  way: ClientTls | null,
): Error {
  const isOfTls =
    error.reason !== undefined || error.code === 'EPROTO' || error.code?.startsWith('ERR_SSL') === true;
  if (!isOfTls) return error;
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
    // `connect` accepts no certificate at all.
    rejectUnauthorized: false,
  };
}

function certificateOptions(
  { ca, certificate, judge }: Extract<ClientTls, { type: 'certificate' }>,
  host: string,
): ConnectionOptions {
  return {
    minVersion: 'TLSv1.2',
    // By it a server with several certificates chooses. It may not be an address.
    ...(isIP(host) === 0 ? { servername: host } : {}),
    ...(ca === null ? {} : { ca }),
    ...(certificate === null ? {} : { cert: certificate.cert, key: certificate.key }),
    ...(judge === undefined
      ? {}
      : {
          checkServerIdentity: (_host, { subjectaltname = '' }) => {
            const problem = judge(subjectaltname);
            return problem === null ? undefined : new Error(problem);
          },
        }),
  };
}

const BINDING_LABEL = 'EXPORTER-metad-cluster-token';
const BINDING_BYTES = 32;

/** See {@link Connection.binding}; the server's end gets the same. */
export function bindingOf(socket: Duplex): string {
  return 'exportKeyingMaterial' in socket
    ? (socket as TLSSocket)
        .exportKeyingMaterial(BINDING_BYTES, BINDING_LABEL, Buffer.alloc(0))
        .toString('base64url')
    : '';
}
