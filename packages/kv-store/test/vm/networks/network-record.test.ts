import { expect, test } from 'vitest';
import { HOLD_LEVEL, NETWORK_MERGE_LEVEL } from '../../../src/commands/feature-level.ts';
import { networkRecord } from '../../../src/vm/networks/network-record.ts';

const FIVE = '"proxies":[],"maxLag":null,"session":null,"neutron":false,"reports":false';

test('a whole value leaves the same text at both levels', () => {
  const other = FIVE.replace('null', '5');
  for (const before of [null, `{${other}}`, `{${other},"holdUnregistered":true}`])
    for (const hold of ['', ',"holdUnregistered":true', ',"holdUnregistered":false'])
      expect(networkRecord(`{${FIVE}${hold}}`, before, NETWORK_MERGE_LEVEL)).toBe(
        networkRecord(`{${FIVE}${hold}}`, before, HOLD_LEVEL),
      );
});

test('an empty list is not stored, except for the proxies', () => {
  expect(networkRecord('{"enroll":[]}', `{${FIVE},"enroll":["a"]}`, NETWORK_MERGE_LEVEL)).toBe(`{${FIVE}}`);
});

test('a value is merged only from its level on', () => {
  const before = `{${FIVE},"a":1,"b":true,"c":2}`;
  const value = '{"b":false,"c":null,"d":0}';
  expect(networkRecord(value, before, HOLD_LEVEL)).toBe(value);
  expect(networkRecord(value, before, NETWORK_MERGE_LEVEL)).toBe(`{${FIVE},"a":1,"d":0}`);
  expect(networkRecord('{}', null, NETWORK_MERGE_LEVEL)).toBe(`{${FIVE}}`);
  expect(networkRecord('', before, NETWORK_MERGE_LEVEL)).toBeNull();
});
