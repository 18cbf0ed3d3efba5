import { writeOf } from '@metad/kv-store';
import { HOST_TEXTS_LEVEL } from '@metad/kv-store/internal';
import { expect, test, vi } from 'vitest';
import { hostNode } from '../../../support/host-calls.ts';

// Adds two rows to the table of members, as a later release would.
vi.mock('../../../../src/client/host-members.ts', async (original) => {
  const table = await original<{ HOST_MEMBERS: unknown[] }>();
  table.HOST_MEMBERS.push(
    ['note', { type: 'text', scopes: ['admin'], since: { level: 7, feature: 'a note' } }],
    ['future', { type: 'text', scopes: ['rules'], since: { level: 127, feature: 'the future' } }],
  );
  return table;
});

const HOST = '/v1/hosts/web';
const addresses = ['10.0.0.1'];

test('a later member is shown only where it is set, stays if omitted, and can be undone', async () => {
  const { must, get, refused } = hostNode({ level: HOST_TEXTS_LEVEL });
  const created = await must(`PUT ${HOST}`, { addresses, mapping: { a: '/a' }, rules: [], note: 'one' });
  expect(created.body.note).toBe('one');
  await must(`PUT ${HOST}`, { addresses, tenant: 'shop' });
  await must(`PUT ${HOST}`, await get(HOST));
  expect(await get('/v1/hosts')).toMatchObject({ hosts: [{ tenant: 'shop', note: 'one' }] });
  await refused(400, /note.*printable/, `PATCH ${HOST}`, { note: 'a\nb' });
  const { version } = await must(`PATCH ${HOST}`, { note: '' });
  expect(await get(HOST)).not.toHaveProperty('note');
  expect((await must('POST /v1/undo-preview', { version })).body.records).toMatchObject([
    { after: { note: 'one' } },
  ]);
  await must('POST /v1/undo', { version });
  expect(await get(HOST)).toMatchObject({ note: 'one' });
});

test('a later member needs its scopes, also in an undo', async () => {
  const { must, as } = hostNode({ level: HOST_TEXTS_LEVEL });
  await must(`PUT ${HOST}`, { addresses });
  const limited = await as({ read: true, write: true, rules: true });
  expect((await limited(`PATCH ${HOST}`, { note: 'one' })).status).toBe(403);
  const { version } = await must(`PATCH ${HOST}`, { note: 'one' });
  expect((await limited('POST /v1/undo', { version })).status).toBe(403);
  expect((await limited(`PATCH ${HOST}`, { tenant: 'shop' })).status).toBe(200);
});

test.for([
  [HOST_TEXTS_LEVEL - 1, 'note', /^a note needs feature level 7/],
  [HOST_TEXTS_LEVEL, 'future', /^the future needs feature level 127/],
] as const)('at level %i, %s can only be empty', async ([level, member, message]) => {
  const { node, must, refused } = hostNode({ level });
  await refused(409, message, `PUT ${HOST}`, { addresses, [member]: 'x' });
  await must(`PUT ${HOST}`, { addresses, [member]: '' });
  expect(JSON.stringify(node.replica.writes.at(-1))).not.toContain('texts');
});

test('a node shows and keeps a member that it does not know', async () => {
  const { node, must } = hostNode({ level: HOST_TEXTS_LEVEL });
  node.replica.applyAll([
    writeOf([{ type: 'putHost', name: 'web', creates: true, takesOver: false, texts: [['later', 'x']] }]),
  ]);
  expect((await must(`PUT ${HOST}`, { addresses, note: 'one' })).body).toMatchObject({ later: 'x' });
});
