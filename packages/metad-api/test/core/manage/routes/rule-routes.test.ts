import { StateView } from '@metad/kv-store/internal';
import { expect, onTestFinished, test, vi } from 'vitest';
import { JSON_TYPE, TestNode } from '../../../support/test-node.ts';

const HOSTS = Array.from({ length: 3000 }, (_, i) => `10.2.${i >> 8}.${i & 255}`);
const RULES = [
  { path: '/a', mode: 1 },
  { path: '/a/b', mode: 0 },
];
const MANY = Object.fromEntries(HOSTS.map((host) => [host, RULES]));

const get = (node: TestNode, target: string, accept = JSON_TYPE.accept): Promise<Response> =>
  node.manage('GET', target, undefined, { headers: { accept } });

test('a long list of rules is answered in steps, and leaves turns to other requests', async () => {
  const node = new TestNode();
  await node.write('PUT', '/v1/rule', MANY);
  let isDone = false;
  const answer = get(node, '/v1/rule').finally(() => {
    isDone = true;
  });
  let turns = 0;
  for (; !isDone; turns += 1) {
    await new Promise((resolve) => setImmediate(resolve));
    await node.allow('10.9.9.9', `/later${turns}`);
  }
  // Reading counts as 18,000 leaves and rendering as half of that, in steps of 512.
  expect(turns).toBeGreaterThan(40);
  const shown = await (await answer).json();
  expect(shown).toEqual(MANY);
});

test('the lines of the text format are sorted', async () => {
  const node = new TestNode();
  await node.write('PUT', '/v1/rule', {
    ...MANY,
    '::1': RULES,
    '::1:2': RULES,
    '10.2.0.1': Array.from({ length: 12 }, (_, i) => ({ path: `/${i}`, mode: 1 })),
  });
  const lines = (await (await get(node, '/v1/rule', 'text/plain')).text()).trimEnd().split('\n');
  const paths = lines.map((line) => line.split('\t')[0] ?? '');
  expect(paths).toHaveLength(2 * (2 * (HOSTS.length + 1) + 12));
  expect(paths).toEqual(paths.toSorted((a, b) => Buffer.compare(Buffer.from(a), Buffer.from(b))));
});

test('too many rules for one answer are 413; an empty list counts as one rule', async () => {
  const node = new TestNode({ maxLeaves: 5 });
  await node.write('PUT', '/v1/rule', { '10.1.0.1': RULES, '10.1.0.2': RULES, '10.1.0.3': [] });
  expect((await get(node, '/v1/rule')).status).toBe(200);
  await node.write('PUT', '/v1/rule', { '10.1.0.4': [] });
  const refused = await get(node, '/v1/rule');
  const message =
    'the response exceeds 5 rules or 64 MiB; specify the clients with the query parameter hosts=IP,IP';
  expect([refused.status, await refused.json()]).toEqual([413, { code: 413, message, type: 'ERROR' }]);
  const named = await get(node, '/v1/rule?hosts=10.1.0.4,10.1.0.1');
  expect(await named.json()).toEqual({ '10.1.0.1': RULES, '10.1.0.4': [] });
});

test('only the rules of the named clients are read', async () => {
  const node = new TestNode();
  await node.write('PUT', '/v1/rule', MANY);
  const all = vi.spyOn(StateView.prototype, 'rulesPage');
  const one = vi.spyOn(StateView.prototype, 'rules');
  onTestFinished(() => {
    all.mockRestore();
    one.mockRestore();
  });
  const response = await get(node, '/v1/rule?hosts=10.2.1.7,::1,10.2.0.9');
  expect(Object.keys(Object(await response.json()))).toEqual(['10.2.0.9', '10.2.1.7']);
  expect([all.mock.calls.length, one.mock.calls.length]).toEqual([0, 3]);
});

test('the rules of all clients are read in pages, each client once', async () => {
  const node = new TestNode();
  const hosts = Array.from({ length: 100 }, (_, i) => `10.3.0.${i + 1}`);
  await node.write('PUT', '/v1/rule', Object.fromEntries(hosts.map((host) => [host, RULES])));
  const page = vi.spyOn(StateView.prototype, 'rulesPage');
  onTestFinished(() => page.mockRestore());
  const found = await (await get(node, '/v1/rule')).json();
  expect(new Set(Object.keys(Object(found)))).toEqual(new Set(hosts));
  expect(page.mock.calls.length).toBeGreaterThan(2);
});

test.each(['PUT', 'POST'])(
  '%s accepts the parameter hosts, unless the body has other clients',
  async (method) => {
    const node = new TestNode();
    await node.write(method, '/v1/rule?hosts=10.1.0.1,0::1,10.1.0.9', { '10.1.0.1': RULES, '::1': RULES });
    await node.write(method, '/v1/rule', { '10.1.0.2': RULES });
    await node.write(method, '/v1/rule?hosts=10.1.0.1&network=red', { '10.1.0.1@red': RULES });
    expect((await node.manage(method, '/v1/rule?hosts=', { '10.1.0.2': [] })).status).toBe(400);
    for (const hosts of ['10.1.0.1', '10.1.0.1,10.1.0.3@red', '10.1.0.1,web-3']) {
      const refused = await node.manage(method, `/v1/rule?hosts=${hosts}`, {
        '10.1.0.1': [],
        '10.1.0.3': [],
      });
      expect([refused.status, await refused.text()]).toEqual([
        400,
        expect.stringContaining('rules for 10.1.0.3'),
      ]);
    }
    expect(await (await get(node, '/v1/rule')).json()).toEqual({
      '10.1.0.1': RULES,
      '10.1.0.2': RULES,
      '::1': RULES,
    });
  },
);
