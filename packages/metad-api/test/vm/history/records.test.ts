import { hash } from 'node:crypto';
import { expect, test } from 'vitest';
import { ManagePort } from '../../support/manage-port.ts';

const SCRIPT = '#!/bin/sh\necho secret\n';

interface Changes {
  readonly records?: readonly { readonly kind: string; readonly path: string }[];
}

async function filled(): Promise<ManagePort> {
  const port = ManagePort.open();
  await port.must('PUT /v1/hosts/web', {
    addresses: ['::1@red'],
    cloudInit: { 'user-data': SCRIPT },
    session: 'required',
  });
  await port.must('PUT /v1/hosts/web-2', { addresses: [] });
  await port.must('PUT /v1/ranges/10.0.8.0/24@red', { mapping: { k: ['/a', '/b'] } });
  await port.must('PUT /v1/networks/red', { maxLag: 5 });
  return port;
}

function namesIn(...entries: Changes[]): string[] {
  return entries.flatMap(({ records = [] }) => records.map(({ kind, path }) => `${kind} ${path}`)).sort();
}

async function listed(port: ManagePort, rest: string): Promise<string[]> {
  return namesIn(...(await port.get<{ changes: Changes[] }>(`/v1/history${rest}`)).changes);
}

test('records are shown beside the kinds that released clients know', async () => {
  const port = await filled();
  expect(await port.get('/v1/diff?from=0')).toMatchObject({
    changes: [{ kind: 'mapping', path: '/::1@red/node', before: null, after: '/nodes/web' }],
    records: [
      {
        kind: 'file',
        path: 'web/user-data',
        before: null,
        after: { size: 22, sha256: hash('sha256', SCRIPT) },
      },
      { kind: 'host', path: 'web', after: { addresses: ['::1@red'], networks: ['red'] } },
      { kind: 'host', path: 'web-2', after: { mapping: { node: '/nodes/web-2' }, rules: null } },
      { kind: 'network', path: 'red', after: { maxLag: 5 } },
      { kind: 'range', path: '10.0.8.0/24@red', after: { mapping: { k: ['/a', '/b'] }, rules: null } },
      { kind: 'session', path: 'web', after: 'required' },
    ],
  });
});

test('a record that stayed the same is not listed', async () => {
  const port = await filled();
  await port.must('PATCH /v1/hosts/web', { rules: [] });
  expect(await listed(port, '?limit=1')).toEqual([]);
});

test('"tree" and the path select records', async () => {
  const port = await filled();
  expect(await listed(port, '/web?tree=host')).toEqual(['file web/user-data', 'host web', 'session web']);
  expect(await listed(port, '/10.0.8.0/24@red?tree=range')).toEqual(['range 10.0.8.0/24@red']);
  expect(await listed(port, '/10.0.8.0/24?tree=range')).toEqual([]);
  expect(await listed(port, '?tree=network')).toEqual(['network red']);
  expect(await listed(port, '/web')).toEqual([]);
  expect(await port.refusal('GET /v1/history/10.0.8.1/24?tree=range')).toContain('host bits');
});

test('a file needs the right to read it, and other records the right to read rules', async () => {
  const port = await filled();
  const rules = await port.withScopes({ rules: true });
  expect(await listed(rules, '/web?tree=host')).toEqual(['host web', 'session web']);
  expect(namesIn(await rules.get('/v1/diff?from=0&tree=host&path=/web'))).toEqual([
    'host web',
    'session web',
  ]);
  const owner = await port.withScopes({ read: ['/nodes/web'] });
  expect(await listed(owner, '?partial=true')).toEqual(['file web/user-data']);
  const other = await port.withScopes({ read: ['/web', '/nodes/web-2'] });
  expect(await listed(other, '?partial=true')).toEqual([]);
  expect(await other.status('GET /v1/history/web?tree=host')).toBe(403);
  expect(await other.status('GET /v1/diff?from=0&tree=host&path=/web')).toBe(403);
});
