import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { Random } from '@metad/raft-core/simulation';
import { describe, expect, onTestFinished, test } from 'vitest';
import { Cluster, useCluster } from '../harness/cluster.ts';
import { metadctl, metadctlOk } from '../harness/metadctl.ts';
import { Database } from '../harness/sqlite.ts';
import { waitUntil } from '../harness/wait-until.ts';
import { isLong, SEED } from '../runner/effort.ts';
import { LINUX_ONLY, skipFor } from '../runner/skips.ts';
import { commandsIn } from '../system/document.ts';
import { FULL_RESERVE, SmallDisk, whyNoSmallDisk } from './causes/small-disk.ts';

// Another process opens the state of a running node, as the sqlite3 shell does. Here that process is the test itself.

function newCluster(beforeClose: () => void = () => undefined): Cluster {
  const cluster = new Cluster();
  onTestFinished(async ({ task }) => {
    if (task.result?.state === 'fail') cluster.printLogs();
    await cluster.kill9(...cluster.runningIds);
    beforeClose();
    await cluster.close();
  });
  return cluster;
}

function statesOf(cluster: Cluster, id: number): string[] {
  const { dataDir } = cluster.node(id);
  return readdirSync(dataDir).flatMap((name) => (/^state(-\d+)?\.db$/.test(name) ? join(dataDir, name) : []));
}

/** Runs statements, and leaves the connection open. */
function shell(cluster: Cluster, id: number, ...statements: string[]) {
  const db = new Database(statesOf(cluster, id)[0] ?? '');
  for (const sql of statements) db.prepare(sql).run();
  onTestFinished(() => void db.close());
  return db;
}

function health(cluster: Cluster, id: number, expected: RegExp): Promise<string> {
  return waitUntil(async () => {
    const { output } = await metadctl('check', 'health', ...cluster.endpoints(id));
    return expected.test(output) && output;
  }, `health that matches ${expected}`);
}

/** Opens, reads and closes each state again and again, and prints a dot each time. */
const READER = `
  const { DatabaseSync } = require('node:sqlite');
  const { readdirSync } = require('node:fs');
  setInterval(() => {
    for (const name of readdirSync('.').filter((one) => /^state(-\\d+)?\\.db$/.test(one))) {
      let db;
      try {
        db = new DatabaseSync(name, { readOnly: true });
        db.prepare('SELECT count(*) FROM data').get();
        process.stdout.write('.');
      } catch {
        // The node has replaced this file meanwhile.
      }
      db?.close();
    }
  }, 20);`;

test(
  `a node keeps its locks through every kind of job, and outlasts a reader: seed ${SEED}`,
  LINUX_ONLY,
  async () => {
    const cluster = newCluster();
    const snapshotFlags = ['--snapshot_log_entries', '20', '--snapshot_keep_entries', '0'];
    await cluster.form(1, ...snapshotFlags);
    const run = (...args: string[]) => metadctlOk(...args, ...cluster.endpoints(1));
    const folder = cluster.scratch('backups');
    const random = new Random(SEED);
    let count = 0;
    const large = () => Object.fromEntries(Array.from({ length: 12_000 }, (_, at) => [`k${at}`, `${count}`]));
    const state = () => statesOf(cluster, 1)[0] ?? '';
    const jobs: Record<string, () => Promise<unknown>> = {
      'large write': () => cluster.client([1]).data.merge('/large', large()),
      'large preview': () =>
        cluster.client([1]).dryRun.batch({ do: [{ put: '/v1/data/preview', value: large() }] }),
      undo: async () => {
        await cluster.write(1, 'undone', `${count}`);
        await run('undo', `${await cluster.version(1)}`, '--yes');
      },
      checkpoint: async () => {
        for (let part = 0; part < 20; part++)
          await cluster.write(1, 'wide', `${count}-${part}`.padEnd(500_000, 'x'));
      },
      backup: () => run('backup', join(folder, `${count}`)),
      'backup of the live file': () =>
        metadctlOk('backup', join(folder, `${count}`), '--from_state', state()),
      'consistency check': () => run('check', 'data'),
      erase: async () => {
        await cluster.write(1, 'secret', `${count}`);
        await run('delete', '/secret');
        await run('erase', '/secret', '--yes');
      },
      shrink: () => run('member', 'shrink'),
      rescue: async () => {
        const deleted = state();
        rmSync(deleted);
        await waitUntil(() => statesOf(cluster, 1).some((file) => file !== deleted), 'a saved state');
      },
      reload: async () => {
        const before = cluster.process(1).log.length;
        cluster.process(1).signal('SIGHUP');
        await waitUntil(() => cluster.process(1).log.slice(before).includes('reload'), 'a reload');
      },
    };
    const findUnlocked = async (id: number) => {
      const [file = ''] = await waitUntil(
        () => statesOf(cluster, id).length === 1 && statesOf(cluster, id),
        'one state',
      );
      const locks = readFileSync('/proc/locks', 'utf8');
      const isLocked = (one: string) =>
        new RegExp(` ${cluster.process(id).pid} \\w+:\\w+:${statSync(one).ino} `).test(locks);
      return [file, `${file}-shm`, join(cluster.node(id).dataDir, 'log.db')].filter((one) => !isLocked(one));
    };
    const reader = spawn(process.execPath, ['--no-warnings', '-e', READER], { cwd: cluster.node(1).dataDir });
    onTestFinished(() => void reader.kill());
    const names = Array.from({ length: isLong ? 10 : 1 }, () => Object.keys(jobs)).flat();
    while (names.length > 0) {
      const [name = ''] = names.splice(random.below(names.length), 1);
      count += 1;
      await Promise.all([jobs[name]?.(), once(reader.stdout, 'data')]);
      for (let left = 1 + random.below(5); left > 0; left--)
        await cluster.write(1, `small-${left}`, `${count}`);
      expect(await findUnlocked(1), name).toEqual([]);
    }
    await cluster.add(2, '--standby');
    cluster.launch(2);
    await cluster.listening(2);
    await cluster.addLearner(1, 2);
    await cluster.converged();
    expect(statesOf(cluster, 2).join(), 'an installed snapshot').toMatch(/state-\d+\.db/);
    for (const id of [1, 2]) expect(await findUnlocked(id), 'a snapshot transfer').toEqual([]);
    expect(await cluster.read(2, 'small-1')).toBe(`${count}`);

    const [query = ''] = commandsIn('docs/operations/damage.md', '## SQLite tools on a running node');
    const sql = /"(SELECT[^"]+)"/.exec(query)?.[1] ?? '';
    expect(shell(cluster, 1).prepare(sql).all()[0]).toMatchObject({ path: '/wide' });
  },
);

test('a leader whose state is locked hands over, says why, and catches up afterward', async () => {
  const cluster = newCluster();
  await cluster.form(3);
  const locked = await cluster.leader();
  const other = (locked % 3) + 1;
  const db = shell(cluster, locked, 'BEGIN IMMEDIATE');
  await cluster.client([other]).data.merge('/', { first: 'during the lock' });
  await health(cluster, other, new RegExp(`node ${locked} cannot apply writes.*\\n.*end the transaction`));
  await expect
    .poll(() => cluster.process(locked).log)
    .toMatch(/falls behind: another process holds the write lock of \S+state\.db/);

  await waitUntil(async () => {
    const { output } = await metadctl('transfer-leader', `${locked}`, ...cluster.endpoints(other));
    return output.includes('has a locked state');
  }, 'a refused transfer');

  const expectCause = (method: string, path: string, body?: string) =>
    expect
      .poll(async () => (await cluster.manage(locked, method, path, body)).text)
      .toContain('its state database is locked');
  await Promise.all([
    expectCause('GET', '/v1/data/first?consistency=linearizable'),
    expectCause('PUT', '/v1/data/late', 'x'),
  ]);

  // The quorum needs the locked node from now on.
  await cluster.kill9((other % 3) + 1);
  await waitUntil(() => cluster.write(other, 'second', 'with its vote').then(() => true), 'a write');
  db.prepare('ROLLBACK').run();
  await cluster.converged();
  expect(await cluster.read(locked, 'second')).toBe('with its vote');

  await cluster.kill9(locked);
  db.prepare('BEGIN IMMEDIATE').run();
  cluster.launch(locked);
  await health(cluster, other, /this node is starting: it is waiting for another process/);
});

test('a node waits at its start for a lock, and accepts the tables and indexes of an operator', async () => {
  const cluster = newCluster();
  await cluster.form(1);
  await cluster.write(1, 'kept', 'yes');
  const own = ['CREATE TABLE Notes (Text TEXT UNIQUE)', 'CREATE INDEX IX_value ON DATA (value)'];
  const db = shell(cluster, 1, ...own, 'CREATE INDEX "By ""Text""" ON notes (text)', 'BEGIN IMMEDIATE');
  expect(await cluster.stop(1)).toMatchObject({ code: 0 });
  const node = cluster.launch(1);
  await waitUntil(() => node.log.includes("can't start until its state database is unlocked"), 'the reason');
  expect((await cluster.manage(1, 'GET', '/ready')).text).toContain('to end its transaction');
  db.prepare('ROLLBACK').run();
  await cluster.ready(1);
  expect(await cluster.read(1, 'kept')).toBe('yes');
  await metadctlOk('backup', join(cluster.scratch('backups'), 'one'), ...cluster.endpoints(1));
});

describe('a forgotten read transaction', skipFor(whyNoSmallDisk(useCluster().scratch('probe'))), () => {
  test('is reported, and the node recovers from the full disk when it ends', async () => {
    let disk: SmallDisk | undefined;
    const cluster = newCluster(() => disk?.unmount());
    disk = new SmallDisk((await cluster.add(1, ...FULL_RESERVE)).dataDir, '48m');
    await cluster.form(1);
    const db = shell(cluster, 1, 'BEGIN', 'SELECT count(*) FROM data');
    let count = 0;
    const write = async (bytes: number) =>
      (await cluster.manage(1, 'PUT', '/v1/data/w', { [`k${count++ % 8}`]: `${count}`.padEnd(bytes, 'x') }))
        .status;
    while (statSync(`${statesOf(cluster, 1)[0]}-wal`).size < 6 * 1024 ** 2)
      expect(await write(100_000)).toBe(200);
    await waitUntil(async () => {
      await write(100_000);
      return cluster.process(1).log.includes('a long read transaction blocks checkpoints');
    }, 'a warning');
    await health(cluster, 1, /WARNING +checkpoints: node 1: a long read transaction blocks/);

    while ((await write(100_000)) === 200);
    while ((await write(100)) === 200);
    expect(await write(100)).toBe(507);
    await health(cluster, 1, /nearly full.*\n.*end the transaction.*Do not delete data/);
    db.close();
    await waitUntil(async () => (await write(100_000)) === 200, 'a write');
    await waitUntil(() => cluster.process(1).log.includes('no longer blocked'), 'the end of the warning');
  });
});
