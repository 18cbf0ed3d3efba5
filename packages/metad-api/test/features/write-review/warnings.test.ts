import { expect, test } from 'vitest';
import { ManagePort } from '../../support/manage-port.ts';

const PARTIAL = [{ path: '/nodes/w/si*', mode: 0 }];

async function warningsFor(port: ManagePort, line: string, body: unknown): Promise<string[]> {
  return JSON.parse((await port.must(line, body)).headers.get('x-metad-warning') ?? '[]');
}

test('a likely mistake keeps its meaning, and gets a warning', async () => {
  const port = ManagePort.open();
  for (const [line, body, warning] of [
    ['PUT /v1/mapping/10.0.0.0/24', { a: '/a', b: '/b' }, '"24" is a mapping key'],
    ['PUT /v1/mapping/fd00::/64@red', '/a', '/v1/ranges'],
    ['PUT /v1/mapping/0.0.0.0/0', '/a', '/v1/ranges'],
    ['PUT /v1/mapping/::1/k', ['/a', '/ü\n/*'], '"/ü\\n/*" has a literal "*"'],
    ['PUT /v1/rule', { '::1': PARTIAL }, '"/nodes/w/si*"'],
    ['POST /v1/batch', { do: [{ put: '/v1/rule', value: { '::2': PARTIAL } }] }, '"/nodes/w/si*"'],
    ['PUT /v1/hosts/w', { addresses: ['::3'], rules: PARTIAL }, '"/nodes/w/si*"'],
    ['PUT /v1/ranges/::/0', { mapping: {}, rules: PARTIAL }, '"/nodes/w/si*"'],
    ['PUT /v1/ranges/::/0', { mapping: { 'cloud-init': '/a' } }, 'never serves boot files'],
  ] as const)
    expect(await warningsFor(port, line, body), line).toEqual([expect.stringContaining(warning)]);
  expect(await port.get('/v1/mapping/10.0.0.0')).toEqual({ 24: { a: '/a', b: '/b' } });
  expect(await port.get('/v1/rule?hosts=::1')).toEqual({ '::1': PARTIAL });
});

test('ordinary writes get no warning, and no write gets more than five', async () => {
  const port = ManagePort.open();
  expect(await warningsFor(port, 'PUT /v1/data/10.0.0.0/24', '/a*')).toEqual([]);
  expect(await warningsFor(port, 'PUT /v1/mapping/10.0.0.5', { 0: '/a', 443: '/b' })).toEqual([]);
  expect(await warningsFor(port, 'PUT /v1/rule', { '::1': [{ path: '/*/a/*' }] })).toEqual([]);
  const rules = Array.from({ length: 50 }, (_, i) => ({ path: `/${i}${'*'.repeat(500)}` }));
  expect(await warningsFor(port, 'PUT /v1/rule', { '::1': rules })).toHaveLength(5);
});
