import { mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { KEY_FOLDER } from '../../../packages/cluster-api/src/vm/signing/own-keys.ts';
import { decoded, type JwkSet, verified } from '../../harness/identity-verifier.ts';
import { LocalIssuer } from './local-issuer.ts';

// The life of a signing key. The nodes run in this process, and time is virtual.

const SHORT = { lifetime: 100, rotation: 400 };

function filesOf(issuer: LocalIssuer, node: number): string[] {
  const folder = join(issuer.dataDir(node), KEY_FOLDER);
  return readdirSync(folder).map((name) => join(folder, name));
}

async function statesOf(issuer: LocalIssuer): Promise<string[]> {
  return (await issuer.keys()).map(({ node, state }) => `${node} ${state}`);
}

test('a key is in a private file, nowhere else, and is used again after a restart', async () => {
  const issuer = await LocalIssuer.open();
  const [file = ''] = filesOf(issuer, 1);
  expect([statSync(file).mode & 0o777, statSync(join(file, '..')).mode & 0o777]).toEqual([0o600, 0o700]);
  const { d } = JSON.parse(readFileSync(file, 'utf8'));
  expect(JSON.stringify([issuer.port.replica.writes, issuer.log])).not.toContain(d);
  const before = await issuer.claims();
  await issuer.restart(1).checkKeys();
  expect(await issuer.claims()).toMatchObject({ kid: before?.kid });
  expect(await statesOf(issuer)).toEqual(['1 signing']);
});

test('through rotations a key is published long before it signs, and stays until its last token has expired', async () => {
  const issuer = await LocalIssuer.open([1], SHORT);
  const tokens: string[] = [];
  const keySets: JwkSet[] = [];
  for (let seconds = 0; seconds < 1575; seconds += 25) {
    if (seconds === 350) await issuer.configure({ ...SHORT, lifetime: 300 });
    if (seconds === 775) await issuer.configure({ ...SHORT, lifetime: 5 });
    const [token, keySet] = [await issuer.token(), await issuer.get<JwkSet>('/.well-known/jwks.json')];
    tokens.push(token);
    keySets.push(keySet);
    expect(verified(token, keySets.at(-7) ?? keySet)).not.toBeNull();
    const valid = tokens.filter(
      (one) => Number(decoded(one.split('.')[1]).exp) * 1000 > issuer.port.replica.now,
    );
    expect(valid.filter((one) => verified(one, keySet) === null)).toEqual([]);
    await issuer.pass(25);
  }
  expect(new Set(tokens.map((token) => decoded(token.split('.')[0]).kid)).size).toBe(4);
  expect(await statesOf(issuer)).toEqual(['1 signing', '1 next']);
  expect(filesOf(issuer, 1)).toHaveLength(2);
});

test('a rotation on request replaces the present and the next key, and keeps their tokens', async () => {
  const issuer = await LocalIssuer.open([1], SHORT);
  await issuer.pass(250);
  const [old, token] = [(await issuer.keys()).map(({ id }) => id), await issuer.token()];
  expect(old).toHaveLength(2);
  await issuer.port.write('POST', '/v1/identity/rotate', { after: 10 });
  await issuer.pass(5);
  expect(await issuer.claims()).toMatchObject({ kid: old[0] });
  await issuer.pass(6);
  expect(old).not.toContain((await issuer.claims())?.kid ?? old[0]);
  expect(await issuer.claims(token)).not.toBeNull();
  expect(filesOf(issuer, 1)).toHaveLength(1);
});

test('the new key of a rotation on request waits as long as asked, also if the present key ends sooner', async () => {
  const issuer = await LocalIssuer.open([1], SHORT);
  await issuer.pass(250);
  await issuer.pass(140);
  const copied = await issuer.get<JwkSet>('/.well-known/jwks.json');
  await issuer.port.write('POST', '/v1/identity/rotate', { after: 60 });
  await issuer.checkKeys();
  expect(await statesOf(issuer)).toEqual(['1 signing', '1 next', '1 next']);
  await issuer.pass(59);
  expect(verified(await issuer.token(), copied)).not.toBeNull();
  await issuer.pass(1);
  expect(verified(await issuer.token(), copied)).toBeNull();
});

test('a withdrawn key signs nothing more, and neither an undo nor its file brings it back', async () => {
  const issuer = await LocalIssuer.open();
  const token = await issuer.token();
  const [file = ''] = filesOf(issuer, 1);
  const text = readFileSync(file);
  const version = await issuer.port.write('DELETE', `/v1/identity/keys/${(await issuer.claims(token))?.kid}`);
  expect(await issuer.status()).toBe(503);
  expect((await issuer.port.manage('POST', '/v1/undo', { version, overwrite: true })).status).toBe(409);
  await issuer.checkKeys();
  writeFileSync(file, text);
  await issuer.restart(1).checkKeys();
  expect([await issuer.claims(token), await issuer.signingNode()]).toEqual([null, 1]);
  expect(filesOf(issuer, 1)).toEqual([expect.not.stringContaining(file)]);
});

test('a demoted voter loses its key with that entry, and a removed one deletes its file', async () => {
  const issuer = await LocalIssuer.open([1, 2, 3]);
  const token = await issuer.token();
  issuer.setVoters([2]);
  expect([await statesOf(issuer), await issuer.claims(token)]).toEqual([['2 signing'], null]);
  expect(await issuer.signingNode()).toBe(2);
  issuer.statuses.set(3, { removal: 'removed', isVoter: true });
  issuer.views.set(3, { readBarrier: async () => ({ type: 'unavailable', message: 'removed' }) });
  await issuer.checkKeys();
  expect([filesOf(issuer, 1), filesOf(issuer, 3)]).toEqual([[], []]);

  // It has not heard of its demotion.
  issuer.statuses.set(1, { isVoter: true });
  await issuer.checkKeys();
  expect(await statesOf(issuer)).toEqual(['2 signing']);
});

test('a new voter lets the others sign until verifiers have had time to fetch its key', async () => {
  const issuer = await LocalIssuer.open([1]);
  await issuer.pass(86_400);
  issuer.setVoters([1, 2, 3]);
  await issuer.checkKeys();
  issuer.asked = 2;
  expect(await issuer.signingNode()).toBe(1);
  await issuer.pass(43_200);
  expect(await issuer.signingNode()).toBe(2);
});

test.for([
  ['is lost', null],
  ['is not JSON', '"d":'],
  ['has only the public half', '"D":"'],
] as const)('a key file that %s is replaced, and its tokens stay valid', async ([, damage]) => {
  const issuer = await LocalIssuer.open();
  const token = await issuer.token();
  const [file = ''] = filesOf(issuer, 1);
  const text = readFileSync(file, 'utf8');
  if (damage === null) rmSync(file);
  else writeFileSync(file, text.replace('"d":"', damage));
  await issuer.restart(1).checkKeys();
  expect(await statesOf(issuer)).toEqual(['1 retired', '1 signing']);
  expect([await issuer.claims(token), await issuer.claims()]).not.toContain(null);
  expect(filesOf(issuer, 1)).toHaveLength(1);
  expect(issuer.log.join()).not.toContain(JSON.parse(text).d.slice(0, 8));
});

test('a voter that cannot write a key file signs from memory', async () => {
  const issuer = await LocalIssuer.open([2]);
  mkdirSync(issuer.dataDir(1));
  writeFileSync(join(issuer.dataDir(1), KEY_FOLDER), 'not a folder');
  issuer.setVoters([1]);
  await issuer.checkKeys();
  expect(await issuer.signingNode()).toBe(1);
  expect(issuer.log.join()).toContain('cannot save a signing key');
});

test('a key whose publication failed never signs, and none is deleted without a quorum', async () => {
  const issuer = await LocalIssuer.open();
  await issuer.port.write('DELETE', '/v1/identity/keys/all');
  issuer.views.set(1, { propose: async () => ({ type: 'unknown', message: 'no answer' }) });
  await issuer.checkKeys();
  expect(await issuer.status()).toBe(503);
  const files = filesOf(issuer, 1);
  issuer.views.set(1, { readBarrier: async () => ({ type: 'unavailable', message: 'no quorum' }) });
  await issuer.checkKeys();
  expect(filesOf(issuer, 1)).toEqual(files);
  issuer.views.clear();
  await issuer.checkKeys();
  expect([await issuer.signingNode(), filesOf(issuer, 1).length]).toEqual([1, 1]);
});

test('a removed algorithm stops signing, and turning identity off removes all keys', async () => {
  const issuer = await LocalIssuer.open();
  const token = await issuer.token();
  await issuer.configure({ algorithms: ['RS256'] });
  await issuer.checkKeys();
  expect(await statesOf(issuer)).toEqual(['1 retired', '1 signing']);
  expect([(await issuer.claims(token))?.alg, (await issuer.claims())?.alg]).toEqual(['ES256', 'RS256']);
  await issuer.port.write('DELETE', '/v1/identity');
  await issuer.checkKeys();
  expect([await issuer.status(), filesOf(issuer, 1)]).toEqual([405, []]);
  await issuer.configure({});
  expect(await issuer.keys()).toEqual([]);
});
