import { parseArgs } from 'node:util';
import { showSeed } from './play-seed.ts';
import { showMutants } from './show-mutants.ts';
import { showSeeds } from './show-seeds.ts';

/** Most mutants are caught within ten seeds. */
const MUTANT_SEEDS = 1500;

const USAGE = `npm run simulate -- [options]

  --layer core      raft-core, with a driver of the simulator (default)
  --layer node      the server's own code: the consensus loop, calls, read barriers, snapshots and repairs
  --seeds N         run N seeds on all cores (default: 1000)
  --from N          the first seed (default: 1; with --minutes: random)
  --minutes N       run seeds for N minutes
  --seed N          run one seed; with --trace, print all its events
  --ticks N         length of each run's fault phase (default: depends on the seed)
  --store files     give the core the real store on real files instead of one in memory
  --mutants         run each known bug until a seed catches it, for at most ${MUTANT_SEEDS} seeds;
                    with --seeds N, run all N seeds and count how many catch it
  --until-caught    stop at the first seed that catches a mutant, also with --seeds
  --mutant NAME     use only this mutant (repeatable; also with --seed and --trace)

Exits with status 1 if a check failed, a mutant survived, or a kind of event never occurred.
`;

async function main(): Promise<boolean> {
  const { values } = parseArgs({
    options: {
      layer: { type: 'string', default: 'core' },
      seeds: { type: 'string' },
      from: { type: 'string' },
      minutes: { type: 'string' },
      seed: { type: 'string' },
      ticks: { type: 'string' },
      store: { type: 'string', default: 'memory' },
      trace: { type: 'boolean', default: false },
      mutants: { type: 'boolean', default: false },
      'until-caught': { type: 'boolean', default: false },
      mutant: { type: 'string', multiple: true, default: [] },
      help: { type: 'boolean', default: false },
    },
  });
  if (values.help) {
    process.stdout.write(USAGE);
    return true;
  }
  const { layer, store, trace } = values;
  if (layer !== 'core' && layer !== 'node')
    throw new RangeError(`--layer must be core or node, not ${layer}`);
  if (store !== 'memory' && store !== 'files')
    throw new RangeError(`--store must be memory or files, not ${store}`);
  if (store === 'files' && layer === 'node') throw new RangeError('--store files needs --layer core');
  const ticks = positive('ticks', values.ticks);
  const seed = positive('seed', values.seed);
  const seeds = positive('seeds', values.seeds);
  const only = values.mutant;
  if (seed !== null) return showSeed({ seed, trace, layer, store, ticks, mutant: only[0] ?? null });
  if (trace) throw new RangeError('--trace needs --seed');
  if (values.mutants || only.length > 0)
    return showMutants({
      layer,
      seeds: seeds ?? MUTANT_SEEDS,
      only,
      untilCaught: seeds === null || values['until-caught'],
    });
  const minutes = positive('minutes', values.minutes);
  const from = positive('from', values.from) ?? (minutes === null ? 1 : Math.ceil(Math.random() * 1e9));
  return showSeeds({ from, seeds: minutes === null ? (seeds ?? 1000) : null, minutes, layer, store, ticks });
}

function positive(name: string, text: string | undefined): number | null {
  if (text === undefined) return null;
  const value = Number(text);
  if (!Number.isSafeInteger(value) || value < 1)
    throw new RangeError(`--${name} must be a positive integer, not ${text}`);
  return value;
}

try {
  process.exitCode = (await main()) ? 0 : 1;
} catch (error) {
  const isUsage = error instanceof RangeError || (error instanceof TypeError && 'code' in error);
  if (!isUsage) throw error;
  process.stderr.write(`${error.message}\n\n${USAGE}`);
  process.exitCode = 2;
}
