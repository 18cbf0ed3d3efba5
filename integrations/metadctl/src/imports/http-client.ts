import { once } from 'node:events';
import { request as httpRequest, type IncomingMessage } from 'node:http';
import { request as httpsRequest } from 'node:https';
import { readUserBytes, reasonOf } from '@metad/cluster-api/internal';
import { CommandError, EXIT, usageError } from '../framework/command-error.ts';

// The HTTP client with which `metadctl import` reads its source: etcd, or the original Metad.

/**
 * The TLS files for an https:// source. They are separate from those for the cluster, whose credentials must not go
 * elsewhere.
 */
export interface SourceTlsFlags {
  readonly source_ca?: string;
  readonly source_cert?: string;
  readonly source_key?: string;
}

export interface DownloadOptions {
  readonly body?: object;
  readonly headers?: Readonly<Record<string, string>>;
}

/** Requests a JSON document. It sends a POST if there is a body. Throws a CommandError. */
export type Downloader = (path: string, download?: DownloadOptions) => Promise<unknown>;

const MAX_RESPONSE_BYTES = 256 * 1024 * 1024;
const MAX_PEM_BYTES = 1024 * 1024;
const TIMEOUT_MS = 120_000;

export class SourceRefusal extends CommandError {
  /** Null for gRPC. */
  readonly httpStatus: number | null;
  readonly text: string;

  constructor(url: string, { status, text }: { readonly status: number | null; readonly text: string }) {
    super(`${url} returned ${status === null ? 'an error' : `HTTP ${status}`}: ${text.trim().slice(0, 200)}`);
    this.httpStatus = status;
    this.text = text;
  }
}

export class OversizeResponse extends CommandError {}

export function downloaderFor(source: URL, flags: SourceTlsFlags, signal: AbortSignal): Downloader {
  const tls = tlsOptionsOf(source, flags);
  const send = source.protocol === 'https:' ? httpsRequest : httpRequest;
  return async (path, { body, headers } = {}) => {
    const url = `${source.origin}${source.pathname.replace(/\/$/, '')}${path}`;
    const { status, text } = await withTimeout(url, signal, async (signal) => {
      const request = send(url, {
        method: body === undefined ? 'GET' : 'POST',
        headers: { accept: 'application/json', ...headers },
        signal,
        agent: false,
        ...tls,
      });
      // A later error also aborts the response, which reports the error.
      request.on('error', () => undefined).end(body && JSON.stringify(body));
      const response: IncomingMessage = (await once(request, 'response'))[0];
      return { status: response.statusCode ?? 0, text: (await bytesOf(response)).toString() };
    });
    if (status !== 200) throw new SourceRefusal(url, { status, text });
    try {
      return JSON.parse(text);
    } catch {
      throw unexpected(url, 'JSON');
    }
  };
}

export function tlsOptionsOf(source: URL, flags: SourceTlsFlags) {
  if ((flags.source_cert === undefined) !== (flags.source_key === undefined))
    throw usageError('--source-cert and --source-key must be used together');
  if (source.protocol !== 'https:' && (flags.source_ca ?? flags.source_cert) !== undefined)
    throw usageError(`certificates need TLS; write https://${source.host}`);
  const [ca, cert, key] = [flags.source_ca, flags.source_cert, flags.source_key].map((file) =>
    file === undefined ? undefined : readUserBytes(file, MAX_PEM_BYTES),
  );
  return { ca, cert, key };
}

/** Runs one request with the time limit. Throws a CommandError that says why it has failed. */
export async function withTimeout<Result>(
  url: string,
  signal: AbortSignal,
  request: (signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  const timeout = AbortSignal.timeout(TIMEOUT_MS);
  try {
    return await request(AbortSignal.any([signal, timeout]));
  } catch (error) {
    const reason = timeout.aborted ? `no complete response within ${TIMEOUT_MS / 1000} s` : explain(error);
    const Failure = error instanceof OversizeResponse ? OversizeResponse : CommandError;
    throw new Failure(`cannot read ${url}: ${reason}`, EXIT.unavailable);
  }
}

/** Node's own messages about TLS are meant for programmers. */
function explain(error: unknown): string {
  const code = String(Object(error).code);
  if (/^UNABLE_TO_(?:VERIFY|GET_ISSUER)|SELF_SIGNED/.test(code))
    return 'its certificate is from an unknown authority; pass the CA certificate with --source-ca';
  if (/^ERR_SSL_.*ALERT_(?:CERTIFICATE_REQUIRED|BAD_CERTIFICATE|UNKNOWN_CA)$/.test(code))
    return 'the server requires a trusted client certificate; give one with --source-cert and --source-key';
  if (code === 'ERR_OSSL_X509_KEY_VALUES_MISMATCH') return '--source-key is not the key of --source-cert';
  return reasonOf(error);
}

export async function bytesOf(response: AsyncIterable<Buffer>): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of response) {
    bytes += chunk.length;
    if (bytes > MAX_RESPONSE_BYTES) throw new OversizeResponse('the response is larger than 256 MiB');
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}

export function unexpected(source: string, expected: string): CommandError {
  return new CommandError(`${source} did not respond with ${expected}; check the address and the port`);
}
