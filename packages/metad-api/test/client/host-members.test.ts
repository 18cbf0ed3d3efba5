import { MAX_FEATURE_LEVEL } from '@metad/kv-store';
import { HOST_TEXTS_LEVEL } from '@metad/kv-store/internal';
import { expect, test } from 'vitest';
import { HOST_MEMBERS, membersOf } from '../../src/client/host-members.ts';

test('each later member is a described text, with a feature level at which the state keeps it', () => {
  for (const [name, { type, since, description }] of HOST_MEMBERS) {
    expect(since === undefined, name).toBe(['instanceId', 'tenant', 'session'].includes(name));
    if (since === undefined) continue;
    expect([type, typeof description], name).toEqual([name === 'merge' ? 'switch' : 'text', 'string']);
    expect(since.level, name).toBeGreaterThanOrEqual(HOST_TEXTS_LEVEL);
    expect(since.level, name).toBeLessThanOrEqual(MAX_FEATURE_LEVEL);
  }
});

test('the members of a host include those of a later release', () => {
  const host = { name: 'a', id: 'h-1', instanceId: 'i-1', later: 'x', addresses: [], mapping: {} };
  expect(membersOf(host)).toEqual({ instanceId: 'i-1', later: 'x' });
});
