import { renameSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, test, vi } from 'vitest';
import { extract } from '../compatibility/release.ts';
import { TOKEN, TOKEN_FLAGS } from '../compatibility/sample-state.ts';
import { type Cluster, useCluster } from '../harness/cluster.ts';
import { send } from '../harness/http.ts';
import { decoded, keySetOf, tokenFrom, verified } from '../harness/identity-verifier.ts';
import { waitUntil } from '../harness/wait-until.ts';
import { skipFor } from '../runner/skips.ts';
import { compilePreload } from './causes/preload.ts';
import { datingError, WallClocks } from './causes/wall-clocks.ts';

// The clocks of most voters are a day ahead, and are then corrected.

const preload = compilePreload('jumping-clock');

const DAY_S = 86_400;
const [WEB, DB] = ['10.0.0.5', '10.0.0.6'];
const [VOTERS, ALONE, RESTORED] = [[1, 2, 3], 1, 2];
const NEEDS_PRELOAD = skipFor('missing' in preload ? preload.missing : null);

const clientOf = (cluster: Cluster, id: number) => cluster.client([id], { timeoutMs: 60_000, token: TOKEN });

async function setUpIdentity(cluster: Cluster, id: number): Promise<void> {
  const { identity } = clientOf(cluster, id);
  await waitUntil(
    () => identity.put({ issuer: 'https://id.example.com', algorithms: ['ES256'] }),
    'the setup',
  );
  await addWeb(cluster, id);
}

async function addWeb(cluster: Cluster, id: number): Promise<void> {
  await clientOf(cluster, id).hosts.put('web', { addresses: [WEB], identity: { audiences: ['vault'] } });
}

async function daysAhead(cluster: Cluster, id: number): Promise<number> {
  const { iat } = decoded((await tokenFrom(cluster, id, WEB)).split('.')[1]);
  return Math.round((Number(iat) - Date.now() / 1000) / DAY_S);
}

/** Asks with pauses, because a correction counts only after ten seconds. */
async function expectTokenOfToday(cluster: Cluster, id: number): Promise<void> {
  const message = `the days by which the tokens of node ${id} are wrong`;
  await expect
    .poll(async () => Math.abs(await daysAhead(cluster, id)), { interval: 500, timeout: 60_000, message })
    .toBe(0);
}

/** Waits until the node's tokens are valid now, and checks the dates of the keys and of a write. */
async function expectRightTime(cluster: Cluster, id: number): Promise<void> {
  const client = clientOf(cluster, id);
  await expectTokenOfToday(cluster, id);
  await waitUntil(
    async () => (await client.identity.get()).keys.every((key) => Date.parse(key.published) < Date.now()),
    'the dates of the keys',
  );
  const claims = verified(await tokenFrom(cluster, id, WEB), await keySetOf(cluster, id));
  expect(Number(claims?.iat) * 1000).toBeLessThan(Date.now());
  expect(Number(claims?.exp) * 1000).toBeGreaterThan(Date.now());
  const error = await datingError(cluster, id, () => client.data.merge('/clock', `through ${id}`));
  expect(Math.abs(error)).toBeLessThan(1);
}

describe('a corrected clock', NEEDS_PRELOAD, () => {
  const cluster = useCluster();
  let clocks: WallClocks;

  beforeAll(async () => {
    if ('missing' in preload) return;
    clocks = new WallClocks(cluster, VOTERS, preload.library);
    for (const id of [1, 2]) clocks.set(id, DAY_S);
    await cluster.form(3);
  });

  test('a running cluster follows it', async () => {
    await waitUntil(async () => {
      await cluster.write(1, 'probe', String(performance.now()));
      return (await datingError(cluster, 1, async () => undefined)) > DAY_S / 2;
    }, 'the wrong time');
    await setUpIdentity(cluster, 1);
    expect(await daysAhead(cluster, 1)).toBe(1);
    for (const id of [1, 2]) clocks.set(id, 0);
    await Promise.all(VOTERS.map((id) => expectTokenOfToday(cluster, id)));
    for (const id of VOTERS) await expectRightTime(cluster, id);
    await waitUntil(() => cluster.process(1).log.includes("the cluster's time went back"), 'the warning');
  });

  test('session tokens work on all nodes while one clock is wrong', async () => {
    const { hosts } = cluster.client([1], { timeoutMs: 60_000 });
    await hosts.put('db', { addresses: [DB], data: { zone: 'a' }, session: 'required' });
    await cluster.converged();
    const tokenOf = async (id: number) => {
      const headers = { 'X-Forwarded-For': DB, 'X-Metad-Token-TTL-Seconds': '600' };
      const port = cluster.node(id).ports.metadata;
      return {
        'X-Metad-Token': (await send({ port, method: 'PUT', path: '/latest/api/token', headers })).text,
      };
    };
    for (const days of [1, -1]) {
      clocks.set(3, days * DAY_S);
      expect((await cluster.metadata(3, '/self/node/zone', DB, await tokenOf(1))).status).toBe(200);
      expect((await cluster.metadata(1, '/self/node/zone', DB, await tokenOf(3))).status).toBe(200);
    }
  });
});

describe('a state that feature level 3 left in the future', NEEDS_PRELOAD, () => {
  const cluster = useCluster();

  // Release 0.3.0 has recorded the state. The nodes and this test run a day before that.
  test('recovers after a restart and after a restore', async () => {
    if ('missing' in preload) return;
    const files = extract('0.3.0', 'data', cluster.scratch('files'));
    const backup = join(files, 'backup');
    const realNow = Date.now;
    const offsetS = Math.round((statSync(backup).mtimeMs - realNow()) / 1000) - DAY_S;
    const clocks = new WallClocks(cluster, [ALONE, RESTORED], preload.library);
    for (const id of [ALONE, RESTORED]) clocks.set(id, offsetS);
    using _ = vi.spyOn(Date, 'now').mockImplementation(() => realNow() + offsetS * 1000);
    cluster.useToken(TOKEN);

    renameSync(join(files, 'data'), (await cluster.add(ALONE, ...TOKEN_FLAGS)).dataDir);
    await cluster.start(ALONE);
    await addWeb(cluster, ALONE);
    await expectRightTime(cluster, ALONE);

    await cluster.add(RESTORED, ...TOKEN_FLAGS);
    await cluster.start(RESTORED, '--trust_backup', '--restore', backup);
    await addWeb(cluster, RESTORED);
    await expectRightTime(cluster, RESTORED);
  });
});
