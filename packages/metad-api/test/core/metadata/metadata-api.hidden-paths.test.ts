import { StateView } from '@metad/kv-store/internal';
import { expect, test, vi } from 'vitest';
import { MANY, writeMany } from '../../support/large-tree.ts';
import { JSON_TYPE, type Sent, TestNode } from '../../support/test-node.ts';
import { TestStream } from '../../support/test-stream.ts';

const CLIENT = '10.1.0.1';

/** Two forbidden paths. The first has thousands of leaves, the second none. The client must see no difference. */
const HIDDEN = 'full';
const MISSING = 'none';

/** Several ways to forbid both paths. */
const RULES: Record<string, readonly object[]> = {
  'no matching rule': [{ path: '/open', mode: 1 }],
  'a rule for each path': [
    { path: '/', mode: 1 },
    { path: '/full', mode: 0 },
    { path: '/none', mode: 0 },
  ],
  'a wildcard': [
    { path: '/', mode: 1 },
    { path: '/*', mode: 0 },
    { path: '/open', mode: 1 },
  ],
  'exact names that beat an allowing wildcard': [
    { path: '/full', mode: 0 },
    { path: '/none', mode: 0 },
    { path: '/*/*/key', mode: 1 },
  ],
};

/** Runs `ask` and counts the database queries and the leaves that they return. */
async function measure(
  ask: () => Promise<unknown>,
): Promise<{ answer: unknown; looks: number; leaves: number }> {
  const pages = vi.spyOn(StateView.prototype, 'leavesPage');
  try {
    const answer = await ask();
    const data = pages.mock.results.filter((_, i) => pages.mock.calls[i]?.[0] === 'data');
    return { answer, looks: data.length, leaves: data.reduce((sum, { value }) => sum + value.length, 0) };
  } finally {
    pages.mockRestore();
  }
}

async function contentOf(response: Response): Promise<unknown> {
  const { 'x-metad-requestid': _, ...headers } = Object.fromEntries(response.headers);
  return [response.status, headers, await response.text()];
}

async function nodeWith(rules: readonly object[]): Promise<TestNode> {
  const node = new TestNode();
  writeMany(node, `/${HIDDEN}`, 'secret');
  await node.write('PUT', '/v1/data/open', { x: '1' });
  const mapping = {
    hidden: `/${HIDDEN}`,
    missing: `/${MISSING}`,
    group: { a: `/${HIDDEN}` },
    other: { a: `/${MISSING}` },
  };
  await node.write('PUT', '/v1/mapping', { [CLIENT]: mapping });
  await node.write('PUT', '/v1/rule', { [CLIENT]: rules });
  return node;
}

test.each(Object.entries(RULES))(
  'forbidden by %s: hidden leaves have the same answers and the same cost as missing ones',
  async (_, rules) => {
    const node = await nodeWith(rules);
    const version = node.replica.state.read((view) => view.version());
    const requests: [hidden: string, missing: string, sent?: Sent][] = [
      [`/${HIDDEN}`, `/${MISSING}`],
      [`/${HIDDEN}`, `/${MISSING}`, { headers: JSON_TYPE }],
      [`/${HIDDEN}`, `/${MISSING}`, { method: 'HEAD' }],
      [`/${HIDDEN}`, `/${MISSING}`, { headers: { 'if-none-match': `"${version - 1}.text"` } }],
      [`/${HIDDEN}/a/a0`, `/${MISSING}/a/a0`],
      [`/${HIDDEN}?wait=true&prev_version=1`, `/${MISSING}?wait=true&prev_version=1`],
      ['/self/hidden', '/self/missing'],
      ['/self/hidden/a', '/self/missing/a'],
      ['/self/group', '/self/other', { headers: JSON_TYPE }],
    ];
    for (const [hidden, missing, sent] of requests) {
      const ask = (path: string) => () => node.metadata(path, { ...sent, client: CLIENT }).then(contentOf);
      const found = await measure(ask(hidden));
      expect(found, hidden).toEqual(await measure(ask(missing)));
      expect(found.leaves).toBe(0);
    }
  },
);

test('waits and streams do not reveal writes to a hidden path', async () => {
  const node = await nodeWith(RULES['a rule for each path'] ?? []);
  const watch = (name: string) => async () => {
    const held = await node.hold(`/${name}?wait=true`, { client: CLIENT });
    const stream = await TestStream.open(node, `/${name}`, { client: CLIENT });
    await node.write('PUT', `/v1/data/${HIDDEN}`, { more: '1' });
    const events = await stream.events();
    return [await held.isAnswered(), events.map(({ event, data }) => [event, data])];
  };
  const hidden = await measure(watch(HIDDEN));
  expect(hidden).toEqual(await measure(watch(MISSING)));
  expect(hidden.answer).toEqual([false, [['missing', null]]]);
});

test('a read of the parent skips hidden leaves', async () => {
  const node = await nodeWith(RULES['a wildcard'] ?? []);
  const root = await measure(() => node.json('/', CLIENT));
  expect(root.answer).toMatchObject({ open: { x: '1' } });
  expect(root.leaves).toBeLessThan(MANY / 10);
});
