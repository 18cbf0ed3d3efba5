import type { AccessRule } from '@metad/metad-api/client';
import { Access } from '@metad/metad-api/internal/access';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import {
  changedKeys,
  mappingText,
  rebasedLines,
} from '../../integrations/console/src/changes/mapping-text.ts';
import { mergeText } from '../../integrations/console/src/changes/merge-text.ts';
import { ratesOf, withGaps } from '../../integrations/console/src/cluster/metric-samples.ts';
import {
  mergeValues,
  operationsOf,
  sourceOf,
  valuesIn,
} from '../../integrations/console/src/data/content.ts';
import { copyGrant } from '../../integrations/console/src/hosts/copy-grant.ts';
import { mergeRules } from '../../integrations/console/src/hosts/rule-edits.ts';
import { applyEdit, normalized } from '../../integrations/console/src/parts/carriage-returns.ts';
import { withDerivedRules } from '../../integrations/operator-shared/src/derived-rules.ts';
import { csvLine } from '../../integrations/operator-shared/src/spreadsheet-cells.ts';

const values = (byPath: Record<string, string>) => new Map(Object.entries(byPath));

describe('a save', () => {
  const operations = (before: Record<string, string>, after: Record<string, string>) =>
    operationsOf({ path: '/p', before: values(before), after: values(after) });

  test('leaves untouched branches alone, because they may hide a value', () => {
    expect(operations({ '/p/a/b': '1', '/p/c': '2', '/p/d %': '3' }, { '/p/a/b': '1', '/p/c': '' })).toEqual([
      { delete: '/v1/data/p/d%20%25' },
      { put: '/v1/data/p', value: { c: '' } },
    ]);
  });

  test('deletes an emptied branch as a whole, but nothing above the edited path', () => {
    expect(operations({ '/p/a/b': '1', '/p/a/c': '1', '/p/d': '2' }, { '/p/d': '2' })).toEqual([
      { delete: '/v1/data/p/a' },
    ]);
    expect(operations({ '/p/a/b': '1' }, {})).toEqual([{ delete: '/v1/data/p' }]);
  });

  test('turns a value into a branch, and back', () => {
    expect(operations({ '/p/a': '1' }, { '/p/a/b': '2' })).toEqual([
      { delete: '/v1/data/p/a' },
      { put: '/v1/data/p', value: { 'a/b': '2' } },
    ]);
    expect(operations({ '/p/a/b': '2' }, { '/p': '1' })).toEqual([
      { delete: '/v1/data/p' },
      { put: '/v1/data/p', value: '1' },
    ]);
  });
});

test("the editor's text reads back as the same values", () => {
  const texts = [
    '',
    ' ',
    'a\r\nb\r\n',
    'a\n\n',
    '\n',
    ' a\n b',
    '\ta\n',
    'null',
    '~',
    '1.10',
    '<<',
    '# x',
    '\u0000\u0085\u2028\ufeff\u202e',
    '👩‍💻',
    '__proto__',
    'constructor',
    '...',
    '---',
    '%#? ',
    'x'.repeat(2000),
  ];
  const before = values({
    ...Object.fromEntries(texts.map((text, i) => [`/p/list/${i}`, text])),
    ...Object.fromEntries(texts.filter(Boolean).map((text) => [`/p/names/${text}`, text])),
  });
  for (const [path, some] of [
    ['/p', before] as const,
    ...[...before].map((leaf) => [leaf[0], new Map([leaf])] as const),
  ]) {
    const source = sourceOf(path, some);
    expect(valuesIn(path, source)).toEqual(some);
  }
});

describe('merged rules', () => {
  const allow = (path: string): AccessRule => ({ path, mode: 1 });
  const forbid = (path: string): AccessRule => ({ path, mode: 0 });
  const theirs = (rules: AccessRule[] | null) => ({ mapping: new Map([['/node', '/own']]), rules });

  test('keep what the other user added and removed', () => {
    const base = [allow('/a'), allow('/b'), allow('/c')];
    const mine = [allow('/a'), allow('/b'), allow('/new')];
    expect(mergeRules({ base, mine }, theirs([allow('/a'), allow('/c'), forbid('/a/key')]))).toEqual([
      allow('/a'),
      forbid('/a/key'),
      allow('/new'),
    ]);
  });

  test('let my forbidding rule work for a path that the other user allowed', () => {
    expect(mergeRules({ base: [], mine: [forbid('/roles/*/key')] }, theirs([allow('/roles/db')]))).toEqual([
      allow('/roles/db'),
      forbid('/roles/*/key'),
      forbid('/roles/db/key'),
    ]);
  });

  test('take no list for the targets of the mapping', () => {
    expect(mergeRules({ base: null, mine: [allow('/own'), allow('/new')] }, theirs([]))).toEqual([
      allow('/new'),
    ]);
    expect(mergeRules({ base: [], mine: [allow('/new')] }, theirs(null))).toEqual([
      allow('/own'),
      allow('/new'),
    ]);
    expect(mergeRules({ base: null, mine: null }, theirs([forbid('/own')]))).toEqual([forbid('/own')]);
  });
});

describe('merged text', () => {
  test.for([
    ['neighbouring lines', 'a\nb\n', 'A\nb\n', 'a\nB\n', 'A\nB\n', false],
    ['a removal and a new last line', 'a\nb\nc', 'b\nc', 'a\nb\nc\nd', 'b\nc\nd', false],
    ['insertions at one position', 'a\n', 'a\nmine\n', 'a\ntheirs\n', 'a\ntheirs\nmine\n', false],
    ['the same change', 'a\nb\nc\n', 'A\nb\nc\n', 'A\nb\nC\n', 'A\nb\nC\n', false],
    ['one line', 'a\nb\nc\n', 'mine\nb\nc\n', 'theirs\nb\nC\n', 'mine\nb\nC\n', true],
    ['an insertion among removed lines', 'a\nb\nc\n', 'c\n', 'a\nx\nb\nc\n', 'c\n', true],
  ] as const)('%s', ([, base, mine, theirs, text, overwritesTheirLines]) => {
    expect(mergeText({ base, mine, theirs })).toEqual({ text, overwritesTheirLines });
  });

  test('names the values in which my change replaces theirs', () => {
    const merged = mergeValues({
      base: values({ '/both': '0', '/gone': '0', '/theirs': '0' }),
      mine: values({ '/both': 'mine', '/theirs': '0' }),
      theirs: values({ '/both': 'theirs', '/gone': 'theirs', '/theirs': '1' }),
    });
    expect(merged).toEqual({
      values: values({ '/both': 'mine', '/theirs': '1' }),
      overridden: ['/both', '/gone'],
    });
  });
});

test('an edit of a text area keeps the carriage returns around it and in it', async () => {
  const text = fc
    .array(fc.constantFrom('a', 'b', '\n', '\r\n'), { maxLength: 5 })
    .map((parts) => parts.join(''));
  await fc.assert(
    fc.property(text, text, text, text, (head, replaced, pasted, tail) => {
      const edit = {
        shown: normalized(head + pasted + tail),
        caret: normalized(head + pasted).length,
        pasted,
      };
      expect(applyEdit(head + replaced + tail, edit)).toBe(head + pasted + tail);
    }),
  );
  expect(applyEdit('a\rb', { shown: 'a\n\nb', caret: 3, pasted: '' })).toBe('a\r\n\nb');
});

test('only the changed lines of a mapping become keys', () => {
  const mapping = new Map([
    ['/a/nested', '/odd,/name'],
    ['/gone', '/x'],
    ['/role', '/web'],
  ]);
  expect(changedKeys(mapping, mappingText({ mapping }))).toEqual({ keys: [], fault: null });
  expect(changedKeys(mapping, 'a/nested=/odd,/name\n role = /site , /db').keys).toEqual([
    ['/gone', null],
    ['/role', ['/site', '/db']],
  ]);
  expect(changedKeys(mapping, 'role=/web\nrole=/db').fault).toMatch(/^role appears on two lines/);
});

test("the keys of another address get only the user's own edits", () => {
  const texts = { from: 'kept=/a\nchanged=/a\nremoved=/a\n', to: 'changed=/b\nremoved=/b\nnew=/b\n' };
  expect(rebasedLines('kept=/a\nchanged=/mine\nadded=/mine', texts)).toBe(
    'new=/b\nchanged=/mine\nadded=/mine\n',
  );
});

test('a host like another may read its own data as that one may, and nothing else that is forbidden to that one', async () => {
  const paths = [
    '/',
    '/nodes',
    '/nodes/*',
    '/nodes/*/key',
    '/nodes/old',
    '/nodes/old/key',
    '/roles',
    '/roles/key',
    '/*/old',
  ];
  const rule = fc.record({
    path: fc.constantFrom(...paths),
    mode: fc.constantFrom<AccessRule['mode']>(0, 1),
  });
  const holds = fc.property(fc.uniqueArray(rule, { selector: ({ path }) => path }), (own) => {
    const rules = withDerivedRules(own);
    const like = copyGrant(
      { mapping: new Map([['/node', '/nodes/old']]), rules },
      { original: 'old', name: 'new' },
    );
    const [old, next] = [Access.ofRules(rules), Access.ofRules(like.rules ?? [])];
    expect(like.mapping.get('/node')).toBe('/nodes/new');
    for (const path of ['/roles/key', '/roles/port', '/nodes/other/key'])
      expect(next.allows(path), path).toBe(old.allows(path));
    for (const leaf of ['key', 'port']) {
      const isAllowed = old.allows(`/nodes/old/${leaf}`);
      if (!isAllowed) expect(next.allows(`/nodes/old/${leaf}`), leaf).toBe(false);
      if (!own.some(({ path }) => path === '/*/old'))
        expect(next.allows(`/nodes/new/${leaf}`), leaf).toBe(isAllowed);
    }
  });
  await fc.assert(holds, { numRuns: 500 });
});

test('no cell of an export begins a formula, whichever sign a spreadsheet splits at', async () => {
  const cell = fc.string({ unit: fc.constantFrom(...'=+-@＝ \t\r\n;"a'), maxLength: 8 });
  const holds = fc.property(fc.array(cell, { minLength: 1 }), (cells) => {
    expect(csvLine(cells)).not.toMatch(/(?:^|[;\t\r\n,])["\s]*[=+\-@＝]/);
  });
  await fc.assert(holds, { numRuns: 500 });
});

test('a chart has no line across a time without samples', () => {
  const samples = withGaps(
    [0, 2, 60, 62].map((seconds) => ({ seconds, reads: seconds * 5, writes: 0, waits: 1 })),
  );
  expect(ratesOf(samples, 'reads')).toEqual([null, 5, null, null, 5]);
  expect(samples.map(({ waits }) => waits)).toEqual([1, 1, null, 1, 1]);
});
