import { expect, test } from 'vitest';
import { canonicalMac, isMacClient } from '../../src/commands/mac-address.ts';

test.for(['52:54:00:AB:cd:13', '52-54-00-AB-CD-13', '5254.00ab.cd13', '525400ABCD13'])(
  '%s is a MAC address',
  (text) => {
    expect(canonicalMac(text)).toBe('52:54:00:ab:cd:13');
  },
);

test.for([
  '',
  '52:54:00:ab:cd',
  '52:54:00:ab:cd:13:00',
  '52:54-00:ab:cd:13',
  '52:54:0:ab:cd:13',
  '52.54.00.ab.cd.13',
  '525400abcd1g',
  '525400abcd13\n',
  '52:54:00:ab:cd:13@lan',
])('%j is not a MAC address', (text) => {
  expect(canonicalMac(text)).toBeNull();
});

test('no IPv6 address is taken for a MAC address', () => {
  const clients = [
    '52:54:10:ab:cd:13',
    '52:54:10:ab:cd:13@lan',
    '52:54:10:ab:cd:13::',
    '52:54:10:ab:cd:13:10:10@lan',
  ];
  expect(clients.map(isMacClient)).toEqual([true, true, false, false]);
});
