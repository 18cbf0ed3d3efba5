import { spawn, spawnSync } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PARTS, type Parts, ROOT, SHORT_PASS_FILES, UNPACKAGED_PROGRAMS } from './parts.ts';
import { showProgress } from './progress-reporter.ts';

// The command lines of `npm test`, `test:all`, `test:long` and `test:system`.

type Command = readonly [program: string, ...words: string[]];

interface Run {
  readonly command: Command;
  readonly env?: NodeJS.ProcessEnv;
}

interface Suite {
  readonly parts: ReadonlyMap<string, Run>;
  /** What runs if no part is named. */
  readonly whole: ReadonlyMap<string, Run>;
  /** The parts that `--list` prints, for the jobs of the workflow. Default: all. */
  readonly listed?: readonly string[];
  readonly seed?: string;
}

const VITEST = join(ROOT, 'node_modules/vitest/vitest.mjs');
const MAIN_FILES = PARTS.all.get('main') ?? [];
const BROAD_FILES = PARTS.all.get('broad') ?? [];
const MAX_SEED = 1_000_000;

/** A relative path would select every file whose path contains it. */
function vitest(files: readonly string[], config = 'test/vitest.config.ts'): string[] {
  return [VITEST, 'run', '--config', config, ...files.map((file) => join(ROOT, file))];
}

function runsOf(parts: Parts, env: NodeJS.ProcessEnv, config?: string): Map<string, Run> {
  return new Map(
    [...parts].map(([name, files]) => [name, { command: [process.execPath, ...vitest(files, config)], env }]),
  );
}

function forEachChange(): Suite {
  const { engines } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));
  const oldest = `node@${engines.node.replace('>=', '')}.0`;
  const main: Run = { command: ['npm', 'test'] };
  const withShortPass = (files: readonly string[]): Run => ({
    command: [process.execPath, ...vitest(files)],
    env: { TEST_SHORT_PASS: '1' },
  });
  const first = [...MAIN_FILES, ...BROAD_FILES];
  const rest = [...PARTS.all.values()].flat().filter((file) => !first.includes(file));
  return {
    parts: runsOf(PARTS.all, {})
      .set('main', main)
      .set('short-pass', withShortPass(SHORT_PASS_FILES))
      .set('oldest-node', { command: ['npx', '--yes', '--package', oldest, 'node', ...vitest(first)] }),
    // In one run, the topics and the short pass fill each other's gaps.
    whole: new Map<string, Run>([
      ['main', main],
      // It builds the Go programs and the previous release for the topics, and keeps the models' load away from their nodes.
      ['broad', { command: [process.execPath, ...vitest(BROAD_FILES)] }],
      ['topics and short-pass', withShortPass(rest)],
    ]),
  };
}

function seeded(parts: Parts, env: NodeJS.ProcessEnv, config?: string): Suite {
  const seed = process.env.TEST_SEED ?? String(randomInt(1, MAX_SEED));
  const runs = runsOf(parts, { ...env, TEST_SEED: seed }, config);
  return { parts: runs, whole: runs, seed };
}

function system(): Suite {
  const suite = seeded(PARTS.system, {}, 'test/system/vitest.config.ts');
  const whole = new Map([...suite.parts].filter(([part]) => !(part in UNPACKAGED_PROGRAMS)));
  return { ...suite, whole, listed: [...whole.keys()] };
}

const SUITES: Readonly<Record<string, () => Suite>> = {
  all: forEachChange,
  long: () => seeded(PARTS.long, { TEST_LONG: '1' }),
  system,
};

/** Returns whether it has passed. A signal that ends the tests ends this process too. */
function passes({ command: [program, ...words], env }: Run): boolean {
  const options = { cwd: ROOT, env: { ...process.env, ...env }, stdio: 'inherit' } as const;
  const { status, signal, error } = spawnSync(program, words, options);
  if (error !== undefined) throw error;
  if (signal !== null) process.kill(process.pid, signal);
  return status === 0;
}

/** The compiler prints nothing while it works. */
async function passesChecks(): Promise<boolean> {
  const stop = showProgress(() => 'checking types and style');
  const [status] = await once(spawn('npm', ['run', 'verify'], { cwd: ROOT, stdio: 'inherit' }), 'exit');
  stop();
  return status === 0;
}

/** Runs all parts, also after a failure. Returns the exit code. */
function runSuite(name: string, { parts, whole, listed, seed }: Suite, asked: readonly string[]): number {
  if (asked.includes('--list')) {
    console.log(JSON.stringify(listed ?? [...parts.keys()]));
    return 0;
  }
  if (asked.some((part) => !parts.has(part))) {
    console.error(`usage: npm run test:${name} -- [--list | PART…]\nparts: ${[...parts.keys()].join(', ')}`);
    return 2;
  }
  const runs = asked.length === 0 ? [...whole] : [...parts].filter(([part]) => asked.includes(part));
  const folder = mkdtempSync(join(tmpdir(), 'metad-failures-'));
  const failures = join(folder, 'failures.txt');
  const results = runs.map(([part, run]) => {
    console.log(
      `\n== ${part}${seed ? `; to repeat it: TEST_SEED=${seed} npm run test:${name} -- ${part}` : ''}`,
    );
    const startedAt = performance.now();
    const hasPassed = passes({ ...run, env: { ...run.env, TEST_FAILURES: failures } });
    return { part, hasPassed, minutes: ((performance.now() - startedAt) / 60_000).toFixed(1) };
  });
  // A CI service may show only the end of the output.
  if (existsSync(failures)) console.log(`\n${readFileSync(failures, 'utf8').trimEnd()}`);
  rmSync(folder, { recursive: true });
  console.log();
  for (const { part, hasPassed, minutes } of results)
    console.log(
      `${part}: ${hasPassed ? 'ok' : 'FAILED'} after ${minutes} min${seed ? `, seed ${seed}` : ''}`,
    );
  return results.every(({ hasPassed }) => hasPassed) ? 0 : 1;
}

const [name = '', ...words] = process.argv.slice(2);
const suite = SUITES[name]?.();
if (suite !== undefined) process.exitCode = runSuite(name, suite, words);
else if (!(await passesChecks())) process.exitCode = 1;
else {
  // The words after `npm test --` select among all tests.
  const files = words.length === 0 ? MAIN_FILES : [];
  process.exitCode = passes({ command: [process.execPath, ...vitest(files), ...words] }) ? 0 : 1;
}
