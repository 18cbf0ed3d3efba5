import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { readDuration, readSeconds } from '../../src/core/duration.ts';
import { readExpiry } from '../../src/extensions/credentials/expiry.ts';

const DAY = 86_400_000;
const UNITS = Object.entries({ y: 365 * DAY, w: 7 * DAY, d: DAY, h: 3_600_000, m: 60_000, s: 1000, ms: 1 });

test.each([
  ['0s', 0],
  ['250ms', 250],
  ['1.5s', 1500],
  ['1.5 h', 5_400_000],
  ['1h30m', 5_400_000],
  ['30m1h', 5_400_000],
  ['007d', 7 * DAY],
  ['1.0006s', 1001],
  ['999y', 999 * 365 * DAY],
  ['999999w', 999_999 * 7 * DAY],
])('%s lasts %i ms', (text, ms) => {
  expect(readDuration(text)).toBe(ms);
});

test.each([
  ...['', '0', '90', '1.5', '1h30', 'h', '-1s', '+1s', '1e3s', '.5s', '1.s', ' 1s', '1s ', '1s\n', '1h 30m'],
  ...['1M', '1D', '1min', '1KiB', '0.5ms', '1000000w', '999999999999y', '1s'.repeat(8)],
])('%j is no duration', (text) => {
  expect(readDuration(text)).toBeNaN();
});

test('any choice of units adds up', async () => {
  const counts = fc.array(fc.nat(9999), { minLength: UNITS.length, maxLength: UNITS.length });
  await fc.assert(
    fc.property(fc.shuffledSubarray(UNITS, { minLength: 1 }), counts, (units, numbers) => {
      const text = units.map(([name], at) => `${numbers[at]}${name}`).join('');
      expect(readDuration(text)).toBe(units.reduce((sum, [, ms], at) => sum + ms * (numbers[at] ?? 0), 0));
    }),
    { seed: 1, numRuns: 1000 },
  );
});

test.each([
  ['5', 5],
  ['5s', 5],
  ['0.0000001', 1e-7],
  ['1e-7', 1e-7],
  ['0.0005s', 0.0005],
  ['500ms', 0.5],
  ['1m30s', 90],
  ['-1', Number.NaN],
  ['', Number.NaN],
])('%j is %d seconds', (text, seconds) => {
  expect(readSeconds(text)).toBe(seconds);
});

test('an expiry is a date or a duration, and the latest one is a valid date', () => {
  expect(readExpiry('1h30m', 7)).toBe(5_400_007);
  expect(readExpiry('2027-01-31', 7)).toBe(Date.UTC(2027, 0, 31));
  expect(readExpiry('90', 7)).toBeNaN();
  expect(new Date(readExpiry('999999w', Date.now())).getTime()).not.toBeNaN();
});
