import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { withSettings } from '../../src/setup/node-settings.ts';

test.for([
  ['a quoted key', '"initial_cluster": old\nid: 1\n'],
  ['a key with a hyphen', 'initial-cluster: old # a note\nid: 1'],
  ['a list with a blank line and a comment', 'initial_cluster:\n  - a\n\n# b\n  - c\nid: 1\n'],
  ['a list that is not indented', 'id: 1\ninitial_cluster:\n- a\n- c\n'],
  ['a flow list on several lines', 'initial_cluster: [\n  a,\n  b ]\nid: 1\n'],
  ['an empty value', 'initial_cluster:\nid: 1\n'],
  ['an indented document', '  initial_cluster: old\n  id: 1\n'],
  ['JSON', '{"initial_cluster": ["a"], "id": 1}'],
  ['markers around the document', '---\ninitial_cluster: old\nid: 1\n...\n'],
] as const)('a setting is replaced or removed in %s', ([, text]) => {
  expect(parse(withSettings(text, { initial_cluster: '"new"' }))).toEqual({ id: 1, initial_cluster: 'new' });
  expect(parse(withSettings(text, { initial_cluster: undefined, standby: true }))).toEqual({
    id: 1,
    standby: true,
  });
});

test('comments and the other settings keep their text', () => {
  const text = '# Header\nid: 1\n\n# The port\nlisten:   ":80"   # public\n';
  expect(withSettings(text, { id: 2, xff: true })).toBe(`${text.replace('1', '2')}xff: true\n`);
  expect(withSettings('# Header\n', { id: 2 })).toBe('# Header\nid: 2\n');
});
