import { logIndex, nodeId } from '@metad/raft-core';
import { expect, test } from 'vitest';
import { Round } from '../../../src/node/integrity/round.ts';

test('the releases of the voters are listed once each, in the order of their numbers', () => {
  const index = logIndex(7);
  const membership = { configs: [[1, 2, 3].map(nodeId)], nodes: new Map() };
  const round = new Round({ self: nodeId(1), index, trusted: null, membership, time: 0, startedAt: 0 });
  for (const [at, release] of ['0.10.0', '0.9.0', '0.10.0'].entries())
    round.add(nodeId(at + 1), { index, hash: 'same', copyOf: null, release }, 0);
  expect(round.releases).toEqual(['0.9.0', '0.10.0']);
});
