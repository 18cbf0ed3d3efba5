import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import { useCluster } from '../harness/cluster.ts';
import { send } from '../harness/http.ts';
import { decoded, keySetOf, tokenFrom, verified } from '../harness/identity-verifier.ts';
import { metadctl } from '../harness/metadctl.ts';
import { buildPreviousRelease, whyNoPreviousRelease } from '../harness/previous-release.ts';
import { METAD } from '../harness/script-process.ts';
import { waitUntil } from '../harness/wait-until.ts';
import { skipFor } from '../runner/skips.ts';
import { compilePreload } from './causes/preload.ts';
import { datingError, WallClocks } from './causes/wall-clocks.ts';

// The clocks of most voters are a day ahead, and are then corrected.

const preload = compilePreload('jumping-clock');

const DAY_S = 86_400;
const [WEB, DB] = ['10.0.0.5', '10.0.0.6'];
const [VOTERS, ALONE, RESTORED] = [[1, 2, 3], 4, 5];
const cluster = useCluster();
let clocks: WallClocks;

async function setUpIdentity(id: number): Promise<void> {
  const { identity, hosts } = cluster.client([id], { timeoutMs: 60_000 });
  await waitUntil(
    () => identity.put({ issuer: 'https://id.example.com', algorithms: ['ES256'] }),
    'the setup',
  );
  await hosts.put('web', { addresses: [WEB], identity: { audiences: ['vault'] } });
}

async function daysAhead(id: number): Promise<number> {
  const { iat } = decoded((await tokenFrom(cluster, id, WEB)).split('.')[1]);
  return Math.round((Number(iat) - Date.now() / 1000) / DAY_S);
}

/** Asks with pauses, because a correction counts only after ten seconds. */
async function expectTokenOfToday(id: number): Promise<void> {
  const message = `the days by which the tokens of node ${id} are wrong`;
  await expect
    .poll(async () => Math.abs(await daysAhead(id)), { interval: 500, timeout: 60_000, message })
    .toBe(0);
}

/** Waits until the node's tokens are valid now, and checks the dates of the keys and of a write. */
async function expectRightTime(id: number): Promise<void> {
  const client = cluster.client([id], { timeoutMs: 60_000 });
  await expectTokenOfToday(id);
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

describe('a corrected clock', skipFor('missing' in preload ? preload.missing : null), () => {
  beforeAll(async () => {
    if ('missing' in preload) return;
    clocks = new WallClocks(cluster, [...VOTERS, ALONE], preload.library);
    for (const id of [1, 2]) clocks.set(id, DAY_S);
    await cluster.form(3);
  });

  test('a running cluster follows it', async () => {
    await waitUntil(async () => {
      await cluster.write(1, 'probe', String(performance.now()));
      return (await datingError(cluster, 1, async () => undefined)) > DAY_S / 2;
    }, 'the wrong time');
    await setUpIdentity(1);
    expect(await daysAhead(1)).toBe(1);
    for (const id of [1, 2]) clocks.set(id, 0);
    await Promise.all(VOTERS.map(expectTokenOfToday));
    for (const id of VOTERS) await expectRightTime(id);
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
    for (const id of VOTERS) await cluster.kill9(id);
  });

  test('a state that feature level 3 left in the future recovers, after a restart and after a restore', {
    ...skipFor(whyNoPreviousRelease()),
    timeout: 900_000,
  }, async () => {
    clocks.set(ALONE, DAY_S);
    await cluster.add(ALONE);
    cluster.install(ALONE, buildPreviousRelease().metad);
    await cluster.start(ALONE, '--max_feature_level', '3');
    await setUpIdentity(ALONE);
    expect(await daysAhead(ALONE)).toBe(1);
    const backup = join(cluster.scratch('backup'), 'backup');
    expect(await metadctl('backup', backup, ...cluster.endpoints(ALONE))).toMatchObject({ code: 0 });
    await cluster.stop(ALONE);
    clocks.set(ALONE, 0);
    cluster.install(ALONE, METAD);
    await cluster.start(ALONE);
    await expectRightTime(ALONE);

    await cluster.add(RESTORED);
    await cluster.start(RESTORED, '--trust_backup', '--restore', backup);
    await expectRightTime(RESTORED);
  });
});
