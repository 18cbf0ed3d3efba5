import { expect, test } from 'vitest';
import { trendOf } from './trend.ts';

test.each([
  ['a plateau', true, (minute) => Math.min(100 + 10 * minute, 300)],
  ['a sawtooth', true, (minute) => 100 + 10 * (minute % 7)],
  ['a leak', false, (minute) => 200 + 2 * minute],
  ['a missing metric', false, () => Number.NaN],
] satisfies [string, boolean, (minute: number) => number][])('%s is level: %s', (name, isLevel, valueAt) => {
  const samples = Array.from({ length: 61 }, (_, minute) => valueAt(minute));
  expect(trendOf(name, samples).isLevel).toBe(isLevel);
});
