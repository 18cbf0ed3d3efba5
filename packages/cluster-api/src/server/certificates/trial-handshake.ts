import { duplexPair } from 'node:stream';
import type { SecureContextOptions, TLSSocket } from 'node:tls';

/** Why TLS refuses a certificate in each role, as OpenSSL says it. Null: it is accepted. */
export type Refusals = Readonly<Record<'server' | 'client', string | null>>;

/** Connects a certificate to itself, in memory. So the same code judges it as on a real connection. */
export async function tryHandshake(options: SecureContextOptions): Promise<Refusals> {
  const refusals = await shakeHands(options, false);
  // Node.js has no code for some refusals. It gives their text only if it ends the connection.
  return refusals.server === 'UNSPECIFIED' ? shakeHands(options, true) : refusals;
}

async function shakeHands(options: SecureContextOptions, rejectUnauthorized: boolean): Promise<Refusals> {
  const tls = process.getBuiltinModule('node:tls');
  const [near, far] = duplexPair();
  const both = { ...options, rejectUnauthorized };
  try {
    return await new Promise<Refusals>((resolve, reject) => {
      const server = tls.createServer({ ...both, requestCert: true });
      const client = tls.connect({ ...both, socket: near, checkServerIdentity: () => undefined });
      client.on('error', reject);
      server.on('tlsClientError', reject);
      server.on('secureConnection', (accepted) => {
        accepted.on('error', reject);
        resolve({ server: refusalBy(client), client: refusalBy(accepted) });
      });
      server.emit('connection', far);
    });
  } catch (error) {
    const { message, reason = message } = error as Error & { readonly reason?: string };
    return { server: reason, client: reason };
  } finally {
    near.destroy();
    far.destroy();
  }
}

function refusalBy({ authorized, authorizationError }: TLSSocket): string | null {
  return authorized ? null : String(authorizationError);
}
