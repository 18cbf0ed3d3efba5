import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test, vi } from 'vitest';
import { MetadClient } from '../../../src/client/index.ts';

/** A node whose tokens last 300 seconds by a wrong clock, and a client whose time passes only when a test says so. */
async function open() {
  const world = { status: 200, isSilent: false, asked: 0, issued: 0, now: 1_000_000 };
  const server = createServer((_request, response) => {
    world.asked += 1;
    if (world.isSilent) return;
    if (world.status === 200) world.issued += 1;
    const claims = Buffer.from(JSON.stringify({ iat: 5, exp: 305 })).toString('base64url');
    response.writeHead(world.status).end(`head.${claims}.${world.issued}`);
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const endpoints = [`http://127.0.0.1:${(server.address() as AddressInfo).port}`];
  // The pause after a failure outlasts the time limit, so a call ends with its first attempt.
  const client = new MetadClient({ endpoints, firstBackoffMs: 600_000, maxBackoffMs: 600_000 });
  const clock = vi.spyOn(Date, 'now').mockImplementation(() => world.now);
  onTestFinished(() => {
    clock.mockRestore();
    client.close();
    server.close();
  });
  const numberAfter = async (seconds: number, audience = 'vault') => {
    world.now += seconds * 1000;
    return Number((await client.identityToken(audience)).token.split('.')[2]);
  };
  return { world, client, numberAfter };
}

test('a token is shared by all callers, and renewed after half of its lifetime', async () => {
  const { client, numberAfter } = await open();
  const aborted = new AbortController();
  const first = client.identityToken('vault', { signal: aborted.signal });
  aborted.abort(new Error('one caller has left'));
  await expect(first).rejects.toThrow('one caller has left');
  expect(await Promise.all([numberAfter(0), numberAfter(0)])).toEqual([1, 1]);
  expect([await numberAfter(140), await numberAfter(20), await numberAfter(0, 'aws')]).toEqual([1, 2, 3]);
  expect(await numberAfter(-1)).toBe(4);
});

test('an outage leaves the token until it expires, and a refusal ends it at once', async () => {
  const { world, numberAfter } = await open();
  await numberAfter(0);
  world.status = 503;
  expect(await numberAfter(160)).toBe(1);
  await expect(numberAfter(140)).rejects.toMatchObject({ kind: 'unavailable' });
  world.status = 200;
  expect(await numberAfter(0)).toBe(2);
  world.status = 403;
  await expect(numberAfter(160)).rejects.toMatchObject({ kind: 'forbidden' });
});

test('a token ends earlier than its claims suggest, because its iat has a margin', async () => {
  const { world, numberAfter } = await open();
  await numberAfter(0);
  world.status = 503;
  await expect(numberAfter(295)).rejects.toMatchObject({ kind: 'unavailable' });
});

test('during an outage, not every use of the kept token waits for a renewal', async () => {
  const { world, numberAfter } = await open();
  await numberAfter(0);
  world.status = 503;
  expect([await numberAfter(160), await numberAfter(1), await numberAfter(60)]).toEqual([1, 1, 1]);
  expect(world.asked).toBe(2);
  world.status = 200;
  expect(await numberAfter(20)).toBe(2);
});

test("a caller's time limit counts, also if another caller waits longer", async () => {
  const { world, client } = await open();
  world.isSilent = true;
  void Promise.allSettled([client.identityToken('vault', { timeoutMs: 600_000 })]);
  await expect(client.identityToken('vault', { timeoutMs: 1 })).rejects.toMatchObject({
    kind: 'unavailable',
  });
});
