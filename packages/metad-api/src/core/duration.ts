// Parses the durations in settings, flags, files and bodies. Each caller checks its own bounds, and decides what a
// number without a unit means.

const DAY_MS = 86_400_000;
const MS_PER = { ms: 1, s: 1000, m: 60_000, h: 3_600_000, d: DAY_MS, w: 7 * DAY_MS, y: 365 * DAY_MS };
/** The longest duration: a time this far from now is still a valid Date. Timers accept only up to 24 days. */
const MAX_MS = 999_999 * MS_PER.w;

/** Reads `250ms`, `1.5s`, `1h30m` or `90d`. Returns whole milliseconds, or NaN. A number without a unit is NaN. */
export function readDuration(text: string): number {
  const ms = readQuantity(text, MS_PER);
  return ms <= MAX_MS ? ms : Number.NaN;
}

/** Reads a number of seconds, which is not rounded, or a duration. Returns seconds, or NaN. */
export function readSeconds(text: string): number {
  return /^\d+(?:\.\d+)?(?:e-\d+)?s?$/.test(text) ? Number.parseFloat(text) : readDuration(text) / 1000;
}

/** Adds up numbers with units, and rounds the sum. `scale` has the size of each unit. Returns NaN for any other text. */
export function readQuantity(text: string, scale: Readonly<Record<string, number>>): number {
  if (!/^(?:\d{1,12}(?:\.\d{1,6})? ?[a-z]{1,3}){1,7}$/i.test(text)) return Number.NaN;
  let sum = 0;
  for (const [, number, unit = ''] of text.matchAll(/([\d.]+) ?([a-z]+)/gi))
    sum += Number(number) * (scale[unit] ?? Number.NaN);
  // A fraction of the smallest unit must not become 0, which often means "no limit".
  return sum > 0 && sum < 1 ? Number.NaN : Math.round(sum);
}
