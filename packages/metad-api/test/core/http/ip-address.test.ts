import * as fc from 'fast-check';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { BoundedCache } from '../../../src/core/bounded-cache.ts';
import { canonicalAddress, TrustedProxies } from '../../../src/core/http/ip-address.ts';

function createClientIp(settings: ConstructorParameters<typeof TrustedProxies>[0]) {
  const proxies = new TrustedProxies(settings);
  return proxies.clientIp.bind(proxies);
}

describe('the canonical spelling of an address', () => {
  test.each([
    ['10.1.0.1', '10.1.0.1'],
    ['2001:DB8::7', '2001:db8::7'],
    ['2001:db8:0:0:0:0:0:7', '2001:db8::7'],
    ['::1', '::1'],
    ['::ffff:10.1.0.1', '10.1.0.1'],
    ['::FFFF:0a01:1', '10.1.0.1'],
  ])('%s is %s', (text, canonical) => expect(canonicalAddress(text)).toBe(canonical));

  test.each([
    '010.1.0.1',
    '10.1.0.1/24',
    '10.1.0.1:80',
    ' 10.1.0.1',
    '10.1.0.1 ',
    '10.1.0',
    '167837697',
    '0x0a010001',
    'fe80::1%eth0',
    '[::1]',
    '::1/64',
    '2001:db8::7::1',
    'host-a',
    '',
    '__proto__',
  ])('"%s" is not an address', (text) => expect(canonicalAddress(text)).toBeNull());
});

describe('the client without X-Forwarded-For', () => {
  const clientIp = createClientIp({ xff: false, trustedProxies: [] });
  test.each([
    ['127.0.0.1', '127.0.0.1'],
    ['::ffff:127.0.0.1', '127.0.0.1'],
    ['fe80::1%eth0', 'fe80::1'],
    ['garbage', null],
    [undefined, null],
  ])('%s is %s', (peer, client) => {
    expect(clientIp(peer, '10.9.9.9')).toBe(client);
    expect(clientIp(peer, '10.9.9.9')).toBe(client);
  });
});

describe('the client behind a proxy on this machine', () => {
  const clientIp = createClientIp({ xff: true, trustedProxies: [] });
  test.each([
    [undefined, '127.0.0.1'],
    ['', '127.0.0.1'],
    [' , ', '127.0.0.1'],
    ['10.1.0.1', '10.1.0.1'],
    ['10.1.0.1, 10.1.0.2', '10.1.0.2'],
    ['203.0.113.9,10.1.0.1,', '10.1.0.1'],
    ['10.1.0.1:4711', '10.1.0.1'],
    ['[2001:db8::7]:4711', '2001:db8::7'],
    ['[2001:db8::7]', '2001:db8::7'],
    ['fe80::1%eth0', 'fe80::1'],
    ['::ffff:10.1.0.1', '10.1.0.1'],
    ['10.1.0.1, garbage', null],
    ['unknown', null],
    ['10.1.0.1; drop', null],
    ['010.1.0.1', null],
    ['10.1.0.1, unknown', null],
    // All addresses are proxies, so the client is unknown.
    ['127.0.0.1', null],
    ['::1, ::ffff:127.0.0.1', null],
  ])('"%s" is %s', (header, client) => {
    expect(clientIp('127.0.0.1', header)).toBe(client);
    expect(clientIp('::ffff:127.0.0.2', header)).toBe(client === '127.0.0.1' ? '127.0.0.2' : client);
    expect(clientIp('::1', header)).toBe(client === '127.0.0.1' ? '::1' : client);
  });

  test.each(['10.1.0.9', '::ffff:10.1.0.9'])('%s is on another machine, so its header is ignored', (peer) => {
    expect(clientIp(peer, '10.1.0.1')).toBe('10.1.0.9');
    expect(clientIp(peer, '127.0.0.1')).toBe('10.1.0.9');
  });
});

describe('the client behind trusted proxies', () => {
  const clientIp = createClientIp({
    xff: true,
    trustedProxies: ['10.0.0.0/8', '192.0.2.1', '2001:db8::/32'],
  });
  test.each([
    ['10.0.0.1', '203.0.113.9', '203.0.113.9'],
    ['10.0.0.1', '198.51.100.1, 203.0.113.9, 10.2.2.2, 192.0.2.1', '203.0.113.9'],
    ['2001:db8::1', '203.0.113.9', '203.0.113.9'],
    ['::ffff:10.0.0.1', '203.0.113.9', '203.0.113.9'],
    // A client with a trusted address has written the first element itself.
    ['10.0.0.1', '10.3.3.3, 10.2.2.2', null],
    ['10.0.0.1', '10.3.3.3', null],
    ['10.0.0.1', '::ffff:10.3.3.3', null],
    ['10.0.0.1', '[::ffff:10.3.3.3]:80,, 10.2.2.2:4711 ,', null],
    ['10.0.0.1', 'unknown, 10.2.2.2', null],
    ['10.0.0.1', '203.0.113.9, unknown', null],
    ['10.0.0.1', undefined, '10.0.0.1'],
    ['10.0.0.1', 'garbage, 10.2.2.2', null],
    // The header of an unknown host is ignored.
    ['203.0.113.1', '10.1.0.1', '203.0.113.1'],
    ['2001:db9::1', '10.1.0.1', '2001:db9::1'],
    [undefined, '10.1.0.1', null],
  ])('%s says "%s": %s', (peer, header, client) => expect(clientIp(peer, header)).toBe(client));

  test('is unknown behind too many proxies', () => {
    const proxies = (count: number) =>
      ['203.0.113.9', ...new Array<string>(count).fill('10.2.2.2')].join(',');
    expect(clientIp('10.0.0.1', proxies(31))).toBe('203.0.113.9');
    expect(clientIp('10.0.0.1', proxies(32))).toBeNull();
    expect(clientIp('10.0.0.1', `203.0.113.9${','.repeat(10_000)}`)).toBeNull();
  });

  test('is found when the proxies are given as IPv4-mapped addresses', () => {
    const mapped = createClientIp({ xff: true, trustedProxies: ['::ffff:10.0.0.0/104', '::ffff:192.0.2.1'] });
    expect(mapped('10.9.9.9', '203.0.113.9, 192.0.2.1')).toBe('203.0.113.9');
    expect(mapped('192.0.2.2', '203.0.113.9')).toBe('192.0.2.2');
  });

  test.each([
    '::ffff:10.0.0.0/95',
    '10.0.0.0/33',
    '10.0.0.0/x',
    '10.0.0.0/8/8',
    'proxy.example',
    '::/129',
    '',
  ])('%s is refused', (prefix) => {
    expect(() => createClientIp({ xff: true, trustedProxies: [prefix] })).toThrow(RangeError);
  });
});

test('a long header is read, but not cached', () => {
  const clientIp = createClientIp({ xff: true, trustedProxies: [] });
  const kept = vi.spyOn(BoundedCache.prototype, 'set');
  onTestFinished(() => kept.mockRestore());
  const headerOf = (length: number): string => '10.1.0.7'.padStart(length);
  const keys = (): unknown[] => kept.mock.calls.map(([key]) => key).filter((key) => key !== '127.0.0.1');
  expect(clientIp('127.0.0.1', headerOf(256))).toBe('10.1.0.7');
  expect(clientIp('127.0.0.1', headerOf(257))).toBe('10.1.0.7');
  expect(clientIp('127.0.0.1', headerOf(16_384))).toBe('10.1.0.7');
  expect(keys()).toEqual([headerOf(256)]);
});

test('an IPv4 address is classified alike with and without the general parser', async () => {
  const clientIp = createClientIp({ xff: true, trustedProxies: ['127.0.0.1', '10.0.9.7/28', '255.0.0.0/9'] });
  const octet = fc.constantFrom(...'0 9 10 15 16 127 128 255 256 00 01 1000 x -1 '.split(' '));
  const start = fc.constantFrom('10.0.9', '255.127.0', '255.128.0', '::ffff:10.0.9', '10.0', '1.2.3.4');
  const address = fc.tuple(fc.oneof(start, fc.array(octet, { maxLength: 4 }).map(String)), octet);
  await fc.assert(
    fc.property(address, (parts) => {
      const text = parts.join('.').replaceAll(',', '.');
      expect(clientIp('127.0.0.1', text)).toBe(clientIp('127.0.0.1', ` ${text}`));
    }),
    { numRuns: 2000 },
  );
});
