import { type ContentCommand, type Leaf, writeOf } from '@metad/kv-store';
import { expect, onTestFinished, test, vi } from 'vitest';
import { waitFor } from '../../../../../../test/harness/wait-for.ts';
import type { ChangePage } from '../../../../src/client/documents.ts';
import { ManagePort } from '../../../support/manage-port.ts';
import { settle, TestNode } from '../../../support/test-node.ts';

const LIST_ANEW = { code: 410, details: { remedy: 'listAnew' } };

async function open() {
  const admin = ManagePort.open();
  const red = await admin.withScopes({ read: ['/red'] }, 'red');
  const { node } = admin;
  const put = async (path: string, value: unknown) =>
    (await admin.must(`PUT /v1/data${path}`, value)).version;
  const untilWaiting = (count: number) =>
    waitFor(() => expect(node.apps.waiters()).toBe(count), { interval: 2 });
  /** Starts a long poll of the tenant red. */
  const hold = async () => {
    const answer = changes(red, `path=/red&wait=true&from=${node.replica.version()}`);
    await untilWaiting(1);
    return { answer };
  };
  return { admin, red, node, put, hold, untilWaiting };
}

async function changes(port: ManagePort, query: string): Promise<ChangePage> {
  return JSON.parse((await port.ask(`GET /v1/changes?${query}`)).text);
}

function setting(leaves: Leaf[]): ContentCommand {
  return { type: 'merge', tree: 'data', leaves };
}

test('each tree can be followed alone, from the version that a request without "from" names', async () => {
  const { admin } = await open();
  const { next: from } = await changes(admin, '');
  const writes = [
    ['data', '/v1/data/a', 'x'],
    ['mapping', '/v1/mapping/10.0.0.1', { a: '/a' }],
    ['rule', '/v1/rule', { '10.0.0.1': [] }],
    ['host', '/v1/hosts/web', { addresses: [] }],
    ['range', '/v1/ranges/10.1.0.0/24', { mapping: { a: '/a' } }],
    ['network', '/v1/networks/lan', { reports: true }],
    ['profile', '/v1/profiles/base', {}],
  ] as const;
  const polls = writes.map(([tree]) => changes(admin, `from=${from}&tree=${tree}&wait=true`));
  await waitFor(() => expect(admin.node.apps.waiters()).toBe(7));
  for (const [i, [tree, path, body]] of writes.entries()) {
    const { version } = await admin.must(`PUT ${path}`, body);
    const { changes: listed } = await admin.get(`/v1/history?tree=${tree}`);
    expect(await polls[i]).toEqual({ changes: listed, next: version });
  }
});

test('a tenant is not woken by another, and its version outlives the history', async () => {
  const { red, node, put, hold, untilWaiting } = await open();
  const from = node.replica.version();
  const { answer } = await hold();
  for (let i = 0; i < 22; i += 1) await put('/blue/big', String(i % 10).repeat(900_000));
  await untilWaiting(1);
  node.clock.advance(25_100);
  expect(await answer).toEqual({ changes: [], next: from + 22 });
  expect(await changes(red, `path=/red&from=${from}`)).toMatchObject(LIST_ANEW);
  expect(await changes(red, 'path=/blue')).toMatchObject({ code: 403 });
  expect(await changes(red, 'tree=host')).toMatchObject({ code: 403 });
});

test.for([
  { kept: 'names', count: 2, name: 'k', value: 'x'.repeat(600_000) },
  { kept: 'undo data', count: 2200, name: 'k'.repeat(500), value: 'x' },
])(
  'a large write with only its $kept makes only its own followers list anew',
  async ({ count, name, value }) => {
    const { admin, red, node, put } = await open();
    const fill = (text: string) =>
      node.replica.applyAll([
        writeOf([setting(Array.from({ length: count }, (_, i) => [`/blue/${name}${1000 + i}`, text]))]),
      ]).version;
    const from = fill(value);
    await put('/red/a', '1');
    fill('y');
    await put('/red/a', '2');
    expect(await changes(red, `partial=true&from=${from}`)).toMatchObject({
      changes: [{ changed: [{ after: '1' }] }, { changed: [{ after: '2' }] }],
    });
    expect(await changes(admin, `tree=host&from=${from}`)).toEqual({ changes: [], next: from + 3 });
    const page = await changes(admin, `from=${from}`);
    expect(page.changes.map(({ changed }) => changed)).toEqual([
      [{ kind: 'data', path: '/red/a', before: null }],
    ]);
    expect(await changes(admin, `from=${page.next}`)).toMatchObject(LIST_ANEW);
  },
);

test('new values count against the size of a page and of a version', async () => {
  const { admin, node, put } = await open();
  const [from, large] = [node.replica.version(), 'x'.repeat(900_000)];
  for (const name of 'abc') await put(`/${name}`, large);
  node.replica.applyAll([writeOf([setting([...'0123456789'].map((name) => [`/d/${name}`, large]))])]);
  expect((await changes(admin, `from=${from}`)).next).toBe(from + 2);
  expect((await changes(admin, `from=${from + 2}`)).next).toBe(from + 3);
  expect(await changes(admin, `from=${from + 3}`)).toMatchObject(LIST_ANEW);
});

test('a page far behind does not read the rest of the history', async () => {
  const { admin, node, put } = await open();
  const from = await put('/gone', '1');
  await admin.must('PUT /v1/hosts/web', { addresses: ['10.0.0.1'], data: { a: '1' } });
  await admin.must('DELETE /v1/data/gone');
  await put('/twice', '1');
  await put('/twice', '2');
  node.replica.applyAll(Array.from({ length: 200 }, (_, i) => writeOf([setting([[`/later/${i}`, 'x']])])));
  await put('/gone', 'back');
  const all = await changes(admin, `from=${from}`);
  const reads = vi.spyOn(node.replica.state.read(Object.getPrototypeOf), 'history');
  onTestFinished(() => reads.mockRestore());
  expect((await changes(admin, `from=${from}&limit=3`)).changes).toEqual(all.changes.slice(0, 3));
  expect(reads).toHaveBeenCalledTimes(4);
});

test('writes of settings neither wake a follower nor make it list anew, even in a full state', async () => {
  const { admin, node, put, hold } = await open();
  const from = node.replica.version();
  const { answer } = await hold();
  await admin.withScopes({ read: ['/blue'] }, 'blue');
  const large = writeOf([{ type: 'setSettings', settings: [['large', 'x'.repeat(2_000_000)]] }]);
  node.replica.applyAll([{ ...large, undoBytes: 0 }]);
  expect(await changes(admin, `from=${from}`)).toEqual({ changes: [], next: from + 2 });
  const version = await put('/red/a', '1');
  expect(await answer).toMatchObject({ changes: [{ version }] });
});

test('an erased value is not sent, but its successor is', async () => {
  const { admin, put } = await open();
  await put('/red/key', 'secret');
  await put('/red/key', 'new');
  await admin.must('POST /v1/erase', { path: '/red' });
  const page = await changes(admin, 'from=0');
  expect(JSON.stringify(page)).not.toContain('secret');
  expect(page.changes[1]?.erased).toEqual([{ kind: 'data', path: '/red/key', after: 'new' }]);
});

test('a node that lags never says that a version is gone', async () => {
  const { admin, node } = await open();
  expect(await changes(admin, 'from=9&consistency=local')).toMatchObject(LIST_ANEW);
  node.replica.barrier = { type: 'unavailable', message: 'no leader' };
  expect(await changes(admin, 'from=9&consistency=local')).toMatchObject({ code: 503 });
});

test('a repair, a revocation and a stop each end a wait', async () => {
  const { admin, node, hold, untilWaiting } = await open();
  const repaired = await hold();
  node.replica.applyAll([{ type: 'renewVersion' }]);
  expect(await repaired.answer).toMatchObject(LIST_ANEW);

  const revoked = await hold();
  await admin.must('DELETE /v1/credentials/red');
  expect(await revoked.answer).toMatchObject({ code: 401 });
  await untilWaiting(0);

  const stopped = changes(admin, 'wait=true');
  await untilWaiting(1);
  node.apps.stop();
  expect(await stopped).toMatchObject({ code: 503 });
  expect(node.clock.timerCount).toBe(0);
});

test('a change right after a revocation is not sent', async () => {
  const { admin, put, hold } = await open();
  const { answer } = await hold();
  await admin.must('DELETE /v1/credentials/red');
  await put('/red/a', 'secret');
  expect(await answer).toMatchObject({ code: 401 });
});

test('a node that becomes stale sends its followers on', async () => {
  const node = new TestNode({}, { staleAfterMs: 3000 });
  const answer = node.manage('GET', '/v1/changes?wait=true');
  await waitFor(() => expect(node.apps.waiters()).toBe(1));
  node.replica.barrier = { type: 'unavailable', message: 'no leader' };
  for (let second = 0; second < 15; second += 1) {
    node.clock.advance(1000);
    await settle();
  }
  expect((await answer).status).toBe(503);
});

test('one address gets about half of the waits', async () => {
  const { admin, put, untilWaiting } = await open();
  const polls = Array.from({ length: 257 }, () => changes(admin, 'wait=true'));
  await untilWaiting(257);
  expect(await changes(admin, 'wait=true')).toMatchObject({ code: 429 });
  const version = await put('/a', '1');
  for (const poll of polls) expect(await poll).toMatchObject({ changes: [{ version }] });
});

test.for(['from=x', 'from=-1', 'limit=0', 'tree=x', 'wait=true&timeout=soon', 'wait=5m', 'before=1'])(
  '%s is refused',
  async (query) => {
    expect(await changes(ManagePort.open(), query)).toMatchObject({ code: 400 });
  },
);
