import { describe, expect, test, vi } from 'vitest';
import { hostNode } from '../../support/host-calls.ts';

const IDENTITY = { audiences: ['vault'], claims: { role: 'web' } };
const ALL_BUT_ADMIN = { read: true, write: true, rules: true, addresses: true };
const ISSUER = { issuer: 'https://id.example.com/metad' };

/** `web` has an identity, `other` has none. */
async function open() {
  const port = hostNode();
  await port.must('PUT /v1/hosts/web', { addresses: ['10.0.0.1'], networks: ['red'], identity: IDENTITY });
  await port.must('PUT /v1/hosts/other', { addresses: ['10.0.0.2'] });
  return { ...port, limited: await port.as(ALL_BUT_ADMIN) };
}

describe('a host with an identity', () => {
  const writes: readonly (readonly [line: string, body?: unknown])[] = [
    ['PUT /v1/hosts/new', { addresses: [], identity: IDENTITY }],
    ['PATCH /v1/hosts/other', { identity: IDENTITY }],
    ['PATCH /v1/hosts/web', { identity: { audiences: ['vault', 'aws'], claims: IDENTITY.claims } }],
    ['PATCH /v1/hosts/web', { identity: { audiences: ['vault'], claims: { role: 'db' } } }],
    ['PATCH /v1/hosts/web', { identity: null }],
    ['PUT /v1/hosts/web', { addresses: ['10.0.0.9'] }],
    ['PATCH /v1/hosts/web', { addresses: ['10.0.0.1@red'] }],
    ['PATCH /v1/hosts/web', { networks: ['blue'] }],
    ['PATCH /v1/hosts/web', { instanceId: 'i-of-another-machine' }],
    ['PATCH /v1/hosts/web', { tenant: 'shop' }],
    ['PATCH /v1/hosts/web', { cloudInit: { 'user-data': '#!/bin/sh' } }],
    ['PATCH /v1/hosts/web', { rules: [] }],
    ['PUT /v1/hosts/web/addresses/10.0.0.9@red'],
    ['DELETE /v1/hosts/web/addresses/10.0.0.1'],
    ['PUT /v1/hosts/other/addresses/10.0.0.1?take_over=true'],
    ['PUT /v1/hosts/new', { addresses: ['10.0.0.1'], takeOver: true }],
    ['DELETE /v1/hosts/web'],
    ['DELETE /v1/mapping/10.0.0.1'],
    ['DELETE /v1/mapping'],
    ['POST /v1/mapping', { '10.0.0.2': { node: '/nodes/other' } }],
    ['PUT /v1/mapping/10.0.0.1', { node: '/nodes/other' }],
    ['PUT /v1/rule', { '10.0.0.1': [] }],
    [
      'POST /v1/batch',
      { do: [{ put: '/v1/data/a', value: '1' }, { put: '/v1/hosts/web/addresses/10.0.0.9' }] },
    ],
    [
      'POST /v1/batch',
      {
        do: [
          { delete: '/v1/hosts/web' },
          { put: '/v1/hosts/web', value: { addresses: ['10.0.0.9'], identity: IDENTITY } },
        ],
      },
    ],
    ['PUT /v1/networks/default', { proxies: ['10.0.0.2'] }],
    ['PUT /v1/networks/default', { neutron: true }],
  ];

  test.for(writes)('only an admin may send %s %j', async ([line, body]) => {
    const { node, must, limited } = await open();
    const before = node.replica.version();
    expect(await limited(line, body)).toMatchObject({
      status: 403,
      body: { message: expect.stringContaining('"admin"') },
    });
    expect(node.replica.version()).toBe(before);
    const { version } = await must(line, body);
    expect(version).toBeGreaterThan(before);

    expect(await limited('POST /v1/undo', { version, overwrite: true, expose: true })).toMatchObject({
      status: 403,
    });
  });

  test('keeps its lease of an address, with which its session tokens and streams would end', async () => {
    const { limited } = await open();
    const address = '/v1/hosts/web/addresses/10.0.0.1';
    const rebound = await limited('POST /v1/batch', { do: [{ delete: address }, { put: address }] });
    expect(rebound).toMatchObject({ status: 403, body: { message: expect.stringContaining('"admin"') } });
  });

  test('others may write what leaves it unchanged', async () => {
    const { get, limited } = await open();
    const web = await get('/v1/hosts/web');
    const unchanged = { '10.0.0.1': { node: '/nodes/web' } };
    for (const [line, body] of [
      ['PUT /v1/hosts/web', web],
      ['PUT /v1/hosts/web', { addresses: ['10.0.0.1'] }],
      ['PUT /v1/hosts/web/addresses/10.0.0.1'],
      ['PUT /v1/data/nodes/web/port', '80'],
      ['PATCH /v1/hosts/other', { addresses: ['10.0.0.3'], identity: null }],
      ['POST /v1/mapping', { ...unchanged, '10.0.0.9': { node: '/nodes/web' } }],
    ] as const)
      expect([line, (await limited(line, body)).status]).toEqual([line, 200]);
    expect(await get('/v1/hosts/web')).toEqual(web);
  });

  test('keeps it when an admin leaves the member out, and is open to others again without it', async () => {
    const { must, limited } = await open();
    expect((await must('PUT /v1/hosts/web', { addresses: ['10.0.0.8'] })).body.identity).toEqual(IDENTITY);
    expect((await must('PATCH /v1/hosts/web', { identity: null })).body).not.toHaveProperty('identity');
    expect(await limited('PUT /v1/hosts/web/addresses/10.0.0.9')).toMatchObject({ status: 200 });
  });

  test('is protected from a write whose scopes were checked before it got the identity', async () => {
    const { node, must, get, limited } = await open();
    const propose = node.replica.propose.bind(node.replica);
    vi.spyOn(node.replica, 'propose').mockImplementationOnce(async (write) => {
      await must('PATCH /v1/hosts/other', { identity: IDENTITY });
      return await propose(write);
    });
    expect(await limited('PUT /v1/hosts/other/addresses/10.0.0.9')).toMatchObject({ status: 403 });
    expect(await get('/v1/hosts/other')).toMatchObject({ addresses: ['10.0.0.2'], identity: IDENTITY });
  });

  test('is protected from the undo of a version from before its identity', async () => {
    const { must, limited } = await open();
    const versions = [
      (await limited('PATCH /v1/hosts/other', { addresses: ['10.0.0.3'] })).version,
      (await limited('PUT /v1/mapping/10.0.0.3', { more: '/a' })).version,
    ];
    await must('PATCH /v1/hosts/other', { identity: IDENTITY });
    for (const version of versions)
      expect(await limited('POST /v1/undo', { version, overwrite: true })).toMatchObject({ status: 403 });
  });

  test('no longer takes its instance id from the data, by which Neutron would find another machine', async () => {
    const { must, get, limited } = await open();
    await must('PUT /v1/data/seed/meta-data/instance-id', 'i-own');
    await must('PUT /v1/mapping/10.0.0.7', { node: '/nodes/old', 'cloud-init': '/seed' });
    await must('PATCH /v1/hosts/old', { identity: IDENTITY });
    await limited('PUT /v1/data/seed/meta-data/instance-id', 'i-foreign');
    await must('PATCH /v1/hosts/old', { tenant: 'shop' });
    expect(await get('/v1/hosts/old')).toMatchObject({ instanceId: 'i-own' });
  });

  test('shows its audiences in the history', async () => {
    const { must, get } = await open();
    await must('PATCH /v1/hosts/other', { identity: { audiences: ['b', 'a', 'b'] } });
    expect(JSON.stringify(await get('/v1/history?limit=1'))).toContain(
      '"identity":{"audiences":["a","b"],"claims":{}}',
    );
  });
});

test('an invalid identity is refused', async () => {
  const { refused } = await open();
  const names = (count: number) => Array.from({ length: count }, (_, i) => `a${i}`);
  const withClaims = (claims: unknown) => ({ audiences: ['a'], claims });
  for (const [identity, message] of [
    [{}, /1 to 16 audiences/],
    [{ audiences: [] }, /1 to 16 audiences/],
    [{ audiences: names(17) }, /1 to 16 audiences/],
    [{ audiences: ['a b'] }, /visible ASCII/],
    [{ audiences: ['a'.repeat(256)] }, /1 to 255/],
    [withClaims(['a']), /expected an object/],
    [withClaims(Object.fromEntries(names(17).map((name) => [name, '']))), /at most 16 claims/],
    [withClaims(JSON.parse('{"__proto__": "a"}')), /expected a letter/],
    [withClaims({ a: 1 }), /expected a string/],
    [withClaims({ a: 'a'.repeat(256) }), /up to 255/],
    ...['iss', 'sub', 'aud', 'exp', 'nbf', 'iat', 'jti', 'name', 'network'].map(
      (name) => [withClaims({ [name]: 'a' }), /the cluster sets the claim/] as const,
    ),
  ] as const)
    await refused(400, message, 'PATCH /v1/hosts/web', { identity });
});

describe('the issuer', () => {
  test('is changed only by an admin, and not by an undo', async () => {
    const { must, get, refused, limited } = await open();
    const { version } = await must('PUT /v1/identity', ISSUER);
    for (const [line, body] of [
      ['PUT /v1/identity', ISSUER],
      ['DELETE /v1/identity'],
      ['POST /v1/identity/rotate', {}],
      ['DELETE /v1/identity/keys/all'],
    ] as const)
      expect([line, (await limited(line, body)).status]).toEqual([line, 403]);
    await refused(409, /can't be undone/, 'POST /v1/undo', { version });
    expect(await get('/v1/identity')).toEqual({
      settings: { ...ISSUER, algorithms: ['RS256'], lifetime: 300, rotation: 30 * 86_400 },
      keys: [],
    });
  });

  test('refuses invalid settings', async () => {
    const { refused } = await open();
    for (const [issuer, cause] of [
      ['a', /URL must begin with http/],
      ['ftp://a', /URL must begin with http/],
      ['https://a:99999', /not a valid URL/],
      ['https://a/', /URL must not end with a slash/],
      ['https://a/b//', /URL must not end with a slash/],
      ['https://A', /URL .* write https:\/\/a$/],
      ['https://a:443', /URL .* write https:\/\/a$/],
      ['https://a/b c', /URL .* write https:\/\/a\/b%20c$/],
      ['https://u@a', /URL must not have a user/],
      ['https://a?b', /URL must not have a query/],
      ['https://a?', /URL must not have a query/],
      ['https://a#b?', /URL must not have a fragment/],
      [`https://a/${'b'.repeat(250)}`, /URL has 260 characters/],
    ] as const)
      await refused(400, cause, 'PUT /v1/identity', { issuer });
    await refused(400, /5 to 3600/, 'PUT /v1/identity', { ...ISSUER, lifetime: 3601 });
    await refused(400, /not be shorter/, 'PUT /v1/identity', { ...ISSUER, rotation: 299 });
    await refused(400, /RS256 or ES256/, 'PUT /v1/identity', { ...ISSUER, algorithms: ['none'] });
    await refused(400, /id of a key/, 'DELETE /v1/identity/keys/some');
  });

  test('with a path is accepted with a warning', async () => {
    const { must } = await open();
    const warningsOf = async (issuer: string) =>
      (await must('PUT /v1/identity', { issuer })).headers.get('x-metad-warning');
    expect(await warningsOf('https://a:9611/metad')).toContain('/metad/.well-known/');
    expect(await warningsOf('https://a:9611')).toBeNull();
  });
});
