import { expect, test } from 'vitest';
import { changedNetwork } from '../../../../src/tools/metadctl/desired-state/setting-schemas.ts';

test('a change of a network passes on the settings that this program does not know', () => {
  const before = { maxLag: 5, later: true };
  expect(changedNetwork(before, { reports: true })).toEqual({ ...before, reports: true });
});

test('a later setting is sent as false only if it was set, because an older node refuses it', () => {
  const off = { holdUnregistered: false };
  expect(changedNetwork({}, off)).toEqual({});
  expect(changedNetwork({ holdUnregistered: true }, off)).toEqual(off);
});
