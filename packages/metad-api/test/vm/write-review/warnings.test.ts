import { expect, test } from 'vitest';
import { ManagePort } from '../../support/manage-port.ts';

async function warningsFor(port: ManagePort, line: string, body: unknown): Promise<string[]> {
  return JSON.parse((await port.must(line, body)).headers.get('x-metad-warning') ?? '[]');
}

test('a range with the key cloud-init gets a warning', async () => {
  const body = { mapping: { 'cloud-init': '/a' } };
  expect(await warningsFor(ManagePort.open(), 'PUT /v1/ranges/::/0', body)).toEqual([
    expect.stringContaining('never serves boot files'),
  ]);
});

test('ordinary writes get no warning, and no write gets more than five', async () => {
  const port = ManagePort.open();
  expect(await warningsFor(port, 'PUT /v1/data/10.0.0.0/24', '/a*')).toEqual([]);
  expect(await warningsFor(port, 'PUT /v1/mapping/10.0.0.5', { 0: '/a', 443: '/b' })).toEqual([]);
  expect(await warningsFor(port, 'PUT /v1/rule', { '::1': [{ path: '/*/a/*' }] })).toEqual([]);
  const allowing = Array.from({ length: 50 }, (_, i) => ({ path: `/a/${i}`, mode: 1 }));
  const rules = [...allowing, { path: '/a/*/key', mode: 0 }];
  expect(await warningsFor(port, 'PUT /v1/rule', { '::1': rules })).toHaveLength(5);
});
