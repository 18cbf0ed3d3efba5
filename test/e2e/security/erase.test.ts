import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { expectNoFalseAlarm } from '../../harness/comparison.ts';
import { filesWith } from '../../harness/file-search.ts';
import { metadctl, metadctlOk } from '../../harness/metadctl.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { CLIENT_PAUSE_MS } from '../../runner/effort.ts';

const SECRET = 'correct-horse-battery-staple';
const cluster = useCluster();

test('after an erase, no data directory and no new backup has the secret', async () => {
  await cluster.form(3);
  const manage = cluster.client([1, 2]);
  const { dataDir: downDir } = cluster.node(3);
  await manage.data.merge('/other', { kept: 'old' });
  const overwritten = await manage.data.merge('/other', { kept: 'new' });
  const cloudInit = { 'user-data': `#cloud-config\npassword: ${SECRET}\n` };
  const data = { password: SECRET, long: `${SECRET} `.repeat(30_000) };
  await manage.hosts.put('web', { addresses: ['10.0.0.5'], cloudInit, data });
  await manage.data.merge('/nodes/web', { password: `${SECRET}!` });
  await cluster.converged();
  for (const id of cluster.ids) await cluster.client([id]).cluster.takeSnapshot();
  await cluster.kill9(3);
  await manage.hosts.patch('web', { cloudInit: { 'user-data': '#cloud-config\n' } });
  const deleted = await manage.data.delete('/nodes/web');
  expect(filesWith(SECRET, downDir)).toEqual(
    expect.arrayContaining(['log.db-wal', 'state.db-wal', expect.stringMatching(/^snapshots/)]),
  );

  // Writes and a long poll go on while the files are replaced.
  const waiting = cluster.metadata(
    2,
    `/self/node/ready?wait=true&prev_version=${deleted.version}`,
    '10.0.0.5',
  );
  let written = 0;
  let isErasing = true;
  const writing = (async () => {
    while (isErasing) {
      await manage.data.merge('/count', { [written]: String(++written) });
      await sleep(CLIENT_PAUSE_MS);
    }
  })();
  const erased = await metadctl('erase', '--host', 'web', '--yes', ...cluster.endpoints(1));
  isErasing = false;
  await writing;
  expect(erased).toMatchObject({
    code: 5,
    output: expect.stringMatching(/^3 versions have.*^node 3: does not respond/ms),
  });
  expect(erased.output).not.toMatch(/node [12]/);
  for (const id of [1, 2]) expect(filesWith(SECRET, cluster.node(id).dataDir)).toEqual([]);
  await manage.data.merge('/nodes/web', { ready: 'yes' });
  expect((await waiting).text).toContain('yes');

  await cluster.start(3);
  const third = cluster.client([3]).cluster;
  await waitUntil(
    async () => ((await third.status()).cleared_version ?? 0) > deleted.version,
    'node 3 to finish',
  );
  expect(filesWith(SECRET, downDir)).toEqual([]);
  const backups = cluster.scratch('backups');
  await metadctlOk('backup', join(backups, 'new'), ...cluster.endpoints(3));
  expect(filesWith(SECRET, backups)).toEqual([]);

  await cluster.kill9(1, 2, 3);
  await Promise.all(cluster.ids.map((id) => cluster.start(id)));
  await expect(manage.undo(deleted.version, { overwrite: true })).rejects.toMatchObject({ kind: 'gone' });
  await manage.undo(overwritten.version);
  for (const id of cluster.ids) {
    const counted = await cluster.client([id]).data.get('/count');
    expect(Object.keys(counted.found ? counted.value : {})).toHaveLength(written);
  }
  expect(await metadctlOk('history', '/nodes/web', ...cluster.endpoints(1))).toContain(
    'erased: the old value of /nodes/web/',
  );
});

test('an erase fails for a mistyped path, and while a node keeps earlier data in a folder', async () => {
  const run = (line: string) => metadctl(...line.split(' '), ...cluster.endpoints(1));
  await cluster.client([1]).data.merge('/key', SECRET);
  await cluster.client([1]).data.delete('/key');
  const version = await cluster.version(1);
  expect(await run('erase /kye --yes')).toEqual({
    code: 3,
    output: expect.stringContaining('check the spelling'),
  });
  expect(await cluster.version(1)).toBe(version);

  const old = join(cluster.node(2).dataDir, 'old-20270101-000000-1');
  mkdirSync(old);
  expect(await run('erase /key --yes')).toEqual({
    code: 5,
    output: expect.stringMatching(
      /\nnode 2: has earlier data .* old-20270101-000000-1\nmetadctl: node 2 may still have/,
    ),
  });
  expect((await run('status')).output).toMatch(/^2 .* earlier data in old-20270101-000000-1/m);
  rmSync(old, { recursive: true });
  expect((await run('status')).output).not.toContain('earlier data');
  expect(await run('erase /key --force --yes')).toEqual({
    code: 0,
    output: expect.stringContaining('All nodes have finished'),
  });
});

test('member shrink gives free pages back, and keeps the history', async () => {
  const manage = cluster.client([1]);
  for (const filler of 'abc') await manage.data.merge('/large', { value: filler.repeat(1_000_000) });
  const { version } = await manage.data.delete('/large');
  const output = await metadctlOk('member', 'shrink', ...cluster.endpoints(1));
  const [before = 0, after = 0] = [...output.matchAll(/([\d.]+) MiB/g)].map(([, size]) => Number(size));
  expect(before - after).toBeGreaterThan(2);
  await manage.undo(version);
  await expectNoFalseAlarm(cluster);
});
