import { duplexPair } from 'node:stream';
import type { SecureContextOptions, TLSSocket } from 'node:tls';

/** OpenSSL's reason for refusing a certificate as a server and as a client. Null: it is accepted in that role. */
export type RefusalsByRole = Readonly<Record<'server' | 'client', string | null>>;

/**
 * Runs a TLS handshake in memory, with the same certificate at both ends. So OpenSSL checks the certificate exactly as
 * on a real connection.
 */
export async function tryHandshake(options: SecureContextOptions): Promise<RefusalsByRole> {
  const refusals = await shakeHands(options, false);
  // For some refusals, Node.js has only the code UNSPECIFIED. It gives OpenSSL's text only if it closes the connection
  // itself, so the handshake is repeated with `rejectUnauthorized`.
  return refusals.server === 'UNSPECIFIED' ? shakeHands(options, true) : refusals;
}

async function shakeHands(
  options: SecureContextOptions,
  rejectUnauthorized: boolean,
): Promise<RefusalsByRole> {
  const tls = process.getBuiltinModule('node:tls');
  const [clientEnd, serverEnd] = duplexPair();
  const sharedOptions = { ...options, rejectUnauthorized };
  try {
    return await new Promise<RefusalsByRole>((resolve, reject) => {
      const server = tls.createServer({ ...sharedOptions, requestCert: true });
      const client = tls.connect({
        ...sharedOptions,
        socket: clientEnd,
        checkServerIdentity: () => undefined,
      });
      client.on('error', reject);
      server.on('tlsClientError', reject);
      server.on('secureConnection', (accepted) => {
        accepted.on('error', reject);
        resolve({ server: refusalBy(client), client: refusalBy(accepted) });
      });
      server.emit('connection', serverEnd);
    });
  } catch (error) {
    const { message, reason = message } = error as Error & { readonly reason?: string };
    return { server: reason, client: reason };
  } finally {
    clientEnd.destroy();
    serverEnd.destroy();
  }
}

function refusalBy({ authorized, authorizationError }: TLSSocket): string | null {
  return authorized ? null : String(authorizationError);
}
