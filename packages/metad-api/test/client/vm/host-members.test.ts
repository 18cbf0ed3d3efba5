import { expect, test } from 'vitest';
import { membersOf } from '../../../src/client/vm/host-members.ts';

test('the members of a host include those of a later release', () => {
  const host = { name: 'a', id: 'h-1', instanceId: 'i-1', later: 'x', addresses: [], mapping: {} };
  expect(membersOf(host)).toEqual({ instanceId: 'i-1', later: 'x' });
});
