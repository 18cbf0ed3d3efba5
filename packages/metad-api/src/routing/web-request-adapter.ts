import {
  type ApiRequest,
  accountOfPeer,
  type BodySource,
  type BudgetAccountOf,
} from '../http/api-request.ts';

/**
 * Adapts a Web Request to an `ApiRequest`, for requests that don't come from a `node:http` server, such as those of
 * `app.request()`. `target` is given separately, because a Web Request has already resolved the dots in its path.
 */
export function apiRequestOf(
  request: Pick<Request, 'method' | 'headers' | 'signal' | 'body'>,
  {
    target,
    peerAddress,
    claimantOf = accountOfPeer,
    answered,
  }: Pick<ApiRequest, 'target'> & {
    readonly peerAddress?: string;
    readonly claimantOf?: BudgetAccountOf;
    readonly answered?: Promise<unknown> | undefined;
  },
): ApiRequest {
  const { method, headers, signal } = request;
  return {
    method,
    target,
    peerAddress,
    socket: null,
    body: webBody(request),
    get claimant() {
      return claimantOf(this);
    },
    header: (name) => headers.get(name) ?? undefined,
    onGone(listener) {
      if (signal.aborted) listener();
      else signal.addEventListener('abort', listener, { once: true });
      return () => signal.removeEventListener('abort', listener);
    },
    onDone: (listener) => void answered?.then(listener, listener),
  };
}

/** The body of a Web Request. */
export function webBody(request: Pick<Request, 'headers' | 'body'>): BodySource {
  return {
    announced: Number(request.headers.get('content-length') ?? 0),
    awaitsContinue: false,
    async read(sink) {
      try {
        for await (const chunk of request.body ?? []) if (!sink.take(chunk)) break;
      } catch {
        return sink.end('brokenOff');
      }
      sink.end('read');
    },
  };
}

export function targetOf({ url }: Request): string {
  const { pathname, search } = new URL(url);
  return pathname + search;
}
