import type { Change } from '@metad/kv-store';
import { expect, test } from 'vitest';
import { ChangeFeed } from '../../../src/core/wait/change-feed.ts';
import { TestNode } from '../../support/test-node.ts';

test('a listener gets the batches with its types or a reset, and onReset comes first', async () => {
  const node = new TestNode();
  const feed = new ChangeFeed(node.replica, { maxWindowChanges: 100, maxWindowBytes: 100_000 });
  const calls: string[] = [];
  const note = (name: string) => (changes: readonly Change[]) => calls.push(`${name}: ${changes[0]?.type}`);
  feed.listen(note('all'));
  feed.listen(note('rules'), ['rules']);
  feed.onReset(() => calls.push('reset'));
  await node.write('PUT', '/v1/data/a', 'a');
  await node.allow('10.0.0.1', '/a');
  node.replica.installSnapshot();
  expect(calls).toEqual(['all: data', 'all: rules', 'rules: rules', 'reset', 'all: reset', 'rules: reset']);
});
