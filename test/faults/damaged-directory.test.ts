import { cpSync, readdirSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import { useCluster } from '../harness/cluster.ts';
import { waitUntil } from '../harness/wait-until.ts';
import { LONG_ONLY } from '../runner/skips.ts';
import { SHORT_LOG } from './kill-loop.ts';
import { Load } from './load/load.ts';

// A node with damaged files must refuse to start, report the damage and what to do, and leave the files
// unchanged.

const cluster = useCluster();
/** A copy of the data of node 3. */
const whole = cluster.scratch('whole');

const REBUILD =
  /remove this node from the cluster, and once that is done add it again with a new data directory/;

beforeAll(async () => {
  // Otherwise a node with a damaged state would start, and repair itself.
  for (const id of [1, 2, 3]) await cluster.add(id, ...SHORT_LOG, '--auto_repair=false');
  await cluster.form(3);
  for (let number = 0; number < 100; number += 1) await cluster.write(1, `key/${number % 10}`, `${number}`);
  await cluster.converged();
  expect((await cluster.post(3, '/snapshot', null)).status).toBe(200);
  await cluster.stop(3);
  cpSync(dataDir(), whole, { recursive: true });
});

function dataDir(): string {
  return cluster.node(3).dataDir;
}

function path(name: string): string {
  return join(dataDir(), name);
}

/** The name of the state's file. It changes with each installed snapshot. */
function stateName(): string {
  return readdirSync(whole).find((name) => /^state.*\.db$/.test(name)) ?? 'state.db';
}

function flip(file: string, offset: number): void {
  const bytes = readFileSync(file);
  bytes[offset] = (bytes[offset] ?? 0) ^ 0x10;
  writeFileSync(file, bytes);
}

function cutInHalf(file: string): void {
  truncateSync(file, readFileSync(file).length / 2);
}

function restore(): void {
  rmSync(dataDir(), { recursive: true });
  cpSync(whole, dataDir(), { recursive: true });
}

/** The offset of the user version in a SQLite file, which contains its format number. */
const FORMAT_OFFSET = 60;
const PAGE_BYTES = 4096;

interface Damage {
  readonly what: string;
  readonly make: (file: string) => void;
  readonly message: readonly RegExp[];
}

/**
 * The tests of kv-store cover all kinds of damage. These check only the node's message, and that it changes
 * no file.
 */
const DAMAGES: readonly Damage[] = [
  {
    what: 'a flipped bit',
    make: (file) => flip(file, PAGE_BYTES),
    message: [/damaged/, REBUILD],
  },
  {
    what: 'the format of a newer release',
    make: (file) => flip(file, FORMAT_OFFSET),
    message: [/this release reads formats up to \d+: run a newer release/],
  },
];

async function expectRefusal(damaged: string, ...messages: readonly RegExp[]): Promise<void> {
  const before = readFileSync(path(damaged));
  const process = cluster.launch(3);
  expect(await waitUntil(() => process.exit, 'node 3 to end'), process.log).toEqual({
    code: 1,
    signal: null,
  });
  expect(process.log).toMatch(new RegExp(`"fatal".*${dataDir()}`));
  for (const message of messages) expect(process.log).toMatch(message);
  expect(process.log, 'no stack trace').not.toMatch(/^\s+at .*:\d+:\d+\)?$/m);
  expect(readFileSync(path(damaged)).equals(before), 'the file is unchanged').toBe(true);
}

describe('a data directory is refused', () => {
  test.for(DAMAGES)('with $what in its log', async ({ make, message }) => {
    restore();
    make(path('log.db'));
    await expectRefusal('log.db', ...message);
  });

  test('and accepted again after the files are restored', async () => {
    restore();
    await cluster.start(3);
    expect(await cluster.read(3, 'key/9')).toBe('99');
    await cluster.stop(3);
  });
});

describe('the advice of the message works:', () => {
  test('a damaged state is rebuilt from the rest of the directory', async () => {
    cutInHalf(path(stateName()));
    await expectRefusal(
      stateName(),
      /damaged/,
      REBUILD,
      /"fatal".*or remove \S+\.db and \S+\.db-wal and start again/,
    );
    rmSync(path(stateName()));
    rmSync(path(`${stateName()}-wal`), { force: true });
    await cluster.start(3);
    expect(await cluster.read(3, 'key/9')).toBe('99');
    await cluster.stop(3);
  });

  test('a node with a damaged log is replaced while clients write', LONG_ONLY, async () => {
    const load = await Load.start(cluster, 'rebuilt');
    await load.moreWrites();
    flip(path('log.db'), PAGE_BYTES);
    await expectRefusal('log.db', REBUILD);

    expect(await cluster.changeMembership(1, [1, 2])).toHaveProperty('Ok');
    rmSync(dataDir(), { recursive: true });
    cluster.launch(3, '--standby');
    await cluster.listening(3);
    expect(await cluster.addLearner(1, 3)).toHaveProperty('Ok');
    expect(await cluster.changeMembership(1, [1, 2, 3])).toHaveProperty('Ok');
    await cluster.ready(3);
    await waitUntil(
      () => cluster.process(3).log.includes('installed a snapshot'),
      'the log line about the snapshot',
    );
    await load.moreWrites();
    expect(await load.problems()).toEqual([]);
    expect(await cluster.read(3, 'key/9')).toBe('99');
  });
});
