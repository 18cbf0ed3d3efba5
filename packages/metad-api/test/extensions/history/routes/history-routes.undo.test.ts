import { describe, expect, test } from 'vitest';
import { JSON_TYPE, TestNode } from '../../../support/test-node.ts';

async function undo(node: TestNode, body: unknown): Promise<[status: number, message: string | undefined]> {
  const response = await node.manage('POST', '/v1/undo', body, { headers: JSON_TYPE });
  const { message } = (await response.json()) as { message?: string };
  return [response.status, message];
}

async function read(node: TestNode, path: string): Promise<unknown> {
  const response = await node.manage('GET', path, undefined, { headers: JSON_TYPE });
  return response.json();
}

const HOSTS = Object.fromEntries(
  Array.from({ length: 5000 }, (_, i) => [
    `host-${i}`,
    { ip: `10.0.${i >> 8}.${i & 255}`, note: 'n'.repeat(230) },
  ]),
);

test('a version that is too large for the history is listed only for what it changed', async () => {
  const node = new TestNode();
  await node.write('PUT', '/v1/data/big', HOSTS);
  const deleted = await node.write('POST', '/v1/batch', {
    do: [
      { delete: '/v1/data/big' },
      { put: '/v1/hosts/web', value: { addresses: ['10.9.0.1'] } },
      { put: '/v1/profiles/base', value: { cloudInit: { 'user-data': '#!/bin/sh' } } },
    ],
  });
  const lists = async (target: string) => {
    const { changes } = (await read(node, `/v1/history${target}`)) as { changes: { version: number }[] };
    return changes.some(({ version }) => version === deleted);
  };
  const changed = [
    '',
    '/big',
    '/big/host-7',
    '/web?tree=host',
    '/10.9.0.1?tree=mapping',
    '/profiles/base',
    '/base?tree=profile',
  ];
  for (const target of changed) expect(await lists(target), target).toBe(true);
  const unchanged = [
    '/bi',
    '/other',
    '/big/none',
    '/we?tree=host',
    '/10.9.0.2?tree=mapping',
    '?tree=range',
    '/b?tree=profile',
  ];
  for (const target of unchanged) expect(await lists(target), target).toBe(false);
});

describe('POST /v1/undo', () => {
  test('restores a deletion that is too large for the history, and can be undone itself', async () => {
    const node = new TestNode();
    await node.write('PUT', '/v1/data', HOSTS);
    const deleted = await node.write('DELETE', '/v1/data');
    const entry = async () => {
      const { changes } = (await read(node, '/v1/history?limit=1')) as { changes: unknown[] };
      return changes[0];
    };
    expect(await entry()).toMatchObject({
      version: deleted,
      undo: true,
      changed: null,
      within: [{ kind: 'data', path: '/' }],
    });
    expect(await undo(node, { version: deleted })).toEqual([200, undefined]);
    expect(await read(node, '/v1/data')).toEqual(HOSTS);
    expect(await entry()).toMatchObject({ version: deleted + 1, author: '127.0.0.1', undo: true });
    expect(await undo(node, { version: deleted + 1 })).toEqual([200, undefined]);
    expect(await read(node, '/v1/data')).toEqual({});
  });

  test('says why it is refused, and how to continue', async () => {
    const node = new TestNode();
    await node.write('PUT', '/v1/data', { app: { a: '1', b: '2' } });
    const deleted = await node.write('DELETE', '/v1/data/app');
    await node.write('PUT', '/v1/data/app/a', '3');
    const [status, message] = await undo(node, { version: deleted });
    expect([status, message]).toEqual([
      412,
      expect.stringMatching(/^\/app\/a has changed.*"overwrite": true/),
    ]);
    await node.allow('10.0.0.7', '/');
    const exposing = await undo(node, { version: deleted, overwrite: true });
    expect(exposing).toEqual([412, expect.stringMatching(/10\.0\.0\.7.*"expose": true/)]);
    expect(await undo(node, { version: deleted, overwrite: true, expose: true })).toEqual([200, undefined]);
    expect(await read(node, '/v1/data')).toEqual({ app: { a: '1', b: '2' } });
    expect((await undo(node, { version: 99 }))[0]).toBe(410);
  });

  test('is applied once per idempotency key', async () => {
    const node = new TestNode();
    await node.write('PUT', '/v1/data/a', '1');
    const version = await node.write('DELETE', '/v1/data/a');
    const sent = { headers: { 'Idempotency-Key': 'k' } };
    const answers = [
      await node.manage('POST', '/v1/undo', { version }, sent),
      await node.manage('POST', '/v1/undo', { version }, sent),
    ];
    expect(answers.map(({ status }) => status)).toEqual([200, 200]);
    expect(answers.map(({ headers }) => headers.get('X-Metad-Version'))).toEqual(['3', '3']);
    expect(answers[1]?.headers.get('Idempotency-Replayed')).toBe('true');
  });

  test.each([{}, 7, { version: 0 }, { version: '7' }, { version: 7, force: true }])(
    '%j is refused',
    async (body) => {
      expect((await undo(new TestNode(), body))[0]).toBe(400);
    },
  );
});

test("the answer to a deletion that can't be undone says so, in every format", async () => {
  const node = new TestNode();
  const { propose } = node.replica;
  // A leader marks writes like this while the state is full.
  node.replica.propose = (write) => propose.call(node.replica, { ...write, undoBytes: 0 });
  await node.write('PUT', '/v1/data', { a: '1', b: '2' });
  const texts = [
    await node.manage('DELETE', '/v1/data/a'),
    await node.manage('DELETE', '/v1/data/b', undefined, { headers: JSON_TYPE }),
  ];
  expect(texts.map(({ headers }) => headers.get('X-Metad-Undo'))).toEqual(['none', 'none']);
  expect(await texts[0]?.text()).toMatch(/^OK: this write can't be undone/);
  expect(await texts[1]?.json()).toMatchObject({
    code: 200,
    message: expect.stringMatching(/can't be undone/),
  });
});
