import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { logIndex, nodeId, term } from '@metad/raft-core';
import Database from 'better-sqlite3';
import { expect, onTestFinished, test } from 'vitest';
import {
  type ContentCommand,
  type Precondition,
  type WriteCommand,
  writeOf,
} from '../../src/commands/command.ts';
import { version } from '../../src/commands/version.ts';
import { StateMachine } from '../../src/state/state-machine.ts';
import { temporaryDirectory } from '../support/fixtures.ts';
import { encodeOldCommand } from '../support/old-commands.ts';

/** A generator of the same numbers in every run. */
function* numbers(): Generator<number, never> {
  for (let state = 1; ;) {
    state = (state * 48_271) % 0x7fff_ffff;
    yield state;
  }
}

const random = numbers();
const below = (limit: number): number => random.next().value % limit;
const path = (): string => ['/a', '/a/b', '/a/b/c', '/a-b', '/d', '/d/é', '/10.0.0.1/n'][below(7)] ?? '/a';
const tree = () => (below(4) === 0 ? 'mapping' : 'data');

function command(): ContentCommand {
  const value = () => 'x'.repeat(below(30) === 0 ? 600_000 : below(4));
  switch (below(7)) {
    case 0:
      return { type: 'delete', tree: tree(), paths: [below(9) === 0 ? '/' : path()] };
    case 1:
      return { type: 'deleteValue', tree: tree(), path: path() };
    case 2:
      return { type: 'replace', tree: tree(), path: '/a', leaves: [[path(), value()]] };
    case 3:
      return { type: 'setRules', rules: [['10.0.0.1', below(2) === 0 ? [] : [{ path: path(), mode: 1 }]]] };
    case 4:
      return below(3) === 0 ? { type: 'deleteRules', hosts: ['10.0.0.1'] } : manyLeaves();
    default:
      return {
        type: 'merge',
        tree: tree(),
        leaves: [
          [path(), value()],
          [path(), value()],
        ],
      };
  }
}

/** Now and then, so many that this release would remove them all at once. */
function manyLeaves(): ContentCommand {
  const count = below(40) === 0 ? 11_000 : 3;
  return {
    type: 'merge',
    tree: 'data',
    leaves: Array.from({ length: count }, (_, i) => [`/d/${i}`, `${i}`]),
  };
}

function precondition(index: number): Precondition {
  const target = { tree: tree(), path: path() } as const;
  const since = version(Math.max(0, index - below(300)));
  return below(3) === 0
    ? { type: 'present', ...target }
    : { type: 'unchangedSince', ...target, version: since };
}

function write(index: number): WriteCommand {
  const operations = Array.from({ length: 1 + below(3) }, command);
  return {
    ...writeOf(operations, {
      author: `host ${below(3)}`,
      idempotencyKey: below(4) === 0 ? `k${below(20)}` : '',
      preconditions: below(4) === 0 ? [precondition(index)] : [],
    }),
    time: 1_700_000_000_000 + 600_000 * index,
    undoBytes: null,
  };
}

/** Every third write comes twice. */
const WRITES = Array.from({ length: 1000 }, (_, i) => encodeOldCommand(write(i))).flatMap((bytes, i) =>
  i % 3 === 0 ? [bytes, bytes] : [bytes],
);

test('at the first feature level, the state has the same rows as in release 0.1.0', () => {
  const file = join(temporaryDirectory(), 'state.db');
  const state = StateMachine.open(file);
  onTestFinished(() => state.close());
  const results = WRITES.map((data, i) => {
    const entry = { term: term(1), leader: nodeId(1), index: logIndex(i + 1) };
    return state.apply([{ ...entry, payload: { type: 'command', data } }]).results[0];
  });
  const hash = createHash('sha256');
  for (const result of results) hash.update(`${result?.type} ${result?.version}\n`);
  const db = new Database(file, { readonly: true });
  for (const columns of [
    'path, hidden, value, version FROM data ORDER BY path',
    'path, hidden, value, version FROM mapping',
    'host, rules FROM rules ORDER BY host',
    '* FROM history',
    '* FROM requests',
    '* FROM state',
  ]) {
    for (const row of db.prepare(`SELECT ${columns}`).raw().iterate()) hash.update(JSON.stringify(row));
  }
  db.close();
  expect(new Set(results.map((result) => result?.type)).size).toBe(4);
  // Made by release 0.1.0 from the same writes.
  expect(hash.digest('hex')).toBe('8c2fb9d4ff67bb1183173d416a9349695f175bc4d2d6c1f3bf32bb5e479b0b80');
});
