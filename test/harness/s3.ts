import { hash } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';

/** Returns true if it has dealt with the request. */
type Fault = (request: IncomingMessage, response: ServerResponse) => boolean;

export interface FakeBucket {
  /** For metadctl, unless it listens on a socket file. */
  readonly env: NodeJS.ProcessEnv;
  /** By their keys. */
  readonly objects: Map<string, Buffer>;
  /** The method of each request. */
  readonly methods: string[];
  fault: Fault | null;
  close(): void;
}

const PAGE_KEYS = 3;

/**
 * Stands in for S3 on loopback or on a socket file, with the bucket `bucket`.
 * It checks hashes, but no signature: the system test `off-site` does.
 */
export async function serveBucket(socket?: string): Promise<FakeBucket> {
  const server = createServer((request, response) => {
    bucket.methods.push(request.method ?? '');
    if (!bucket.fault?.(request, response))
      answer(bucket.objects, request, response).catch(() => response.destroy());
  });
  await once(
    server.listen(socket === undefined ? { port: 0, host: '127.0.0.1' } : { path: socket }),
    'listening',
  );
  const bucket: FakeBucket = {
    env: {
      AWS_ENDPOINT_URL: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
      AWS_ACCESS_KEY_ID: 'key-id',
      AWS_SECRET_ACCESS_KEY: 'secret-of-the-bucket',
      // The machine may have a proxy.
      no_proxy: '*',
    },
    objects: new Map(),
    methods: [],
    fault: null,
    close: () => server.close().closeAllConnections(),
  };
  return bucket;
}

export function refuse(response: ServerResponse, status: number, code: string): true {
  response.writeHead(status).end(`<Error><Code>${code}</Code></Error>`);
  return true;
}

async function answer(
  objects: Map<string, Buffer>,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<unknown> {
  const { pathname, searchParams } = new URL(request.url ?? '', 'http://127.0.0.1');
  const key = decodeURIComponent(pathname.replace('/bucket/', ''));
  const body = await buffer(request);
  if (request.headers['x-amz-content-sha256'] !== hash('sha256', body))
    return refuse(response, 400, 'XAmzContentSHA256Mismatch');
  if (request.method === 'PUT') {
    if (request.headers['content-md5'] !== hash('md5', body, 'base64'))
      return refuse(response, 400, 'BadDigest');
    objects.set(key, body);
    return response.setHeader('etag', `"${hash('md5', body)}"`).end();
  }
  if (request.method === 'DELETE') {
    objects.delete(key);
    return response.writeHead(204).end();
  }
  if (key === '') return response.end(listing(objects, searchParams));
  return objects.has(key) ? response.end(objects.get(key)) : refuse(response, 404, 'NoSuchKey');
}

function listing(objects: Map<string, Buffer>, query: URLSearchParams): string {
  const keys = [...objects.keys()]
    .filter(
      (key) => key.startsWith(query.get('prefix') ?? '') && key > (query.get('continuation-token') ?? ''),
    )
    .sort();
  const page = keys.slice(0, PAGE_KEYS);
  const text = (key = '') => key.replaceAll('&', '&amp;').replaceAll("'", '&#39;');
  const items = page.map(
    (key) => `<Contents><Key>${text(key)}</Key><Size>${objects.get(key)?.length}</Size></Contents>`,
  );
  const more = `<IsTruncated>${keys.length > PAGE_KEYS}</IsTruncated><NextContinuationToken>${text(page.at(-1))}</NextContinuationToken>`;
  return `<ListBucketResult>${more}${items.join('')}</ListBucketResult>`;
}
