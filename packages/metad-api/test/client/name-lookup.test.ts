import dns from 'node:dns';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setTimeout } from 'node:timers/promises';
import { createServer as createTlsServer } from 'node:tls';
import { expect, onTestFinished, test, vi } from 'vitest';
import { MetadManageClient } from '../../src/client/index.ts';
import { type LookupOptions, lookupOptions } from '../../src/client/name-lookup.ts';
import { createTransport } from '../../src/client/node-platform.ts';

const failure = (code: string) => Object.assign(new Error(code), { code });
const found = (...addresses: string[]) => addresses.map((address) => ({ address, family: 4 }));

/** Replaces the system's resolver. Each test uses its own name, because the addresses are remembered. */
function fakeResolver() {
  onTestFinished(() => {
    vi.useRealTimers();
    vi.restoreAllMocks();
  });
  const resolver = vi.fn<() => Promise<dns.LookupAddress[]>>();
  const lookup = (_host: string, _options: object, done: (error: unknown, found?: unknown) => void) =>
    void resolver().then((addresses) => done(null, addresses), done);
  vi.spyOn(dns, 'lookup').mockImplementation(lookup as never);
  return resolver;
}

/** Returns the first address or the error code, after at most three seconds of the fake clock. */
async function resolve(host: string, options: Partial<LookupOptions> = {}): Promise<unknown> {
  const result = new Promise((settle) =>
    lookupOptions({ timeoutMs: 3000, ...options }).lookup(host, {}, (error, addresses) =>
      settle(error?.code ?? Object(addresses[0]).address),
    ),
  );
  await vi.advanceTimersByTimeAsync(3000);
  return result;
}

test('one lookup runs at a time, and its late result serves later connections', async () => {
  vi.useFakeTimers();
  const first = Promise.withResolvers<dns.LookupAddress[]>();
  const second = Promise.withResolvers<dns.LookupAddress[]>();
  const resolver = fakeResolver().mockReturnValueOnce(first.promise).mockReturnValueOnce(second.promise);
  expect([await resolve('slow.test'), await resolve('slow.test')]).toEqual(['EAI_AGAIN', 'EAI_AGAIN']);
  first.resolve(found('127.0.0.1'));
  for (let dial = 0; dial < 20; dial += 1) expect(await resolve('slow.test')).toBe('127.0.0.1');
  second.resolve(found('127.0.0.2'));
  expect(await resolve('slow.test')).toBe('127.0.0.2');
  expect(resolver).toHaveBeenCalledTimes(2);
});

test('the last address outlives an outage, but not the deletion of the name', async () => {
  vi.useFakeTimers();
  const resolver = fakeResolver().mockResolvedValue(found('127.0.0.1'));
  await resolve('outage.test');
  resolver.mockRejectedValue(failure('EAI_AGAIN'));
  await vi.advanceTimersByTimeAsync(3_600_000);
  expect(await resolve('outage.test')).toBe('127.0.0.1');
  // A source after DNS, such as myhostname, makes the outage look like an unknown name.
  const nameServer = vi.spyOn(dns.promises.Resolver.prototype, 'resolve4');
  nameServer.mockRejectedValue(failure('ETIMEOUT'));
  resolver.mockRejectedValueOnce(failure('ENOTFOUND'));
  expect([await resolve('outage.test'), await resolve('outage.test')]).toEqual(['127.0.0.1', '127.0.0.1']);
  nameServer.mockRejectedValue(failure('ENOTFOUND'));
  resolver.mockRejectedValueOnce(failure('ENOTFOUND'));
  expect([await resolve('outage.test'), await resolve('outage.test')]).toEqual(['ENOTFOUND', 'EAI_AGAIN']);
});

test('a client tries all addresses after a slow lookup, and sends no token to an old address without TLS', async () => {
  const server = createServer((_, response) => response.setHeader('connection', 'close').end());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const url = new URL(`http://client.test:${(server.address() as AddressInfo).port}`);
  const get = (headers: Record<string, string>) =>
    createTransport({} as never).exchange(
      url,
      { method: 'GET', target: '/', headers, timeLimitMs: 20_000 } as never,
      {
        limits: { connectTimeoutMs: 1000, maxResponseBytes: 100 },
        signals: [],
      } as never,
    );
  const resolver = fakeResolver().mockImplementation(() => setTimeout(1100, found('127.0.0.2', '127.0.0.1')));
  expect(await get({ authorization: 'Bearer a' })).toMatchObject({ status: 200 });
  resolver.mockRejectedValue(failure('EAI_AGAIN'));
  const later = performance.now() + 60_000;
  vi.spyOn(performance, 'now').mockReturnValue(later);
  expect(await get({})).toMatchObject({ status: 200 });
  expect(await get({ authorization: 'Bearer a' })).toMatchObject({ type: 'failed', mayHaveArrived: false });
});

test('the final dot of a name reaches the resolver, but not TLS', async () => {
  const serverName = Promise.withResolvers<string>();
  const server = createTlsServer({
    SNICallback(name, done) {
      serverName.resolve(name);
      done(new Error('no certificate'));
    },
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  fakeResolver().mockResolvedValue(found('127.0.0.1'));
  const client = new MetadManageClient({
    endpoints: [`https://dot.test.:${(server.address() as AddressInfo).port}`],
  });
  const read = Promise.allSettled([client.data.get('/')]);
  expect(await serverName.promise).toBe('dot.test');
  client.close();
  await read;
  expect(new Set(vi.mocked(dns.lookup).mock.calls.map(([host]) => host))).toEqual(new Set(['dot.test.']));
});
