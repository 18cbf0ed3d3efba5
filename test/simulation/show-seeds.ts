import type { Setting } from './layers.ts';
import { commandFor, describeFailure } from './play-seed.ts';
import { runJobs, STUCK } from './seed-pool.ts';
import { Totals } from './totals.ts';

/** A tick corresponds to the default heartbeat interval. */
const TICK_MS = 100;
const MAX_SHOWN = 10;

/**
 * Runs seeds and prints which events occurred, and how to repeat failed seeds. Returns whether all checks
 * passed.
 */
export async function showSeeds(
  options: Setting & {
    readonly from: number;
    readonly seeds: number | null;
    readonly minutes: number | null;
  },
): Promise<boolean> {
  const { from, seeds, minutes, layer, store, ticks } = options;
  const started = performance.now();
  const end = minutes === null ? Number.POSITIVE_INFINITY : started + minutes * 60_000;
  const last = seeds === null ? Number.POSITIVE_INFINITY : from + seeds - 1;
  let next = from;
  const totals = new Totals();
  const progress = setInterval(() => process.stderr.write(`${totals.seeds} seeds\n`), 30_000);
  await runJobs(
    { layer, store, ticks },
    () => (next > last || performance.now() > end ? null : { seed: next++, mutant: null }),
    (result) => totals.add(result),
  );
  clearInterval(progress);
  await print(totals, options, (performance.now() - started) / 60_000);
  return totals.failures.length === 0 && totals.missing().length === 0;
}

async function print(totals: Totals, setting: Setting, minutes: number): Promise<void> {
  const width = Math.max(...totals.counts().map(([kind]) => kind.length));
  for (const [kind, count] of totals.counts()) say(`${kind.padEnd(width)} ${String(count).padStart(9)}`);
  const hours = (totals.nodeTicks * TICK_MS) / 3_600_000;
  say(
    `\n${totals.seeds} seeds, ${hours.toFixed(1)} node-hours in ${minutes.toFixed(1)} min: ${Math.round(hours / minutes)} a minute`,
  );
  for (const [i, { seed, failure }] of totals.failures.slice(0, MAX_SHOWN).entries()) {
    // The trace needs a second run, which would not end either.
    if (i === 0 && failure?.invariant !== STUCK) say(`\n${await describeFailure(seed, setting)}`);
    else say(`\nseed ${seed}: ${failure?.message}\n  ${commandFor(seed, setting)}`);
  }
  if (totals.missing().length > 0)
    say(`these events never occurred, so they were not tested: ${totals.missing().join(', ')}`);
  say(totals.failures.length === 0 ? 'no violation' : `${totals.failures.length} seeds failed`);
}

function say(line: string): void {
  process.stdout.write(`${line}\n`);
}
