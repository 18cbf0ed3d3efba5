import { z } from 'zod';
import { readDuration } from '../duration.ts';

/**
 * Parses an expiry: a duration from `now`, an ISO time, or an ISO date, which means midnight UTC at its start. Returns
 * milliseconds since 1970, or NaN for any other text.
 */
export function readExpiry(text: string, now: number): number {
  return z.union([z.iso.date(), z.iso.datetime()]).safeParse(text).success
    ? Date.parse(text)
    : now + readDuration(text);
}
