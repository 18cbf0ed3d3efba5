import { mkdtempSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { afterAll, describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { formatYaml } from '../../../operator-shared/src/files/format-yaml.ts';
import { Leaves } from '../../../operator-shared/src/files/leaves.ts';
import { parseTree } from '../../../operator-shared/src/files/parse-tree.ts';
import { valuesAt } from '../../../operator-shared/src/values.ts';
import { merge } from '../../src/data/data-changes.ts';
import { type FormatFlags, readDocument } from '../../src/framework/document-file.ts';
import { forStream } from '../../src/framework/output.ts';

const folder = mkdtempSync(join(tmpdir(), 'user-files-'));
afterAll(() => rmSync(folder, { recursive: true }));

function read(name: string, content: string | Buffer, flags?: FormatFlags): Record<string, string> {
  writeFileSync(join(folder, name), content);
  return Object.fromEntries(valuesAt('/p', readDocument(join(folder, name), flags)));
}

describe('a file as people save it', () => {
  const YAML = 'name: Jürgen\nscript: |\n  a\n  b\n';
  test.each([
    ['a byte order mark', `\ufeff${YAML}`],
    ['CRLF', YAML.replaceAll('\n', '\r\n')],
    ['document markers', `---\n${YAML}---\n`],
    ['JSON with tabs', '{\n\t"name": "J\\u00fcrgen",\n\t"script": "a\\nb\\n"\n}'],
  ])('%s', (_, content) => {
    expect(read('a.yaml', content)).toEqual({ '/p/name': 'Jürgen', '/p/script': 'a\nb\n' });
  });

  test('own keys win over merged ones, and earlier merges over later ones', () => {
    const values = read('a.yaml', 'a: &a {x: 1, y: 1}\nb: &b {y: 2, z: 2}\nc:\n  x: 3\n  <<: [*a, *b]\n');
    expect(values).toMatchObject({ '/p/c/x': '3', '/p/c/y': '1', '/p/c/z': '2' });
    expect(Object.keys(values)).toHaveLength(7);
  });

  test('two merge keys in one map must not set the same key', () => {
    const anchors = 'a: &a {x: 1, y: 1}\nb: &b {y: 2}\nz: &z {z: 3}\n';
    expect(() => read('a.yaml', `${anchors}c:\n  <<: *a\n  <<: *b\n`)).toThrow(
      /a\.yaml:6: the key "y" occurs twice/,
    );
    expect(read('a.yaml', `${anchors}c:\n  <<: *a\n  <<: *z\n`)).toMatchObject({
      '/p/c/y': '1',
      '/p/c/z': '3',
    });
  });

  test('an anchor can be used many times', () => {
    const hosts = Array.from({ length: 500 }, (_, at) => `web-${at}: {ntp: *n}\n`).join('');
    expect(read('a.yaml', `ntp: &n 10.0.0.9\n${hosts}`)['/p/web-499/ntp']).toBe('10.0.0.9');
  });

  test('keys and values keep their spelling', () => {
    expect(read('a.yaml', '1.1: 010\n1.10: NO\n__proto__: ~\na/b: 1e3\n')).toEqual({
      '/p/1.1': '010',
      '/p/1.10': 'NO',
      '/p/__proto__': '',
      '/p/a/b': '1e3',
    });
  });

  test('a closing bracket can stand right below its key, and values keep theirs', () => {
    const text = 'a: [\n  x, # one\n]\nrun: |\n  f() {\n  }\n  ]\nb:\n  c: [{\n    d: y\n  }]\ne: "z\n  ]"\n';
    for (const lineEnd of ['\n', '\r\n'])
      expect(read('a.yaml', text.replaceAll('\n', lineEnd))).toEqual({
        '/p/a/0': 'x',
        '/p/run': 'f() {\n}\n]\n',
        '/p/b/c/0/d': 'y',
        '/p/e': 'z ]',
      });
  });

  test('tabs can align a list, and stay in a value', () => {
    expect(read('a.yaml', 'a: [\tx\ty,\t"\tz"\t]\n')).toEqual({ '/p/a/0': 'x\ty', '/p/a/1': '\tz' });
  });

  test('control characters stay in a value', () => {
    const bold = '\u001b[1mhi\u007f';
    expect(read('motd', `${bold}\n\f\n`)).toEqual({ '/p': `${bold}\n\f` });
    expect(read('a.yaml', `a: ${bold}\nb: "${bold}"\nc: |-\n  ${bold}\n`)).toEqual({
      '/p/a': bold,
      '/p/b': bold,
      '/p/c': bold,
    });
  });

  test('the JSON document null is an empty value', () => {
    expect(read('a', 'null\n')).toEqual({ '/p': '' });
  });

  test('slashes in YAML are no comment', () => {
    expect(read('a.yaml', 'run: [mount //nas/share /mnt, ls /*]\n')).toEqual({
      '/p/run/0': 'mount //nas/share /mnt',
      '/p/run/1': 'ls /*',
    });
  });

  test('a script is one value, and --raw and --format end the guessing', () => {
    expect(read('run', '#!/bin/sh\necho hi\n# next\necho ho\n')).toEqual({
      '/p': '#!/bin/sh\necho hi\n# next\necho ho',
    });
    const userData = '#cloud-config\npackages: [nginx]\n';
    expect(read('user-data', userData, { raw: true })).toEqual({ '/p': userData });
    expect(read('user-data', userData, { format: 'yaml' })).toEqual({ '/p/packages/0': 'nginx' });
    expect(() => read('a', '{"a":\n b}', { format: 'json' })).toThrow(/a:2: this is not JSON/);
  });
});

const BOMB = Array.from({ length: 30 }, (_, at) => `a${at + 1}: &a${at + 1} [*a${at}, *a${at}]\n`).join('');
const CHAIN = Array.from({ length: 200 }, (_, at) => `a${at + 1}: &a${at + 1} [*a${at}]\n`).join('');

test.each([
  ['a.yaml', 'a: 1\npassword: !Secret9\n', /a.yaml:2: .*tag; if it is text, put it in quotes/],
  ['a.yaml', 'a: 1\npassword: &Secret9\n', /:2: .*anchor/],
  ['a.yaml', 'a: 1\npassword: *Secret9\n', /:2: .*alias/],
  ['a.yaml', 'a: 1\ncolour: #f00\n', /:2: .*comment/],
  ['a.json', '{\n // the port\n "port": 80\n}', /:2: JSON has no comments/],
  ['a.json', '{\n "port": 80 /* web */\n}', /:2: JSON has no comments/],
  ['a.json', '// ports\n{"port": 80}', /:1: JSON has no comments/],
  ['a.json', '{"a": 1,\n"a": 2}', /:2: the key "a" occurs twice/],
  ['a.json', '{"":"x",\n"b":"y"}', /:1: "" is an empty key/],
  ['a.json', '{"a":"x",\n"a/b":"y"}', /:2: \/p\/a can't have both a value and values below it/],
  ['a.yaml', 'mounts:\n  /: sda1\n  /var: sdb1\n', /:2: "\/" is an empty key/],
  ['a.yaml', 'a: {b: 1}\na/b: 2\n', /:2: \/p\/a\/b is assigned two values/],
  ['a.yaml', '../x: 1\n', /:1: "..\/x" has ".." as a name/],
  ['a.yaml', 'a: {{ base }}\n', /:1: a key must be text; fill in a template/],
  ['a.yaml', 'a: 1\n---\nb: 2\n', /:3: a second document/],
  ['a.yaml', 'a: [\n  1\n]\nb: {\n  c: 1\n}\nb/c: 2\n', /:7: \/p\/b\/c is assigned two values/],
  ['a.yaml', 'a: [\n  1\n]\nb: c: d\n', /:4: this is neither JSON nor YAML/],
  ['a.yaml', 'a:1\nb:2\n', /space after the colon/],
  ['a.yaml', 'a: &a [*a]\n', /:1: .*alias/],
  ['a.yaml', '# nothing\n', /is empty/],
  ['a.yaml', Buffer.from('a: 1\nb: J\xfcrgen\n', 'latin1'), /a.yaml is not UTF-8 text; save it as UTF-8/],
  ['a.yaml', Buffer.from('\ufeffa: 1\n', 'utf16le'), /a.yaml is not UTF-8 text/],
  ['a.yaml', Buffer.from('a: 1\n', 'utf16le'), /a.yaml is not UTF-8 text/],
  [
    'user-data',
    '#cloud-config\npackages: [nginx]\n',
    /:1: .*--raw; to store each YAML key separately, add --format yaml/,
  ],
  ['hosts.csv', 'name,ip\nweb-1,10.0.0.1\n', /metadctl apply .*--raw/],
  ['a.yaml', `a0: &a0 x\n${BOMB}`, /more than 500,000 values/],
  ['a.yaml', `a0: &a0 x\n${CHAIN}`, /more than 100 levels/],
  ['a.json', '['.repeat(100_000), /a.json:1: .*[dD]epth/],
  ['a.json', `[${'1,'.repeat(2_000_001)}1]`, /more than 2,000,000/],
])('refuses file %#, %s, with the location and the cause', (name, content, message) => {
  expect(() => read(name, content)).toThrow(message);
});

test('refuses a large or endless file without reading it all', () => {
  const file = join(folder, 'large.json');
  writeFileSync(file, '');
  truncateSync(file, 200 * 1024 * 1024);
  for (const name of [file, '/dev/zero']) expect(() => readDocument(name)).toThrow('is larger than 64 MiB');
});

test('a merged list replaces a list or a value, but no other branch', () => {
  const leaves = new Leaves().add('/', parseTree('{a: [[x]], b: [x], c: []}', 'a'));
  const valuesAt = (...paths: string[]) => new Map(paths.map((path) => [path, '']));
  const merged = merge(valuesAt('/a/0/k', '/a/1', '/b', '/c/0', '/d/1'), leaves);
  expect([...merged.keys()].sort()).toEqual(['/a/0/0', '/b/0', '/d/1']);
  expect(() => merge(valuesAt('/c/0', '/c/01'), leaves)).toThrow(
    "/c has values below it, so it can't have a list",
  );
  expect(() => merge(valuesAt('/b/80', '/b/443'), leaves)).toThrow('/b has values below it');
  const withGap = new Leaves().add('/', parseTree('{a: [x, {}, y]}', 'a'));
  expect(merge(withGap.values, withGap)).toEqual(withGap.values);
});

test('only a terminal gets control characters escaped', () => {
  const text = 'a\u001b[2J\u009b\r\tb\r\n';
  expect(forStream({ isTTY: true }, text)).toBe('a\\u{1b}[2J\\u{9b}\\u{d}\tb\r\n');
  expect(forStream({}, text)).toBe(text);
});

describe('write, then read', () => {
  const PIECES = [
    ...' \n\t\r#:-"\'\\~=.\u0085\u007f\u2028\ufeff\0é😀',
    '<<',
    '---',
    '...',
    'NO',
    'null',
    '52:54:00',
  ];
  const text = fc.oneof(
    fc.string({ unit: fc.constantFrom(...PIECES, '0', '1e3', '0x1', 'word '.repeat(20)), maxLength: 5 }),
    fc.string({ unit: 'binary' }),
  );
  const { tree } = fc.letrec((tie) => ({
    tree: fc.oneof(
      { maxDepth: 3 },
      text,
      fc.array(tie('tree'), { maxLength: 3 }),
      fc.dictionary(text, tie('tree'), { maxKeys: 3 }),
    ),
  }));
  const RUNS = { numRuns: 1000 };

  test('YAML gives the same tree, also in a reader of YAML 1.1', async () => {
    await fc.assert(
      fc.property(tree, (written) => {
        const yaml = formatYaml(written);
        expect(parseTree(yaml, 'a').tree).toEqual(written);
        expect(parse(yaml, { version: '1.1' })).toEqual(written);
      }),
      RUNS,
    );
  });

  test('YAML has quotes around the strings that Go would read as numbers or times', () => {
    for (const value of ['09_30', '0X1F', '0O17', '-0B1', '0b-1', '1_0e3', '2024-1-5', '2024-1-5 1:2:3'])
      expect(formatYaml({ [value]: value })).toBe(`"${value}": "${value}"\n`);
    expect(formatYaml([930, '10.0.0.1', '2.4.1', '1e3a'])).toBe('- 930\n- 10.0.0.1\n- 2.4.1\n- 1e3a\n');
  });

  test('JSON gives the same tree', async () => {
    await fc.assert(
      fc.property(tree, fc.constantFrom('', '\t', '  '), (written, indent) => {
        expect(parseTree(JSON.stringify(written, null, indent), 'a', { isJson: true }).tree).toEqual(written);
      }),
      RUNS,
    );
  });
});
