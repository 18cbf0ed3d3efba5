import { expect, test } from 'vitest';
import { publicKeysIn, readMetaData } from '../../../../src/vm/boot-files/files/meta-data.ts';
import { jsonOf, type YamlMap } from '../../../../src/vm/boot-files/files/value.ts';

function membersIn(content: string | Buffer): YamlMap {
  const read = readMetaData(Buffer.from(content));
  if (read.type === 'problem') throw new Error(read.problem.message);
  return read.value.fields;
}

test.for<[string | Buffer, string]>([
  ...['', ' \n', '# nothing\n', '---\n', '{}'].map((text): [string, string] => [text, '{}']),
  ['a: [yes, Off, y, ~, "no", !!str 1]', '{"a":[true,false,"y",null,"no","1"]}'],
  [
    'a: [1.10, 1.0, -4, 1_000, 0644, 0x1f, 12345678901234567890]',
    '{"a":[1.10,1.0,-4,1000,420,31,12345678901234567890]}',
  ],
  [
    'a: [1e3, 089, 1.2.3, 2024-01-31]\nmac: 52:54:00:12:34:56',
    '{"a":["1e3","089","1.2.3","2024-01-31"],"mac":"52:54:00:12:34:56"}',
  ],
  ['\ufeff{\n\t"keys": ["a"],\n\t"none": []\n}', '{"keys":["a"],"none":[]}'],
  [Buffer.from('\ufeffa: ü\r\nb: 1\r\n', 'utf16le'), '{"a":"ü","b":1}'],
  ['a: &x {b: 1, c: 2}\nd: {c: 3, <<: *x}', '{"a":{"b":1,"c":2},"d":{"b":1,"c":3}}'],
  ['a/b: 1\na/b: 2\n__proto__: "\\x85"', '{"a/b":2,"__proto__":"\\u0085"}'],
])('%j keeps the types that cloud-init would read', ([content, json]) => {
  expect(jsonOf(membersIn(content))).toBe(json);
});

test('an instance-id is text as it was written', () => {
  expect(readMetaData(Buffer.from('instance-id: 007'))).toMatchObject({ value: { instanceId: '007' } });
});

test.for<[string, Record<string, string>]>([
  ['A', { 0: 'A' }],
  ['|\n  A\n\n  # old\n  B\n', { 0: 'A', 1: 'B' }],
  ['[A, "B\\r\\nC", ""]', { 0: 'A', 1: 'B', 2: 'C' }],
  ['{ann: [A, B], ann-1: C, "a b=c": D, none: }', { ann: 'A', 'ann-1': 'B', 'ann-1-2': 'C', a_b_c: 'D' }],
  ['[{openssh-key: A}]', { 0: 'A' }],
])('public-keys: %j', ([yaml, keys]) => {
  expect(Object.fromEntries(publicKeysIn(membersIn(`public-keys: ${yaml}`)))).toEqual(keys);
});

const doubling = Array.from({ length: 25 }, (_, i) => `a${i + 1}: &a${i + 1} [*a${i}, *a${i}]`).join('\n');

test.for<[string, string | Buffer]>([
  ['larger than 65536 bytes', `a: ${'x'.repeat(65_536)}`],
  ['more than 4000 YAML tokens', '['.repeat(60_000)],
  ['deeper than 32', `a: ${'['.repeat(1900)}${']'.repeat(1900)}`],
  ['deeper than 32', 'a: &a {"": *a}'],
  ['more than 2000 values', `a0: &a0 []\n${doubling}`],
  ['262144 characters', `a: &a ${'x'.repeat(60_000)}\nb: [*a, *a, *a, *a]`],
  ['alias without an anchor in line 1', 'a: *b'],
  ['key that is not text in line 1', 'a: {{ name }}'],
  ['not UTF-8', Buffer.from([0x1f, 0x8b])],
  ['line 2', 'a: 1\nb: c: d'],
  ['several YAML documents, the second in line 2', 'a: 1\n---\nb: 2'],
  ['must be YAML with lines', 'web-1'],
  ['instance-id that is empty', 'instance-id:'],
  ['instance-id that is empty or not text', 'instance-id: [a]'],
])('refused: %s', ([message, content]) => {
  expect(readMetaData(Buffer.from(content))).toMatchObject({
    problem: { reason: 'badRequest', message: expect.stringContaining(message) },
  });
});
