import { randomBytes } from 'node:crypto';
import { performance } from 'node:perf_hooks';

/** Describes a completed request, for metrics and logs. */
export interface RequestReport {
  readonly app: 'metadata' | 'manage' | 'cluster';
  readonly method: string;
  /**
   * The route pattern, with `?wait=true` for a long poll. There are only a few routes, so they can be labels of
   * metrics.
   */
  readonly route: string;
  readonly status: number;
  readonly seconds: number;
  readonly requestId: string;
  /** On the metadata port: `ADDRESS` or `ADDRESS@NETWORK`, if the client is known. */
  readonly client?: string | undefined;
  /** Set for a request that was refused because of overload. */
  readonly isShed?: true | undefined;
}

export const STREAM_ROUTE = 'stream';
/** The route of requests that the HTTP server has refused. Their duration is unknown. */
export const MALFORMED_ROUTE = 'malformed';
/**
 * The route of the requests of guests that must wait for their registration. These requests do not indicate errors of
 * the node.
 */
export const UNREGISTERED_ROUTE = 'unregistered';
const WAIT = '?wait=true';

/** Returns the route label for long polls on `route`. */
export function waitRoute(route: string): string {
  return `${route}${WAIT}`;
}

/**
 * Whether requests of this route stay open for as long as their clients want, so that their duration is not a measure
 * of latency.
 */
export function isHeldRoute(route: string): boolean {
  return route === STREAM_ROUTE || route.endsWith(WAIT);
}

/** An entry of the audit log: a refused request, or a request that changed permissions. */
export interface AuditEntry {
  readonly app: RequestReport['app'];
  /** The name of the credential. Null for the port's own token, and for an unknown client. */
  readonly name: string | null;
  readonly address: string | null;
  readonly method: string;
  /** Without the query. */
  readonly path: string;
  readonly status: number;
  readonly requestId: string;
  /** Set for a request that was refused because of overload. */
  readonly isShed?: true | undefined;
}

/** Measures one request from its arrival to its response. */
export class Exchange {
  readonly requestId: string;
  /** Whether the request belongs in the audit log even if it succeeds. */
  isAudited = false;
  /** Whether the request was refused because of overload. */
  isShed = false;
  client: string | undefined;
  readonly #observer: Observer;
  readonly #app: RequestReport['app'];
  readonly #method: string;
  /** Time of `performance.now()`, in milliseconds. */
  readonly startedAt = performance.now();

  constructor(observer: Observer, requestId: string, app: RequestReport['app'], method: string) {
    this.requestId = requestId;
    this.#observer = observer;
    this.#app = app;
    this.#method = method;
  }

  end(route: string, status: number): void {
    const seconds = (performance.now() - this.startedAt) / 1000;
    const [app, method, requestId] = [this.#app, this.#method, this.requestId];
    const report = { app, method, route, status, seconds, requestId, client: this.client };
    this.#observer.onRequest?.(this.isShed ? { ...report, isShed: true } : report);
  }

  audit(entry: Omit<AuditEntry, 'app' | 'method' | 'requestId'>): void {
    const [app, method, requestId] = [this.#app, this.#method, this.requestId];
    this.#observer.onAudit?.({ app, method, ...entry, requestId, ...(this.isShed && { isShed: true }) });
  }

  /** Reports a bug or a fault. The client only learns that there was an internal error. */
  fail(error: unknown): void {
    this.#observer.onError(error, this.requestId);
  }
}

/** Gives each request an ID and reports its result. */
export class Observer {
  readonly #nextId: () => string;
  readonly onRequest: ((report: RequestReport) => void) | undefined;
  readonly onError: (error: unknown, requestId: string) => void;
  readonly onAudit: ((entry: AuditEntry) => void) | undefined;

  constructor(options: {
    readonly requestId?: (() => string) | undefined;
    readonly onRequest?: ((report: RequestReport) => void) | undefined;
    readonly onError?: ((error: unknown, requestId: string) => void) | undefined;
    readonly onAudit?: ((entry: AuditEntry) => void) | undefined;
  }) {
    this.#nextId = options.requestId ?? createRequestIds();
    this.onRequest = options.onRequest;
    this.onAudit = options.onAudit;
    this.onError = options.onError ?? ((error, requestId) => console.error(requestId, error));
  }

  begin(app: RequestReport['app'], method: string): Exchange {
    return new Exchange(this, this.#nextId(), app, method);
  }
}

/**
 * Returns a generator of request ids: a random prefix and a counter, unique over all requests and processes. The ids
 * help to find a request in a log, and are not secret.
 */
export function createRequestIds(): () => string {
  const prefix = randomBytes(6).toString('hex');
  let count = 0;
  return () => {
    count += 1;
    return `${prefix}-${count.toString(36)}`;
  };
}
