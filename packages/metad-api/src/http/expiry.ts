import { z } from 'zod';
import { readDuration } from '../duration.ts';

/** Reads a time from now, or a date, which stands for its first moment in UTC. Returns ms since 1970, or NaN. */
export function readExpiry(text: string, now: number): number {
  return z.union([z.iso.date(), z.iso.datetime()]).safeParse(text).success
    ? Date.parse(text)
    : now + readDuration(text);
}
