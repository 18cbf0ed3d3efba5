import { readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { parseArgs } from 'node:util';
import { describeScores, describeSurvivors } from './report.ts';
import { type Mutation, Results } from './results.ts';
import { CHECKERS, CORE, MAX_PROPERTY_CASES, ROOT, sourceFiles, UNUSED_TESTS } from './scope.ts';
import { ProgramError, runStryker, STRYKER_VERSION, WORK } from './stryker.ts';

const MAX_WORKERS = 64;

const USAGE = `npm run mutate -- [options] [FILE[:LINE[-LINE]] ...]

Plants small bugs in packages/raft-core/src, one at a time, and prints those that the package's tests miss.
Without FILE it takes all files, beginning with those that decide safety. With LINE it takes only those lines,
to check a new test.

  --report      run nothing; print the results of the finished files
  --workers N   test N mutants at a time (default: 1)

You can interrupt a run. The next one skips each finished file, unless that file or any test has changed.
The first run installs Stryker ${STRYKER_VERSION}. Stryker and the results are in dist/mutation, which you can delete.

Not mutated: strings, assertions, constants of a module, ${CHECKERS.join(', ')}.
Not run: the simulator's seeds, ${UNUSED_TESTS.join(', ')},
and more than ${MAX_PROPERTY_CASES} cases of a property.

A survivor needs a test only if it could harm safety. So survivors don't change the exit status.
`;

interface Target {
  readonly file: string;
  /** `FROM-TO`, or null for the whole file. */
  readonly lines: string | null;
}

async function main(): Promise<void> {
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: {
      report: { type: 'boolean', default: false },
      workers: { type: 'string', default: '1' },
      help: { type: 'boolean', default: false },
    },
  });
  if (values.help) return void process.stdout.write(USAGE);
  const workers = Number(values.workers);
  if (!Number.isInteger(workers) || workers < 1 || workers > MAX_WORKERS)
    throw new RangeError(`--workers must be an integer from 1 to ${MAX_WORKERS}, not ${values.workers}`);
  const targets = (positionals.length === 0 ? sourceFiles() : positionals).map(parseTarget);
  if (values.report && targets.some(({ lines }) => lines !== null))
    throw new RangeError('--report takes whole files, because results for lines are not stored');

  const stored = new Results({ folder: join(WORK, 'results'), package: CORE });
  const results = new Map<string, readonly Mutation[] | null>();
  for (const [at, { file, lines }] of targets.entries()) {
    const name = lines === null ? file : `${file}:${lines}`;
    let mutations = lines === null ? stored.find(file) : null;
    if (mutations === null && !values.report) {
      process.stderr.write(`testing the mutants of ${name} (${at + 1} of ${targets.length})\n`);
      const run = () => runStryker(name, workers);
      mutations = await (lines === null ? stored.record(file, run) : run());
    }
    results.set(name, mutations);
    say(describeSurvivors(relative(ROOT, pathOf(file)), readFileSync(pathOf(file), 'utf8'), mutations ?? []));
  }
  say(['', ...describeScores(results)]);
}

function pathOf(file: string): string {
  return join(CORE, 'src', file);
}

/** Also accepts the position of a survivor as it was printed, with its folder and column. */
function parseTarget(text: string): Target {
  const [, file = '', from, to = from] =
    /^(?:packages\/raft-core\/src\/)?([^:]*)(?::(\d+)(?:-(\d+)|:\d+)?)?$/.exec(text) ?? [];
  if (!sourceFiles().includes(file))
    throw new RangeError(`cannot mutate ${text}; expected one of ${sourceFiles().join(', ')}`);
  if (from === undefined) return { file, lines: null };
  const last = readFileSync(pathOf(file), 'utf8').trimEnd().split('\n').length;
  if (Number(from) < 1 || Number(from) > Number(to) || Number(to) > last)
    throw new RangeError(`cannot mutate ${text}; expected lines from 1 to ${last}, in ascending order`);
  return { file, lines: `${from}-${to}` };
}

function say(lines: readonly string[]): void {
  for (const line of lines) process.stdout.write(`${line}\n`);
}

try {
  await main();
} catch (error) {
  const isUsage = error instanceof RangeError || (error instanceof TypeError && 'code' in error);
  if (!isUsage && !(error instanceof ProgramError)) throw error;
  process.stderr.write(
    `${error.message}\n${isUsage ? `\n${USAGE}` : 'Run the command again to continue with this file.\n'}`,
  );
  process.exitCode = isUsage ? 2 : 1;
}
