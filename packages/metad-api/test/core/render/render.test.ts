import type { Leaf } from '@metad/kv-store';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { parse as parseYaml } from 'yaml';
import type { Form } from '../../../src/core/http/negotiate.ts';
import {
  renderConfirmation,
  renderDocument,
  renderProblem,
  renderRuleSets,
} from '../../../src/core/render/render.ts';
import { compareUtf8 } from '../../../src/core/sort.ts';
import { renderWhole } from '../../support/whole-reads.ts';

const TEXT: Form = { format: 'text', pretty: false };
const JSON_FORM: Form = { format: 'json', pretty: false };
const PRETTY: Form = { format: 'json', pretty: true };
const YAML: Form = { format: 'yaml', pretty: false };

function tree(fields: Record<string, string>, emptyTrees: string[] = []): Parameters<typeof renderWhole>[0] {
  const leaves = Object.entries(fields).sort(([a], [b]) => compareUtf8(a, b));
  return { type: 'tree', leaves, emptyTrees };
}

test('text: sorted by the bytes of the whole path, without escapes', () => {
  const found = tree({ '/a/b': '1', '/a-b': 'x\ty\n', '/a0': '3', '/10': 'a', '/9': 'b' });
  expect(renderWhole(found, TEXT)).toBe('/10\ta\n/9\tb\n/a-b\tx\ty\n\n/a/b\t1\n/a0\t3\n');
  expect(renderWhole({ type: 'leaf', value: 'one' }, TEXT)).toBe('one');
  expect(renderWhole(tree({}), TEXT)).toBe('');
});

test('json: keys are sorted by their bytes, not as numbers', () => {
  const found = tree({
    '/10': 'a',
    '/9': 'b',
    '/a/b': '1',
    '/a-b': '2',
    '/é': '3',
    '/\u{1f511}': '4',
    '/\uffee': '5',
  });
  expect(renderWhole(found, JSON_FORM)).toBe(
    '{"10":"a","9":"b","a":{"b":"1"},"a-b":"2","é":"3","￮":"5","🔑":"4"}',
  );
});

test('json: each UTF-16 unit is escaped as by JSON.stringify, and so are the line breaks of Unicode', () => {
  const breaks: Record<string, string> = {
    'a\u0085': '"a\\u0085"',
    'a\u2028': '"a\\u2028"',
    'a\u2029': '"a\\u2029"',
  };
  const texts = Array.from({ length: 2 ** 16 }, (_, unit) => `a${String.fromCharCode(unit)}`);
  const wrong = texts.filter((text) => {
    const literal = breaks[text] ?? JSON.stringify(text);
    return renderDocument(new Map([[text, text]]), JSON_FORM) !== `{${literal}:${literal}}`;
  });
  expect(wrong).toEqual([]);
});

test('json: names such as __proto__ are ordinary keys', () => {
  const found = tree({ '/__proto__/x': '1', '/constructor': '2', '/toString': '3' });
  expect(renderWhole(found, JSON_FORM)).toBe('{"__proto__":{"x":"1"},"constructor":"2","toString":"3"}');
});

test('json: pretty output is indented by two spaces', () => {
  const found = tree({ '/name': 'x', '/net/gw': 'z', '/net/ip': 'y' }, ['/none']);
  const expected = { name: 'x', net: { gw: 'z', ip: 'y' }, none: {} };
  expect(renderWhole(found, PRETTY)).toBe(JSON.stringify(expected, null, 2));
  expect(renderWhole(tree({}), PRETTY)).toBe('{}');
});

test('empty branches are shown', () => {
  const found = tree({ '/a/x': '1' }, ['/g', '/g/h', '/self']);
  expect(renderWhole(found, JSON_FORM)).toBe('{"a":{"x":"1"},"g":{"h":{}},"self":{}}');
  expect(renderWhole(found, YAML)).toBe('a:\n  x: "1"\ng:\n  h: {}\nself: {}\n');
});

describe('yaml', () => {
  test.each([
    '80',
    'true',
    'no',
    'Off',
    'y',
    'null',
    '~',
    '3.14',
    '',
    '0x1F',
    '1:30',
    '012',
    '1e3',
    '.5',
    '.nan',
    '.inf',
    '-',
    '- x',
    'a: b',
    'a #b',
    ' x ',
    '\t',
    'x\n',
    '\u0085',
    '\u2028',
    '"',
    "'",
    '@a',
    '`',
    '*a',
    '&a',
    '!a',
    '%a',
    '|',
    '>',
    '{',
    '[',
    '?',
    ':',
    '=',
    '<<',
    '2001-01-01',
    '\x7f',
    '\ufeff',
    '\ud83d\udeaa',
    'plain',
    '/a/path',
    'a.b-c_d',
  ])('%j is read back as a string', (value) => {
    const text = renderWhole(tree({ [`/${value.replaceAll('/', '|')}`]: value }), YAML);
    for (const version of ['1.1', '1.2'] as const) {
      expect(parseYaml(text, { version })).toEqual({ [value.replaceAll('/', '|')]: value });
    }
  });

  test('YAML 1.1 and 1.2 parsers read back any text unchanged', async () => {
    const names = fc
      .string({ minLength: 1, maxLength: 6, unit: 'grapheme' })
      .filter((name) => !name.includes('/') && name !== '__proto__');
    const paths = fc.array(names, { minLength: 1, maxLength: 2 }).map((segments) => `/${segments.join('/')}`);
    const leaves = fc.uniqueArray(fc.tuple(paths, fc.string({ unit: 'binary' })), {
      selector: ([path]) => path.split('/')[1],
      maxLength: 5,
    });
    await fc.assert(
      fc.property(leaves, (all) => {
        const sorted = all
          .map(([path, value]): Leaf => [path, value.toWellFormed()])
          .sort(([a], [b]) => compareUtf8(a, b));
        const found = { type: 'tree' as const, leaves: sorted, emptyTrees: [] };
        const expected = JSON.parse(renderWhole(found, JSON_FORM));
        for (const version of ['1.1', '1.2'] as const) {
          expect(parseYaml(renderWhole(found, YAML), { version, uniqueKeys: false })).toEqual(expected);
        }
      }),
    );
  });

  test('keys of more than 1024 characters are read back', () => {
    const name = 'x '.repeat(800);
    const text = renderWhole(tree({ [`/${name}/a`]: '1', '/b': '2', [`/c/${name}`]: '3' }), YAML);
    expect(parseYaml(text)).toEqual({ [name]: { a: '1' }, b: '2', c: { [name]: '3' } });
  });

  test('a leaf is written as a scalar', () => {
    expect(renderWhole({ type: 'leaf', value: '80' }, YAML)).toBe('"80"\n');
    expect(renderWhole(tree({}), YAML)).toBe('{}\n');
  });
});

test('confirmations and errors in all formats', () => {
  expect([TEXT, JSON_FORM, PRETTY, YAML].map((form) => renderConfirmation(form))).toEqual([
    'OK',
    '{"code":200,"type":"OK"}',
    '{\n  "code": 200,\n  "type": "OK"\n}',
    'code: 200\ntype: OK\n',
  ]);
  const problem = { reason: 'notFound', message: 'Not found' } as const;
  expect([TEXT, JSON_FORM, YAML].map((form) => renderProblem(problem, form))).toEqual([
    'Not found\n',
    '{"code":404,"message":"Not found","type":"ERROR"}',
    'code: 404\nmessage: "Not found"\ntype: ERROR\n',
  ]);
});

test('rules in all formats', () => {
  const ruleSets = [
    [
      '10.1.0.1',
      [
        { path: '/', mode: 0 },
        { path: '/a', mode: 1 },
      ],
    ],
    ['10.1.0.2', []],
  ] as const;
  const rulesAs = (form: Form): string => [...renderRuleSets(ruleSets, form)].join('');
  expect(rulesAs(TEXT)).toBe(
    '/10.1.0.1/0/mode\t0\n/10.1.0.1/0/path\t/\n/10.1.0.1/1/mode\t1\n/10.1.0.1/1/path\t/a\n',
  );
  const expected = {
    '10.1.0.1': [
      { path: '/', mode: 0 },
      { path: '/a', mode: 1 },
    ],
    '10.1.0.2': [],
  };
  expect(rulesAs(JSON_FORM)).toBe(JSON.stringify(expected));
  expect(rulesAs(PRETTY)).toBe(JSON.stringify(expected, null, 2));
  expect(parseYaml(rulesAs(YAML))).toEqual(expected);
  expect([TEXT, JSON_FORM, YAML].map((form) => [...renderRuleSets([], form)].join(''))).toEqual([
    '',
    '{}',
    '{}\n',
  ]);
});

test('compareUtf8 compares UTF-8 bytes', async () => {
  await fc.assert(
    fc.property(fc.string({ unit: 'binary' }), fc.string({ unit: 'binary' }), (a, b) => {
      const order = Buffer.compare(Buffer.from(a), Buffer.from(b));
      expect(Math.sign(compareUtf8(a, b))).toBe(order);
    }),
  );
});
