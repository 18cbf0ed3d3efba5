import { hash } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { expect, test } from 'vitest';
import { isLong } from '../../effort.ts';
import { agreedState, useCluster } from '../../harness/cluster.ts';
import { buildRelease, whyNoReleases } from '../../harness/earlier-releases.ts';
import { versionOf } from '../../harness/http.ts';
import { METAD } from '../../harness/script-process.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { findLoss, WriteStream } from '../../harness/write-stream.ts';
import { LONG_RUN, skipFor } from '../../skips.ts';

// Release 0.3.0 keeps values in tables WITHOUT ROWID. This one converts them, and both must work with either layout.

const cluster = useCluster();

const WITH_RELEASES = { ...skipFor(isLong ? whyNoReleases() : LONG_RUN), timeout: 15 * 60_000 };
const FLAGS = ['--snapshot_log_entries', '200', '--snapshot_keep_entries', '20', '--propose_timeout', '25s'];
const MANY = Object.fromEntries(Array.from({ length: 11_000 }, (_, i) => [i, `${i}`]));

/** A backup has the layout of its state. */
async function download(id: number): Promise<string> {
  const file = join(cluster.scratch('backup'), 'backup.db');
  const answer = await fetch(`http://${cluster.node(id).addr}/backup`);
  writeFileSync(file, new Uint8Array(await answer.arrayBuffer()));
  return file;
}

async function inspect(id: number) {
  using db = new DatabaseSync(await download(id), { readOnly: true });
  const tables = db
    .prepare(
      "SELECT name, wr FROM pragma_table_list WHERE name NOT GLOB 'sqlite_*' AND name <> 'manifest' ORDER BY name",
    )
    .all();
  const rowsOf = (name: unknown) =>
    JSON.stringify(
      db
        .prepare(`SELECT * FROM ${name}`)
        .all()
        .map((row) => JSON.stringify(row))
        .sort(),
    );
  return {
    old: tables.filter(({ name, wr }) => wr === 1 && name !== 'mapping').map(({ name }) => name),
    rows: tables.map(({ name }) => `${name} ${hash('sha256', rowsOf(name))}`),
  };
}

const converted = (id: number) =>
  waitUntil(async () => (await inspect(id)).old.length === 0, `the conversion of node ${id}`);

async function write(method: string, path: string, body?: unknown): Promise<number> {
  const reply = await cluster.manage(await cluster.leader(), method, path, body);
  expect(reply.status, reply.text).toBe(200);
  return versionOf(reply);
}

async function expectEqualRows(): Promise<void> {
  await cluster.converged();
  const { rows } = await inspect(1);
  for (const id of [2, 3]) expect((await inspect(id)).rows).toEqual(rows);
}

/** Restarts a node with a release, after `from` has compacted the entries that it needs. */
async function sendSnapshot({ from, to, metad }: { from: number; to: number; metad: string }): Promise<void> {
  await waitUntil(async () => {
    await cluster.post(from, '/transfer-leader', from);
    return (await cluster.leader()) === from;
  }, `node ${from} to lead`);
  await cluster.stop(to);
  const stream = new WriteStream(cluster, `from-${from}-to-${to}`);
  const stoppedAt = (await cluster.metrics(from)).Ok.last_log_index ?? 0;
  const compacted = async () => (await cluster.metrics(from)).Ok.purged?.index ?? 0;
  await waitUntil(async () => (await compacted()) > stoppedAt, 'a compacted log');
  cluster.install(to, metad);
  await cluster.start(to);
  if (metad === METAD) await converted(to);
  await stream.stop();
  expect(findLoss(stream.writes, (await agreedState(cluster)).content)).toEqual([]);
}

async function replace(id: number, metad: string): Promise<void> {
  await cluster.stop(id);
  cluster.install(id, metad);
  await cluster.start(id);
}

test(
  'files, snapshots and backups of 0.3.0 are converted, and 0.3.0 works with converted ones',
  WITH_RELEASES,
  async () => {
    const old = buildRelease('0.3.0');
    for (const id of [1, 2, 3]) {
      await cluster.add(id, ...FLAGS);
      cluster.install(id, old);
    }
    await cluster.form(3);
    await write('PUT', '/v1/data', { many: MANY, value: 'x'.repeat(100_000) });
    await write('PUT', '/v1/hosts/web', { addresses: ['10.0.0.1'], rules: [{ path: '/many', mode: 1 }] });
    await write('DELETE', '/v1/data/value');
    const deletion = await write('DELETE', '/v1/data/many');
    const backup = await download(1);

    await replace(1, METAD);
    await converted(1);
    await expectEqualRows();

    await sendSnapshot({ from: 1, to: 2, metad: old });
    expect((await inspect(2)).old).toEqual([]);
    await write('POST', '/v1/undo', { version: deletion, expose: true });
    await expectEqualRows();

    // The large deletion of 0.3.0 makes a table of the old layout again.
    await replace(1, old);
    const second = await write('DELETE', '/v1/data/many');
    await expectEqualRows();
    expect((await inspect(1)).old).toEqual(['data']);
    await replace(1, METAD);
    await converted(1);
    await write('POST', '/v1/undo', { version: second, expose: true });
    await expectEqualRows();

    await sendSnapshot({ from: 3, to: 1, metad: METAD });
    await expectEqualRows();

    await cluster.add(4);
    await cluster.start(4, '--restore', backup);
    await converted(4);
    expect((await cluster.manage(4, 'GET', '/v1/hosts/web')).status).toBe(200);
  },
);
