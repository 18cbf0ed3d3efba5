import { rmSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { missingGo } from '../../harness/agent.ts';
import { GO_LIMIT_MS } from '../../harness/go.ts';
import { skipFor } from '../../runner/skips.ts';
import { check, type Input, type Output, type Values } from './checker.ts';

type Step = readonly [Input, Output];

const put = (values: Values, options: Partial<Input> = {}): Input => ({
  kind: 'write',
  edits: [{ kind: 'merge', path: '', values }],
  ...options,
});
const ok = (version: number): Output => ({ status: 'ok', version });
const failed = (version: number): Output => ({ status: 'conditionFailed', version });
const read = (version: number, values: Values): Step => [
  { kind: 'readTree', path: '' },
  { ...ok(version), values },
];

const A = { '/a': '1' };
const B = { '/a/b': '2' };
const STRICT = { isStrict: true } as const;
const create = put(A, { key: 'k' });
const created: Step = [create, ok(1)];
const hidden: Step = [put(B), ok(2)];
const revealed: Step = [{ kind: 'write', edits: [{ kind: 'delete', path: '/a/b' }] }, ok(3)];
const unknown: Step = [put({ ...A, '/c': '3' }), { status: 'unknown' }];
const ifEqual = put({ '/c': '3' }, { conditions: [{ path: '/a', equals: '1' }] });
const ifUnchanged = put({ '/c': '3' }, { conditions: [{ path: '/a', version: 1 }] });

async function resultOf(steps: readonly Step[]): Promise<string> {
  const operations = steps.map(([input, output], i) => ({
    client: 0,
    call: 2 * i,
    return: 2 * i + 1,
    label: '',
    input,
    output,
  }));
  const { result, folder } = await check(0, operations);
  rmSync(folder, { recursive: true, force: true });
  return result;
}

describe('the checker', { ...skipFor(missingGo), timeout: GO_LIMIT_MS }, () => {
  test.for<[bug: string, start: Step[], correct: Step, wrong: Step]>([
    ['a lost write', [created], read(1, A), read(0, {})],
    ['a reused version', [created], hidden, [put(B), ok(1)]],
    [
      'a retry that is applied again',
      [created, hidden],
      [create, { status: 'replayed', version: 1 }],
      [create, ok(2)],
    ],
    ['a condition that matches a hidden value', [created, hidden], [ifEqual, failed(2)], [ifEqual, ok(3)]],
    ['a hidden value that does not return', [created, hidden, revealed], read(3, A), read(3, {})],
    ['a replaced value that returns', [created, [put(B, STRICT), ok(2)], revealed], read(3, {}), read(3, A)],
    [
      'a value that is stored behind a branch',
      [[put(B), ok(1)]],
      [put(A, STRICT), { status: 'conflict', version: 1 }],
      [put(A, STRICT), ok(2)],
    ],
    [
      'a condition that misses a reverted change',
      [created, hidden, revealed],
      [ifUnchanged, failed(3)],
      [ifUnchanged, ok(4)],
    ],
    ['half of a delayed write', [unknown, read(0, {})], read(1, { ...A, '/c': '3' }), read(1, A)],
    ['a version without a change', [unknown], read(0, {}), read(1, {})],
  ])('rejects %s', async ([, start, correct, wrong]) => {
    expect(await resultOf([...start, correct])).toBe('Ok');
    expect(await resultOf([...start, wrong])).toBe('Illegal');
  });
});
