import { z } from 'zod';

const DAY_MS = 86_400_000;
const UNIT_MS = { s: 1000, m: 60_000, h: 3_600_000, d: DAY_MS, w: 7 * DAY_MS, y: 365 * DAY_MS };

/** Reads a time such as `90d`. Returns milliseconds, or NaN. */
export function readSpan(text: string): number {
  const [, count, unit] = /^(\d{1,6}(?=[smhdw])|\d{1,3})([smhdwy])$/.exec(text) ?? [];
  return Number(count) * UNIT_MS[unit as keyof typeof UNIT_MS];
}

/** Reads a time from now, or a date, which stands for its first moment in UTC. Returns ms since 1970, or NaN. */
export function readExpiry(text: string, now: number): number {
  return z.union([z.iso.date(), z.iso.datetime()]).safeParse(text).success
    ? Date.parse(text)
    : now + readSpan(text);
}
