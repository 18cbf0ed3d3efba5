import { closeSync, openSync, readFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import Database from 'better-sqlite3';
import { expect, onTestFinished, test } from 'vitest';
import { isLong, SEED } from '../../../../../test/runner/effort.ts';
import { prepareVerifiedReads } from '../../../src/apply/checksums/row-checksums.ts';
import { ROW_CHECKSUMS_LEVEL, SECOND_INDEXES_LEVEL } from '../../../src/commands/feature-level.ts';
import { namingFile, StoreError } from '../../../src/files/store-error.ts';
import { StateMachine } from '../../../src/state/state-machine.ts';
import { StateView } from '../../../src/state/state-view.ts';
import { countStatements } from '../../support/count-statements.ts';
import { applyCommands, lookInto, temporaryDirectory } from '../../support/fixtures.ts';
import { giveOldLayout } from '../../support/old-states.ts';
import { seeded } from '../../support/random-log.ts';

const PAGE_BYTES = 4096;
/** Long keys give a few rows an index with two levels. */
const LONG = 'k'.repeat(300);
const HOSTS = Array.from({ length: 10 }, (_, i) => ({ name: `web-${i}`, client: `10.0.0.${i + 1}` }));
const leavesAt = (path: string) => ['a', LONG, 'z'].map((key) => [`${path}/${key}`, '/site'] as const);

function sampleState(level = ROW_CHECKSUMS_LEVEL): string {
  const file = join(temporaryDirectory(), 'state.db');
  const state = StateMachine.open(file);
  applyCommands(state, { type: 'setFeatureLevel', level });
  for (const { name, client } of HOSTS) {
    const parts = { addresses: [client], mapping: leavesAt(''), files: [['user-data', 'YQ==']] } as const;
    applyCommands(
      state,
      { type: 'putHost', name, creates: true, takesOver: false, ...parts },
      { type: 'merge', tree: 'data', leaves: [...leavesAt(`/${name}`), ...leavesAt(`/${name}-b`)] },
      { type: 'setSettings', settings: [[name, 'value']] },
    );
  }
  state.close();
  return file;
}

type Read = (view: StateView) => unknown;

function inPages(view: StateView, path: string, after: string | null = null): unknown[] {
  const page = view.leavesPage('data', path, { after, limit: 2 });
  return page[1] ? [...page, ...inPages(view, path, page[1][0])] : page;
}

const READS: Record<string, Read[]> = {
  data: HOSTS.flatMap(({ name }): Read[] => [
    (view) => view.leaves('data', `/${name}`),
    (view) => inPages(view, `/${name}-b`),
    (view) => view.leaves('data', `/${name}/z`),
    (view) => view.value('data', `/${name}/a`),
  ]),
  mapping: HOSTS.map(
    ({ client }) =>
      (view) =>
        view.leaves('mapping', `/${client}`),
  ),
  registry: HOSTS.flatMap(({ name, client }): Read[] => [
    (view) => view.registry().binding(client),
    (view) => view.registry().row('host', name),
    (view) => view.registry().files(name),
    (view) => view.registry().names('host', { prefix: name, limit: 1 }),
  ]),
  settings: [
    (view) => view.settings('web'),
    ...HOSTS.map(
      ({ name }): Read =>
        (view) =>
          view.setting(name),
    ),
  ],
};

/** The offsets in the file of a tree's keys and cell pointers. With `isLinks`, those of its pages' headers and children. */
function bytesOf(db: Database.Database, bytes: Buffer, tree: string, isLinks = false): number[] {
  const pages = db.prepare<[string], [number, string, number]>(
    'SELECT pageno, pagetype, ncell FROM dbstat WHERE name = ?',
  );
  return pages
    .raw()
    .all(tree)
    .flatMap(([page, type, cells]) => {
      const start = (page - 1) * PAGE_BYTES;
      const header = type === 'leaf' ? 8 : 12;
      const pointers = Array.from({ length: cells }, (_, i) => bytes.readUInt16BE(start + header + 2 * i));
      const isChild = (at: number) => type !== 'leaf' && pointers.some((cell) => at >= cell && at < cell + 4);
      const isUsed = (at: number) => (at >= header && at < header + 2 * cells) || at >= Math.min(...pointers);
      const isPadding = (at: number) => bytes.toString('latin1', start + at - 1, start + at + 2) === 'kkk';
      return [...Array(PAGE_BYTES).keys()]
        .filter((at) => (isLinks ? at < header || isChild(at) : isUsed(at) && !isChild(at) && !isPadding(at)))
        .map((at) => start + at);
    });
}

test.for([
  ['data', 'sqlite_autoindex_data_1'],
  ['registry', 'sqlite_autoindex_registry_1'],
  ['settings', 'sqlite_autoindex_settings_1'],
  ['mapping', 'mapping'],
  ['data', 'data', 'in the old layout'],
  ['registry', 'sqlite_autoindex_registry_1', 'in the links'],
  ['settings', 'sqlite_autoindex_settings_1', 'in the links'],
] as const)(
  `no lookup in %s misses a row after a flip in %s, seed ${SEED}, case %#`,
  ([table, tree, where]) => {
    const isLinks = where === 'in the links';
    const file = sampleState(isLinks ? SECOND_INDEXES_LEVEL : undefined);
    if (where === 'in the old layout') giveOldLayout(file);
    const [bytes, handle, db] = [
      readFileSync(file),
      openSync(file, 'r+'),
      new Database(file, { readonly: true }),
    ];
    onTestFinished(() => {
      db.close();
      closeSync(handle);
    });
    prepareVerifiedReads(db)();
    const view = new StateView(db, () => true);
    const readAll = () =>
      (READS[table] ?? []).map((read) => {
        try {
          return namingFile(file, () => read(view));
        } catch (error) {
          if (error instanceof StoreError && error.code === 'damaged') return 'refused';
          throw error;
        }
      });
    const [right, offsets, below] = [readAll(), bytesOf(db, bytes, tree, isLinks), seeded(SEED)];
    expect(right.filter((one) => !one || one === 'refused')).toEqual([]);
    const wrong: string[] = [];
    let refusals = 0;
    for (let round = 0; round < (isLong || isLinks ? 8 * offsets.length : 300); round += 1) {
      const flip = isLong || isLinks ? round : below(8 * offsets.length);
      const [at = 0, bit] = [offsets[flip >> 3], flip & 7];
      writeSync(handle, Buffer.of(bytes.readUInt8(at) ^ (1 << bit)), 0, 1, at);
      db.pragma('shrink_memory');
      const found = readAll();
      refusals += Number(found.includes('refused'));
      if (found.some((one, i) => one !== 'refused' && !isDeepStrictEqual(one, right[i])))
        wrong.push(`bit ${bit} of byte ${at % PAGE_BYTES} of page ${Math.floor(at / PAGE_BYTES) + 1}`);
      writeSync(handle, bytes, at, 1, at);
    }
    expect(wrong).toEqual([]);
    expect(refusals).toBeGreaterThan(isLinks ? 10 : 50);
  },
);

test('a damaged value does not affect the lookups beside it', () => {
  const file = sampleState();
  const db = new Database(file);
  db.exec("UPDATE data SET value = 'wrong' WHERE path LIKE '/web-1-b/%' OR path LIKE '/web-2-b/%'");
  db.close();
  expect(lookInto(file, (view) => view.leaves('data', '/web-1'))).toEqual(leavesAt('/web-1'));
  expect(lookInto(file, (view) => view.value('data', '/web-1-b/b'))).toBeUndefined();
});

test('the verification needs no statement of its own', async () => {
  const db = new Database(sampleState(), { readonly: true });
  onTestFinished(() => void db.close());
  prepareVerifiedReads(db)();
  const view = new StateView(db, () => true);
  const read = async () => [
    view.leaves('mapping', '/10.0.0.1'),
    view.rules('10.0.0.1'),
    view.registry().session('web-0'),
    view.leaves('data', '/web-0'),
  ];
  await read();
  expect(await countStatements(read)).toBe(4);
});
