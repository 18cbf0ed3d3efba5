import { once } from 'node:events';
import { createServer, type IncomingHttpHeaders, type ServerHttp2Stream } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { EtcdClient } from '../../src/imports/etcd-client.ts';
import { grpcDownloaderFor } from '../../src/imports/etcd-grpc.ts';
import { readEtcd } from '../../src/imports/from-etcd.ts';
import { type Downloader, OversizeResponse, SourceRefusal } from '../../src/imports/http-client.ts';
import { ImportBuffer } from '../../src/imports/import-buffer.ts';

// etcd's refusals and limits. test/system/moving-in.test.ts meets them in a real etcd.

function refusal(status: number, body: object | string): SourceRefusal {
  return new SourceRefusal('etcd', { status, text: typeof body === 'string' ? body : JSON.stringify(body) });
}

/** A gateway with these keys. `check` sees each page, and may throw. */
function gatewayOf(
  keys: readonly string[],
  check: (from: string, page: readonly string[]) => void,
): Downloader {
  return async (_, { body } = {}) => {
    const { key, range_end, limit = 0 } = Object(body);
    const [from, to] = [atob(key), atob(range_end)];
    const found = keys.filter((one) => one >= from && (to === '\0' || one < to));
    const page = found.slice(0, limit);
    check(from, page);
    const kvs = page.map((one) => ({ key: btoa(one), value: btoa('v') }));
    return { header: { revision: '8' }, kvs, more: found.length > limit, count: found.length };
  };
}

async function read(gateway: Downloader, { prefix = '/', groups = new Map(), grpc = gateway } = {}) {
  const buffer = new ImportBuffer();
  await readEtcd(await EtcdClient.open({ gateway, grpc }, null), buffer, { prefix, groups });
  const { data, warnings } = buffer.finish();
  return { paths: [...data.values.keys()], warnings };
}

test('a user who may read only the prefix imports it', async () => {
  const gateway = gatewayOf(['/shop/a'], (from) => {
    if (!from.startsWith('/shop/')) throw refusal(403, { code: 7, message: 'etcdserver: permission denied' });
  });
  expect(await read(gateway, { prefix: '/shop' })).toEqual({
    paths: ['/a'],
    warnings: [expect.stringContaining('may not read /_metad/'), expect.stringContaining('any other keys')],
  });
  await expect(read(gateway)).rejects.toThrow(
    'may not read /; grant the user read access in etcd, or choose a --prefix',
  );
  await expect(read(gateway, { prefix: '/shop', groups: new Map([['a', 'a']]) })).rejects.toThrow('/_metad/');
});

test('a page that is too large is read in smaller ones', async () => {
  const keys = Array.from({ length: 400 }, (_, at) => `/k${1000 + at}`);
  const gateway = gatewayOf(keys, (_, page) => {
    if (page.length > 100) throw new OversizeResponse('too large');
  });
  expect((await read(gateway)).paths).toEqual(keys);
});

test('a compaction is named', async () => {
  const gateway = gatewayOf(['/a'], (from) => {
    if (from === '/') throw refusal(400, { code: 11, message: 'mvcc: required revision has been compacted' });
  });
  await expect(read(gateway)).rejects.toThrow(
    'compacted while the import read revision 8; nothing was written',
  );
});

test('gRPC is used if the gateway refuses the certificate', async () => {
  const requests: string[] = [];
  // Revision 300, and the key /a with the value v and lease 7.
  const page = Buffer.from('0a0318ac02' + '12090a022f612a01763007' + '2001', 'hex');
  const server = createServer().on(
    'stream',
    async (stream: ServerHttp2Stream, headers: IncomingHttpHeaders) => {
      const request = await buffer(stream);
      requests.push(`${headers[':path']} ${request.toString('hex')}`);
      if (request.includes('_metad')) {
        stream.respond({ 'grpc-status': 7, 'grpc-message': 'denied' }, { endStream: true });
        return;
      }
      stream.respond({}, { waitForTrailers: true });
      stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': 0 }));
      stream.end(Buffer.concat([Buffer.from([0, 0, 0, 0, page.length]), page]));
    },
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const url = new URL(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  const grpc = grpcDownloaderFor(url, {}, new AbortController().signal);
  expect(await read(() => Promise.reject(refusal(400, 'CommonName of client')), { grpc })).toEqual({
    paths: ['/a'],
    warnings: [expect.stringContaining('may not read /_metad/'), expect.stringContaining('/a has a lease')],
  });
  expect(requests.slice(1)).toEqual([
    '/etcdserverpb.KV/Range 00000000080a012f1201301840',
    '/etcdserverpb.KV/Range 000000000b0a010012010020ac024801',
  ]);
});
