import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { dataTree } from '../../../src/core/manage/commands/data-tree.ts';
import { mappingTree } from '../../../src/core/manage/commands/mapping-tree.ts';
import { setRules } from '../../../src/core/manage/commands/rule-commands.ts';
import { WriteSize } from '../../../src/core/manage/commands/write-size.ts';
import { parseJson, SentNumber } from '../../../src/core/routing/json-body.ts';
import { parseInSteps } from '../../../src/core/routing/large-json.ts';
import { DEFAULT_METAD_SETTINGS as SETTINGS } from '../../../src/core/settings.ts';
import { finish, MAX_STEP_CHARACTERS, StepMeter } from '../../../src/core/steps.ts';

const parseLarge = (text: string) => finish(parseInSteps(' '.repeat(MAX_STEP_CHARACTERS + 1) + text));
const shown = (parsed: ReturnType<typeof parseJson>) =>
  parsed.type === 'ok' ? JSON.stringify(parsed.value) : parsed.problem.reason;

test('a large body is read like a small one, valid or not', async () => {
  const pieces = [
    ...'[]{},:"\\ \n\0\u00a0-',
    '"a"',
    '"a":',
    '"__proto__":',
    '"\\\\"',
    '"\\ud800"',
    '1',
    '1.10',
    'null',
  ];
  const piece = fc.constantFrom('', ...pieces);
  const edited = fc
    .tuple(fc.json({ stringUnit: 'binary' }), fc.nat(), fc.nat(1), piece)
    .map(([text, at, cut, added]) => [...text].toSpliced(at % (text.length + 1), cut, added).join(''));
  const texts = fc.oneof(fc.json(), edited, fc.string({ unit: piece, maxLength: 6 }));
  const examples = [
    '{"__proto__":{"a":1}}',
    '[1,]',
    '{"a":1,}',
    '[[]1]',
    '[}',
    '{1:1}',
    '{"a":1,"a":{}}',
    '1,2',
    '[]]',
    '',
  ];
  await fc.assert(
    fc.property(texts, (text) => void expect(shown(parseLarge(text))).toBe(shown(parseJson(text)))),
    { numRuns: 1500, examples: examples.map((text): [string] => [text]) },
  );
});

test('numbers in a large body keep their digits', () => {
  expect(parseLarge('[1.10,2]')).toEqual({ type: 'ok', value: [new SentNumber('1.10'), 2] });
});

test('large documents are parsed and converted in many steps', () => {
  const byHost = <T>(value: T) =>
    Object.fromEntries(Array.from({ length: 10_000 }, (_, i) => [`10.0.${i >> 8}.${i & 255}`, value]));
  const mappings = byHost({ node: '/a' });
  for (const steps of [
    parseInSteps(JSON.stringify(mappings)),
    dataTree(SETTINGS).leavesOf('/', mappings, new WriteSize(SETTINGS)),
    mappingTree(SETTINGS).leavesOf('/', mappings, new WriteSize(SETTINGS)),
    setRules(byHost([{ path: '/a' }]), SETTINGS, new StepMeter()),
  ])
    expect([...steps].length).toBeGreaterThan(30);
});
