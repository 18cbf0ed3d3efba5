import { describe, expect, test } from 'vitest';
import { parseConfigFile, readConfigFile } from '../../src/config/file.ts';

function given(text: string) {
  const { given, errors } = parseConfigFile('m.yaml', text);
  expect(errors).toEqual([]);
  return Object.fromEntries([...given].map(([name, { value }]) => [name, value]));
}

const errorsOf = (text: string) => parseConfigFile('m.yaml', text).errors;

describe('a configuration file', () => {
  test('gives each value as text, with its line', () => {
    const { given } = parseConfigFile('m.yaml', '# comment\nid: 2\n\nlisten: :80\n');
    expect(given.get('id')).toEqual({ value: '2', origin: 'm.yaml:2' });
    expect(given.get('listen')).toEqual({ value: ':80', origin: 'm.yaml:4' });
  });

  test.for([
    ['id:\u00a02\nlisten: :80\n', 1],
    ['id: 2\r\nlisten:\u00a0:80\r\n', 2],
    ['id:\u202f2', 1],
    ['initial_cluster:\n\u00a0\u00a01: a:1\n', 2],
    ['join:\n-\u00a0a:1\n', 2],
  ] as const)('reports the no-break space in %j', ([text, line]) => {
    expect(errorsOf(text)).toEqual([
      expect.stringContaining(`m.yaml:${line}: this line has a no-break space`),
    ]);
  });

  test('accepts a no-break space in a comment or a value', () => {
    const text = '# note:\u00a0a\ndata_dir: "a:\u00a0b"\n';
    expect(given(text)).toEqual({ data_dir: 'a:\u00a0b' });
    expect(errorsOf(`${text}id:\n`)).toEqual(['m.yaml:3: id has no value']);
  });

  test('keeps the text of numbers', () => {
    expect(given('cluster_token: 0123\nmanage_token: 1e3\n')).toEqual({
      cluster_token: '0123',
      manage_token: '1e3',
    });
  });

  test('can contain lists and maps', () => {
    expect(given('join: [a:1, "b:2"]\ninitial_cluster:\n  1: a:1\n  2: b:2\n')).toEqual({
      join: ['a:1', 'b:2'],
      initial_cluster: { 1: 'a:1', 2: 'b:2' },
    });
  });

  test('accepts hyphens in names, but refuses a name that is repeated', () => {
    expect(given('data-dir: /d\n')).toEqual({ data_dir: '/d' });
    expect(errorsOf('data-dir: /d\ndata_dir: /e\n')).toEqual(['m.yaml:2: data_dir is given twice']);
    expect(errorsOf('id: 1\nid: 2\n')).toEqual([expect.stringMatching(/^m\.yaml:2: .*unique/)]);
  });

  test('can be empty', () => {
    for (const text of ['', '\n', '# nothing\n', '---\n']) expect(given(text)).toEqual({});
  });

  test('with unknown settings gives errors that suggest a similar name', () => {
    expect(errorsOf('id: 1\nlisten_manag: x\ncolour: red\n')).toEqual([
      'm.yaml:2: unknown setting listen_manag; did you mean listen_manage?',
      'm.yaml:3: unknown setting colour',
    ]);
  });

  test('refuses a setting without a value, and a nested list', () => {
    expect(errorsOf('data_dir:\njoin: [a, [b]]\ninitial_cluster: {1: {addr: a}}\nid: *x\n')).toEqual([
      'm.yaml:1: data_dir has no value',
      expect.stringContaining('m.yaml:2: join'),
      expect.stringContaining('m.yaml:3: initial_cluster'),
      expect.stringContaining('m.yaml:4: id: expected a single value'),
    ]);
  });

  test('refuses text that is not a YAML map', () => {
    expect(errorsOf('- id\n- 2\n')).toEqual(['m.yaml: expected lines of the form NAME: VALUE']);
    expect(errorsOf('just words')).toHaveLength(1);
    expect(errorsOf('id: 1\nlisten: "open\n')[0]).toMatch(/^m\.yaml:\d: /);
  });

  test('takes IPv6 addresses without quotes, and aliases', () => {
    const text = 'listen_cluster: &own "a:1"\nlisten: [fd11::1]:80 # all\njoin:\n  - [::1]:21001\n  - *own\n';
    const { given, errors } = parseConfigFile('m.yaml', text);
    expect(errors).toEqual([]);
    expect([given.get('listen')?.value, given.get('join')?.value]).toEqual([
      '[fd11::1]:80',
      ['[::1]:21001', 'a:1'],
    ]);
  });

  test('that cannot be read gives an error with the flag that named it', () => {
    const { errors } = readConfigFile('/nowhere/m.yaml', '--config');
    expect(errors).toEqual([expect.stringMatching(/^--config: cannot read \/nowhere\/m\.yaml/)]);
  });
});
