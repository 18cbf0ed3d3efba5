import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { nodeId } from '@metad/raft-core';
import Database from 'better-sqlite3';
import { expect, test } from 'vitest';
import { isLong } from '../../../../test/runner/effort.ts';
import { writeOf } from '../../src/commands/command.ts';
import { comparedTables } from '../../src/compare/compared-tables.ts';
import { hashState } from '../../src/compare/row-hash.ts';
import { findDifferences } from '../../src/compare/state-differences.ts';
import { restoreBackup } from '../../src/restore.ts';
import { buildSnapshot } from '../../src/snapshots/build-snapshot.ts';
import { StateMachine } from '../../src/state/state-machine.ts';
import { applyCommands, dump, hashOf, membershipOf, put, temporaryDirectory } from '../support/fixtures.ts';
import { giveNewLayout, giveOldLayout } from '../support/old-states.ts';
import { applyRandomLog, SMALL_LIMITS, seeded } from '../support/random-log.ts';

const newFile = () => join(temporaryDirectory(), 'state.db');

function withState(file: string, use: (state: StateMachine) => unknown): string {
  const state = StateMachine.open(file, SMALL_LIMITS);
  use(state);
  state.close();
  return file;
}

function withDatabase<T>(file: string, use: (db: Database.Database) => T): T {
  const db = new Database(file);
  try {
    return use(db);
  } finally {
    db.close();
  }
}

function snapshotOf(stateFile: string, converts = false): string {
  const to = newFile();
  buildSnapshot({ stateFile, to, cluster: null });
  if (converts) giveNewLayout(to);
  return to;
}

const SEEDS = Array.from({ length: isLong ? 20 : 3 }, (_, i) => i + 1);

test.for(SEEDS)(
  'log %i gives one hash in any batches and layout, and after snapshots and a restore',
  (seed) => {
    const [file, below] = [newFile(), seeded(seed)];
    const entries = applyRandomLog(file, { seed, level: 7, length: 200 });
    let other = withState(newFile(), () => undefined);
    giveOldLayout(other);
    for (let at = 0; at < entries.length;) {
      const batch = entries.slice(at, at + 1 + below(60));
      withState(other, (state) => state.apply(batch));
      if (below(2) === 0) other = snapshotOf(other, below(3) === 0);
      at += batch.length;
    }
    expect(hashOf(other)).toBe(hashOf(file));
    expect(hashOf(snapshotOf(file))).toBe(hashOf(file));

    // The other nodes of a restored cluster get its state as a snapshot.
    const dataDir = temporaryDirectory();
    const identity = { node: nodeId(1), instance: 'i', cluster: 'restored' };
    restoreBackup({ backup: snapshotOf(file), dataDir, membership: membershipOf(1), identity });
    const restored = join(dataDir, 'state-2.db');
    const [first, second] = [restored, snapshotOf(restored, true)].map((one) =>
      hashOf(withState(one, (state) => applyCommands(state, put('/a', 'after')))),
    );
    expect(second).toBe(first);
  },
);

/** Each release applied the log of its highest level. This release then raised that state to level 6, and hashed it. */
const HASHES_OF_RELEASES = [
  ['0.1.0', 1, '45609cabf74c73388d545ca6bdea189a369986a4af582c6a85505f1269eb7266'],
  ['0.2.0', 2, 'e062cddfd7a3ffe1ce4e91e338d2c0b69239a745a1c02ea786099eeffe9afda4'],
  ['0.3.0', 3, 'e345934e47776a8f9b588ce9515370e2c60e306d3162dae96ba768408967ebed'],
  ['0.4.0', 4, 'b31052a4d89aeae4634ed319b3206dd7c5b3e651eff17c95f9bcec66ec7d01f7'],
  ['0.5.0', 5, '62bb7504fed80de2f1825907f677222e68b9323dd8374c16f7571abfad9337a6'],
] as const;

test.for(HASHES_OF_RELEASES)(
  'a log gives the hash of the state that release %s made of it',
  ([, level, hash]) => {
    const file = newFile();
    applyRandomLog(file, { seed: 1, level, length: 300 });
    expect(
      hashOf(withState(file, (state) => applyCommands(state, { type: 'setFeatureLevel', level: 6 }))),
    ).toBe(hash);
  },
);

/** A state with rows in all tables, aside tables of both trees, and an index with several levels. */
function fullState(): string {
  const file = newFile();
  applyRandomLog(file, { seed: 2, level: 6, length: 150 });
  const leaves = (path: string, length: number) =>
    Array.from({ length }, (_, i) => [`${path}/${i}`, `/${i}`] as const);
  return withState(file, (state) => {
    for (const tree of ['data', 'mapping'] as const) {
      const merge = { type: 'merge', tree, leaves: [...leaves('/::7', 9), ...leaves('/::8', 300)] } as const;
      applyCommands(state, writeOf([merge]), writeOf([{ type: 'delete', tree, paths: ['/::7'] }]));
    }
    applyCommands(
      state,
      writeOf([put('/long', 'x'.repeat(9000)), { type: 'setRules', rules: [['::9', []]] }]),
    );
  });
}

test('a change of any column of any table changes the hash, and is found as a difference', () => {
  const file = fullState();
  const hashes = [hashOf(file)];
  const columns = withDatabase(file, (db) =>
    ['state', ...comparedTables(db).keys()].flatMap((table) =>
      db
        .prepare<[], { table: string; name: string; type: string; key: string }>(
          `SELECT '${table}' AS "table", name, type,
             (SELECT group_concat(name) FROM pragma_table_info('${table}') WHERE pk > 0) AS key
           FROM pragma_table_info('${table}') WHERE name <> 'id'`,
        )
        .all(),
    ),
  );
  const copy = newFile();
  for (const { table, name, type, key } of columns) {
    const changed = ['hidden', 'removed', 'expired'].includes(name)
      ? `1 - ${name}`
      : type === 'INTEGER'
        ? `${name} + 1000`
        : name === 'membership'
          ? "replace(membership, '10.1', '10.2')"
          : `CAST(coalesce(${name}, '') || x'ff' AS ${type})`;
    copyFileSync(file, copy);
    const row = `(${key}) = (SELECT ${key} FROM ${table} LIMIT 1)`;
    withDatabase(copy, (db) => db.exec(`UPDATE ${table} SET ${name} = ${changed} WHERE ${row}`));
    hashes.push(hashOf(copy));
    // States at different indexes may be equally healthy.
    if (name === 'applied_index') continue;
    expect(findDifferences([file, copy], 5).counts.none, `${table}.${name}`).toBeGreaterThan(0);
  }
  expect(new Set(hashes).size).toBe(columns.length + 1);
});

test('the hash covers bytes and the borders of fields, in every chunk of a long table', () => {
  const many = `WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 2000)
    INSERT INTO registry SELECT 'host', printf('%04d', i) || x'ff', 1, 1, 'v' FROM n;`;
  const kept = (name: string, before: string) =>
    `INSERT INTO kept VALUES (1, 'data', CAST(${name} AS TEXT), 0, CAST(${before} AS TEXT))`;
  const edits = [
    ...[kept("'ab'", "'c'"), kept("'a'", "'bc'"), kept("'a'", 'NULL'), kept("'a'", "''")],
    ...["x'0061'", "x'0062'", "x'fe'", "x'ff'"].map((bytes) => kept("'a'", bytes)),
    ...["x'fe'", "x'ff'"].map((bytes) => kept("'a'", `zeroblob(5000) || ${bytes}`)),
    ...[0, 1000, 1001, 2000].map((row) => `${many} UPDATE registry SET value = 'w' WHERE rowid = ${row}`),
  ];
  const hashes = edits.map((edit) => {
    const file = withState(newFile(), () => undefined);
    withDatabase(file, (db) => db.exec(edit));
    return hashOf(file);
  });
  expect(new Set(hashes).size).toBe(edits.length);
});

test('a flipped bit in any table or index is noticed, unless every read gives the same', () => {
  const [file, copy, below] = [fullState(), newFile(), seeded(1)];
  const [bytes, hash, rows] = [readFileSync(file), hashOf(file), dump(file)];
  const trees = withDatabase(file, (db) =>
    db
      .prepare<[], [name: string, pages: string]>(
        'SELECT name, json_group_array(pgoffset) FROM dbstat GROUP BY name',
      )
      .raw()
      .all(),
  );
  expect(trees.map(([name]) => name).join()).toMatch(/kept_data_.*kept_mapping_.*sqlite_autoindex_data_1/);
  const outcomes = new Set<string>();
  for (const [name, text] of trees) {
    const pages: number[] = JSON.parse(text);
    for (let round = 0; round < (isLong ? 100 : 12); round += 1) {
      // A page has its header and the offsets of its rows at the start, and the rows at the end.
      const inPage = [below(12), below(120), 4095 - below(30), 4095 - below(30), below(4096)][below(5)] ?? 0;
      const at = (pages[below(pages.length)] ?? 0) + inPage;
      writeFileSync(copy, bytes.with(at, (bytes[at] ?? 0) ^ (1 << below(8))));
      const result = hashState(copy);
      const isNoticed = result.type === 'damaged' || result.hash !== hash;
      if (!isNoticed) expect(dump(copy), `byte ${at} in ${name}`).toEqual(rows);
      outcomes.add(`${result.type} ${isNoticed}`);
    }
  }
  expect(outcomes.size).toBe(3);
});

test('a damaged index, schema or position and a short file are damage, and the reason has no value', () => {
  const file = withState(newFile(), (state) => applyCommands(state, put('/secret', 'hush')));
  const bytes = readFileSync(file);
  const edited = (from: string, to: string) =>
    Buffer.from(bytes.toString('latin1').replaceAll(from, to), 'latin1');
  const damaged = [
    edited('/secrethush', '/secrezhush'),
    edited('touched INTEGER', 'touchex INTEGER'),
    edited('touched INTEGER', 'toucHed INTEGER'),
    edited('CREATE TABLE rules', 'CREATE secret hush'),
    edited('{"configs"', '{hush,igs"'),
    bytes.with(63, 7),
    ...[0, 50, 4096, bytes.length - 4096].map((length) => bytes.subarray(0, length)),
  ];
  for (const [i, one] of damaged.entries()) {
    writeFileSync(file, one);
    expect(hashState(file), `case ${i}`).toMatchObject({
      type: 'damaged',
      reason: expect.not.stringMatching(/secre|hush/),
    });
  }
});
