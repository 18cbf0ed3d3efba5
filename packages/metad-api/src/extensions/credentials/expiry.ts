import { z } from 'zod';
import { readDuration } from '../../core/duration.ts';
import { badRequest, type Checked, ok, refuse } from '../../core/http/problem.ts';

/**
 * Parses an expiry: a duration from `now`, an ISO time, or an ISO date, which means midnight UTC at its start. Returns
 * milliseconds since 1970, or NaN for any other text.
 */
export function readExpiry(text: string, now: number): number {
  return z.union([z.iso.date(), z.iso.datetime()]).safeParse(text).success
    ? Date.parse(text)
    : now + readDuration(text);
}

export const EXPECTED_EXPIRY =
  'expected a date such as "2027-01-31", a duration such as "90d" or "12h", or null';

/** Checks the field `expires` of a new credential or key. Null means never. */
export function checkExpiry(text: string | null, now: number): Checked<number | null> {
  if (text === null) return ok(null);
  const time = readExpiry(text, now);
  if (Number.isNaN(time))
    return refuse(badRequest(`expires: ${EXPECTED_EXPIRY}, not ${JSON.stringify(text)}`));
  return time > now ? ok(time) : refuse(badRequest(`expires: ${JSON.stringify(text)} is in the past`));
}
