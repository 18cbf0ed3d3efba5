import type { OutgoingHttpHeaders, RequestListener, ServerResponse } from 'node:http';
import { getRequestListener } from '@hono/node-server';
import { type ApiRequest, operatorOf } from '../http/api-request.ts';
import { REQUEST_ID_HEADER } from '../http/headers.ts';
import { NodeExchange } from '../http/node-http.ts';
import { dropRest } from '../http/node-request.ts';
import { splitTarget } from '../http/target.ts';
import type { PortApp } from './context.ts';

/** Serves an app on a `node:http` server, through @hono/node-server. */
export function nodeListener(app: PortApp): RequestListener {
  const requests = new WeakMap<object, ApiRequest>();
  const listener = getRequestListener(
    (request, env) => app.fetch(request, { ...env, http: requests.get(env.incoming) }),
    // `dropRest` does that, and leaves a slow sender more time to get its response.
    { autoCleanupIncoming: false },
  );
  return (incoming, outgoing) => {
    const http = new NodeExchange(incoming, outgoing, operatorOf);
    requests.set(incoming, http);
    if (!PLAIN_TARGET.test(http.target) || !PLAIN_HOST.test(http.header('host') ?? ''))
      incoming.url = urlOf(http);
    spellHeaders(outgoing);
    void listener(incoming, outgoing).then(() => incoming.complete || dropRest(incoming));
  };
}

const PLAIN_TARGET = /^\/[\w/.,:-]*(?:\?[\w/.,:&=-]*)?$/;
const PLAIN_HOST =
  /^(?:localhost|(?:(?:25[0-5]|2[0-4]\d|1\d\d|[1-9]?\d)\.){3}(?:25[0-5]|2[0-4]\d|1\d\d|[1-9]?\d)):[1-5]?\d{1,4}$/;

/**
 * A valid URL for any request. The adapter would answer a bare 400 to a backslash, an escaped dot or an odd `Host`. Some of
 * these are valid here, and the others get an explanation.
 */
export function urlOf(http: Pick<ApiRequest, 'target' | 'header' | 'socket'>): string {
  const scheme = http.socket !== null && 'encrypted' in http.socket ? 'https' : 'http';
  const origin = URL.parse(`${scheme}://${http.header('host') ?? ''}`)?.origin ?? `${scheme}://localhost`;
  const target = splitTarget(http.target);
  if (target.type === 'problem') return origin;
  const { path, query } = target.value;
  return `${origin}${path.toWellFormed().split('/').map(encodeURIComponent).join('/')}${query === null ? '' : `?${query}`}`;
}

/** A Web Response has its header names in lower case, but scripts search the output of curl for `X-Metad-Version`. */
function spellHeaders(outgoing: ServerResponse): void {
  const writeHead = outgoing.writeHead.bind(outgoing);
  Object.assign(outgoing, {
    writeHead(status: number, headers: OutgoingHttpHeaders = {}) {
      const spelled: OutgoingHttpHeaders = {};
      for (const name in headers) spelled[spellingOf(name)] = headers[name];
      return writeHead(status, spelled);
    },
  });
}

const USUAL_NAMES = [
  'Content-Type',
  'Content-Length',
  'X-Metad-Version',
  REQUEST_ID_HEADER,
  'ETag',
  'WWW-Authenticate',
];
const SPELLINGS = new Map(USUAL_NAMES.map((name) => [name.toLowerCase(), name]));

export function spellingOf(name: string): string {
  return SPELLINGS.get(name) ?? name.replace(/\b[a-z]/g, (letter) => letter.toUpperCase());
}
