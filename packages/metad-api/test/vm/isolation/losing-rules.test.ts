import { expect, test } from 'vitest';
import { hostNode } from '../../support/host-calls.ts';
import { ManagePort } from '../../support/manage-port.ts';

const rulesOf = (...texts: readonly string[]) =>
  texts.map((text) => ({ path: text.slice(1), mode: text.startsWith('+') ? 1 : 0 }));
const LOSING = rulesOf('+/roles/web', '-/roles/*/secret');

async function warningsFor(port: ManagePort, line: string, body: unknown): Promise<string[]> {
  return JSON.parse((await port.must(line, body)).headers.get('x-metad-warning') ?? '[]');
}

const CAUSE =
  'can read "/roles/web/secret": the rule that forbids "/roles/*/secret" is overridden by the rule that allows "/roles/web"';

test('a forbidding rule that loses is refused, except by the original route and in a literal batch', async () => {
  const { node, must, refused, get } = hostNode();
  await must('PUT /v1/hosts/w', { addresses: ['::2'] });
  const version = node.replica.version();
  const batch = {
    do: [
      { put: '/v1/data/a', value: 'b' },
      { put: '/v1/rule', value: { '::3': LOSING } },
    ],
  };
  for (const [line, body, start] of [
    ['PUT /v1/hosts/w', { addresses: ['::2'], rules: LOSING }, 'w'],
    ['PATCH /v1/hosts/w', { rules: LOSING }, 'w'],
    ['PUT /v1/ranges/::/0', { mapping: {}, rules: LOSING }, '::/0'],
    ['POST /v1/batch', batch, 'do.1.: .* ::3'],
    ['POST /v1/batch-preview', batch, '::3'],
  ] as const)
    await refused(400, new RegExp(`${start} ${CAUSE.replace('*', '.')}`), line, body);
  expect(node.replica.version()).toBe(version);
  for (const mode of ['+', '-'])
    await must('PATCH /v1/hosts/w', { rules: [...LOSING, ...rulesOf(`${mode}/roles/web/secret`)] });
  await must('POST /v1/batch', { ...batch, literal: true });
  expect((await get('/v1/guests')).misspelledRules).toEqual([expect.stringContaining(`::3 ${CAUSE}`)]);
  expect(await warningsFor(ManagePort.open(), 'PUT /v1/rule', { '::1': LOSING })).toEqual([
    expect.stringContaining(`::1 ${CAUSE}`),
  ]);
});

test.for([
  [['+/roles/*', '-/*/web/secret'], '"/roles/web/secret"'],
  [['+/a/*/c', '-/*/b'], '"/a/b/c"'],
  [['+/a', '-/*/*/secret'], '"/a/*/secret"'],
] as const)('the rules %j get a warning', async ([rules, text]) => {
  const warnings = await warningsFor(ManagePort.open(), 'PUT /v1/rule', { '::1': rulesOf(...rules) });
  expect(warnings).toEqual([expect.stringContaining(text)]);
});

test('exceptions and rules that work get no warning', async () => {
  const port = ManagePort.open();
  // Each list has a client of its own, as replacing one would drop its restrictions.
  for (const [i, rules] of [
    ['-/', '+/a'],
    ['-/nodes/*', '+/nodes/web'],
    ['+/', '+/roles', '+/roles/*', '+/sites/a', '-/roles/*/secret'],
    ['+/roles/web', '-/roles/*/secret', '+/roles/web/secret'],
    ['+/roles/web', '-/roles/*/secret', '-/roles/web/secret'],
    ['+/roles/web', '-/roles/*/secret', '-/roles/web/*'],
  ].entries())
    expect(
      await warningsFor(port, 'PUT /v1/rule', { [`::${i + 1}`]: rulesOf(...rules) }),
      `${rules}`,
    ).toEqual([]);
});

test('the last client of a large write is checked, too', async () => {
  const working = rulesOf('+/roles/web', '-/roles/*/secret', '-/roles/web/secret');
  const others = Object.fromEntries(Array.from({ length: 2000 }, (_, i) => [`1::${i + 1}`, working]));
  expect(await warningsFor(ManagePort.open(), 'PUT /v1/rule', { ...others, '2::1': LOSING })).toEqual([
    expect.stringMatching(/^2::1 can read/),
  ]);
});
