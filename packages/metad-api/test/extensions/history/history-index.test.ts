import { writeOf } from '@metad/kv-store';
import { StateView } from '@metad/kv-store/internal';
import { expect, onTestFinished, test, vi } from 'vitest';
import { TestNode } from '../../support/test-node.ts';

const VERSIONS = 400;

/** Each path is written twice, half of the history apart. */
function nodeWithHistory() {
  const node = new TestNode();
  node.replica.applyAll([{ type: 'setFeatureLevel', level: 9 }]);
  const from = node.replica.version();
  const writeAt = (i: number) =>
    writeOf([{ type: 'merge', tree: 'data', leaves: [[`/k/${i % (VERSIONS / 2)}`, `${i}`]] }]);
  node.replica.applyAll(Array.from({ length: VERSIONS }, (_, i) => writeAt(i)));
  const read = async (url: string) => Object(await (await node.manage('GET', url)).json());
  return { node, from, read };
}

type Page = { readonly next?: number | null; readonly cursor?: string | null; readonly changes: unknown[] };

test.for<[string, (page: Page) => string | null]>([
  ['/v1/history/k?', ({ next }) => (next ? `before=${next}` : null)],
  ['/v1/changes?path=/k&FROM', ({ next, changes }) => (changes.length > 0 ? `from=${next}` : null)],
  ['/v1/diff?path=/k&FROM', ({ cursor }) => (cursor ? `FROM&cursor=${cursor}` : null)],
])('the pages of %s read each version only a few times, also between writes', async ([first, nextOf]) => {
  const { node, from, read } = nodeWithHistory();
  const entries = vi.spyOn(StateView.prototype, 'history');
  onTestFinished(() => entries.mockRestore());
  const paged: unknown[] = [];
  for (let query: string | null = first.includes('FROM') ? 'FROM' : ''; query !== null;) {
    const page: Page = await read(
      `${first.replace('FROM', '')}&limit=10&${query.replace('FROM', `from=${from}`)}`,
    );
    paged.push(...page.changes);
    query = nextOf(page);
    await node.write('PUT', '/v1/data/other', `${paged.length}`);
  }
  expect(entries.mock.calls.length).toBeLessThan(5 * VERSIONS);
  expect(paged.length).toBeGreaterThanOrEqual(VERSIONS / 2);
  expect(paged).toEqual((await read(`${first.replace('FROM', `from=${from}`)}&limit=1000`)).changes);
});

test('a value that is erased between two pages is not served from the index', async () => {
  const { node, read } = nodeWithHistory();
  await node.write('PUT', '/v1/data/secret', 'hunter2');
  const before = await node.write('PUT', '/v1/data/secret', 'other');
  const url = `/v1/history/secret?before=${before}`;
  expect(JSON.stringify(await read(url))).toContain('hunter2');
  await node.write('POST', '/v1/erase', { path: '/secret' });
  expect(JSON.stringify(await read(url))).not.toContain('hunter2');
});
