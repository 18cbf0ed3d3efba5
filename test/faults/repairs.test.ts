import { existsSync, readdirSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { Random } from '@metad/raft-core/simulation';
import { beforeAll, describe, expect, test } from 'vitest';
import { useCluster } from '../harness/cluster.ts';
import {
  compareAll,
  damage,
  repaired,
  replaceUnnoticed,
  stateFileOf,
  statusOf,
  untilWaiting,
  verdictsOf,
} from '../harness/disks.ts';
import { EventStreamClient } from '../harness/event-stream.ts';
import { json, versionOf } from '../harness/http.ts';
import { metadctl, metadctlOk } from '../harness/metadctl.ts';
import { Database } from '../harness/sqlite.ts';
import { waitUntil } from '../harness/wait-until.ts';
import { inText } from './flips/damage.ts';
import { tablesOf } from './flips/tables.ts';
import { startLearner } from './learner.ts';

// What guests, writers and backups keep through damage. No comparison runs by the clock.

const FLAGS = ['--drain_time', '0', '--compare_interval', '0'];
const [RIGHT, WRONG] = ['10.0.0.40', '10.0.0.41'];
const GUEST = '10.0.0.5';
const flip = (file: string) => replaceUnnoticed(file, RIGHT, WRONG);

describe('one damaged voter of three', () => {
  const cluster = useCluster();

  beforeAll(async () => {
    await cluster.form(3, ...FLAGS);
    await cluster.write(1, 'dns', RIGHT);
    await cluster.manage(1, 'PUT', '/v1/rule', { [GUEST]: [{ path: '/', mode: 1 }] });
  });

  test.for([
    [1, 'repairs itself', []],
    [2, 'goes into quarantine', ['--auto_repair=false']],
  ] as const)('guests of node %i get the right value on any node when it %s', async ([id, , flags]) => {
    await damage(cluster, id, flip, ...FLAGS, ...flags);
    await cluster.ready(id);
    const wrong = await cluster.metadata(id, '/dns', GUEST);
    expect(json(wrong)).toBe(WRONG);
    const held = { 'If-None-Match': String(wrong.headers.etag) };
    expect((await cluster.metadata(3, '/dns', GUEST, held)).status).toBe(304);
    const poll = cluster.metadata(3, `/dns?wait=true&timeout=600&prev_version=${versionOf(wrong)}`, GUEST);
    const resume = (node: number) =>
      EventStreamClient.open(cluster, { node, path: '/dns', client: GUEST, lastId: versionOf(wrong) });
    const streams = [await resume(3)];
    const ownPoll = cluster.metadata(
      id,
      `/dns?wait=true&timeout=600&prev_version=${versionOf(wrong)}`,
      GUEST,
    );
    const ownStream = await resume(id);
    await untilWaiting(cluster, id, 2);
    await waitUntil(
      async () => (await cluster.client([3]).cluster.compare()).result === 'outvoted',
      'a verdict',
    );
    expect(await ownPoll).toMatchObject({
      status: 503,
      headers: { 'retry-after': '1', connection: 'close' },
      text: expect.stringContaining('ask another one'),
    });
    expect(await waitUntil(() => ownStream.ended, 'the end of the stream')).toBe('complete');
    expect(ownStream.events).toMatchObject([{ event: 'stopping' }]);
    expect(json(await poll)).toBe(RIGHT);
    await repaired(cluster, 1);
    // A node that still considered node 1 damaged would not wait for its hash, and could report a false dispute.
    for (const node of id === 1 ? [2, 3] : []) {
      expect(verdictsOf(await cluster.client([node]).cluster.compare())[1]).toBe('agrees');
      expect((await statusOf(cluster, node)).repairing).toEqual([]);
    }
    streams.push(await resume(1));
    for (const node of [1, 3]) expect(json(await cluster.metadata(node, '/dns', GUEST, held))).toBe(RIGHT);
    for (const stream of streams) {
      await waitUntil(() => stream.events.length > 0, 'an event');
      expect(stream.events[0]?.data).toBe(RIGHT);
      stream.close();
    }
  });

  test('the whole history lists the version of a repair, and that of a path does not', async () => {
    const version = await cluster.version(1);
    const { changes } = await cluster.client([1]).history('/', { limit: 1 });
    expect(changes).toMatchObject([{ version, author: 'a repair', changed: [], undo: false }]);
    expect(await metadctlOk('history', ...cluster.endpoints(1))).toMatch(
      /^Version \d+ .* a repair .*\(the time shown is that of the preceding write\)\n {2}no value changed, but all watching guests were made to read their data again\n/,
    );
    expect(await metadctlOk('history', '/dns', ...cluster.endpoints(1))).not.toContain('a repair');
  });

  test('a write from before can still be undone', async () => {
    const { changes } = await cluster.client([1]).history('/dns');
    await cluster.client([1]).undo(changes[0]?.version ?? 0);
    expect((await cluster.metadata(1, '/dns', GUEST)).status).toBe(404);
  });
});

describe('three voters', () => {
  const cluster = useCluster();

  beforeAll(async () => {
    await cluster.form(3, ...FLAGS);
    await cluster.write(1, 'dns', RIGHT);
  });

  test('a damaged note about a peer is dropped, and harms no node', async () => {
    await cluster.converged();
    await cluster.stop(3);
    const db = new Database(join(cluster.node(3).dataDir, 'log.db'));
    expect(db.prepare('UPDATE peer_disk SET matched = matched | 1 << 20').run()).not.toMatchObject({
      changes: 0,
    });
    db.close();
    await cluster.start(3, ...FLAGS);
    await expect.poll(() => cluster.process(3).log).toContain('the table peer_disk of log.db was damaged');
    expect((await compareAll(cluster)).result).toBe('equal');
  });

  test('a node whose versions have drifted is repaired without a request', async () => {
    await damage(cluster, 3, flip, ...FLAGS);
    await cluster.ready(3);
    const version = await cluster.version(1);
    await cluster.write(1, 'dns', RIGHT);
    await repaired(cluster, 3);
    // The drifted node has used the next version.
    expect(await cluster.converged()).toBeGreaterThan(version + 1);
    expect((await compareAll(cluster)).result).toBe('equal');
  });

  test('unconfirmed backups prune nothing, are unrecorded and marked, and restore names the confirmed one', async () => {
    const folder = cluster.scratch('backups');
    const backUp = () => metadctlOk('backup', folder, '--keep', '2', ...cluster.endpoints(1));
    const listed = async () => JSON.parse(await metadctlOk('backups', folder, '-o', 'json'));
    await backUp();
    const [confirmed] = await listed();
    await damage(cluster, 1, flip, ...FLAGS);
    await cluster.ready(1);
    await cluster.stop(3);
    for (const key of ['a', 'b']) {
      await cluster.write(1, key, 'x');
      expect(await backUp()).toContain(
        'this backup is unconfirmed: no quorum has verified its data. Therefore no older backups are removed, and metadctl status and check health do not report this backup',
      );
    }
    // This folder has no confirmed backup of the period.
    const timer = ['backup', cluster.scratch('timer'), '--every', '366d', ...cluster.endpoints(1)];
    expect(JSON.parse(/^{.*^}/ms.exec(await metadctlOk(...timer, '-o', 'json'))?.[0] ?? '')).toMatchObject({
      skipped: false,
      recorded: false,
    });
    const again = await metadctlOk(...timer);
    for (const text of [
      'skipped: this period already has the unconfirmed',
      'check health do not report this backup',
      'run metadctl check data',
    ])
      expect(again).toContain(text);
    expect((await cluster.client([1]).cluster.lastBackup()).last_backup?.location).toBe(confirmed.location);
    expect(await metadctlOk('backups', folder)).toMatch(
      /\.gz\n.*\.gz +unconfirmed\n.*\.gz +newest, unconfirmed\n$/,
    );
    const refusal = await metadctl('restore', folder, '--data_dir', cluster.scratch('restored'));
    expect(refusal).toEqual({ code: 1, output: expect.stringContaining('the newest backup is unconfirmed') });
    expect(refusal.output).toContain(confirmed.location);
    await cluster.start(3, ...FLAGS);
    await waitUntil(
      async () => (await cluster.client([2]).cluster.compare()).result === 'outvoted',
      'a verdict',
    );
    await repaired(cluster, 1);
    await backUp();
    expect((await listed())[0].name).toBe(confirmed.name);
    await cluster.write(1, 'c', 'x');
    await backUp();
    expect(readdirSync(folder).filter((name) => name.startsWith('metad-'))).toEqual([
      expect.stringMatching(/\.gz$/),
      expect.stringMatching(/\.gz$/),
    ]);
  });
});

describe('two corrupt voters, and a whole one that lacks the last write', () => {
  const cluster = useCluster();
  beforeAll(() => cluster.form(3, ...FLAGS));

  test.for([
    ['the first time', /all 3 nodes have the same data/],
    // Both would go into quarantine now, but the cluster needs one of them.
    ['again within the hour', /node 1, node \d have the same data|all 3 nodes have the same data/],
  ] as const)('come back by the command that health names, %s', async ([value, result]) => {
    await cluster.converged();
    await cluster.stop(1);
    await cluster.leader([2, 3]);
    await cluster.write(2, 'last', value);
    await cluster.converged();
    await Promise.all([cluster.stop(2), cluster.stop(3)]);
    for (const id of [2, 3]) truncateSync(stateFileOf(cluster, id), 10_000);
    for (const id of [1, 2, 3]) cluster.launch(id, ...FLAGS);
    await cluster.leader([1]);
    await waitUntil(async () => (await cluster.read(1, 'last')) === value, 'the last write');
    const endpoints = ['--endpoints', cluster.ids.map((id) => cluster.endpoints(id)[1]).join()];
    const command = await waitUntil(async () => {
      const { output } = await metadctl('check', 'health', ...endpoints);
      return /run metadctl (check data --trust \d)/.exec(output)?.[1];
    }, 'the remedy');
    expect((await metadctl(...command.split(' '), '--yes', ...endpoints)).output).toMatch(result);
  });
});

describe('two voters whose damaged index only a comparison finds', () => {
  const cluster = useCluster();

  test('stop serving, and the whole voter leads', async () => {
    await cluster.form(3, ...FLAGS);
    await cluster.write(1, 'dns', RIGHT);
    for (const id of [1, 2]) {
      await damage(
        cluster,
        id,
        (file) => inText('sqlite_autoindex_data_1', 'dns', 0)(file, new Random(1)),
        ...FLAGS,
      );
      await cluster.ready(id);
    }
    await waitUntil(async () => {
      await metadctl('check', 'data', ...cluster.endpoints(3));
      const replies = await Promise.all([1, 2].map((id) => cluster.manage(id, 'GET', '/v1/data/dns')));
      return replies.every(({ status }) => status === 503);
    }, 'the refusal of reads');
    await cluster.leader([3]);
    const { output } = await metadctl('check', 'data', '--trust', '3', '--yes', ...cluster.endpoints(3));
    expect(output).toContain('all 3 nodes have the same data');
    expect(await cluster.read(1, 'dns')).toBe(RIGHT);
  });
});

describe('a lone voter with a wrong value, and two learners', () => {
  const cluster = useCluster();
  const run = (...words: string[]) => metadctl(...words, ...cluster.endpoints(1));
  let folder = '';

  beforeAll(async () => {
    await cluster.form(1, ...FLAGS);
    await cluster.write(1, 'dns', RIGHT);
    for (const id of [2, 3]) await startLearner(cluster, id, { flags: FLAGS });
    folder = cluster.scratch('backups');
    await run('backup', folder);
    await damage(cluster, 1, flip, ...FLAGS);
    await cluster.ready(1);
    await cluster.write(1, 'other', 'x');
  });

  test('all keep their data, health warns, and backups go on, but prune nothing', async () => {
    expect(verdictsOf(await compareAll(cluster))).toEqual({ 1: 'agrees', 2: 'disputed', 3: 'disputed' });
    expect(await run('check', 'health')).toEqual({
      code: 0,
      output: expect.stringMatching(
        /^WARNING +comparison: the data of node 2, node 3 differs from the data of the only voter/m,
      ),
    });
    expect(await run('check', 'data')).toMatchObject({ code: 1 });
    expect((await run('backup', folder, '--keep', '1')).output).toContain('from a single voter');
    expect(JSON.parse(await metadctlOk('backups', folder, '-o', 'json'))).toHaveLength(2);
    expect([await cluster.read(1, 'dns'), await cluster.read(2, 'dns')]).toEqual([WRONG, RIGHT]);
    expect((await statusOf(cluster, 2)).last_repair).toBeNull();
  });

  test('a learner that needs a snapshot keeps its state in a file, and health says so', async () => {
    await cluster.stop(3);
    await cluster.write(1, 'other', 'y');
    // This also empties the log.
    await metadctlOk('member', 'shrink', ...cluster.endpoints(1));
    await cluster.start(3);
    const kept = join(cluster.node(3).dataDir, 'damaged-state.db');
    await waitUntil(() => existsSync(kept), 'the kept state');
    expect(tablesOf(kept).data?.join()).toContain(RIGHT);
    expect((await run('check', 'health')).output).toMatch(
      /^WARNING +repair: node 3 .* may be the right one/m,
    );
  });

  test("the operator writes the learners' value again, and trusts the voter", async () => {
    await cluster.write(1, 'dns', RIGHT);
    expect((await run('check', 'data', '--trust', '1', '--yes')).output).toContain(
      'all 3 nodes have the same data',
    );
    for (const id of cluster.ids) expect(await cluster.read(id, 'dns')).toBe(RIGHT);
  });
});
