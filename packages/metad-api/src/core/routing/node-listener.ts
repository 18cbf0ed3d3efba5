import type { RequestListener } from 'node:http';
import { getRequestListener, type HttpBindings, RequestError } from '@hono/node-server';
import { type ApiRequest, accountOfPeer } from '../http/api-request.ts';
import { NodeExchange } from '../http/node-http.ts';
import { dropRest, lingerOnClose } from '../http/node-request.ts';
import type { Observer } from '../http/observer.ts';
import { splitTarget } from '../http/target.ts';
import type { PortApp } from './context.ts';

/** Serves an app on a `node:http` server, through @hono/node-server. `observer` gets the errors that the app cannot report. */
export function nodeListener(app: PortApp, observer: Pick<Observer, 'onError'>): RequestListener {
  /**
   * Hands the current request to the app, which the adapter calls synchronously. A WeakMap of all requests would slow
   * the garbage collector.
   */
  let http: ApiRequest | undefined;
  const listener = getRequestListener(
    (request, env) => {
      const { incoming, outgoing } = env as HttpBindings;
      return app.fetch(request, { incoming, outgoing, http, target: http && splitTarget(http.target) });
    },
    {
      // `dropRest` discards an unread body instead, and leaves a slow sender more time to get its response.
      autoCleanupIncoming: false,
      overrideGlobalObjects: false,
      errorHandler(error) {
        if (error instanceof RequestError) return new Response(null, { status: 400 });
        observer.onError(error, '');
        return new Response(null, { status: 500 });
      },
    },
  );
  /** The last `Host` that the adapter accepts unchanged. Most requests repeat it, and skip the check. */
  let acceptedHost = 'localhost';
  return (incoming, outgoing) => {
    http = new NodeExchange(incoming, outgoing, accountOfPeer);
    const host = http.header('host') ?? '';
    if (host !== acceptedHost && URL.parse(`http://${host}`)?.host === host) acceptedHost = host;
    if (host !== acceptedHost || !ACCEPTED_TARGET.test(http.target)) incoming.url = urlOf(http);
    if (!outgoing.shouldKeepAlive) lingerOnClose(incoming);
    void listener(incoming, outgoing).then(() => incoming.complete || dropRest(incoming));
    http = undefined;
  };
}

/** The request targets that the adapter accepts unchanged. */
const ACCEPTED_TARGET = /^\/[\w/.,:-]*(?:\?[\w/.,:&=-]*)?$/;

/**
 * Returns a valid URL for any request. The adapter would return a bare 400 for a backslash, an escaped dot or an odd
 * `Host`. Some of these requests are valid here, and the others must get an error with an explanation.
 */
export function urlOf(http: Pick<ApiRequest, 'target' | 'header' | 'socket'>): string {
  const scheme = http.socket !== null && 'encrypted' in http.socket ? 'https' : 'http';
  const origin = URL.parse(`${scheme}://${http.header('host') ?? ''}`)?.origin ?? `${scheme}://localhost`;
  const target = splitTarget(http.target);
  if (target.type === 'problem') return origin;
  const { path, query } = target.value;
  return `${origin}${path.toWellFormed().split('/').map(encodeURIComponent).join('/')}${query === null ? '' : `?${query}`}`;
}
