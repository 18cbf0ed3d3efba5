import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { flatten } from '../../../../src/core/manage/commands/data-tree.ts';
import { WriteSize } from '../../../../src/core/manage/commands/write-size.ts';
import { type JsonValue, parseJson } from '../../../../src/core/routing/json-body.ts';
import { finish } from '../../../../src/core/steps.ts';

const LIMITS = { maxPathDepth: 64, maxPathBytes: 2048, maxValueBytes: 1024, maxLeaves: 1000 };

function flattenAll(base: string, document: JsonValue) {
  return finish(flatten(base, document, LIMITS, new WriteSize({ ...LIMITS, maxBodyBytes: 2 ** 23 })));
}

function flattenText(text: string, base = '/c'): unknown {
  const parsed = parseJson(text);
  if (parsed.type === 'problem') return parsed.problem;
  const leaves = flattenAll(base, parsed.value);
  return leaves.type === 'ok' ? Object.fromEntries(leaves.value.leaves) : leaves.problem;
}

describe('a JSON document as leaves', () => {
  test.each([
    [
      '{"i":7,"neg":-3,"f":1.5,"t":true,"n":null,"s":"x"}',
      { i: '7', neg: '-3', f: '1.5', t: 'true', n: '', s: 'x' },
    ],
    ['["a",null,{},"b"]', { 0: 'a', 1: '', 3: 'b' }],
    ['{"o":{},"a":[],"deep":{"er":{}}}', {}],
    [
      '{"a/b/c":"1","/lead":"3","trail/":"4","x":{"y/./z":"5"}}',
      { 'a/b/c': '1', lead: '3', trail: '4', 'x/y/z': '5' },
    ],
    ['{"./a":"1","..b":"2"}', { a: '1', '..b': '2' }],
    ['{"k":"first","k":"second"}', { k: 'second' }],
    ['{"a":{"x":"1"},"a":{"y":"2"}}', { 'a/y': '2' }],
    ['{"__proto__":"1","constructor":{"prototype":"2"}}', { __proto__: '1', 'constructor/prototype': '2' }],
    ['{"\\ud800":"\\udc00x"}', { '\ufffd': '\ufffdx' }],
    ['{" ":" "}', { ' ': ' ' }],
  ])('%s', (text, expected) => {
    const under = Object.entries(expected).map(([name, value]) => [`/c/${name}`, value]);
    const proto = text.includes('__proto__') ? [['/c/__proto__', '1']] : [];
    expect(flattenText(text)).toEqual(Object.fromEntries([...under, ...proto]));
  });

  test.each([
    ['8080', '8080'],
    ['true', 'true'],
    ['null', ''],
    ['"plain"', 'plain'],
  ])('the scalar %s', (text, value) => {
    expect(flattenText(text)).toEqual({ '/c': value });
  });
});

describe('a document is refused', () => {
  test.each([
    ['', /^invalid json/],
    ['{"k": ', /^invalid json/],
    ['{"a":"1"} trailing', /^invalid json/],
    ['{"a":"1"}{"b":"2"}', /^invalid json/],
    ["{'a':'2'}", /^invalid json/],
    ['{"a":"2",}', /^invalid json/],
    ['{"a":1e999}', /^invalid json/],
    ['{"../../x":"1"}', /".." as a name/],
    ['{"a":{"b/../x":"1"}}', /".." as a name/],
    [`{"${'a/'.repeat(70)}b":"1"}`, /deeper than 64/],
    [`{"${'x'.repeat(2050)}":"1"}`, /longer than 2048 bytes/],
    ['{"":"x","a":"1"}', /"\/c", "" is an empty key/],
    ['{"a":{"b":"1","":{"b":"2"}}}', /"\/c\/a", "" is an empty key/],
    [`{"a":${'['.repeat(300)}${']'.repeat(300)}}`, /nested deeper/],
    [`{"a":${'[0,'.repeat(70)}0${']'.repeat(70)}}`, /deeper than 64 levels/],
  ])('%s', (text, message) => {
    expect(flattenText(text)).toEqual({ reason: 'badRequest', message: expect.stringMatching(message) });
  });

  test('a value over the limit is 413; the limit counts bytes, not characters', () => {
    expect(flattenText(JSON.stringify({ a: 'é'.repeat(512) }))).toEqual({ '/c/a': 'é'.repeat(512) });
    expect(flattenText(JSON.stringify({ a: 'é'.repeat(513) }))).toMatchObject({ reason: 'tooLarge' });
  });

  test('too many values are 413; a repeated path counts once', () => {
    const values = (count: number) => JSON.stringify(Array.from({ length: count }, () => 'x'));
    expect(flattenText(values(1000))).not.toHaveProperty('reason');
    expect(flattenText(values(1001))).toEqual({
      reason: 'tooLarge',
      message: expect.stringContaining('1000'),
    });
  });

  test('brackets in strings do not count as nesting', () => {
    expect(flattenText(JSON.stringify({ a: `"\\${'['.repeat(400)}` }))).toEqual({
      '/c/a': `"\\${'['.repeat(400)}`,
    });
  });

  test("the root can't have a value", () => {
    for (const text of ['"x"', '7', '{".":"x"}']) {
      expect(flattenText(text, '/')).toMatchObject({
        reason: 'badRequest',
        message: expect.stringContaining('root'),
      });
    }
  });

  test('a body of millions of brackets is refused before it is parsed', () => {
    expect(flattenText(`${'['.repeat(1_000_000)}${']'.repeat(1_000_000)}`)).toMatchObject({
      reason: 'badRequest',
    });
  });
});

describe('a number keeps its digits', () => {
  test.each([
    ['1161888007138312192', '1161888007138312192'],
    ['-9007199254740993', '-9007199254740993'],
    ['1.10', '1.10'],
    ['-0.0', '-0.0'],
    ['-0', '-0'],
    ['0.30000000000000004', '0.30000000000000004'],
    ['0.0000001', '0.0000001'],
    ['0.1000000000000000055511151231257827', '0.1000000000000000055511151231257827'],
    ['1e21', '1000000000000000000000'],
    ['1E-7', '0.0000001'],
    ['1.50e+1', '15.0'],
    ['0.05e1', '0.5'],
    ['0.05e3', '50'],
    ['-1.25e22', '-12500000000000000000000'],
    ['0e5', '0'],
    ['5e-324', `0.${'0'.repeat(323)}5`],
    ['-1e-999999999', '-0'],
  ])('%s is %s', (sent, kept) => {
    expect(flattenText(sent)).toEqual({ '/c': kept });
    expect(flattenText(`{"a":[ ${sent}],"b":\n${sent} ,"c":"${sent}"}`)).toEqual({
      '/c/a/0': kept,
      '/c/b': kept,
      '/c/c': sent,
    });
  });

  test('at any position in the document', async () => {
    const digits = fc.stringMatching(/^(?:0|[1-9]\d{0,30})(?:\.\d{1,30})?$/);
    const number = fc.tuple(fc.constantFrom('', '-'), digits).map((parts) => parts.join(''));
    await fc.assert(
      fc.property(fc.array(number, { minLength: 1 }), (numbers) => {
        const kept = Object.fromEntries(numbers.map((text, i) => [`/c/${i}`, text]));
        expect(flattenText(`[${numbers.join(',')}]`)).toEqual(kept);
      }),
    );
  });

  test('an exponent only moves the decimal point', async () => {
    await fc.assert(
      fc.property(fc.double({ noNaN: true, noDefaultInfinity: true }), (value) => {
        const [kept] = Object.values(Object(flattenText(value.toExponential())));
        expect(kept).toMatch(/^-?(?:0|[1-9]\d*)(?:\.\d+)?$/);
        expect(Number(kept)).toBe(Number(value.toExponential()));
      }),
    );
  });
});

test('the leaves of a document, put together again, give the document with strings as scalars', async () => {
  const name = fc
    .string({ minLength: 1, maxLength: 3, unit: 'binary' })
    .filter((text) => !/^\.{1,2}$|\//.test(text));
  const { tree } = fc.letrec((tie) => ({
    tree: fc.oneof(
      { maxDepth: 4 },
      fc.string(),
      fc.dictionary(name, tie('tree'), { minKeys: 1, maxKeys: 4 }),
    ),
  }));
  await fc.assert(
    fc.property(fc.dictionary(name, tree, { minKeys: 1 }), (document) => {
      const leaves = flattenAll('/c', JSON.parse(JSON.stringify(document)));
      const expanded: Record<string, unknown> = Object.create(null);
      for (const [path, value] of leaves.type === 'ok' ? leaves.value.leaves : [])
        put(expanded, path.split('/').slice(2), value);
      expect(expanded).toEqual(wellFormed(document));
    }),
  );
});

function put(into: Record<string, unknown>, [name = '', ...rest]: string[], value: string): void {
  if (rest.length === 0) {
    into[name] = value;
    return;
  }
  const below = into[name];
  const branch: Record<string, unknown> = typeof below === 'object' && below !== null ? { ...below } : {};
  Object.setPrototypeOf(branch, null);
  put(branch, rest, value);
  into[name] = branch;
}

function wellFormed(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return String(value).toWellFormed();
  const object: Record<string, unknown> = Object.create(null);
  for (const [name, member] of Object.entries(value)) object[name.toWellFormed()] = wellFormed(member);
  return object;
}
