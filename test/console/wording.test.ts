import { MetadError, type ProblemDetails } from '@metad/metad-api/client';
import { describe, expect, test } from 'vitest';
import { valuesIn } from '../../integrations/console/src/data/content.ts';
import { errorText, labelOf, warningsIn } from '../../integrations/console/src/state/wording.ts';
import {
  bootFileSubject,
  type Difference,
  differencesIn,
  isSecret,
  reversed,
} from '../../integrations/operator-shared/src/differences.ts';
import { differencesOf } from '../../integrations/operator-shared/src/values.ts';

describe("the console's words", () => {
  test.for<[Partial<ProblemDetails>, string]>([
    [{ position: { list: 'if', index: 3 } }, 'wrong'],
    [{ parameter: 'search' }, 'wrong'],
    [{ parameter: 'limit' }, 'limit: wrong'],
    [{ advice: 'wait' }, 'wrong; wait'],
    [
      { advice: 'API', remedy: 'takeOver' },
      'wrong; remove the address from its current owner first, or take it over',
    ],
    [{ advice: 'API', remedy: 'overwrite' }, 'wrong; choose below whether to overwrite the later change'],
    [
      { advice: 'API', remedy: 'expose' },
      'wrong; check those later changes, then choose below whether to restore the data',
    ],
    [{ advice: 'API', remedy: 'readHistory' }, 'wrong'],
    [{ advice: 'API', remedy: 'useRange' }, 'wrong; you can add a range on the Networks page'],
    [{ advice: 'API', remedy: 'sessionOff' }, 'wrong; turn its session tokens off'],
  ])('follow the details %j, and not the message', ([more, expected]) => {
    const details = { cause: 'wrong', ...more };
    expect(errorText(new MetadError('invalid', 'other words', { details }))).toBe(expected);
    if (more.remedy === undefined) return;
    const warned = { warnings: ['plain', 'other words'], warningDetails: [null, details] };
    expect(warningsIn(warned)).toEqual(['plain', expected]);
  });

  test.for([
    ['"maxLag": expected null, or 0 to 86400 seconds', 'Maximum lag: expected 0 to 86400 seconds'],
    [
      'enrollChoices[0]: expected the name of a profile',
      'Profiles by tag, item 1: expected the name of a profile',
    ],
    ['"removeAfter": expected a duration, or null', 'Removal after: expected a duration'],
  ] as const)('use the label of the form for %s', ([cause, expected]) => {
    expect(errorText(new MetadError('invalid', `invalid json: ${cause}`))).toBe(expected);
  });

  test('name the members of a record, and leave a path alone', () => {
    const differences = differencesIn(
      [{ kind: 'data', path: '/session of x', before: null, after: '1' }],
      [
        {
          kind: 'network',
          path: 'red',
          before: { maxLag: 1, proxies: [] },
          after: { proxies: ['10.0.0.1'] },
        },
      ],
    );
    expect(differences.map(labelOf)).toEqual([
      '/session of x',
      'maximum lag of network red',
      'proxies of network red',
    ]);
  });

  test('name the line of a mistake in the editor', () => {
    expect(() => valuesIn('/', { format: 'YAML', text: 'a: 1\nb: !x 2\n' })).toThrow(/^Line 2: /);
  });
});

describe('masking', () => {
  const ofRecord = (kind: string, after: string | Record<string, string>) =>
    differencesIn([], [{ kind, path: 'web', before: null, after }]).map(isSecret);

  test('covers values and boot files, whatever their label says, and also in an undo', () => {
    const secrets: Difference[] = [
      ...differencesIn([{ kind: 'data', path: '/key', before: 'old', after: 'new' }]),
      ...differencesOf({ path: '/', before: new Map([['/a', '1']]), after: new Map([['/b', '2']]) }),
      { ...bootFileSubject('web', 'user-data'), from: null, to: 'password' },
    ];
    const relabelled = secrets.map((one) => ({ ...one, place: 'rules of web' }));
    const all = [...secrets, ...relabelled, ...secrets.map(reversed)];
    expect(all.filter((one) => !isSecret(one))).toEqual([]);
  });

  test('covers what only a later release sends', () => {
    expect(ofRecord('vault', { key: 'password' })).toEqual([true]);
    expect(ofRecord('file', 'password')).toEqual([true]);
    expect(ofRecord('file', { size: '8', sha256: 'ab', content: 'password' })).toEqual([false, false, true]);
    for (const kind of ['later', undefined])
      expect(isSecret({ kind: kind as never, place: 'host web', from: null, to: 'password' })).toBe(true);
  });

  test('leaves mappings, rules and settings readable', () => {
    const access = differencesIn([
      { kind: 'mapping', path: '/10.0.0.1/node', before: null, after: '/nodes/web' },
      { kind: 'rule', path: '10.0.0.1', before: null, after: [] },
    ]);
    expect(access.map(isSecret)).toEqual([false, false]);
    for (const kind of ['host', 'session', 'range', 'network'])
      expect(ofRecord(kind, { a: '1' })).toEqual([false]);
  });
});
