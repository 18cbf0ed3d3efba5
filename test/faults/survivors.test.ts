import { cpSync, existsSync, readdirSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Entry, logIndex, nodeId, term } from '@metad/raft-core';
import { Random } from '@metad/raft-core/simulation';
import { describe, expect, test } from 'vitest';
import {
  diskRollbackMessage,
  lostCommitMessage,
  quarantineMessage,
  writeQuarantine,
} from '../../packages/cluster-api/src/node/membership/data-directory.ts';
import { writeOf } from '../../packages/kv-store/src/commands/command.ts';
import type { Store } from '../../packages/kv-store/src/store.ts';
import {
  bareEntry,
  blank,
  entry,
  lookInto,
  membershipOf,
  openStore,
  put,
  temporaryDirectory,
  writeSynced,
} from '../../packages/kv-store/test/support/fixtures.ts';
import { clusterEntry, copyOf } from '../../packages/kv-store/test/support/repairs.ts';
import { useCluster } from '../harness/cluster.ts';
import { metadctl, metadctlOk, metadctlWith } from '../harness/metadctl.ts';
import { waitUntil } from '../harness/wait-until.ts';
import { isLong, SEED } from '../runner/effort.ts';
import { skipFor } from '../runner/skips.ts';
import { WAL_HEADER_BYTES } from '../simulation/wal-file.ts';
import { commandsIn } from '../system/document.ts';
import { SmallDisk, whyNoSmallDisk } from './causes/small-disk.ts';

const cluster = useCluster();

/** A log in which each write sets a path of its own. */
class History {
  readonly entries: readonly Entry[];
  readonly paths: ReadonlyMap<number, string>;

  constructor(entries = [clusterEntry(1), clusterEntry(2)], paths = new Map<number, string>()) {
    this.entries = entries;
    this.paths = paths;
  }

  /** Adds the first entry of a term, and some writes. */
  with(count: number, name: string, inTerm: number): History {
    const [entries, paths] = [[...this.entries, blank(this.entries.length + 1, inTerm)], new Map(this.paths)];
    for (let made = 0; made < count; made++) {
      const [index, path] = [entries.length + 1, `/${name}/${made}-key`];
      entries.push(
        bareEntry(index, { ...writeOf([put(path, 'value')]), time: inTerm * 1e6 + index }, inTerm),
      );
      paths.set(index, path);
    }
    return new History(entries, paths);
  }
}

const MISHAPS = [
  'none',
  'stop',
  'flip',
  'noState',
  'cutState',
  'noLog',
  'staleWal',
  'noWal',
  'gone',
] as const;

interface Fate {
  readonly committed?: number;
  readonly applied?: number;
  readonly compacts?: boolean;
  readonly hasSnapshot?: boolean;
  readonly mishap?: (typeof MISHAPS)[number];
  /** The write in whose frame a bit flips. */
  readonly flipped?: number;
  readonly cluster?: string;
}

/** Creates the data directory of a node. Also returns the paths that are certainly still readable there. */
function survivor(id: number, { entries, paths }: History, fate: Fate = {}) {
  const { committed = entries.length, applied = committed, mishap = 'none', flipped = 0 } = fate;
  const source = temporaryDirectory();
  const store = openStore(source);
  store.log.saveIdentity({ node: nodeId(id), instance: `${id}`, cluster: fate.cluster ?? 'c' });
  let early = '';
  for (const entry of entries) {
    const hardState = {
      term: term(entry.term),
      votedFor: null,
      committed: logIndex(Math.min(entry.index, committed)),
    };
    writeSynced(store, { snapshot: null, entries: [entry], hardState });
    if (entry.index <= applied) store.state.apply([entry]);
    if (entry.index === 3 && mishap === 'noWal') store.log.flagAsInUse();
    if (entry.index === 3 && mishap === 'staleWal') early = copyOf(source);
  }
  if (fate.hasSnapshot) store.takeSnapshotSync();
  if (fate.compacts) store.compact(logIndex(3));
  if (mishap === 'stop' || mishap === 'staleWal') store.close();
  const directory = copyOf(source);
  store.close();
  const at = (name: string) => join(directory, name);
  let readable = entries.length;
  if (mishap === 'staleWal')
    for (const name of ['log.db-wal', 'state.db-wal']) cpSync(join(early, name), at(name));
  if (mishap === 'flip') {
    const bytes = readFileSync(at('log.db-wal'));
    const offset = bytes.indexOf(paths.get(flipped) ?? '', WAL_HEADER_BYTES);
    writeFileSync(at('log.db-wal'), bytes.fill(0, offset, offset + 1));
    readable = Math.max(flipped - 1, applied);
  }
  if (mishap === 'noState' || mishap === 'cutState') {
    for (const name of readdirSync(directory)) if (name.startsWith('state.db-')) rmSync(at(name));
    if (mishap === 'noState') rmSync(at('state.db'));
    else truncateSync(at('state.db'), 2000);
    if (fate.compacts && !fate.hasSnapshot) readable = 0;
  }
  if (mishap === 'noLog' || mishap === 'noWal') {
    rmSync(at(mishap === 'noLog' ? 'log.db' : 'log.db-wal'));
    readable = applied;
  }
  return { directory, readable: [...paths].flatMap(([index, path]) => (index <= readable ? path : [])) };
}

function pathsIn(file: string): string[] {
  return lookInto(file, (view) => [...view.eachValue('data')].map(([path]) => path));
}

async function choose(...sources: string[]) {
  const file = join(temporaryDirectory(), 'best');
  return { file, ...(await metadctl('backup', file, '--from_survivors', ...sources)) };
}

describe(
  'an operator who follows the printed advice',
  skipFor(whyNoSmallDisk(cluster.scratch('probe'))),
  () => {
    const seeds = Array.from({ length: isLong ? 300 : 6 }, (_, round) => SEED * 1000 + round);
    test.for(seeds)('loses no acknowledged write that has survived: seed %i', async (seed) => {
      const random = new Random(seed);
      const some = (max: number) => 1 + random.below(max);
      const common = new History().with(some(4), 'common', 1);
      // Node 1 was cut off as the leader, or the others have lost the writes that it had acknowledged.
      const wasCutOff = random.chance(0.5);
      const old = common.with(some(8), wasCutOff ? 'unacknowledged' : 'lost', 1);
      const later = common.with(some(5), 'later', 2);
      const nodes = [old, later, random.chance(0.5) ? later : common].flatMap((history, at) => {
        const known =
          history === old && wasCutOff ? 0 : random.below(history.entries.length - common.entries.length + 1);
        const committed = common.entries.length + known;
        const indexes = [...history.paths.keys()];
        const fate = {
          committed,
          applied: Math.max(3, committed - random.below(3)),
          compacts: random.chance(0.5),
          hasSnapshot: random.chance(0.3),
          mishap: MISHAPS[random.below(MISHAPS.length)] ?? 'none',
          flipped: indexes[random.below(indexes.length)] ?? 0,
        };
        return fate.mishap === 'gone' ? [] : { ...survivor(at + 1, history, fate), fate };
      });
      const wanted = new Set(
        nodes.flatMap(({ readable }) => readable).filter((path) => !path.startsWith('/unack')),
      );
      if (nodes.length === 0) return expect(wanted.size).toBe(0);

      // A damaged directory starts with everything that is readable in it, or not at all.
      for (const { directory, fate, readable } of nodes.filter((one) => one.fate.mishap !== 'flip')) {
        let store: Store;
        try {
          store = openStore(copyOf(directory));
        } catch (error) {
          expect(error, fate.mishap).toMatchObject({ code: 'damaged' });
          expect(['none', 'stop']).not.toContain(fate.mishap);
          continue;
        }
        expect(store.log.lastLog.index, fate.mishap).toBeGreaterThan(readable.length);
        expect(store.log.lastLog.index, fate.mishap).toBeGreaterThanOrEqual(fate.committed);
      }

      const folder = temporaryDirectory();
      const command = [
        'backup',
        join(folder, 'best'),
        '--from_survivors',
        ...nodes.map((one) => one.directory),
      ];
      if (seed % 4 === 0) {
        const disk = new SmallDisk(join(folder, 'small'), '64k');
        const refused = await metadctlWith({ TMPDIR: join(folder, 'small') }, ...command).finally(() =>
          disk.unmount(),
        );
        expect(refused.output).toMatch(/small has too little free space .* set TMPDIR/);
      }
      const { code, output } = await metadctl(...command);
      if (output.includes('no source has readable data')) return expect([...wanted]).toEqual([]);
      const saved = [...output.matchAll(/^saved .* as (\S+)$/gm)].map(([, file = '']) => file);
      const file = code === 0 ? /^Restore (\S+) with/m.exec(output)?.[1] : saved[random.below(saved.length)];
      expect([0, 6], output).toContain(code);
      await metadctlOk('restore', file ?? '', '--data_dir', join(folder, 'restored'));
      const restored = pathsIn(openStore(join(folder, 'restored')).stateFile);
      const isListed = (path: string) => output.includes(`data ${path}: only in `);
      expect(
        [...wanted].filter((path) => !restored.includes(path) && !isListed(path)),
        output,
      ).toEqual([]);
      const inFiles = [...restored, ...saved.flatMap(pathsIn)];
      expect(
        [...wanted].filter((path) => !inFiles.includes(path)),
        output,
      ).toEqual([]);
      // Without diverged commits, the program decides, and no acknowledged write has to be repeated.
      if (wasCutOff)
        expect({ code, missing: [...wanted].filter((path) => !restored.includes(path)) }, output).toEqual({
          code: 0,
          missing: [],
        });
    });
  },
);

const COMMON = new History().with(3, 'common', 1);

test('diverged commits are saved and listed, and the operator must choose', async () => {
  const [lost, later] = [COMMON.with(2, 'lost', 1), COMMON.with(4, 'later', 2)];
  const sources = [survivor(1, lost), survivor(2, later), survivor(3, later)].map((one) => one.directory);
  writeQuarantine(sources[0] ?? '', lostCommitMessage(nodeId(1), 'a reason'));
  const { code, output, file } = await choose(...sources);
  expect(code).toBe(6);
  expect(output).toContain(`data /lost/1-key: only in ${sources[0]}\n`);
  expect(output).toContain('every acknowledged write should be in one of these copies');
  expect(existsSync(file)).toBe(false);
  expect([pathsIn(`${file}.1`), pathsIn(`${file}.2`)]).toEqual(
    [lost, later].map(({ paths }) => [...paths.values()].sort()),
  );
});

test.for<[string, (directory: string) => void]>([
  [
    'its data may be damaged',
    (directory) => writeQuarantine(directory, quarantineMessage(nodeId(2), 'its rows differ')),
  ],
  ['it is an invited learner', (directory) => writeFileSync(join(directory, 'learner-key'), 'key')],
])('the newest copy is not chosen if %s, even as a backup', async ([reason, change]) => {
  const { directory } = survivor(2, COMMON.with(2, 'later', 2));
  change(directory);
  const backup = join(temporaryDirectory(), 'doubtful');
  await metadctlOk('backup', backup, '--from_data_dir', directory);
  const { code, output, file } = await choose(backup, survivor(1, COMMON).directory);
  expect([code, pathsIn(file)]).toEqual([0, [...COMMON.paths.values()]]);
  expect(output).toContain(`not eligible because ${reason}`);
  expect(output).toContain('data /later/0-key: only in');
  expect(output).toContain('may be missing, because no intact log was read from these voters: 2, 3.');
  expect(await choose(backup)).toMatchObject({ code: 1, output: expect.stringContaining('none was chosen') });
});

test('a node whose disk was rolled back is no proof that all writes were found, even as a backup', async () => {
  const { directory } = survivor(1, COMMON);
  writeQuarantine(directory, diskRollbackMessage(nodeId(1), 'its disk was rolled back, for example'));
  const backup = join(temporaryDirectory(), 'rolled-back');
  await metadctlOk('backup', backup, '--from_data_dir', directory);
  for (const source of [directory, backup]) {
    const { code, output } = await choose(source, survivor(2, COMMON).directory);
    expect(code).toBe(0);
    expect(output).toContain('may be missing, because no intact log was read from these voters: 1, 3.');
  }
});

test('each list of voters of a joint membership needs enough copies', async () => {
  const configs = [[1, 2, 3].map(nodeId), [1, 4, 5].map(nodeId)];
  const membership = { ...membershipOf(1, 2, 3, 4, 5), configs };
  const joint = new History([...new History().entries, entry(3, { type: 'membership', membership })]);
  const { output } = await choose(...[1, 4, 5].map((id) => survivor(id, joint.with(1, 'a', 1)).directory));
  expect(output).toContain('may be missing, because no intact log was read from these voters: 2, 3.');
});

test('copies with the same writes and different rows conflict', async () => {
  const sources = [1, 2].map((id) => survivor(id, COMMON, { mishap: 'stop' }).directory);
  const state = join(sources[0] ?? '', 'state.db');
  writeFileSync(state, readFileSync(state, 'latin1').replaceAll('1-keyvalue', '1-keywalue'), 'latin1');
  const { code, output } = await choose(...sources);
  expect(output).toMatch(/one of the two copies is damaged.*data \/common\/1-key: differs/s);
  expect(code).toBe(6);
});

test('a log without a state is replayed onto the state of another source', async () => {
  const later = COMMON.with(3, 'later', 2);
  const { directory } = survivor(2, later, { compacts: true, mishap: 'cutState' });
  const { output: alone } = await choose(directory, temporaryDirectory());
  expect(alone).toMatch(/skipped.*keep this directory.*skipped.*contains no database/s);
  expect(alone).not.toContain('remove this node');
  const { file } = await choose(directory, survivor(1, COMMON).directory);
  expect(pathsIn(file)).toEqual([...later.paths.values()]);
});

test('a state that is newer than its log knows is used, and a missing write-ahead log gives no assurance', async () => {
  const { directory } = survivor(1, COMMON, { mishap: 'stop' });
  const later = COMMON.with(2, 'later', 1);
  cpSync(join(survivor(1, later, { mishap: 'stop' }).directory, 'state.db'), join(directory, 'state-2.db'));
  const other = survivor(2, COMMON, { mishap: 'stop' }).directory;
  rmSync(join(other, 'log.db-wal'));
  const { file, output } = await choose(directory, other, survivor(3, COMMON).directory);
  expect(pathsIn(file)).toEqual([...later.paths.values()]);
  expect(output).toContain('may be missing, because no intact log was read from these voters: 1, 2.');
});

test('equal values are not listed as differences', async () => {
  const histories = [COMMON.with(2, 'same', 1), COMMON.with(1, 'later', 2).with(2, 'same', 2)];
  const { output } = await choose(...histories.map((history, at) => survivor(at + 1, history).directory));
  expect(output.match(/^ {2}data .*?:/gm)).toEqual(['  data /later/0-key:']);
});

test('wrong sources are refused', async () => {
  const { directory } = survivor(1, COMMON);
  const refusal = (text: string) => ({
    code: expect.toSatisfy(Boolean),
    output: expect.stringContaining(text),
  });
  expect(await choose(directory, survivor(2, COMMON, { cluster: 'd' }).directory)).toMatchObject(
    refusal('different clusters'),
  );
  expect(await choose(directory, `${directory}-typo`)).toMatchObject(refusal('no such file'));
  expect(await choose(...Array(33).fill(directory))).toMatchObject(refusal('at most 32'));
  expect(await metadctl('backup', '-', '--from_survivors', directory)).toMatchObject(refusal('needs a file'));
});

test('real nodes: the writes of a leader that was cut off do not displace acknowledged writes', async () => {
  await cluster.form(3, '--propose_timeout', '1s');
  const old = await cluster.leader();
  const others = cluster.ids.filter((id) => id !== old);
  const urlOf = (id: number) => `http://127.0.0.1:${cluster.node(id).ports.manage}`;
  await cluster.converged();
  await cluster.kill9(...others);
  await Promise.all(
    Array.from({ length: 12 }, (_, at) => cluster.manage(old, 'PUT', `/v1/data/never-${at}`, { a: 'b' })),
  );
  expect(await choose(urlOf(old))).toMatchObject({
    code: 4,
    output: expect.stringContaining('has not applied'),
  });
  await cluster.kill9(old);
  await Promise.all(others.map((id) => cluster.start(id)));
  const keys = ['a', 'b', 'c', 'd', 'e'].map((name) => `acknowledged-${name}`);
  for (const key of keys) await cluster.write(others[0] ?? 0, key, 'yes');
  const live = await choose(cluster.node(old).dataDir, urlOf(old), ...others.map(urlOf));
  expect(live).toMatchObject({ code: 0, output: expect.stringContaining(`${urlOf(old)}: skipped`) });
  expect(pathsIn(live.file)).toEqual(keys.map((key) => `/${key}`));

  await cluster.kill9(...others);
  const home = cluster.scratch('home');
  for (const id of others) {
    const wal = join(cluster.node(id).dataDir, 'log.db-wal');
    writeFileSync(wal, readFileSync(wal).fill(0xff, 100, 101));
    const node = cluster.launch(id);
    await waitUntil(() => node.exit, 'a refusal');
    expect(node.log).toMatch(/--from-data-dir .* metadctl backup NEW_FILE --from-survivors FILE/);
  }
  const [save = '', select = ''] = commandsIn(
    'docs/operations/incidents.md',
    '## Recover from the surviving copies',
  );
  const follow = (line: string) =>
    metadctlOk(
      ...line
        .trim()
        .split(' ')
        .slice(1)
        .map((word) => word.replace(/^(?:~\/)?(\w+\.backup)$/, `${home}/$1`)),
    );
  for (const id of cluster.ids)
    await follow(
      save.replace('1.backup', `${id}.backup`).replace('/var/lib/metad', cluster.node(id).dataDir),
    );
  expect(await follow(select)).toMatch(/data \/never-11\/a: only in/);
  await cluster.add(4);
  await cluster.start(4, '--restore', join(home, 'recovered.backup'));
  await metadctlOk('confirm-restore', '--yes', ...cluster.endpoints(4));
  expect([...(await cluster.readAll(4)).keys()].map((key) => key.replace('/', '')).sort()).toEqual(keys);
});
