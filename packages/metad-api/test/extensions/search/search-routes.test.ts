import type { Leaf } from '@metad/kv-store';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { finish, MAX_STEP_LEAVES } from '../../../src/core/steps.ts';
import { MAX_PAGE_STEPS, readNames, search } from '../../../src/extensions/search/data-search.ts';
import { ManagePort } from '../../support/manage-port.ts';

interface Page {
  readonly names?: string[];
  readonly matches?: Record<string, string>;
  readonly cursor: string | null;
}

async function pagesOf(port: ManagePort, target: string): Promise<Page[]> {
  const pages: Page[] = [await port.get(target)];
  for (let cursor = pages[0]?.cursor; cursor; cursor = pages.at(-1)?.cursor)
    pages.push(await port.get(`${target}&cursor=${cursor}`));
  return pages;
}

test('pages of names have each name of the tree once, in the order of the leaves', async () => {
  const port = ManagePort.open();
  port.node.replica.allowHiding();
  const name = fc.constantFrom('a', 'a-b', 'a0', 'b', 'ц', '\u{10ffff}', '\u{10ffff}a');
  const paths = fc.array(fc.array(name, { minLength: 1, maxLength: 3 }), { minLength: 1, maxLength: 12 });
  const prefixes = fc.constantFrom('', 'a', 'a-', 'c');
  const property = fc.property(
    paths,
    prefixes,
    fc.integer({ min: 1, max: 3 }),
    async (all, prefix, limit) => {
      await port.must('POST /v1/data/top', Object.fromEntries(all.map((names) => [names.join('/'), 'v'])));
      const { leaves } = await port.get<{ leaves: object }>('/v1/data/top?limit=100');
      const expected = Object.keys(leaves).map((leaf) => /^\/top\/([^/]+\/?)/.exec(leaf)?.[1] ?? '');
      const pages = await pagesOf(port, `/v1/names/top?limit=${limit}&prefix=${prefix}`);
      expect(pages.flatMap(({ names }) => names)).toEqual(
        [...new Set(expected)].filter((one) => one.startsWith(prefix)),
      );
    },
  );
  await fc.assert(property, { numRuns: 60 });
});

test('a search finds values, leaves and the highest branch, in either case', async () => {
  const port = ManagePort.open();
  await port.must('PUT /v1/data', {
    İİ: { Web: { a: '1', b: 'WEB', c: { web: '3' } } },
    x: { webs: '4' },
    y: '5',
  });
  expect(await port.get('/v1/search?text=wEb')).toEqual({
    matches: { '/İİ/Web/': '', '/İİ/Web/b': 'WEB', '/x/webs': '4' },
    cursor: null,
  });
  expect(await port.get('/v1/search/y?text=5')).toEqual({ matches: { '/y': '5' }, cursor: null });
  expect(await port.get('/v1/search/missing?text=5')).toEqual({ matches: {}, cursor: null });
  expect(await port.get('/v1/names/y')).toEqual({ names: [], cursor: null });
});

test('bad input is refused, and a credential reads only its paths', async () => {
  const port = ManagePort.open();
  await port.must('PUT /v1/data', { apps: { a: 'secret' }, apps2: { b: 'secret' } });
  const foreign = Buffer.from('/apps2/a').toString('base64url');
  for (const query of ['', 'text=', `text=${'x'.repeat(1025)}`, 'text=a&limit=0', `text=a&cursor=${foreign}`])
    expect(await port.refusal(`GET /v1/search/apps?${query}`)).toMatch(/text|limit|cursor/);

  const limited = await port.withScopes({ read: ['/apps'] });
  expect(await limited.get('/v1/search/apps?text=secret')).toEqual({
    matches: { '/apps/a': 'secret' },
    cursor: null,
  });
  for (const prefix of ['../apps2', '/../apps2/b'])
    expect(await limited.get(`/v1/names/apps?prefix=${prefix}`)).toEqual({ names: [], cursor: null });
  for (const target of ['search?text=secret', 'search/apps2?text=secret', 'names', 'names/apps2'])
    expect(await limited.status(`GET /v1/${target}`)).toBe(403);
});

/** A tree without an end: `/00000000/0` to `/00000000/9`, then `/00000001/0`, and so on. */
function endlessTree(value: string) {
  const tree = {
    rows: 0,
    tenantLookup: () => () => '',
    leavesPage(
      _tree: unknown,
      _path: string,
      { after, limit }: { after: string | null; limit: number },
    ): Leaf[] {
      const [, branch = '0', key = '-1'] = after?.split('/') ?? [];
      const first = Number(branch) * 10 + (/\d/.test(key) ? Number(key) : 9) + 1;
      tree.rows += limit;
      return Array.from({ length: limit }, (_, i) => {
        const digits = String(first + i).padStart(9, '0');
        return [`/${digits.slice(0, -1)}/${digits.at(-1)}`, value];
      });
    },
  };
  return tree;
}

const FIRST_PAGE = { path: '/', after: null, limit: 1000 };

test('a name costs one row', () => {
  const tree = endlessTree('v');
  expect(finish(readNames(tree, FIRST_PAGE, '')).items).toHaveLength(1000);
  expect(tree.rows).toBe(1001);
});

test('a search without a match yields often, and its page ends', () => {
  const tree = endlessTree('v');
  const steps = search(tree, FIRST_PAGE, 'missing');
  let step = steps.next();
  for (let before = 0; !step.done; step = steps.next()) {
    expect(tree.rows - before).toBeLessThan(2 * MAX_STEP_LEAVES);
    before = tree.rows;
  }
  expect(step.value).toEqual({ items: [], last: expect.any(String) });
  expect(tree.rows).toBeLessThan(2 * MAX_PAGE_STEPS * MAX_STEP_LEAVES);
});

test('large values end a page early', () => {
  const tree = endlessTree('v'.repeat(100_000));
  expect(finish(search(tree, FIRST_PAGE, 'v')).items).toHaveLength(3);
  expect(finish(readNames(tree, FIRST_PAGE, '')).items.length).toBeLessThan(200);
});
