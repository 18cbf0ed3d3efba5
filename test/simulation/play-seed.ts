import { loadEngine, type Setting } from './layers.ts';

/** The lines of a trace that a failure shows. */
const LAST_LINES = 40;

/** Runs one seed. Prints its whole trace, or the end of the trace if it fails. Returns whether all checks passed. */
export async function showSeed(
  options: Setting & { readonly seed: number; readonly trace: boolean; readonly mutant: string | null },
): Promise<boolean> {
  const { seed, mutant } = options;
  const { failure, trace } = await (await loadEngine(mutant, options))(seed, options.trace);
  for (const line of trace) process.stdout.write(`${line}\n`);
  if (failure === null) process.stdout.write(`seed ${seed}: no violation\n`);
  else if (options.trace) process.stdout.write(`seed ${seed}: ${failure.message}\n`);
  else process.stdout.write(`${await describeFailure(seed, options, mutant)}\n`);
  return failure === null;
}

/** Runs a failed seed again. Returns what has failed, the last events before, and the command for all of them. */
export async function describeFailure(
  seed: number,
  setting: Setting,
  mutant: string | null = null,
): Promise<string> {
  const { failure, trace } = await (await loadEngine(mutant, setting))(seed, true);
  return [
    `seed ${seed}: ${failure?.message}`,
    'The last events, with their time:',
    // The last line is the failure.
    ...trace.slice(-LAST_LINES - 1, -1),
    `All events: ${commandFor(seed, setting, mutant)}`,
  ].join('\n');
}

export function commandFor(
  seed: number,
  { layer, store, ticks }: Setting,
  mutant: string | null = null,
): string {
  return [
    'npm run simulate --',
    ...(layer === 'core' ? [] : ['--layer', layer]),
    ...(store === 'memory' ? [] : ['--store', store]),
    ...(ticks === null ? [] : ['--ticks', ticks]),
    ...(mutant === null ? [] : ['--mutant', mutant]),
    `--seed ${seed} --trace`,
  ].join(' ');
}
