import type http from 'node:http';
import type https from 'node:https';
import type { Readable } from 'node:stream';
import { check, SCALAR, TEXT, TEXTS } from './checks.ts';
import { MetadError } from './metad-error.ts';

/** One request to one node. */
export interface Outgoing {
  readonly method: string;
  /** Path and query, encoded for the request line. */
  readonly target: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: string | undefined;
  /** Time limit from the start to the last byte of the response. For a download, to its first byte. */
  readonly timeLimitMs: number;
  /** Maximum pause within the body of the response. Default: none, and for a download 60 seconds. Browsers ignore it. */
  readonly maxPauseMs?: number | undefined;
  /** Whether the caller reads the body of a successful response. */
  readonly isDownload?: boolean;
}

export interface ExchangeLimits {
  readonly connectTimeoutMs: number;
  readonly maxResponseBytes: number;
}

export interface NodeAnswer {
  readonly type: 'answer';
  readonly status: number;
  readonly headers: http.IncomingHttpHeaders;
  /** The body, decoded as UTF-8. Empty for a successful download. */
  readonly text: string;
  /** The body before decoding. Set for every response except a successful download, which has `body` instead. */
  readonly bytes?: Uint8Array;
  /** The body of a download. The caller must read or destroy it. */
  readonly body?: Readable;
  /** Returns why the node has not sent all of `body`. Null if it has not failed so far, or if the caller has closed the body. */
  readonly bodyFailure?: () => string | null;
}

/** The attempt got no response, or only part of one. */
export interface NoAnswer {
  readonly type: 'failed';
  readonly reason: string;
  readonly cause: unknown;
  /** Whether the node may have received the request, and may have done it. */
  readonly mayHaveArrived: boolean;
  /** Whether the node closed an idle keep-alive connection just as it was used again. That is not a failure of the node. */
  readonly wasIdleClose: boolean;
  /** Whether the response exceeded `maxResponseBytes`. */
  readonly isTooLarge?: boolean;
}

export function noAnswer(reason: string, mayHaveArrived: boolean, cause?: unknown): NoAnswer {
  return { type: 'failed', reason, cause, mayHaveArrived, wasIdleClose: false };
}

export function tooLarge({ maxResponseBytes }: ExchangeLimits): NoAnswer {
  const reason = `the response is larger than maxResponseBytes (${maxResponseBytes})`;
  return { ...noAnswer(reason, true), isTooLarge: true };
}

/** Any of them aborts the request. Their listeners are removed when it ends. */
export type Signals = readonly AbortSignal[];

export interface ExchangeOptions {
  readonly limits: ExchangeLimits;
  readonly signals: Signals;
  /** Which address of the node's name to connect to. The `Host` header and TLS still use the name. */
  readonly address?: string | undefined;
}

export interface TransportOptions {
  readonly tls?: Pick<https.AgentOptions, 'ca' | 'cert' | 'key' | 'servername'> | undefined;
}

/** Carries the requests of one client: over `node:http`, or over `fetch` in a browser. */
export interface Transport {
  /**
   * Sends a request and reads the whole response. Failures of the network and of the node are returned. Rejects only with
   * the reason of an aborted signal, and then closes the connection.
   */
  exchange(node: URL, outgoing: Outgoing, options: ExchangeOptions): Promise<NodeAnswer | NoAnswer>;
  /** Returns one address for each node behind the URL's name. Absent in a browser, which resolves names by itself. */
  addressesOf?(node: URL): Promise<readonly string[]>;
  close(): void;
}

/** Query parameters; those that are undefined or null are left out. */
export type Query = Readonly<Record<string, string | number | null | undefined>>;

/** Returns the options that are sent as query parameters of the same names. */
export function parametersOf<Name extends string>(
  options: { readonly [name in NoInfer<Name>]?: Query[string] },
  ...names: readonly Name[]
): Query {
  return Object.fromEntries(names.map((name) => [name, options[name]]));
}

/** Builds the request target for a path below `prefix`. It encodes each path segment, and refuses `.` and `..`. */
export function targetOf(prefix: string, path: string, query: Query = {}): string {
  const segments = check('the path', path, TEXT)
    .split('/')
    .filter((segment) => segment !== '');
  if (segments.some((segment) => segment === '.' || segment === '..')) {
    throw new MetadError('invalid', `${JSON.stringify(path)} is not a valid path: it contains "." or ".."`);
  }
  const encoded = segments.map((segment) => `/${encodeURIComponent(segment)}`).join('');
  return `${prefix}${encoded}` === '' ? `/${searchOf(query)}` : `${prefix}${encoded}${searchOf(query)}`;
}

/** Returns the path of a write. Throws if a name is empty, because `targetOf` would then select another path. */
export function writtenPath(path: string, { mayEndInSlash = false } = {}): string {
  if (!(mayEndInSlash ? /\/\// : /.\/$|\/\//s).test(check('the path', path, TEXT))) return path;
  throw new MetadError(
    'invalid',
    `${JSON.stringify(path)} has an empty name, as if a variable were empty; add the name, or remove the slash`,
  );
}

/** Returns a name or an id as one segment of a path. Throws if it would lead to another route. */
export function segmentOf(name: string): string {
  if (check('the name or id', name, TEXT) !== '' && !name.includes('/')) return name;
  throw new MetadError(
    'invalid',
    `${JSON.stringify(name)} is not a valid name or id: it is empty or contains "/"`,
  );
}

/** Builds a parameter that lists names. Throws when a name contains a comma, which separates them. */
export function nameList(names: readonly string[]): string {
  const invalid = check('the list of names', names, TEXTS).find((name) => name.includes(','));
  if (invalid === undefined) return names.join(',');
  throw new MetadError(
    'invalid',
    `${JSON.stringify(invalid)} contains a comma, so it cannot be sent in a comma-separated list of names`,
  );
}

function searchOf(query: Query): string {
  const search = new URLSearchParams();
  for (const [name, value] of Object.entries(query)) {
    if (value !== undefined && value !== null) search.set(name, String(check(name, value, SCALAR)));
  }
  return search.size === 0 ? '' : `?${search}`;
}
