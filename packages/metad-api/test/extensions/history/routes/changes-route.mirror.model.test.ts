import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { isLong, seeds } from '../../../../../../test/runner/effort.ts';
import type { ChangePage, LeafPage } from '../../../../src/client/documents.ts';
import { ManagePort } from '../../../support/manage-port.ts';

// Mirrors follow "Keep a mirror" in docs/batches-and-history.md, while random writes hide and reveal values. Writes
// also happen between the pages of a listing.

/** `/a-b` sorts between `/a` and `/a/b`. */
const PATHS = ['/a', '/a-b', '/a/b', '/a/b/c', '/a/d', '/a-b/c'];
const STEP = fc.record({
  action: fc.constantFrom('put', 'put', 'put', 'put', 'post', 'delete', 'delete', 'batch', 'undo', 'erase'),
  path: fc.constantFrom(...PATHS),
  other: fc.constantFrom(...PATHS),
  number: fc.integer({ min: 1, max: 3 }),
});
/** Valid in both trees. */
const TOP = '/10.0.0.1';
const STEPS_PER_MIRROR = 16;

async function readPage(port: ManagePort, target: string): Promise<LeafPage> {
  const { status, text } = await port.ask(`GET ${target}`);
  return status === 404 ? { leaves: {}, cursor: null } : JSON.parse(text);
}

/** Yields null after each page of the listing. Then it yields the visible values each time it has caught up. */
async function* mirror(port: ManagePort, tree: string, path: string) {
  const feed = `/v1/changes?tree=${tree}&path=${path}&limit=2`;
  let { next } = await port.get<ChangePage>(feed);
  const stored = new Map<string, unknown>();
  for (let cursor: string | null = ''; cursor !== null;) {
    const page = await readPage(port, `/v1/${tree}${path}?hidden=true&limit=1&cursor=${cursor}`);
    for (const [leaf, value] of Object.entries(page.leaves)) stored.set(leaf, value);
    cursor = page.cursor;
    yield null;
  }
  for (;;) {
    const page = await port.get<ChangePage>(`${feed}&from=${next}`);
    next = page.next;
    for (const change of page.changes.flatMap(({ changed, erased = [] }) => [...changed, ...erased])) {
      if (change.after === null) stored.delete(change.path);
      else if (change.after !== undefined) stored.set(change.path, change.after);
    }
    if (next < port.node.replica.version()) continue;
    const paths = [...stored.keys()];
    yield Object.fromEntries(
      [...stored].filter(([leaf]) => !paths.some((one) => one.startsWith(`${leaf}/`))),
    );
  }
}

async function expectConditionsToMatchRead(port: ManagePort, tree: string, path: string): Promise<void> {
  const { status, text, version } = await port.ask(`GET /v1/${tree}${path}`);
  const stored = (await readPage(port, `/v1/${tree}${path}?hidden=true`)).leaves[path] ?? '';
  for (const [condition, holds] of [
    [{ equals: stored }, JSON.parse(text) === stored],
    [{ present: true }, status === 200],
    [{ absent: true }, status === 404],
    [{ version }, status === 200],
  ] as const) {
    const batch = { if: [{ tree, path, ...condition }], do: [{ delete: '/v1/data/missing' }] };
    expect(await port.status('POST /v1/batch', batch), JSON.stringify(batch)).toBe(holds ? 200 : 412);
  }
}

test.for(seeds(isLong ? 30 : 2).flatMap((seed) => ['data', 'mapping'].map((tree) => ({ tree, seed }))))(
  'mirrors and conditions agree with reads of $tree (seed $seed)',
  async ({ tree, seed }) => {
    const port = ManagePort.open();
    port.node.replica.allowHiding();
    const base = `/v1/${tree}${TOP}`;
    await port.must(`PUT ${base}/a`, '/0');
    const startMirrors = () => ['/', `${TOP}/a`].map((root) => ({ root, states: mirror(port, tree, root) }));
    let mirrors = startMirrors();
    let comparisons = 0;
    for (const [step, { action, path, other, number }] of (
      await fc.sample(STEP, { seed, numRuns: 160 })
    ).entries()) {
      const [target, value] = [base + path, `/${number}`];
      await {
        put: () => port.must(`PUT ${target}`, value),
        post: () => port.must(`POST ${target}`, value),
        delete: () => port.must(`DELETE ${target}`),
        batch: () => port.must('POST /v1/batch', { do: [{ delete: base + other }, { put: target, value }] }),
        undo: () =>
          port.ask('POST /v1/undo', { version: port.node.replica.version() + 1 - number, overwrite: true }),
        erase: () => port.must('POST /v1/erase', { path: TOP + path }),
      }[action]();
      if (number === 1) await expectConditionsToMatchRead(port, tree, TOP + other);
      if (step % STEPS_PER_MIRROR === 0) mirrors = startMirrors();
      for (const { root, states } of mirrors) {
        const { value: visible } = await states.next();
        if (visible === null) continue;
        expect(visible, `${root} at step ${step}`).toEqual(
          (await readPage(port, `/v1/${tree}${root}?limit=100`)).leaves,
        );
        comparisons += 1;
      }
    }
    expect(comparisons).toBeGreaterThan(100);
  },
);
