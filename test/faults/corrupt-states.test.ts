import { execFile } from 'node:child_process';
import { existsSync, readdirSync, rmSync } from 'node:fs';
import { basename, join } from 'node:path';
import { promisify } from 'node:util';
import { Random } from '@metad/raft-core/simulation';
import { beforeAll, describe, expect, test } from 'vitest';
import { type Cluster, useCluster } from '../harness/cluster.ts';
import { stateFileOf, statusOf } from '../harness/disks.ts';
import { json } from '../harness/http.ts';
import { metadctl, metadctlOk } from '../harness/metadctl.ts';
import { METADCTL } from '../harness/script-process.ts';
import { waitUntil } from '../harness/wait-until.ts';
import { isLong, SEED } from '../runner/effort.ts';
import { commandsIn } from '../system/document.ts';
import { inText, inTree, kindsOfPages } from './flips/damage.ts';
import { lostRows, type Tables, tablesOf } from './flips/tables.ts';

// Real nodes with a flipped bit make each kind of copy. flipped-files.test.ts has many more flips, without processes.

const FLAGS = ['--drain_time', '0'];
const VALUES = Object.fromEntries(Array.from({ length: 3000 }, (_, i) => [`key-${1000 + i}`, `value ${i}`]));
/** The last key of the first chunk of a copy then seems to be the largest. */
const inIndex = inText('sqlite_autoindex_data_1', 'key-1499', 4);
const random = new Random(SEED);

async function formWithValues(cluster: Cluster, size: number): Promise<void> {
  await cluster.form(size, ...FLAGS);
  await cluster.client().data.merge('/values', VALUES);
  await metadctlOk('host', 'add', 'web', '10.0.0.5', ...cluster.endpoints(1));
  await cluster.converged();
}

/** The tables that neither a comparison nor a backup changes. */
function contentOf(file: string): Tables {
  const { data = [], mapping = [], rules = [], registry = [] } = tablesOf(file);
  return { data, mapping, rules, registry };
}

const ROUNDS = [1, 3].flatMap((size) =>
  Array.from({ length: isLong ? 10 : 2 }, (_, round) => [size, round] as const),
);

describe.for(ROUNDS)(`a flip on one of %i nodes, round %i, seed ${SEED}`, ([size, round]) => {
  const cluster = useCluster();
  const run = (...words: string[]) => metadctl(...words, ...cluster.endpoints(1));
  beforeAll(() => formWithValues(cluster, size));

  test('each copy fails, or has all rows', { timeout: 180_000 }, async () => {
    await cluster.stop(1);
    const [folder, file] = [cluster.scratch('copies'), stateFileOf(cluster, 1)];
    const whole = contentOf(file);
    const { name, pagetype } = random.pick(kindsOfPages(file)) ?? expect.unreachable();
    const [tree, flip] =
      round === 0 ? ['', inIndex(file, random)] : [name, inTree(name, pagetype)(file, random)];
    const expectWhole = (copy: string) =>
      expect(lostRows(whole, contentOf(copy), tree), `${basename(copy)}: ${flip}`).toEqual([]);
    const backUp = async (copy: string, ...flags: string[]) => {
      const { code } = await run('backup', join(folder, copy), ...flags);
      if (code === 0) expectWhole(join(folder, copy));
      else expect(existsSync(join(folder, copy))).toBe(false);
    };
    await backUp('from-state', '--from_state', file);
    // A node may refuse to start with the damage, or end when it meets it.
    const [start] = await Promise.allSettled([cluster.start(1, ...FLAGS)]);
    if (start.status === 'rejected') return expect(cluster.process(1).exit?.code).toBeGreaterThan(0);
    if ((await run('member', 'snapshot')).code === 0) {
      const snapshots = join(cluster.node(1).dataDir, 'snapshots');
      for (const snapshot of readdirSync(snapshots)) expectWhole(join(snapshots, snapshot));
    }
    if ((await run('member', 'shrink')).code === 0) expectWhole(stateFileOf(cluster, 1));
    await backUp('local', '--local');
    await backUp('regular');
  });
});

describe('a single node with a damaged index', () => {
  const cluster = useCluster();
  const run = (...words: string[]) => metadctl(...words, ...cluster.endpoints(1));
  const read = (headers = {}) => cluster.metadata(1, '/values/key-1499', '10.0.0.9', headers);
  let [folder, etag] = ['', ''];

  beforeAll(async () => {
    await formWithValues(cluster, 1);
    await cluster.manage(1, 'PUT', '/v1/rule', { '10.0.0.9': [{ path: '/', mode: 1 }] });
    folder = cluster.scratch('backups');
    await metadctlOk('backup', folder, ...cluster.endpoints(1));
    etag = (await cluster.metadata(1, '/values', '10.0.0.9')).headers.etag ?? expect.unreachable();
    await cluster.stop(1);
    inIndex(stateFileOf(cluster, 1), random);
    await cluster.start(1, ...FLAGS);
  });

  test('gives no backup, prunes none, keeps its file, and health leads to the runbook', async () => {
    const [before, file] = [readdirSync(folder), stateFileOf(cluster, 1)];
    const refusal = {
      code: expect.toBeOneOf([1, 5]),
      output: expect.stringMatching(/integrity check failed.*"A corrupt state"/),
    };
    expect(await run('backup', folder, '--keep', '1')).toEqual(refusal);
    expect(await run('member', 'shrink')).toEqual(refusal);
    expect([readdirSync(folder), stateFileOf(cluster, 1)]).toEqual([before, file]);
    expect((await run('check', 'health')).output).toMatch(/^FAILED +data: .*corrupt.*\n.*"A corrupt state"/m);
  });

  test('the runbook saves every value and the cluster, and a guest reads again', async () => {
    await cluster.write(1, 'late', 'write');
    expect((await read()).status).toBe(503);
    const id = (await statusOf(cluster, 1)).cluster;
    await cluster.stop(1);
    const [block = ''] = commandsIn('docs/operations/incidents.md', '## A corrupt state');
    const script = `set -e; systemctl() { :; }; metadctl() { '${process.execPath}' '${METADCTL}' "$@"; }
      ${block.replace('/var/lib/metad', cluster.node(1).dataDir).replace('-o metad -g metad', '')}`;
    await promisify(execFile)('bash', ['-c', script], {
      env: { PATH: process.env.PATH, HOME: cluster.scratch('home') },
    });
    await cluster.start(1, ...FLAGS);
    const again = await waitUntil(async () => {
      const reply = await cluster.metadata(1, '/values', '10.0.0.9', {
        'If-None-Match': etag,
      });
      return reply.status === 200 && reply;
    }, 'a new version');
    expect(json(again)).toEqual(VALUES);
    expect([json(await read()), await cluster.read(1, 'late')]).toEqual(['value 499', 'write']);
    expect((await statusOf(cluster, 1)).cluster).toBe(id);
    expect((await run('backup', folder, '--keep', '1')).output).toMatch(
      /from a single voter.*removed 1 older backup/s,
    );
  });

  test.for(['', '-wal'])('its state is saved again when the file state.db%s is deleted', async (suffix) => {
    await cluster.write(1, 'late', `before ${suffix}`);
    const file = stateFileOf(cluster, 1);
    rmSync(file + suffix);
    const reason = `${basename(file)}${suffix} was deleted or replaced while the node ran`;
    await waitUntil(async () => (await statusOf(cluster, 1)).last_repair?.reason === reason, 'the repair');
    expect((await statusOf(cluster, 1)).last_repair?.cause).toBe('deletedFile');
    const { output } = await run('check', 'health');
    expect(output).toContain(reason);
    expect(output).toContain('find out what deletes or replaces files in the data directory of node 1');
    expect(output).not.toContain('the disk and the memory');
    expect((await run('check', 'data')).code).toBe(0);
    await cluster.kill9(1);
    await cluster.start(1, ...FLAGS);
    expect([json(await read()), await cluster.read(1, 'late')]).toEqual(['value 499', `before ${suffix}`]);
  });

  test('it stops when the write-ahead log of log.db is deleted, and loses nothing', async () => {
    await cluster.write(1, 'late', 'last');
    const node = cluster.process(1);
    rmSync(join(cluster.node(1).dataDir, 'log.db-wal'));
    await node.exited;
    expect(node.log).toContain('log.db-wal was deleted or replaced while the node ran');
    await cluster.start(1, ...FLAGS);
    expect(await cluster.read(1, 'late')).toBe('last');
  });

  test('it says why it stops when its whole data directory is deleted', async () => {
    const node = cluster.process(1);
    // A running node would save its state again while the directory is emptied.
    cluster.pause(1);
    rmSync(cluster.node(1).dataDir, { recursive: true, maxRetries: 3 });
    cluster.resume(1);
    await node.exited;
    expect(node.log).toContain('log.db was deleted or replaced while the node ran');
    expect(node.log).not.toContain('statfs');
  });
});
