import { type Request, send } from '../../harness/http.ts';

// The most expensive requests that the default limits allow.

export interface LargeRequest extends Pick<Request, 'method' | 'path'> {
  readonly port: 'metadata' | 'manage' | 'cluster';
  readonly body?: unknown;
  readonly headers?: Readonly<Record<string, string>>;
  /** The statuses that it may get besides 200 and those of overload. */
  readonly mayGet?: readonly number[];
}

/** A client that may read all data. */
export const READER = '192.0.2.7';
/** The branch with 100,000 values that the reads expect. */
export const LARGE_BRANCH = '/large';

const MIB = 1024 * 1024;

export function times<T>(count: number, itemAt: (i: number) => T): T[] {
  return Array.from({ length: count }, (_, i) => itemAt(i));
}

/** A document with this many values, in groups of ten. */
export function values(count: number, value = 'v'): object {
  const group = Object.fromEntries(times(10, (i) => [`k${i}`, value]));
  return Object.fromEntries(times(count / 10, (i) => [`h${i}`, group]));
}

export function put(path: string, body: unknown): LargeRequest {
  return { port: 'manage', method: 'PUT', path, body };
}

const post = (path: string, body?: unknown): LargeRequest => ({ port: 'manage', method: 'POST', path, body });
const get = (path: string): LargeRequest => ({ port: 'manage', path, mayGet: [404, 410, 413] });
const address = (n: number, i: number): string =>
  `10.${2 * (n % 100) + (i >> 16)}.${(i >> 8) & 255}.${i & 255}`;
const byAddress = (n: number, count: number, value: unknown): object =>
  Object.fromEntries(times(count, (i) => [address(n, i), value]));

/** Each kind returns requests that are sent at once. `n` is unique, and `version` is a recent write that may be undone. */
export const LARGEST_REQUESTS: Readonly<Record<string, (n: number, version: number) => LargeRequest[]>> = {
  merges: (n) => times(2, (i) => put(`/v1/data/merged/${n}/${i}`, values(100_000))),
  replacement: (n) => [post(`/v1/data${LARGE_BRANCH}`, values(100_000, `v${n}`))],
  'writes just below the size for a worker': (n) =>
    times(20, (i) => put(`/v1/data/medium/${i}`, values(9900, `v${n}`))),
  removals: () => times(20, (i) => ({ port: 'manage', method: 'DELETE', path: `/v1/data/medium/${i}` })),
  'long values': (n) =>
    times(8, (i) =>
      put(
        `/v1/data/long/${i}`,
        times(7, () => String(n).padEnd(MIB, 'x')),
      ),
    ),
  'short bodies with long paths': (n) =>
    times(6, (i) => put(`/v1/data/deep/${i}`, { ['k'.repeat(1900)]: times(8000, () => n) })),
  mappings: (n) => [put('/v1/mapping', byAddress(n, 100_000, { app: LARGE_BRANCH }))],
  rules: (n) => [put('/v1/rule', byAddress(n, 100_000, [{ path: LARGE_BRANCH, mode: 1 }]))],
  hosts: (n) => {
    const host = (i: number) => ({ addresses: [`${address(n, i)}@hosts`], data: values(90) });
    return [post('/v1/batch', { do: times(1000, (i) => ({ put: `/v1/hosts/h${n}-${i}`, value: host(i) })) })];
  },
  previews: (n) =>
    times(2, () =>
      post('/v1/batch-preview?reach=true', {
        do: [{ put: `/v1/data${LARGE_BRANCH}`, value: values(100_000, `p${n}`) }],
      }),
    ),
  conditions: (n) =>
    times(12, (i) => ({
      ...put(`/v1/data${LARGE_BRANCH}/h${i}`, { n }),
      headers: { 'If-Match': '"1.json"' },
      mayGet: [412],
    })),
  undo: (_, version) =>
    ['/v1/undo-preview', '/v1/undo'].map((path) => ({ ...post(path, { version }), mayGet: [410, 412] })),
  erase: () => ['/v1/erase-preview', '/v1/erase'].map((path) => post(path, { path: '/medium' })),
  'values on the cluster port': (n) =>
    times(32, (i) => ({
      port: 'cluster',
      method: 'POST',
      path: '/write',
      body: { Put: { key: `kv/${i}`, value: String(n).padEnd(MIB, 'x') } },
    })),
  'reads of all keys': () => times(4, () => ({ port: 'cluster', path: '/read-all' })),
  maintenance: () => [
    { port: 'cluster', path: '/backup' },
    ...['/snapshot', '/compare', '/shrink'].map(
      (path) => ({ ...post(path), port: 'cluster', mayGet: [409] }) as const,
    ),
    get('/v1/cluster/members'),
  ],
  'reads of the manage port': (_, version) =>
    [
      ...[
        'data',
        `data${LARGE_BRANCH}`,
        `data${LARGE_BRANCH}?version=${version - 1}`,
        'mapping',
        'rule',
        'names/merged',
      ],
      ...[
        'search?text=missing',
        'hidden',
        'hosts',
        'clients',
        'fleet',
        'states',
        'roster',
        'guests',
        'history',
      ],
      ...[`readers${LARGE_BRANCH}`, `rollout/${version}`, `diff?from=1`, `changes?after=${version - 1}`],
    ].map((path) => get(`/v1/${path}`)),
  'reads of the metadata port': () =>
    ['/', LARGE_BRANCH].map((path) => ({
      port: 'metadata',
      path,
      headers: { 'X-Forwarded-For': READER },
      mayGet: [413],
    })),
};

/** Sends a request once. */
export function sendLarge(ports: Readonly<Record<LargeRequest['port'], number>>, request: LargeRequest) {
  const { port, method, path, body, headers } = request;
  return send({
    port: ports[port],
    method,
    path,
    headers: { Accept: 'application/json', ...headers },
    body: JSON.stringify(body),
    timeoutMs: 600_000,
    maxBytes: 16 * MIB,
  });
}
