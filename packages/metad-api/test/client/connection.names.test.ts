import dns from 'node:dns';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { type AddressInfo, isIP } from 'node:net';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { waitFor } from '../../../../test/harness/wait-for.ts';
import { LINUX_ONLY } from '../../../../test/runner/skips.ts';
import { MetadManageClient, type WatchFailure } from '../../src/client/index.ts';
import { nodeAddresses } from '../../src/client/name-lookup.ts';
import { NodeRing } from '../../src/client/node-ring.ts';
import { clientOf, type StubHandler, show } from '../support/client-stub.ts';

// One DNS name for several nodes. test/e2e/learners/one-name.test.ts has real nodes.

const [A, B, C] = ['127.0.0.1', '127.0.0.2', '127.0.0.3'];

/** Replaces the system's resolver, and returns a function that changes the addresses and lets a minute pass. */
function resolveTo(...first: string[]): (...later: string[]) => void {
  let [addresses, passedMs] = [first, 0];
  const lookup = (host: string, _options: object, done: (error: unknown, found?: unknown) => void) => {
    // A server looks up its own address too.
    const found = (isIP(host) ? [host] : addresses).map((address) => ({
      address,
      family: address.includes(':') ? 6 : 4,
    }));
    done(found.length === 0 ? Object.assign(new Error('no response'), { code: 'EAI_AGAIN' }) : null, found);
  };
  vi.spyOn(dns, 'lookup').mockImplementation(lookup as never);
  const now = performance.now.bind(performance);
  vi.spyOn(performance, 'now').mockImplementation(() => now() + passedMs);
  onTestFinished(() => void vi.restoreAllMocks());
  return (...later) => {
    [addresses, passedMs] = [later, passedMs + 60_000];
  };
}

/** Serves each handler at its address, all on one port. Returns the URL. */
async function serve(handlers: Record<string, StubHandler>): Promise<string> {
  let port = 0;
  for (const [address, handler] of Object.entries(handlers)) {
    const server = createServer(({ method = '', url: target = '', headers }, response) =>
      handler({ method, target, headers, body: '' }, response),
    );
    await once(server.listen(port, address), 'listening');
    ({ port } = server.address() as AddressInfo);
    onTestFinished(() => void server.close().closeAllConnections());
  }
  return `http://nodes.test:${port}`;
}

const hang: StubHandler = () => undefined;
const showing =
  (value: string): StubHandler =>
  (_, response) =>
    show(response, 1, value);

describe('a name with several addresses', LINUX_ONLY, () => {
  test('a read, a watch and a write leave a node that hangs', async () => {
    resolveTo(A, B);
    const url = await serve({ [A]: hang, [B]: ({ headers }, response) => show(response, 1, headers.host) });
    const state = { found: true, value: new URL(url).host, version: 1 };
    const limits = { attemptTimeoutMs: 300 };
    expect(await clientOf([url], limits).get('/a')).toEqual(state);
    const failures: WatchFailure[] = [];
    const watch = clientOf([url], limits).watch('/a', { onFailure: (one) => failures.push(one) });
    expect((await watch.next()).value).toEqual(state);
    expect(failures[0]).toMatchObject({ endpoint: `${url}/`, address: A });
    const manage = new MetadManageClient({ endpoints: [url], startAt: 'first', ...limits });
    onTestFinished(() => manage.close());
    expect(await manage.data.merge('/a', 'b')).toMatchObject({ version: 1 });
  });

  test('clients keep their addresses while DNS fails, and some move to a new one', async () => {
    const change = resolveTo(A, B);
    const url = await serve({ [A]: showing(A), [B]: showing(B), [C]: showing(C) });
    const clients = Array.from({ length: 60 }, () => clientOf([url], { startAt: 'random' }));
    const readAll = () => Promise.all(clients.map(async (client) => Object(await client.get('/')).value));
    const before = await readAll();
    expect(new Set(before)).toEqual(new Set([A, B]));
    change();
    await readAll();
    expect(await readAll()).toEqual(before);
    change(C, B, A);
    await waitFor(async () => expect(await readAll()).toContain(C));
    expect((await readAll()).filter((address, i) => address !== C && address !== before[i])).toEqual([]);
  });

  test('a watch notices other content at the same version after its address was removed', async () => {
    const change = resolveTo(A, B);
    const holding =
      (value: string): StubHandler =>
      ({ headers }, response) =>
        headers['if-none-match']
          ? response.writeHead(304, { 'x-metad-version': '1' }).end()
          : show(response, 1, value);
    const url = await serve({ [A]: holding('old'), [B]: hang, [C]: holding('new') });
    const watch = clientOf([url]).watch('/a', { spareAfterMs: Number.POSITIVE_INFINITY });
    expect((await watch.next()).value).toMatchObject({ value: 'old' });
    change(C);
    expect((await watch.next()).value).toMatchObject({ value: 'new' });
  });
});

test.each([
  [['::1', A, A], ['::1']],
  [
    ['::1', A, B],
    [A, B],
  ],
])('the nodes behind %j are %j', async (found, nodes) => {
  resolveTo(...found);
  expect(await nodeAddresses('families.test', { timeoutMs: 1000 })).toEqual(nodes);
});

test('new addresses get an equal share of the clients', () => {
  const addresses = [1, 2, 3, 4, 5, 6].map((last) => `127.0.0.${last}`);
  const used = Array.from({ length: 6000 }, () => {
    const ring = new NodeRing(['http://nodes.test'], 'random');
    for (const count of [3, 4, 6])
      for (const one of ring.endpoints) ring.setAddresses(one, addresses.slice(0, count));
    return ring.next(0).address;
  });
  // The standard deviation is 29.
  for (const address of addresses) expect(used.filter((one) => one === address).length).toBeGreaterThan(800);
});
