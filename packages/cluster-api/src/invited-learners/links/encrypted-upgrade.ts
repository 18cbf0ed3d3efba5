import { request as httpRequest, type IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import type { SecureContext, TLSSocket } from 'node:tls';
import type { NodeId } from '@metad/raft-core';
import { answerHead } from '../../peers/handshake/handshake.ts';
import { NODE } from '../../peers/handshake/peer-identity.ts';
import {
  chooseProtocol,
  explainOldOffer,
  protocolName,
  protocolOffer,
  SUPPORTED_PROTOCOLS,
  UPGRADE_STEP,
} from '../../peers/wire/protocol.ts';
import { PEER_LOOKUP, sharedKeyOptions } from '../../tls/connect.ts';
import { sharedKeyOf } from '../../tls/shared-key.ts';
import { parseDialAddress } from '../../user-input/address.ts';

// Opens the encrypted connection between an invited learner and a voter. It is a plain HTTP Upgrade with TLS 1.3
// inside, so the learner needs to know nothing about the TLS settings of the cluster port.
//
// The pre-shared key is public, and only spares the voter a certificate. The secrecy comes from the ephemeral key
// exchange, which OpenSSL always combines with such a key. Neither end is authenticated yet: learner-handshake.ts does
// that next.

const WELL_KNOWN_KEY = sharedKeyOf('invited learners');
const INVITED_HEADER = 'x-metad-invited';

/** An encrypted connection whose ends are not authenticated yet. */
export interface EncryptedConnection {
  readonly socket: TLSSocket;
  /** The peer protocol of the frames that follow the handshake. */
  readonly protocol: number;
}

export function isFromLearner({ headers }: IncomingMessage): boolean {
  return headers[INVITED_HEADER] !== undefined;
}

/**
 * Opens a connection from a learner to a voter. `signal` closes the connection, even after the promise has resolved.
 */
export function dialEncrypted(addr: string, self: NodeId, signal: AbortSignal): Promise<EncryptedConnection> {
  return new Promise((resolve, reject) => {
    const target = parseDialAddress(addr);
    if (target === null) throw new Error('the address is not in the form HOST:PORT');
    const headers = {
      Connection: 'Upgrade',
      Upgrade: protocolOffer(SUPPORTED_PROTOCOLS),
      [INVITED_HEADER]: '1',
      [NODE]: self,
    };
    const request = httpRequest({ ...target, ...PEER_LOOKUP, headers, agent: false, signal });
    request.on('error', reject).end();
    request.on('response', ({ statusCode }) => {
      reject(
        new Error(`the server returned HTTP ${statusCode}: ${STATUS_MEANINGS[statusCode ?? 0] ?? NO_VOTER}`),
      );
      request.destroy();
    });
    request.on('upgrade', (response, plain) => {
      const protocol = chooseProtocol(response.headers.upgrade, SUPPORTED_PROTOCOLS);
      const socket = tls().connect({ socket: plain, ...sharedKeyOptions(WELL_KNOWN_KEY) });
      signal.addEventListener('abort', () => socket.destroy());
      whenSecure(socket, 'secureConnect').then(
        () => protocol !== null && resolve({ socket, protocol }),
        reject,
      );
      if (protocol === null) socket.destroy();
    });
  });
}

const NO_VOTER = 'this address is not the cluster port of a node that accepts invited learners';
const STATUS_MEANINGS: Readonly<Record<number, string>> = {
  426: `the releases are too far apart to share a peer protocol. If the voter is the older node, ${UPGRADE_STEP}; otherwise upgrade this learner`,
  503: 'the voter is starting, stopping or busy',
};

let context: SecureContext | undefined;

/** Accepts a learner's Upgrade request on a voter, and starts TLS. Rejects if the connection is closed first. */
export async function acceptEncrypted(
  { headers }: IncomingMessage,
  plain: Duplex,
): Promise<EncryptedConnection> {
  const protocol = chooseProtocol(headers.upgrade, SUPPORTED_PROTOCOLS);
  if (protocol === null) {
    decline(plain, 426);
    throw new Error(
      explainOldOffer(headers.upgrade, SUPPORTED_PROTOCOLS) ??
        'the learner supports none of the peer protocols of this release',
    );
  }
  plain.write(answerHead(101, { Connection: 'Upgrade', Upgrade: protocolName(protocol) }));
  context ??= tls().createSecureContext({ minVersion: 'TLSv1.3' });
  const options = { isServer: true, secureContext: context, pskCallback: () => WELL_KNOWN_KEY.key };
  const socket = new (tls().TLSSocket)(plain, options);
  await whenSecure(socket, 'secure');
  return { socket, protocol };
}

export function decline(plain: Duplex, status: number): void {
  plain.end(answerHead(status, { Connection: 'close', 'Content-Length': '0' }), () => plain.destroy());
}

function whenSecure(socket: TLSSocket, event: 'secure' | 'secureConnect'): Promise<void> {
  return new Promise((resolve, reject) => {
    socket.once(event, resolve);
    // The listener stays: without one, an error would end the process.
    socket.on('error', reject);
    socket.once('close', () => reject(new Error('the connection was closed before TLS had begun')));
  });
}

/** Loads node:tls on demand, because loading it would delay every start of a node. */
function tls(): typeof import('node:tls') {
  return process.getBuiltinModule('node:tls');
}
