import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { MetadClient } from '@metad/metad-api/client';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { KEY_FOLDER } from '../../../packages/cluster-api/src/vm/signing/own-keys.ts';
import { formBehind, PeerNetwork } from '../../faults/causes/peer-network.ts';
import { useCluster } from '../../harness/cluster.ts';
import { filesWith } from '../../harness/file-search.ts';
import { askToken, keySetOf, tokenFrom, verified } from '../../harness/identity-verifier.ts';
import { metadctl } from '../../harness/metadctl.ts';
import { waitUntil } from '../../harness/wait-until.ts';

// Three voters and a learner. The tests build on each other.

const [VOTERS, LEARNER, RESTORED] = [[1, 2, 3], 4, 5];
const [ISSUER, WEB] = ['https://id.example.com', '10.0.0.5'];

const cluster = useCluster();
const peers = new PeerNetwork();
afterAll(() => peers.close());

/** Runs a command until the cluster has answered it. Each of them can be repeated. */
function ctl(...args: readonly string[]) {
  return waitUntil(
    async () => {
      const ran = await metadctl(...args, ...cluster.endpoints(1));
      return ran.code !== 5 && ran;
    },
    `metadctl ${args.join(' ')}`,
  );
}

async function ctlOk(...args: readonly string[]): Promise<string> {
  const ran = await ctl(...args);
  expect(ran).toMatchObject({ code: 0 });
  return ran.output;
}

function verify(token: string, ...flags: readonly string[]) {
  const file = join(cluster.scratch('token'), 'token');
  writeFileSync(file, `${token}\n`);
  return ctl('identity', 'verify', file, ...flags);
}

function keyFiles(id: number): string[] {
  const folder = join(cluster.node(id).dataDir, KEY_FOLDER);
  return existsSync(folder) ? readdirSync(folder).map((name) => join(folder, name)) : [];
}

/** Waits until exactly these nodes sign, and have no other private key. Returns the ids of their keys. */
function untilSigning(nodes: readonly number[]): Promise<string[]> {
  return waitUntil(async () => {
    const keys: { id: string; node: number; state: string }[] = JSON.parse(
      await ctlOk('identity', 'keys', '-o', 'json'),
    );
    const signing = keys.filter(({ state }) => state === 'signing');
    const isSettled = signing.every(
      ({ id, node }) => keyFiles(node).length === 1 && keyFiles(node)[0]?.includes(id),
    );
    return (
      isSettled && signing.map(({ node }) => node).join() === nodes.join() && signing.map(({ id }) => id)
    );
  }, `keys of the nodes ${nodes}`);
}

beforeAll(async () => {
  await formBehind(cluster, peers, '--propose_timeout', '3s');
  await cluster.add(LEARNER);
  cluster.launch(LEARNER, '--standby');
  await cluster.listening(LEARNER);
  await waitUntil(async () => 'Ok' in (await cluster.addLearner(1, LEARNER)), 'the learner');
  await cluster.ready(LEARNER);
});

test('after the setup every node gives tokens that every node and metadctl verify', async () => {
  expect(await ctl('identity', 'keys')).toMatchObject({
    code: 3,
    output: expect.stringContaining('identity is off'),
  });
  expect(await verify('')).toMatchObject({ code: 3, output: expect.stringContaining('identity is off') });
  await ctlOk('identity', 'setup', '--issuer', ISSUER);
  expect(await ctlOk('identity', 'setup', '--lifetime', '1h')).toMatch(
    /id.example.com\n.*RS256\n.*1h\n.*30d\n$/,
  );
  await ctlOk('host', 'add', 'web', WEB, '--take_over', '--audience', 'vault', '--claim', 'role=a=b');
  expect(await ctlOk('host', 'show', 'web')).toMatch(/audiences: +vault\n +claims: +role=a=b/);

  for (const id of cluster.ids) {
    const token = await tokenFrom(cluster, id, WEB);
    for (const other of cluster.ids)
      expect(verified(token, await keySetOf(cluster, other))).toMatchObject({
        name: 'web',
        role: 'a=b',
        alg: 'RS256',
      });
  }
  const token = await tokenFrom(cluster, LEARNER, WEB);
  expect(await verify(token, '--audience', 'vault')).toMatchObject({
    code: 0,
    output: expect.stringMatching(/name: +web/),
  });
  expect(await verify(token, '--audience', 'aws')).toMatchObject({
    code: 1,
    output: expect.stringContaining('its audience is vault, not aws'),
  });
  const unsigned = `${Buffer.from('{"alg":"none"}').toString('base64url')}.${token.split('.')[1]}.`;
  for (const ran of [await verify(token.replace('.ey', '.eY')), await verify(unsigned), await verify('')])
    expect(ran).toMatchObject({ code: 1, output: expect.stringContaining('the token is not valid') });

  const folder = cluster.scratch('www');
  await ctlOk('identity', 'export', folder);
  const exported = (name: string) => JSON.parse(readFileSync(join(folder, '.well-known', name), 'utf8'));
  expect(exported('openid-configuration')).toMatchObject({ jwks_uri: `${ISSUER}/.well-known/jwks.json` });
  const claims = verified(token, exported('jwks.json'));
  await waitUntil(
    () => VOTERS.some((id) => cluster.process(id).log.includes(String(claims?.jti))),
    'the audit line',
  );
  for (const id of cluster.ids) expect(cluster.process(id).log).not.toContain(token.split('.')[2]);
});

test('the typed client gets a token, and keeps it', async () => {
  const endpoints = [`http://127.0.0.1:${cluster.node(LEARNER).ports.metadata}`];
  const client = new MetadClient({ endpoints, headers: { 'x-forwarded-for': WEB }, timeoutMs: 60_000 });
  onTestFinished(() => client.close());
  const { token } = await client.identityToken('vault');
  expect(verified(token, await keySetOf(cluster, 1))).toMatchObject({ name: 'web' });
  expect(await client.identityToken('vault')).toMatchObject({ token });
  await expect(client.identityToken('aws')).rejects.toMatchObject({ kind: 'forbidden' });
});

test('export and apply carry the identity of a host', async () => {
  await ctlOk('host', 'add', 'db', '10.0.0.6', '--take_over', '--audience', 'b', '--audience', 'a');
  const folder = cluster.scratch('fleet');
  await ctlOk('export', folder);
  const identities = async () =>
    (await cluster.client([1], { timeoutMs: 60_000 }).hosts.page()).items.map((host) => host.identity);
  const before = await identities();
  expect(JSON.parse(await ctlOk('apply', folder, '--dry_run', '-o', 'json')).changes).toEqual([]);
  await ctlOk('host', 'edit', 'db', '--remove_identity');
  await ctlOk('host', 'edit', 'web', '--claim', 'role=other');
  expect(await identities()).toEqual([undefined, { audiences: ['vault'], claims: { role: 'other' } }]);
  await ctlOk('apply', folder, '--yes');
  expect(await identities()).toEqual(before);
});

test('a private key is only in its own file, and a restore keeps the issuer and makes a new key', async () => {
  await untilSigning(VOTERS);
  const old = await tokenFrom(cluster, 1, WEB);
  const backup = join(cluster.scratch('backup'), 'backup');
  await ctlOk('backup', backup);
  // The backup does not know this host. Its successor must get another subject all the same.
  const addLater = async (id: number) => {
    await cluster
      .client([id], { timeoutMs: 60_000 })
      .hosts.put('later', { addresses: ['10.0.0.7'], identity: { audiences: ['vault'] } });
    return verified(await tokenFrom(cluster, id, '10.0.0.7'), await keySetOf(cluster, id));
  };
  const lost = await addLater(1);
  await cluster.add(RESTORED);
  await cluster.start(RESTORED, '--trust_backup', '--restore', backup);
  expect(await addLater(RESTORED)).toMatchObject({
    iss: ISSUER,
    sub: expect.not.stringContaining(String(lost?.sub)),
  });
  const keySet = await keySetOf(cluster, RESTORED);
  expect(verified(old, keySet)).toBeNull();
  const { sub } = verified(old, await keySetOf(cluster, 1)) ?? {};
  expect(verified(await tokenFrom(cluster, RESTORED, WEB), keySet)).toMatchObject({ sub });
  await cluster.kill9(RESTORED);

  expect(keyFiles(LEARNER)).toEqual([]);
  const [file = ''] = keyFiles(1);
  const { d } = JSON.parse(readFileSync(file, 'utf8'));
  // Files of a running node come and go.
  const root = join(cluster.node(1).dataDir, '..');
  expect((await waitUntil(() => filesWith(d, root), 'a search')).map((found) => join(root, found))).toEqual([
    file,
  ]);
  expect(cluster.process(1).log).not.toContain(d);
});

test('a node that is cut off signs nothing after the address has changed owners', async () => {
  const cutOff = await cluster.leader(VOTERS);
  const others = VOTERS.filter((id) => id !== cutOff);
  peers.part([cutOff], others);
  onTestFinished(() => peers.heal());
  const next = { addresses: [WEB], takeOver: true, identity: { audiences: ['vault'] } };
  await cluster.client(others, { timeoutMs: 120_000 }).hosts.put('next', next);
  expect(await askToken(cluster, cutOff, WEB)).toMatchObject({ status: 503 });
  const nameAt = async (id: number) =>
    verified(await tokenFrom(cluster, id, WEB), await keySetOf(cluster, id))?.name;
  for (const id of others) expect(await nameAt(id)).toBe('next');
  peers.heal();
  expect(await nameAt(cutOff)).toBe('next');
});

test('an export right after a rotation, a withdrawal or a setup has the new keys of all voters', async () => {
  const folder = cluster.scratch('at-once');
  const exported = async (): Promise<string[]> => {
    await ctlOk('identity', 'export', folder);
    const { keys } = JSON.parse(readFileSync(join(folder, '.well-known/jwks.json'), 'utf8'));
    return keys.map(({ kid }: { kid: string }) => kid);
  };
  const countNewAfter = async (...command: readonly string[]) => {
    const before = await exported();
    await ctlOk('identity', ...command);
    return (await exported()).filter((id) => !before.includes(id)).length;
  };
  await untilSigning(VOTERS);
  expect(await countNewAfter('setup', '--algorithms', 'ES256')).toBe(3);
  const [first = ''] = await untilSigning(VOTERS);
  expect(await countNewAfter('withdraw', first, '--yes')).toBe(1);
  expect(await countNewAfter('rotate', '--after', '2d')).toBe(0);
  expect(await countNewAfter('rotate', '--after', '1h')).toBe(3);
  expect(await countNewAfter('withdraw', 'all', '--yes')).toBe(3);
});

test('a rotation keeps tokens valid; a demotion and a withdrawal do not', async () => {
  const first = await untilSigning(VOTERS);
  const token = await tokenFrom(cluster, LEARNER, WEB);
  await ctlOk('identity', 'rotate', '--after', '0s');
  await waitUntil(async () => (await untilSigning(VOTERS)).every((id) => !first.includes(id)), 'new keys');
  expect(await verify(token)).toMatchObject({ code: 0 });

  await waitUntil(async () => {
    await ctl('member', 'demote', '3');
    return (await cluster.metrics(1)).Ok.membership_config.membership.configs.join() === '1,2';
  }, 'the demotion');
  // An election can end the command after the node has left, and before it is added again.
  await waitUntil(async () => 'Ok' in (await cluster.addLearner(1, 3)), 'node 3 as a learner');
  await untilSigning([1, 2]);
  await waitUntil(() => keyFiles(3).length === 0, 'node 3 to delete its key');
  const last = await tokenFrom(cluster, 3, WEB);

  await ctlOk('identity', 'withdraw', 'all', '--dry_run');
  expect(await verify(last)).toMatchObject({ code: 0 });
  await ctlOk('identity', 'setup', '--issuer', `${ISSUER}/2`);
  expect(await verify(last)).toMatchObject({
    code: 1,
    output: expect.stringContaining(`its issuer is ${ISSUER}, not ${ISSUER}/2`),
  });
  const folder = cluster.scratch('exported');
  await ctlOk('identity', 'export', folder);
  await ctlOk('identity', 'withdraw', 'all', '--yes');
  expect(await verify(last)).toMatchObject({ code: 1, output: expect.stringContaining('withdrawn') });
  await ctlOk('identity', 'disable', '--yes');
  await waitUntil(() => keyFiles(1).length + keyFiles(2).length === 0, 'the voters to delete their keys');
  expect(await ctl('identity', 'export', folder)).toMatchObject({ code: 3 });
  expect(JSON.parse(readFileSync(join(folder, '.well-known/jwks.json'), 'utf8'))).toEqual({ keys: [] });
});
