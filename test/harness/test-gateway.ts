import { createPrivateKey, generateKeyPairSync, hash, type KeyObject } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { type ClientHttp2Session, connect, type IncomingHttpHeaders } from 'node:http2';
import { join } from 'node:path';
import { PassThrough, type Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { connect as connectTls } from 'node:tls';
import { nodeId } from '@metad/raft-core';
import { issueAuthority, issueNode } from '../../integrations/metadctl/src/certificates/issue.ts';
import { signCertificate } from '../../integrations/metadctl/src/certificates/sign.ts';
import { HEALTHY } from '../../packages/metad-api/test/support/test-gateway.ts';

// A gateway's side of the protocol, without the packet path.

export const authority = await issueAuthority({ name: 'company', days: 20 });
/** The nodes know nothing of this signer. They must go by the key alone. */
const stranger = await issueAuthority({ name: 'stranger', days: 1 });

const pemOf = (key: KeyObject): string => key.export({ type: 'pkcs8', format: 'pem' }).toString();

/** Writes a new certificate for manage ports. Returns the flags of the nodes, and the file of the authority. */
export async function writeManageCertificate(
  folder: string,
  addresses: readonly string[] = [],
): Promise<{ flags: string[]; ca: string }> {
  const { certificate, key } = await issueNode(authority, { id: nodeId(1), addresses, days: 1 });
  const files = { cert: join(folder, 'cert'), key: join(folder, 'key'), ca: join(folder, 'ca') };
  await writeFile(files.ca, authority.certificate.toString());
  await writeFile(files.key, pemOf(key), { mode: 0o600 });
  await writeFile(files.cert, certificate.toString());
  const flags = ['--tls_manage_cert', files.cert, '--tls_manage_key', files.key, '--tls_manage', 'both'];
  return { flags, ca: files.ca };
}

export interface GuestRequest {
  /** `MAC@NETWORK`. */
  readonly nic?: string;
  readonly path?: string;
  readonly method?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
}

export interface Relayed {
  readonly status: number | undefined;
  readonly text: string;
  /** The confirmation. */
  readonly nic: string | undefined;
  readonly host: string | undefined;
  readonly headers: IncomingHttpHeaders;
}

/** A response whose body is still arriving. The body fails if the node resets the stream or closes the connection. */
export type OpenResponse = Readable & {
  readonly statusCode?: number | undefined;
  readonly headers: IncomingHttpHeaders;
};

const ignore = (): void => undefined;

export class TestGateway {
  /** What a node sees of the gateway in a handshake. */
  readonly certificate: string;
  readonly #key: string | null;
  /** The connection for new requests, by port. */
  readonly #sessions = new Map<number, ClientHttp2Session>();
  readonly #sockets = new Set<Readable>();

  /** Without a key, it shows no certificate. */
  constructor(certificate: string, key: string | null) {
    this.certificate = certificate;
    this.#key = key;
  }

  /** Uses the key in a file of `metadctl gateway add`. */
  static async fromFile(file: string): Promise<TestGateway> {
    const [, block = ''] = readFileSync(file, 'utf8').split('\nkey: |\n');
    return await TestGateway.withKey(createPrivateKey(block.replace(/^ +/gm, '')));
  }

  static async withKey(key = generateKeyPairSync('ed25519').privateKey): Promise<TestGateway> {
    const expired = {
      commonName: 'gateway',
      notBefore: new Date(0),
      notAfter: new Date(1000),
      extensions: [],
    };
    return new TestGateway((await signCertificate(key, expired, stranger)).toString(), pemOf(key));
  }

  /** Resolves when the head of the response has arrived. */
  open(
    port: number,
    { nic, path = '/', method = 'GET', headers, body }: GuestRequest,
  ): Promise<OpenResponse> {
    const session = this.#sessionAt(port);
    const stream = session.request({
      ':method': method,
      ':path': path,
      ...(nic !== undefined && { 'X-Metad-Gateway-Nic': nic }),
      ...(body !== undefined && { 'Content-Length': Buffer.byteLength(body) }),
      ...headers,
    });
    if (!stream.writableEnded) stream.end(body);
    return new Promise((resolve, reject) => {
      const received = new PassThrough().on('error', ignore).on('close', () => stream.destroy());
      const fail = (error: Error): void => {
        reject(error);
        received.destroy(error);
      };
      stream.on('error', fail).on('close', () => {
        if (!received.writableEnded) fail(new Error('the stream was closed before the end of its response'));
      });
      stream.on('response', (head) => {
        // Node.js also ends a stream that is reset, or whose connection is lost.
        stream.on('end', () => {
          if (!stream.rstCode) received.end();
        });
        stream.pipe(received, { end: false });
        // The node closes the connection of a key that it refuses.
        if (head[':status'] === 401 && head['x-metad-gateway-nic'] === undefined) session.close();
        resolve(Object.assign(received, { statusCode: head[':status'], headers: head }));
      });
    });
  }

  #sessionAt(port: number): ClientHttp2Session {
    const open = this.#sessions.get(port);
    if (open !== undefined && !open.closed && !open.destroyed) return open;
    const socket = connectTls(port, '127.0.0.1', {
      ALPNProtocols: ['metad-gateway/2'],
      ca: authority.certificate.toString(),
      ...(this.#key !== null && { cert: this.certificate, key: this.#key }),
    });
    this.#sockets.add(socket);
    socket.on('close', () => this.#sockets.delete(socket));
    const session = connect(`https://127.0.0.1:${port}`, { createConnection: () => socket });
    this.#sessions.set(port, session.on('error', ignore));
    return session;
  }

  async ask(port: number, request: GuestRequest): Promise<Relayed> {
    const response = await this.open(port, request);
    const { statusCode: status, headers } = response;
    const [nic, host] = ['nic', 'host'].map((name) => headers[`x-metad-gateway-${name}`]?.toString());
    return { status, text: await text(response), nic, host, headers };
  }

  probe(port: number, nic?: string): Promise<Relayed> {
    return this.ask(port, { ...(nic && { nic }), headers: { 'X-Metad-Gateway-Query': 'status' } });
  }

  /** Probes a node as a gateway of this release does, and sends the report if the node asks for it. */
  async report(port: number, changes: object = {}): Promise<void> {
    const body = JSON.stringify({ ...HEALTHY, ...changes });
    const headersOf = (query: string) => ({
      'X-Metad-Gateway-Query': query,
      'X-Metad-Gateway-Vms': hash('sha256', body),
    });
    const { text } = await this.ask(port, { headers: headersOf('status') });
    if (text.includes('wantsVms')) await this.ask(port, { method: 'POST', headers: headersOf('vms'), body });
  }

  /** Closes its connections. Later requests open new ones. */
  hangUp(): void {
    this.#sessions.clear();
    for (const socket of this.#sockets) socket.destroy();
  }
}
