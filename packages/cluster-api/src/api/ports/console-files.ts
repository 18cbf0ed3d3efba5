import { hash } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import type { IncomingMessage, OutgoingHttpHeaders, RequestListener } from 'node:http';
import { reasonOf } from '../../process/reason.ts';

/**
 * The folder of the built console: beside the bundle, or the last build in `dist/` when the node runs from the sources.
 */
const BUILT = new URL(
  import.meta.url.endsWith('.ts') ? '../../../dist/console/' : 'console/',
  import.meta.url,
);

/** A file of the console, with its content type. */
interface Source {
  readonly name: string;
  readonly type: string;
}

const CONSOLE_TARGET = /^\/console(?:[/?]|$)/;

/** Only these targets are served, so no part of a request becomes the name of a file. */
const FILES: ReadonlyMap<string, Source> = new Map([
  ['/console/', { name: 'index.html', type: 'text/html; charset=utf-8' }],
  ['/console/console.js', { name: 'console.js', type: 'text/javascript; charset=utf-8' }],
  ['/console/console.css', { name: 'console.css', type: 'text/css; charset=utf-8' }],
  ['/console/icon.svg', { name: 'icon.svg', type: 'image/svg+xml' }],
]);

const POLICY = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self'",
  "img-src 'self'",
  "connect-src 'self'",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
  // With these directives, the browser refuses to turn any string into markup or code.
  "require-trusted-types-for 'script'",
  "trusted-types 'none'",
].join('; ');

const HEADERS = {
  'Content-Security-Policy': POLICY,
  'X-Frame-Options': 'DENY',
  'X-Content-Type-Options': 'nosniff',
  'Cross-Origin-Opener-Policy': 'same-origin',
  'Cross-Origin-Resource-Policy': 'same-origin',
  'Referrer-Policy': 'same-origin',
  // The file names do not change in an upgrade, so the browser must revalidate its cache each time.
  'Cache-Control': 'no-cache',
};

interface Loaded {
  readonly uncompressed: Buffer;
  readonly gzipped: Buffer;
  readonly etag: string;
}

interface Reply {
  readonly status: number;
  readonly headers: OutgoingHttpHeaders;
  readonly body?: Buffer;
}

/**
 * Serves the files of the web console, and passes every other request on. The files are the same for everybody and
 * contain no data, so they need no token. They are not part of the API or its OpenAPI document.
 */
export function withConsole(next: RequestListener, folder: URL = BUILT): RequestListener {
  const loaded = new Map<Source, Promise<Loaded>>();
  const replyTo = async (request: IncomingMessage, source: Source): Promise<Reply> => {
    const loading = loaded.getOrInsertComputed(source, () => load(new URL(source.name, folder)));
    try {
      return fileReply(request, source, await loading);
    } catch (error) {
      loaded.delete(source);
      const text = `The console is not built, or can't be read (${source.name}: ${codeOf(error)}). In a checkout, run "npm run build".\n`;
      return {
        status: 503,
        headers: { 'Content-Type': 'text/plain; charset=utf-8' },
        body: Buffer.from(text),
      };
    }
  };
  return (request, response) => {
    const { method, url = '' } = request;
    if (!CONSOLE_TARGET.test(url)) return next(request, response);
    // Set first, so that the manage app's error responses for these paths have the security headers too.
    for (const [name, value] of Object.entries(HEADERS)) response.setHeader(name, value);
    if (method !== 'GET' && method !== 'HEAD') return next(request, response);
    const send = ({ status, headers, body }: Reply): void => {
      const length = status === 304 ? {} : { 'Content-Length': body?.length ?? 0 };
      response.writeHead(status, { ...headers, ...length }).end(body);
    };
    const [path = ''] = url.split('?', 1);
    // A relative address also works below the path of a proxy.
    if (path === '/console') return send({ status: 302, headers: { Location: 'console/' } });
    const source = FILES.get(path);
    if (source === undefined) return next(request, response);
    void replyTo(request, source).then(send);
  };
}

async function load(file: URL): Promise<Loaded> {
  const uncompressed = await readFile(file);
  // Most nodes never serve the console, and loading zlib would delay each start.
  const { gzip } = process.getBuiltinModule('node:zlib');
  const gzipped = await new Promise<Buffer>((resolve, reject) =>
    gzip(uncompressed, (error, result) => (error ? reject(error) : resolve(result))),
  );
  return { uncompressed, gzipped, etag: `W/"${hash('sha256', uncompressed, 'base64url')}"` };
}

function fileReply(
  { headers }: IncomingMessage,
  { type }: Source,
  { uncompressed, gzipped, etag }: Loaded,
): Reply {
  const common = { ETag: etag, Vary: 'Accept-Encoding' };
  if (headers['if-none-match'] === etag) return { status: 304, headers: common };
  const takesGzip = /\bgzip\b(?!\s*;\s*q=0(?:\.0*)?\s*(?:,|$))/.test(headers['accept-encoding'] ?? '');
  return {
    status: 200,
    headers: { ...common, 'Content-Type': type, ...(takesGzip && { 'Content-Encoding': 'gzip' }) },
    body: takesGzip ? gzipped : uncompressed,
  };
}

/** Returns the code of an error. Its message would show the path of the installation to a client without a token. */
function codeOf(error: unknown): string {
  return error instanceof Error && 'code' in error ? String(error.code) : reasonOf(error);
}
