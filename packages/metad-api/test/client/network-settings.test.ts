import { MAX_FEATURE_LEVEL } from '@metad/kv-store';
import { NETWORK_MERGE_LEVEL, UNSET_NETWORK } from '@metad/kv-store/internal';
import { expect, test } from 'vitest';
import { NETWORK_SETTINGS } from '../../src/client/network-settings.ts';

test('each later setting has a feature level at which the state keeps it', () => {
  for (const [name, { since }] of NETWORK_SETTINGS) {
    expect(since === undefined, name).toBe(name in UNSET_NETWORK);
    if (since === undefined || name === 'holdUnregistered') continue;
    expect(since.level, name).toBeGreaterThanOrEqual(NETWORK_MERGE_LEVEL);
    expect(since.level, name).toBeLessThanOrEqual(MAX_FEATURE_LEVEL);
  }
});
