import { once } from 'node:events';
import { request as httpRequest, type IncomingMessage } from 'node:http';
import { request as httpsRequest } from 'node:https';
import { reasonOf } from '../../base/process/reason.ts';
import { readUserBytes } from '../../base/process/user-file.ts';
import { CommandError, EXIT } from '../command/command-error.ts';

/** The files for an https:// source. They are never those of the cluster, whose credentials must not go elsewhere. */
export interface SourceFlags {
  readonly source_ca?: string;
  readonly source_cert?: string;
  readonly source_key?: string;
}

export interface Download {
  readonly body?: object;
  readonly headers?: Readonly<Record<string, string>>;
}

/** Requests a JSON document. It sends a POST if there is a body. Throws a CommandError. */
export type Downloader = (path: string, download?: Download) => Promise<unknown>;

const MAX_RESPONSE_BYTES = 256 * 1024 * 1024;
const MAX_PEM_BYTES = 1024 * 1024;
const TIMEOUT_MS = 120_000;

export function downloaderFor(source: URL, flags: SourceFlags, signal: AbortSignal): Downloader {
  if ((flags.source_cert === undefined) !== (flags.source_key === undefined))
    throw new CommandError('--source-cert and --source-key: set both', EXIT.usage);
  if (source.protocol !== 'https:' && (flags.source_ca ?? flags.source_cert) !== undefined)
    throw new CommandError(`certificates need TLS; write https://${source.host}`, EXIT.usage);
  const [ca, cert, key] = [flags.source_ca, flags.source_cert, flags.source_key].map((file) =>
    file === undefined ? undefined : readUserBytes(file, MAX_PEM_BYTES),
  );
  const send = source.protocol === 'https:' ? httpsRequest : httpRequest;
  return async (path, { body, headers } = {}) => {
    const url = `${source.origin}${source.pathname.replace(/\/$/, '')}${path}`;
    const timeout = AbortSignal.timeout(TIMEOUT_MS);
    let response: IncomingMessage;
    let text: string;
    try {
      const request = send(url, {
        method: body === undefined ? 'GET' : 'POST',
        headers: { accept: 'application/json', ...headers },
        signal: AbortSignal.any([signal, timeout]),
        agent: false,
        ca,
        cert,
        key,
      });
      // A later error also ends the response, which reports it.
      request.on('error', () => undefined).end(body && JSON.stringify(body));
      [response] = await once(request, 'response');
      text = await textOf(response);
    } catch (error) {
      const reason = timeout.aborted ? `no complete response within ${TIMEOUT_MS / 1000} s` : explain(error);
      throw new CommandError(`cannot read ${url}: ${reason}`, EXIT.unavailable);
    }
    try {
      if (response.statusCode === 200) return JSON.parse(text);
    } catch {
      throw unexpected(url, 'JSON');
    }
    throw new CommandError(`${url} answered ${response.statusCode}: ${text.trim().slice(0, 200)}`);
  };
}

/** Node's own messages about TLS are meant for programmers. */
function explain(error: unknown): string {
  const code = String(Object(error).code);
  if (/^UNABLE_TO_(?:VERIFY|GET_ISSUER)|SELF_SIGNED/.test(code))
    return 'its certificate is from an unknown authority; name that with --source-ca';
  if (/^ERR_SSL_.*ALERT_(?:CERTIFICATE_REQUIRED|BAD_CERTIFICATE|UNKNOWN_CA)$/.test(code))
    return 'it needs a client certificate that it trusts; give one with --source-cert and --source-key';
  if (code === 'ERR_OSSL_X509_KEY_VALUES_MISMATCH') return '--source-key is not the key of --source-cert';
  return reasonOf(error);
}

async function textOf(response: IncomingMessage): Promise<string> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of response) {
    bytes += chunk.length;
    if (bytes > MAX_RESPONSE_BYTES) throw new Error('the response is larger than 256 MiB');
    chunks.push(chunk);
  }
  return Buffer.concat(chunks).toString();
}

export function unexpected(source: string, expected: string): CommandError {
  return new CommandError(`${source} did not answer with ${expected}; check the address and the port`);
}
