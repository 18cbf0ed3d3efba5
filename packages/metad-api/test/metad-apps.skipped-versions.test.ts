import { expect, test } from 'vitest';
import { TestNode, versionOf } from './support/test-node.ts';

const NEXT = 2e14;

/** A node that will skip the versions after `kept`, and a guest that reads /a. */
async function reverted() {
  const node = new TestNode();
  await node.write('PUT', '/v1/data/a/x', 'kept');
  const kept = await node.allow('10.1.0.1', '/a');
  const { cursor } = (await node.json('/a?patch=true')) as { cursor: string };
  node.replica.applyAll([{ type: 'skipVersions', time: NEXT / 100 }]);
  const writeOther = () => node.write('PUT', '/v1/data/b', 'other');
  return { node, kept, lost: kept + 1, cursor, writeOther };
}

test('a skip wakes no client, and its earlier versions stay valid', async () => {
  const { node, kept, cursor, writeOther } = await reverted();
  const first = await node.hold(`/a?wait=true&prev_version=${kept}`);
  expect(await writeOther()).toBe(NEXT);
  const second = await node.hold(`/a?wait=true&prev_version=${kept}`);
  expect([await first.isAnswered(), await second.isAnswered()]).toEqual([false, false]);
  const headers = { 'if-none-match': `"${kept}"` };
  expect((await node.metadata('/a', { headers })).status).toBe(304);
  expect((await node.manage('GET', '/v1/data/a', undefined, { headers })).status).toBe(304);
  expect(await node.json(`/a?patch=true&base=${cursor}`)).not.toHaveProperty('value');
  for (const path of [`changes?from=${kept}`, `diff?from=${NEXT - 1}`, `data?version=${kept}`])
    expect((await node.manage('GET', `/v1/${path}`)).status, path).toBe(200);
  const written = await node.manage(
    'PUT',
    '/v1/data/a',
    { x: 'new' },
    { headers: { 'if-match': `"${kept}"` } },
  );
  expect(versionOf(written)).toBe(NEXT + 1);
  expect([await first.json(), await second.json()]).toEqual([{ x: 'new' }, { x: 'new' }]);
  await node.write('POST', '/v1/undo', { version: NEXT });
  expect((await node.manage('GET', '/v1/data/b')).status).toBe(404);
});

test('a client with a skipped version must read again', async () => {
  const { node, kept, lost, cursor, writeOther } = await reverted();
  const early = node.metadata(`/a/x?wait=true&prev_version=${lost}`);
  await writeOther();
  expect(await (await early).text()).toBe('kept');
  expect(await (await node.metadata(`/a/x?wait=true&prev_version=${lost}`)).text()).toBe('kept');
  const headers = { 'if-none-match': `"${lost}"` };
  expect((await node.metadata('/a', { headers })).status).toBe(200);
  expect((await node.manage('GET', '/v1/data/a', undefined, { headers })).status).toBe(200);
  expect(await node.json(`/a?patch=true&base=${cursor.replace(/^\d+/, `${lost}`)}`)).toHaveProperty('value');
  for (const path of [
    `changes?from=${lost}`,
    `diff?from=${lost}`,
    `diff?from=${kept}&to=${lost}`,
    `data?version=${lost}`,
  ])
    expect((await node.manage('GET', `/v1/${path}`)).status, path).toBe(410);
  for (const path of ['/v1/data/a', '/v1/data/a/x']) {
    const refused = await node.manage('POST', path, 'blind', { headers: { 'if-match': `"${lost}"` } });
    expect([refused.status, await refused.text()]).toEqual([412, expect.stringContaining('read it again')]);
  }
});

test('a long poll with a skipped version returns while the skip is not published yet', async () => {
  const { node, lost } = await reverted();
  node.replica.holdBack();
  node.replica.applyAll([{ type: 'merge', tree: 'data', leaves: [['/b', 'other']] }]);
  const poll = node.metadata(`/a/x?wait=true&prev_version=${lost}`);
  setTimeout(() => node.replica.publishHeldBack(), 20);
  expect(await (await poll).text()).toBe('kept');
});

test('the readers of a path never count as having a lost version', async () => {
  const { node, kept, lost, writeOther } = await reverted();
  await writeOther();
  await node.json('/a');
  const statusOf = async (version: number) =>
    (await node.manage('GET', `/v1/delivery/a?version=${version}`)).status;
  expect([await statusOf(kept), await statusOf(lost), await statusOf(NEXT)]).toEqual([200, 410, 200]);
});
