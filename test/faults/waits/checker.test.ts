import { describe, expect, test } from 'vitest';
import type { ScriptProcess } from '../../harness/script-process.ts';
import { Checker } from './checker.ts';
import { MISSING } from './model-view.ts';
import type { Operation } from './operation.ts';
import type { Observation, RecordedWrite, RefusedWrite } from './recording.ts';

// Tests of the checker: it must find the error in each history.

const HOST = '10.0.0.1';
const PROCESS = { pid: 1 } as ScriptProcess;
const RULES: Operation = {
  type: 'setRules',
  rules: {
    [HOST]: [
      { path: '/', mode: 1 },
      { path: '/a/secret', mode: 0 },
    ],
  },
};

function put(name: string, value: string): Operation {
  return { type: 'merge', tree: 'data', path: '/a', leaves: { [name]: value } };
}

/** A write that was answered with a version, or null if its result is unknown. */
function written(operation: Operation, version: number | null, after = 0): RecordedWrite {
  return { writer: 1, operation, after, version };
}

function view(version: number, seen: string, wokenFrom: number | null = null): Observation {
  return { type: 'view', client: 0, node: 1, process: PROCESS, version, seen, wokenFrom };
}

/** Returns the problems of a history that ends at version `until`. */
function findProblems(
  until: number,
  writes: readonly RecordedWrite[],
  observations: readonly Observation[],
  refused: readonly RefusedWrite[] = [],
): readonly string[] {
  const viewers = [{ host: HOST, path: '/a' }];
  return new Checker({ viewers, trackedSince: () => 0 }).checkUntil(until, { writes, refused, observations });
}

const BEGUN = [written(RULES, 1), written(put('x', '1'), 2)];

describe('a correct history', () => {
  test('has no problems', () => {
    const writes = [...BEGUN, written(put('secret', 's'), 3), written(put('x', '2'), 4)];
    const seen = [view(1, MISSING), view(2, '{"x":"1"}', 1), view(3, '{"x":"1"}'), view(4, '{"x":"2"}', 3)];
    expect(findProblems(4, writes, seen)).toEqual([]);
  });

  test('may contain writes of unknown result at any fitting version', () => {
    const writes = [
      ...BEGUN,
      written(put('x', '2'), null),
      written(put('y', '1'), null),
      written(put('x', '4'), 5),
    ];
    expect(findProblems(5, writes, [view(3, '{"x":"1","y":"1"}'), view(4, '{"x":"2","y":"1"}')])).toEqual([]);
    expect(findProblems(5, writes, [view(3, '{"x":"2"}'), view(4, '{"x":"2","y":"1"}')])).toEqual([]);
  });

  test('contains writes that change nothing, with the current version', () => {
    expect(findProblems(2, [...BEGUN, written({ type: 'deleteKey', path: '/none' }, 2)], [])).toEqual([]);
  });
});

describe('a wrong history:', () => {
  test.for<[what: string, observations: readonly Observation[], message: RegExp]>([
    [
      'a client sees a forbidden value',
      [view(3, '{"secret":"s","x":"1"}')],
      /"secret":"s".*but it is {"x":"1"}/,
    ],
    ['a client sees an old state', [view(2, MISSING)], /version 2: missing, but it is {"x":"1"}/],
    [
      'a wait ends because of a forbidden value',
      [view(3, '{"x":"1"}', 2)],
      /from version 2 ended without a reason/,
    ],
    ['a client sees a version that no write made', [view(4, '{"x":"1"}')], /no write made version 4/],
  ])('%s', ([, observations, message]) => {
    const problems = findProblems(3, [...BEGUN, written(put('secret', 's'), 3)], observations);
    expect(problems.join('\n')).toMatch(message);
  });

  test('an acknowledged write is missing', () => {
    const writes = [...BEGUN, written(put('x', '2'), 3)];
    expect(findProblems(3, writes, [view(3, '{"x":"1"}')]).join('\n')).toMatch(/but it is {"x":"2"}/);
    expect(findProblems(2, writes, []).join('\n')).toMatch(/version 3 is not between 0 and 2/);
  });

  test('two writes have the same version', () => {
    const writes = [...BEGUN, written(put('x', '2'), 3), written(put('y', '2'), 3)];
    expect(findProblems(3, writes, []).join('\n')).toMatch(/the same version was given to/);
  });

  test('a version was known before its write was sent', () => {
    expect(findProblems(3, [...BEGUN, written(put('x', '2'), 3, 3)], []).join('\n')).toMatch(
      /known before it was sent/,
    );
  });

  test('a refused write was applied, or a write was applied twice', () => {
    const refused = { ...written(put('y', '1'), null), reason: 'node 1: 503' };
    expect(findProblems(3, BEGUN, [], [refused]).join('\n')).toMatch(
      /it was refused \(node 1: 503\), but applied/,
    );
    const again = [...BEGUN, written({ type: 'delete', tree: 'data', path: '/a/x' }, 3)];
    expect(findProblems(4, again, []).join('\n')).toMatch(/it was applied twice/);
  });
});
