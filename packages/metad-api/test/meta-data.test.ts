import { expect, test } from 'vitest';
import { readMetaData } from '../src/hosts/meta-data.ts';

test.for(['', ' \n', '# nothing\n', '---\n', '{}'])('%j has no values', (text) => {
  expect(readMetaData(Buffer.from(text))).toEqual({ type: 'ok', value: { instanceId: null, leaves: [] } });
});

test.for<[string, string | null, Record<string, string>]>([
  [
    'instance-id: 007\nv: 1.10\non: True\nno: ~',
    '007',
    { '/instance-id': '007', '/v': '1.10', '/on': 'True', '/no': '' },
  ],
  ['\ufeff{\n\t"keys": ["a", 1e3],\n\t"none": []\n}', null, { '/keys/0': 'a', '/keys/1': '1e3' }],
  ['a: &x {b: 1}\nc: *x', null, { '/a/b': '1', '/c/b': '1' }],
  ['a: 1\na/b: 2\n"": 3\n__proto__: 4', null, { '/a/b': '2', '/__proto__': '4' }],
])('%j is read as the data tree would store it', ([text, instanceId, values]) => {
  const value = { instanceId, leaves: Object.entries(values) };
  expect(readMetaData(Buffer.from(text))).toEqual({ type: 'ok', value });
});

const doubling = Array.from({ length: 25 }, (_, i) => `a${i + 1}: &a${i + 1} [*a${i}, *a${i}]`).join('\n');

test.for<[string, string | Buffer]>([
  ['larger than 65536 bytes', `a: ${'x'.repeat(65_536)}`],
  ['more than 4000 YAML tokens', '['.repeat(60_000)],
  ['deeper than 32', `a: ${'['.repeat(1900)}${']'.repeat(1900)}`],
  ['deeper than 32', 'a: &a {"": *a}'],
  ['deeper than 32', `${'a/'.repeat(40)}: 1`],
  ['more than 2000 values', `a0: &a0 []\n${doubling}`],
  ['262144 characters', `a: &a ${'x'.repeat(60_000)}\nb: [*a, *a, *a, *a]`],
  ['alias without an anchor at "/a"', 'a: *b'],
  ['key that is not text at "/a"', 'a: {{ name }}'],
  ['not UTF-8', Buffer.from([0x1f, 0x8b])],
  ['line 2', 'a: 1\na: 2'],
  ['several YAML documents', 'a: 1\n---\nb: 2'],
  ['must be YAML with lines', 'web-1'],
  ['instance-id that is empty', 'instance-id:'],
  ['instance-id that is empty or not text', 'instance-id: [a]'],
])('refused: %s', ([message, content]) => {
  expect(readMetaData(Buffer.from(content))).toMatchObject({
    problem: { reason: 'badRequest', message: expect.stringContaining(message) },
  });
});
