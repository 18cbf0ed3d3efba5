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
      const reason = timeout.aborted ? `no complete response within ${TIMEOUT_MS / 1000} s` : reasonOf(error);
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
