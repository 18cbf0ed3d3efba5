import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import Database from 'better-sqlite3';
import { expect, onTestFinished, test } from 'vitest';
import { isLong } from '../../../../../test/runner/effort.ts';
import { RULES_INDEX } from '../../../src/apply/checksums/checksum-columns.ts';
import type { Command } from '../../../src/commands/command.ts';
import { ROW_CHECKSUMS_LEVEL } from '../../../src/commands/feature-level.ts';
import { StoreError } from '../../../src/files/store-error.ts';
import { buildSnapshot } from '../../../src/snapshots/build-snapshot.ts';
import { StateDatabase } from '../../../src/state/state-database.ts';
import { StateMachine } from '../../../src/state/state-machine.ts';
import { applyCommands, temporaryDirectory } from '../../support/fixtures.ts';

const PAGE_BYTES = 4096;
const PRIMARY_KEY = 'sqlite_autoindex_rules_1';
const CLIENTS = ['10.0.0.1', '10.0.0.2', '10.0.0.3'];
const WITHOUT_RULES = '10.0.0.4';
const rulesOf = (client: string) => [{ path: `/${client}`, mode: 0 as const }];
const RAISE: Command = { type: 'setFeatureLevel', level: ROW_CHECKSUMS_LEVEL };

/** Returns a state file, its bytes, and the offset of the only page of `tree`. */
function stateWithRules(tree: string) {
  const file = join(temporaryDirectory(), 'state.db');
  const state = StateMachine.open(file);
  applyCommands(state, { type: 'setRules', rules: CLIENTS.map((one) => [one, rulesOf(one)]) }, RAISE);
  state.close();
  const db = new Database(file);
  const page = Number(db.prepare('SELECT rootpage FROM sqlite_schema WHERE name = ?').pluck().get(tree));
  db.close();
  return { file, bytes: readFileSync(file), start: (page - 1) * PAGE_BYTES };
}

function readRules(file: string): unknown[] {
  const state = StateDatabase.open(file);
  try {
    return [...CLIENTS, WITHOUT_RULES].map((client) => {
      try {
        return state.read((view) => view.rules(client));
      } catch (error) {
        if (error instanceof StoreError && error.code === 'damaged') return 'refused';
        throw error;
      }
    });
  } finally {
    state.close();
  }
}

const RIGHT = [...CLIENTS.map(rulesOf), undefined];

test.for([PRIMARY_KEY, RULES_INDEX, 'rules'])('no flipped bit in %s hides or swaps rules', (tree) => {
  const { file, bytes, start } = stateWithRules(tree);
  const [afterPointers, firstCell] = [8 + 2 * CLIENTS.length, bytes.readUInt16BE(start + 5)];
  let refusals = 0;
  for (let at = 0; at < PAGE_BYTES; at = at + 1 === afterPointers ? firstCell : at + 1)
    for (let bit = 0; bit < (isLong ? 8 : 1); bit += 1) {
      const flipped = Buffer.from(bytes);
      flipped.writeUInt8(bytes.readUInt8(start + at) ^ (1 << bit), start + at);
      writeFileSync(file, flipped);
      const found = readRules(file);
      refusals += Number(found.includes('refused'));
      expect(found, `bit ${bit} of byte ${at}`).toEqual(
        RIGHT.map((one, i) => (found[i] === 'refused' ? 'refused' : one)),
      );
    }
  expect(refusals).toBeGreaterThan(0);
});

/** The primary key has the first client under a wrong name. */
function stateWithHiddenRules(): string {
  const { file, bytes, start } = stateWithRules(PRIMARY_KEY);
  bytes.write('10.0.0.0', bytes.indexOf('10.0.0.1', start));
  writeFileSync(file, bytes);
  return file;
}

test('a salvage recovers hidden rules', () => {
  const [stateFile, to] = [stateWithHiddenRules(), join(temporaryDirectory(), 'salvaged')];
  expect(readRules(stateFile)).toEqual(['refused', ...RIGHT.slice(1)]);
  buildSnapshot({ stateFile, to, cluster: null, salvages: true });
  expect(readRules(to)).toEqual(RIGHT);
});

test.for<Command>([
  { type: 'setRules', rules: [['10.0.0.1', []]] },
  { type: 'deleteRules', hosts: ['10.0.0.1'] },
])('$type fails if the rules are hidden', (command) => {
  const state = StateMachine.open(stateWithHiddenRules());
  onTestFinished(() => state.close());
  expect(() => applyCommands(state, command)).toThrow('an index does not match its table');
});
