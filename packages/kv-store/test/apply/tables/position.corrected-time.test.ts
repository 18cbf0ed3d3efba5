import { expect, test } from 'vitest';
import { writeOf } from '../../../src/commands/command.ts';
import { bareEntry, openBoth } from '../../support/fixtures.ts';

const HOUR = 3_600_000;
const DAY = 24 * HOUR;
const NOW = 1_700_000_000_000;

function open(level = 4) {
  const { state } = openBoth();
  state.apply([bareEntry(1, { type: 'setFeatureLevel', level })]);
  /** Applies a write with this stamp, and returns the type of its result. */
  const write = (time: number, idempotencyKey = '') => {
    const merge = { type: 'merge', tree: 'data', leaves: [['/a', idempotencyKey]] } as const;
    const command = { ...writeOf([merge], { idempotencyKey }), time };
    return state.apply([bareEntry(state.applied.index + 1, command)]).results[0]?.type;
  };
  return { state, write };
}

test.for([
  [3, NOW + DAY],
  [4, NOW],
] as const)('at feature level %i, the time after a corrected stamp is %i', ([level, time]) => {
  const { state, write } = open(level);
  write(NOW + DAY);
  write(NOW);
  expect(state.time).toBe(time);
});

test('neither a slightly older stamp nor a missing one sets the time back', () => {
  const { state, write } = open();
  for (const time of [NOW, NOW - 5000, 0]) write(time);
  expect(state.time).toBe(NOW);
});

test.for([3, -3])('a retry is recognized after the time was wrong by %i days', (days) => {
  const { write } = open();
  write(NOW, 'before');
  for (let at = 0; at < 200; at += 1) write(NOW + days * DAY, `meanwhile-${at}`);
  expect(write(NOW + 60_000, 'before')).toBe('repeated');
});

test('an idempotency key from the future is kept for a day after the correction', () => {
  const { write } = open();
  write(NOW + 365 * DAY, 'early');
  write(NOW, 'later');
  expect([write(NOW + 23 * HOUR, 'early'), write(NOW + 25 * HOUR, 'early')]).toEqual(['repeated', 'applied']);
});
