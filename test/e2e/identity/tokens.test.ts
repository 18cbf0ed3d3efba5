import { expect, onTestFinished, test, vi } from 'vitest';
import { CryptoQueue, MAX_WAITING } from '../../../packages/cluster-api/src/vm/signing/crypto-queue.ts';
import { spacedBarriers } from '../../../packages/metad-api/src/core/read/spaced-barriers.ts';
import {
  ADDRESS,
  PROXY,
  TenantNode,
  viaNeutron,
  viaProxy,
} from '../../../packages/metad-api/test/support/tenant-node.ts';
import { settle } from '../../../packages/metad-api/test/support/test-node.ts';
import { GUEST, ISSUER, LocalIssuer } from './local-issuer.ts';

// Who gets a token, and what it says. The nodes run in this process.

const VAULT = { identity: { audiences: ['vault'] } };

function stopMonotonicClock(): void {
  const clock = vi.spyOn(performance, 'now').mockReturnValue(1000);
  onTestFinished(() => clock.mockRestore());
}

/** Runs `change` during the next read barrier of a node, as if that node had been behind. */
function duringBarrier(issuer: LocalIssuer, change: () => Promise<unknown>): void {
  vi.spyOn(issuer.port.replica, 'readBarrier').mockImplementationOnce(async () => {
    await change();
    return { type: 'ready' };
  });
}

test('a token has the claims of the host, and nothing that its guest has reported', async () => {
  const issuer = await LocalIssuer.open([1], { algorithms: ['RS256', 'ES256'] });
  await issuer.port.write('PUT', '/v1/networks/default', { reports: true });
  const host = await issuer.get('/v1/hosts/web');
  const rawBody = `instance_id=${host.instanceId}&hostname=db&fqdn=db.example.com`;
  expect((await issuer.port.metadata('/phone-home', { ...GUEST, method: 'POST', rawBody })).status).toBe(200);

  const response = await issuer.ask();
  expect(response.headers.get('cache-control')).toBe('no-store');
  const token = await response.text();
  const claims = await issuer.claims(token);
  // Some verifiers also refuse an `iat` in their future.
  const iat = Date.UTC(2030, 0) / 1000 - 5;
  expect(claims).toEqual({
    ...{
      iss: ISSUER,
      sub: host.id,
      aud: 'vault',
      iat,
      nbf: iat - 55,
      exp: iat + 300,
      jti: expect.any(String),
    },
    ...{ name: 'web', network: 'default', role: 'shop', alg: 'RS256', kid: expect.any(String) },
  });
  const second = await issuer.claims(issuer.token(GUEST, { audience: 'vault', algorithm: 'ES256' }));
  expect(second).toMatchObject({ alg: 'ES256', jti: expect.not.stringContaining(String(claims?.jti)) });

  const log = issuer.log.join('\n');
  expect(log).toContain(`"host":"web","sub":"${host.id}","aud":"vault","jti":"${claims?.jti}"`);
  expect(log).not.toContain(token.split('.')[2]);
  expect(await issuer.signer(1).metricsText()).toContain(
    'metad_identity_tokens_signed_total{algorithm="RS256"} 1',
  );
});

test('discovery names the issuer and only public keys, and needs a quorum', async () => {
  const issuer = await LocalIssuer.open();
  issuer.port.apps.manage.setTokens(['discovery-needs-no-token']);
  expect(await issuer.get('/.well-known/openid-configuration')).toMatchObject({
    issuer: ISSUER,
    jwks_uri: `${ISSUER}/.well-known/jwks.json`,
    id_token_signing_alg_values_supported: ['ES256'],
  });
  const text = expect.any(String);
  expect(await issuer.get('/.well-known/jwks.json')).toEqual({
    keys: [{ kid: text, use: 'sig', alg: 'ES256', kty: 'EC', crv: 'P-256', x: text, y: text }],
  });
  issuer.port.replica.barrier = { type: 'unavailable', message: 'no quorum' };
  expect([(await issuer.get('/.well-known/jwks.json')).code, await issuer.status()]).toEqual([503, 503]);
});

test('identity is off by default', async () => {
  const node = new TenantNode();
  await node.register('web', ADDRESS, VAULT);
  const headers = { 'content-type': 'application/json' };
  const response = await node.metadata('/identity/token', {
    ...GUEST,
    method: 'POST',
    headers,
    body: { audience: 'vault' },
  });
  expect([response.status, await response.text()]).toEqual([405, expect.stringContaining('identity is off')]);
  expect((await node.manage('GET', '/.well-known/openid-configuration')).status).toBe(404);
  // After an error, a verifier would keep the keys in its cache.
  const keySet = await node.manage('GET', '/.well-known/jwks.json');
  expect([keySet.status, await keySet.json()]).toEqual([200, { keys: [] }]);
});

test('other audiences, hosts without one, ranges, mappings and strangers get none, which is audited', async () => {
  const issuer = await LocalIssuer.open();
  await issuer.port.register('plain', '10.0.0.6');
  await issuer.port.write('PUT', '/v1/ranges/10.0.8.0/24', { mapping: { node: '/nodes/web' } });
  await issuer.port.write('PUT', '/v1/mapping/10.0.0.7', { node: '/nodes/web' });
  const clients = ['10.0.0.6', '10.0.8.1', '10.0.0.7', '10.9.9.9'];
  for (const client of clients) expect([client, await issuer.status({ client })]).toEqual([client, 403]);
  expect(await issuer.status(GUEST, { audience: 'Vault' })).toBe(403);
  expect(issuer.refusals.map(({ address }) => address)).toEqual([...clients, ADDRESS]);
});

test('only a POST with JSON from the machine itself gets one, and the path still shows data', async () => {
  const issuer = await LocalIssuer.open();
  const withHeader = (name: string, value: string) => issuer.status({ ...GUEST, headers: { [name]: value } });
  for (const type of ['text/plain', 'application/x-www-form-urlencoded', 'text/plain; application/json', ''])
    expect([type, await withHeader('content-type', type)]).toEqual([type, 400]);
  expect(await withHeader('content-type', 'Application/JSON; charset=utf-8')).toBe(200);
  expect([await withHeader('origin', 'null'), await withHeader('x-forwarded-for', '192.0.2.9')]).toEqual([
    403, 403,
  ]);
  expect(await issuer.status({ ...GUEST, method: 'PUT' })).toBe(405);
  const valid = '{"audience":"vault"}';
  const bodies = [
    '',
    '[]',
    '{',
    '{"audience":["vault"]}',
    '{"audience":"vault","sub":"a"}',
    valid.padEnd(1025),
  ];
  for (const rawBody of [...bodies, '{"audience":"vault","algorithm":"RS256"}', '['.repeat(1024)])
    expect([rawBody, await issuer.status({ ...GUEST, rawBody })]).toEqual([rawBody, 400]);

  await issuer.port.write('PUT', '/v1/data/identity/token', 'a value');
  await issuer.port.allow(ADDRESS, '/identity');
  expect(await (await issuer.port.metadata('/identity/token?audience=vault', GUEST)).text()).toBe('a value');
});

test('a required session token is required here too', async () => {
  const issuer = await LocalIssuer.open();
  duringBarrier(issuer, () => issuer.port.write('PATCH', '/v1/hosts/web', { session: 'required' }));
  expect(await issuer.status()).toBe(401);
  expect(await issuer.status(await issuer.port.withToken(GUEST))).toBe(200);
});

test("the same address in another network is another host, also through Neutron's proxy", async () => {
  const issuer = await LocalIssuer.open();
  await issuer.port.write('PUT', '/v1/networks/red', { proxies: [PROXY], neutron: true });
  await issuer.port.register('red-web', `${ADDRESS}@red`, { ...VAULT, instanceId: 'i-1' });
  // Neutron's proxy drops the content type.
  for (const sent of [viaProxy('red'), viaNeutron('i-1', { 'content-type': '' })])
    expect(await issuer.claims(issuer.token(sent))).toMatchObject({ name: 'red-web', network: 'red' });
  expect([
    await issuer.status(viaProxy('blue')),
    await issuer.status(viaNeutron('i-1', {}, 'wrong')),
  ]).toEqual([403, 403]);

  duringBarrier(issuer, () => issuer.port.write('PUT', '/v1/networks/red', { neutron: true }));
  expect(await issuer.status(viaProxy('red'))).toBe(503);
  duringBarrier(issuer, () => issuer.port.write('PATCH', '/v1/hosts/red-web', { instanceId: 'i-2' }));
  expect(await issuer.status(viaNeutron('i-1'))).toBe(503);
});

test('a subject belongs to one host: an undo brings both back, and no successor gets it', async () => {
  const issuer = await LocalIssuer.open();
  const subject = async () => (await issuer.claims())?.sub;
  const first = await subject();
  const version = await issuer.port.write('DELETE', '/v1/hosts/web');
  expect(await issuer.status()).toBe(403);
  await issuer.port.write('POST', '/v1/undo', { version });
  expect(await subject()).toBe(first);

  await issuer.port.write('DELETE', '/v1/hosts/web');
  await issuer.port.register('web', ADDRESS, { id: first });
  expect(await issuer.status()).toBe(403);
  await issuer.port.write('PATCH', '/v1/hosts/web', VAULT);
  expect(await subject()).toEqual(expect.not.stringContaining(String(first)));
});

test.for([
  ['address', 'next', ADDRESS],
  ['name', 'web', '10.0.0.6'],
] as const)('an undo does not give a subject to the next owner of its %s', async ([, name, client]) => {
  const issuer = await LocalIssuer.open();
  const first = await issuer.claims();
  const version = await issuer.port.write('DELETE', '/v1/hosts/web');
  await issuer.port.register(name, client, VAULT);
  const undone = await issuer.port.manage('POST', '/v1/undo', { version, overwrite: true, expose: true });
  expect(undone.status).toBe(409);
  expect((await issuer.claims(issuer.token({ client })))?.sub).toEqual(
    expect.not.stringContaining(String(first?.sub)),
  );
});

test('a request from before a new owner gets no token of either', async () => {
  const issuer = await LocalIssuer.open();
  duringBarrier(issuer, () => issuer.port.register('next', ADDRESS, { ...VAULT, takeOver: true }));
  expect(await issuer.status()).toBe(503);
  expect(await issuer.claims()).toMatchObject({ name: 'next' });
});

test('a voter checks a forwarded request by itself, after its own read barrier', async () => {
  const issuer = await LocalIssuer.open();
  issuer.asked = 4;
  expect(await issuer.signingNode()).toBe(1);
  const during = (change: () => Promise<unknown>) =>
    issuer.views.set(1, { readBarrier: () => change().then(() => ({ type: 'ready' })) });
  during(() => issuer.port.register('next', ADDRESS, { ...VAULT, takeOver: true }));
  expect(await issuer.status()).toBe(503);
  issuer.views.set(1, { readBarrier: async () => ({ type: 'unavailable', message: 'cut off' }) });
  expect(await issuer.status()).toBe(503);
  during(() => issuer.port.write('PATCH', '/v1/hosts/next', { identity: null }));
  expect(await issuer.status()).toBe(403);
});

test('a learner asks the next voter when one is gone', async () => {
  const issuer = await LocalIssuer.open([1, 2, 3]);
  stopMonotonicClock();
  issuer.asked = 4;
  const three = async () =>
    [await issuer.signingNode(), await issuer.signingNode(), await issuer.signingNode()].sort();
  expect(await three()).toEqual([1, 2, 3]);
  issuer.signers.delete(1);
  issuer.signers.delete(2);
  expect(await three()).toEqual([3, 3, 3]);
  expect(await issuer.signer(4).metricsText()).toContain('metad_identity_forwards_total{outcome="failed"} 2');
});

test('a learner waits for the end of an election before it asks the next voter', async () => {
  const issuer = await LocalIssuer.open([1, 2, 3]);
  issuer.asked = 4;
  let isElecting = true;
  const whileElecting = async () =>
    isElecting ? ({ type: 'unavailable', message: 'too late' } as const) : ({ type: 'ready' } as const);
  for (const voter of [1, 2, 3]) issuer.views.set(voter, { readBarrier: whileElecting });
  issuer.views.set(4, {
    readBarrier: () => {
      isElecting = false;
      return whileElecting();
    },
  });
  expect(await issuer.status()).toBe(200);
});

test('a host is limited over all its addresses, and others are not', async () => {
  const issuer = await LocalIssuer.open();
  await issuer.port.write('PUT', '/v1/hosts/web/addresses/10.0.0.9');
  await issuer.port.register('db', '10.0.0.6', VAULT);
  await Promise.all(Array.from({ length: 30 }, () => issuer.token()));
  const refused = await issuer.ask({ client: '10.0.0.9' });
  expect([refused.status, refused.headers.get('retry-after')]).toEqual([429, '1']);
  expect(await issuer.status({ client: '10.0.0.6' })).toBe(200);
  await issuer.pass(0.5);
  expect([await issuer.status(), await issuer.status()]).toEqual([200, 429]);
});

test('a full queue refuses tokens', async () => {
  const issuer = await LocalIssuer.open();
  const tenure = issuer.port.replica.state.read((view) => view.registry().binding(ADDRESS)?.tenure ?? '');
  const order = { client: ADDRESS, tenure, audience: 'vault', algorithm: 'ES256' } as const;
  const outcomes = await Promise.all(
    Array.from({ length: MAX_WAITING + 10 }, () => issuer.signer(1).sign(order)),
  );
  expect(outcomes.flatMap((one) => (one.type === 'ok' ? [] : one.problem.reason))).toEqual(
    Array(7).fill('unavailable'),
  );
});

test("at most three jobs take threads of libuv's pool, and a failed one frees its thread", async () => {
  const queue = new CryptoQueue();
  const started: PromiseWithResolvers<void>[] = [];
  const job = () => {
    const end = Promise.withResolvers<void>();
    started.push(end);
    return end.promise;
  };
  void Promise.allSettled([1, 2, 3, 4, 5].map(() => queue.run(job)));
  await settle();
  expect(started).toHaveLength(3);
  started[0]?.reject(new Error('failed'));
  await settle();
  expect(started).toHaveLength(4);
});

test('requests that come close together share a barrier, but never one that began before them', async () => {
  stopMonotonicClock();
  let begun = 0;
  const pass = spacedBarriers(async () => ++begun);
  expect(await Promise.all([pass(), pass(), pass()])).toEqual([1, 2, 2]);
  expect(await pass()).toBe(3);
});
