import { hash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import {
  type ClientRequest,
  Agent as HttpAgent,
  request as httpRequest,
  type IncomingMessage,
} from 'node:http';
import { Agent as HttpsAgent, request as httpsRequest } from 'node:https';
import { setTimeout as sleep } from 'node:timers/promises';
import { reasonOf } from '@metad/cluster-api/internal';
import { printable } from '../../../operator-shared/src/text.ts';
import { CommandError } from '../framework/command-error.ts';
import type { S3Settings } from './s3-settings.ts';

// A minimal S3 client for `Bucket`: signed requests, retries, and the little XML that the responses need. It avoids the
// AWS SDK on purpose. The SDK would query the instance metadata address for keys, and on a machine of this cluster that
// address may be metad itself.

export interface S3Server {
  readonly settings: S3Settings;
  readonly agent: HttpAgent;
  readonly signal: AbortSignal;
}

export function s3ServerOf(settings: S3Settings, signal: AbortSignal): S3Server {
  const Agent = settings.base.startsWith('https:') ? HttpsAgent : HttpAgent;
  const proxy = settings.proxy?.url.href;
  const agent = new Agent({ keepAlive: true, proxyEnv: { HTTP_PROXY: proxy, HTTPS_PROXY: proxy } });
  return { settings, agent, signal };
}

export interface S3Request {
  readonly method: 'GET' | 'PUT' | 'DELETE';
  /** Empty for the bucket itself. */
  readonly key: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly body?: {
    readonly file: string;
    readonly bytes: number;
    readonly sha256: string;
    readonly md5: string;
  };
  /** Begins an error message: `cannot list s3://…`. */
  readonly failure: string;
}

/** The pauses before the second and the third attempt. */
const RETRY_PAUSES_MS = [500, 2_000];
const IDLE_TIMEOUT_MS = 60_000;
/** How long to wait for `100 Continue` before sending the body anyway. A server need not send it. */
const CONTINUE_MS = 1_000;
/** The limit for an XML response. It is larger than a page of 1,000 keys of the greatest length. */
const MAX_DOCUMENT_BYTES = 8 * 1024 * 1024;

/** The S3 server has responded with an error. */
export class S3Refusal extends CommandError {
  readonly status: number;
  readonly code: string;

  constructor(failure: string, { statusCode = 0, headers }: IncomingMessage, document: string) {
    const [code = ''] = textsIn(document, 'Code');
    const [sentence = ''] = textsIn(document, 'Message');
    const region = headers['x-amz-bucket-region'] ?? textsIn(document, 'Region')[0];
    const isInOtherRegion = region !== undefined && (statusCode < 400 || WRONG_REGION.includes(code));
    const advice = isInOtherRegion ? `set AWS_REGION=${region}` : ADVICE.get(code);
    const answerText = `${statusCode} ${code}${sentence && `: ${sentence.replace(/\.$/, '')}`}`
      .trim()
      .slice(0, 300);
    super(printable(`${failure}: the server returned ${answerText}${advice ? `; ${advice}` : ''}`));
    this.status = statusCode;
    this.code = code;
  }
}

const WRONG_REGION = ['AuthorizationHeaderMalformed', 'IllegalLocationConstraintException'];

const ADVICE: ReadonlyMap<string, string> = new Map([
  ['IllegalLocationConstraintException', 'set AWS_REGION to the region of the bucket'],
  ['InvalidAccessKeyId', 'check AWS_ACCESS_KEY_ID and AWS_ENDPOINT_URL'],
  ['SignatureDoesNotMatch', 'check AWS_SECRET_ACCESS_KEY'],
  ['AccessDenied', 'check the permissions of this access key on the bucket'],
  ['RequestTimeTooSkewed', 'check the clock of this machine'],
  ['NoSuchBucket', 'create the bucket first'],
]);

/**
 * Sends a signed request, and passes a successful response to `take`. Repeats both after a broken connection or a server
 * error. Follows no redirect. Rejects with a CommandError, unless aborted.
 */
export async function requestS3<T>(
  server: S3Server,
  request: S3Request,
  take: (response: IncomingMessage) => T | Promise<T>,
): Promise<T> {
  const { settings, signal } = server;
  const { proxy } = settings;
  const through = proxy && `through the proxy ${proxy.url.origin} set in ${proxy.variable}`;
  for (let attempt = 0; ; attempt += 1) {
    try {
      const response = await send(server, request);
      const { statusCode = 0 } = response;
      if (statusCode >= 200 && statusCode < 300) return await take(response);
      throw new S3Refusal(
        through ? `${request.failure} ${through}` : request.failure,
        response,
        await documentOf(response),
      );
    } catch (error) {
      signal.throwIfAborted();
      const pauseMs = isTransient(error) ? RETRY_PAUSES_MS[attempt] : undefined;
      if (pauseMs !== undefined) await sleep(pauseMs, undefined, { signal });
      else if (error instanceof CommandError) throw error;
      else {
        const route = `${new URL(settings.base).origin}${through ? ` ${through}` : ''}`;
        throw new CommandError(`${request.failure}: ${route}: ${describeConnectionError(error)}`);
      }
    }
  }
}

function isTransient(error: unknown): boolean {
  if (error instanceof S3Refusal) return isTransientStatus(error.status) || error.code === 'RequestTimeout';
  const status = tunnelStatusOf(error);
  if (status !== undefined) return isTransientStatus(status);
  return !(error instanceof CommandError) && !hasUnknownAuthority(error);
}

function isTransientStatus(status: number): boolean {
  return [408, 429, 500, 502, 503, 504].includes(status);
}

function tunnelStatusOf(error: unknown): number | undefined {
  const { code, statusCode } = Object(error);
  return code === 'ERR_PROXY_TUNNEL' ? statusCode : undefined;
}

function hasUnknownAuthority(error: unknown): boolean {
  return /^UNABLE_TO_(?:VERIFY|GET_ISSUER)|SELF_SIGNED/.test(String(Object(error).code));
}

export function describeConnectionError(error: unknown): string {
  if (hasUnknownAuthority(error))
    return 'its certificate is from an unknown authority; set AWS_CA_BUNDLE to the file with the CA certificate';
  const status = tunnelStatusOf(error);
  // In some releases of Node.js, the error's own message has the password of the proxy.
  if (status !== undefined)
    return `the proxy returned ${status}${status === 407 ? '; check its user and password' : ''}`;
  const { code } = Object(error);
  return code === 'ECONNRESET' || code === 'EPIPE'
    ? `the connection broke (${code})`
    : reasonOf(error).trim();
}

async function send({ settings, agent, signal }: S3Server, request: S3Request): Promise<IncomingMessage> {
  const { method, key, query = {}, body } = request;
  const search = Object.entries(query).map(([name, value]) => `${name}=${encode(value)}`);
  const url = new URL(settings.base + key.split('/').map(encode).join('/'));
  url.search = search.join('&');
  const { AwsV4Signer } = await import('aws4fetch');
  const signed = await new AwsV4Signer({
    ...settings,
    service: 's3',
    method,
    url: url.href,
    // Some providers refuse an unsigned payload, and Object Lock needs the MD5.
    headers: {
      'x-amz-content-sha256': body?.sha256 ?? hash('sha256', ''),
      ...(body && { 'content-md5': body.md5, ...settings.encryption }),
    },
  }).sign();
  const headers = {
    ...Object.fromEntries(signed.headers),
    // Without `expect`, a server that refuses the upload closes the connection in the middle of the body, and its
    // reason is lost.
    ...(body && { 'content-length': body.bytes, expect: '100-continue' }),
  };
  const start = url.protocol === 'https:' ? httpsRequest : httpRequest;
  return new Promise((resolve, reject) => {
    const outgoing = start(url, {
      method,
      headers,
      agent,
      signal,
      ca: settings.ca,
      timeout: IDLE_TIMEOUT_MS,
    });
    let response: IncomingMessage | undefined;
    outgoing.on('error', reject).once('response', (arrived) => {
      response = arrived;
      resolve(arrived);
    });
    outgoing.once('timeout', () =>
      (response ?? outgoing).destroy(new Error(`no data for ${IDLE_TIMEOUT_MS / 1000} s`)),
    );
    if (body === undefined) outgoing.end();
    else sendBody(outgoing, body.file);
  });
}

/**
 * Sends the file once the server says `100 Continue`, or after `CONTINUE_MS`. Sends nothing if a response comes first.
 */
function sendBody(outgoing: ClientRequest, file: string): void {
  const begin = (): void => {
    stopWaiting();
    const content = createReadStream(file).on('error', (error) => outgoing.destroy(error));
    outgoing.once('close', () => content.destroy());
    content.pipe(outgoing);
  };
  const timer = setTimeout(begin, CONTINUE_MS);
  const stopWaiting = (): void => {
    clearTimeout(timer);
    outgoing.off('continue', begin);
  };
  outgoing.once('continue', begin).once('close', stopWaiting);
  outgoing.once('response', (response) => {
    stopWaiting();
    // The connection still expects the rest of the body.
    if (!outgoing.writableEnded) response.once('end', () => outgoing.destroy());
  });
}

/** Percent-encodes a text as AWS Signature Version 4 does. */
function encode(text: string): string {
  return encodeURIComponent(text).replace(
    /[!'()*]/g,
    (one) => `%${one.charCodeAt(0).toString(16).toUpperCase()}`,
  );
}

export async function documentOf(response: AsyncIterable<Buffer>): Promise<string> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of response) {
    bytes += chunk.length;
    if (bytes > MAX_DOCUMENT_BYTES) throw new Error('the response is larger than 8 MiB');
    chunks.push(chunk);
  }
  return Buffer.concat(chunks).toString();
}

const ENTITIES: Readonly<Record<string, string>> = { amp: '&', lt: '<', gt: '>', quot: '"', apos: "'" };

/**
 * Returns the texts of all XML elements with this name and without children.
 *
 * An XML library would not shorten this, because its options and the check of its result take as many lines. A conforming
 * parser would also reject a whole listing if an unrelated key has a control character, which XML 1.0 forbids.
 */
export function textsIn(document: string, element: string): string[] {
  return [...document.matchAll(new RegExp(`<${element}>([^<]*)</${element}>`, 'g'))].map(([, text = '']) =>
    text.replace(
      /&(?:(amp|lt|gt|quot|apos)|#(\d{1,6}|x[\da-fA-F]{1,5}));/g,
      (_, name: string, number: string) => ENTITIES[name] ?? String.fromCodePoint(Number(`0${number}`)),
    ),
  );
}
