import { encodeCommand, type Leaf, StateDatabase, writeOf } from '@metad/kv-store';
import { expect, onTestFinished, test, vi } from 'vitest';
import { ReadAll } from '../../../src/api/routes/read-all.ts';
import { NodeCluster } from '../../support/node-cluster.ts';

async function stateWith(leaves: readonly Leaf[]): Promise<StateDatabase> {
  const cluster = new NodeCluster(1);
  const { node, store } = await cluster.leader();
  const state = StateDatabase.open(store.stateFile);
  onTestFinished(() => {
    state.close();
    return cluster.close();
  });
  await node.propose(encodeCommand(writeOf([{ type: 'merge', tree: 'data', leaves }])));
  return state;
}

async function pagesOf(leaves: readonly Leaf[]): Promise<string[]> {
  const state = await stateWith(leaves);
  const pages: string[] = [];
  for await (const page of new ReadAll(state).open()?.body ?? []) pages.push(Buffer.from(page).toString());
  return pages;
}

const leavesOf = (branch: string, count: number, value: string) =>
  Array.from({ length: count }, (_, i): Leaf => [`/${branch}/${1000 + i}`, value]);

test.each([0, 1, 512, 513])('the pages of %i values form one document', async (count) => {
  const leaves = leavesOf('a', count, 'x');
  expect(JSON.parse((await pagesOf(leaves)).join(''))).toEqual({
    OK: leaves.map(([path, v]) => ({ k: path.slice(1), v })),
  });
});

test('a page stays short when long values follow short ones', async () => {
  const pages = await pagesOf([...leavesOf('a', 100, 'x'), ...leavesOf('b', 8, 'x'.repeat(100_000))]);
  expect(Math.max(...pages.map(({ length }) => length))).toBeLessThan(250_000);
});

test('a stream ends after a minute, and later if its client has taken many pages', async () => {
  const all = new ReadAll(await stateWith(leavesOf('a', 14, 'x'.repeat(140_000))));
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  const [idle, busy] = [all.open()?.body.getReader(), all.open()?.body.getReader()];
  for (let page = 0; page < 10; page += 1) await busy?.read();
  vi.advanceTimersByTime(60_200);
  await expect(idle?.read()).rejects.toThrow('too long');
  expect(await busy?.read()).toMatchObject({ done: false });
  vi.advanceTimersByTime(200);
  await expect(busy?.read()).rejects.toThrow('too long');
});
