import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import Database from 'better-sqlite3';
import { expect, test } from 'vitest';
import type { Command } from '../../src/commands/command.ts';
import { StateMachine } from '../../src/state/state-machine.ts';
import {
  applyCommands,
  commandEntry,
  entry,
  membershipOf,
  put,
  temporaryDirectory,
} from '../support/fixtures.ts';

function closedState(level = 6): string {
  const file = join(temporaryDirectory(), 'state.db');
  const state = StateMachine.open(file);
  state.apply([entry(1, { type: 'membership', membership: membershipOf(1, 2) })]);
  applyCommands(state, { type: 'setFeatureLevel', level }, put('/a', '1'));
  state.close();
  return file;
}

function isSealed(file: string): boolean {
  const db = new Database(file, { readonly: true });
  const seal = db.prepare("SELECT 1 FROM sqlite_schema WHERE name = 'seal'").get();
  db.close();
  return seal !== undefined;
}

test('a closed state with a changed position does not open, however often that is tried', () => {
  const file = closedState();
  const bytes = readFileSync(file);
  const numbers =
    'applied_term applied_leader applied_index version membership_index feature_level time version_floor history_start';
  const changes = numbers.split(' ').map((column) => `${column} = ${column} + 1`);
  for (const change of [
    ...changes,
    'digest = zeroblob(32)',
    "membership = replace(membership, '127', '126')",
  ]) {
    writeFileSync(file, bytes);
    new Database(file).exec(`UPDATE state SET ${change}`).close();
    for (const _ of [1, 2])
      expect(() => StateMachine.open(file), change).toThrow(
        /is damaged: its position .* does not match its checksum/,
      );
  }
});

test('below level 6 there is no seal, as an earlier release would not remove it', () => {
  expect([5, 6].map((level) => isSealed(closedState(level)))).toEqual([false, true]);
});

const LARGE: Command = { type: 'erase', path: '/a' };

test.for(['this thread', 'a worker'])(
  'the first entry that %s applies removes the seal, so a crash leaves none',
  async (where) => {
    const file = closedState();
    const state = StateMachine.open(file);
    if (where === 'a worker') await state.applyLarge(commandEntry(4, LARGE));
    else applyCommands(state, LARGE);
    expect(isSealed(file)).toBe(false);
    state.close();
    expect(isSealed(file)).toBe(true);
    StateMachine.open(file).close();
  },
);

test('a state that is closed while a worker applies an entry opens again', async () => {
  const file = closedState();
  const state = StateMachine.open(file);
  const applying = state.applyLarge(commandEntry(4, LARGE));
  // Blocks this thread, so that it does not learn of the worker's commit.
  for (let tries = 0; tries < 5000 && isSealed(file); tries += 1)
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 20);
  state.close();
  await Promise.allSettled([applying]);
  const again = StateMachine.open(file);
  expect(again.applied.index).toBe(4);
  again.close();
});
