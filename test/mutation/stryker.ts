import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Mutation } from './results.ts';
import { CORE, ROOT } from './scope.ts';

export const STRYKER_VERSION = '10.1.1';

/** Git and our checks ignore `dist`. They ignore `node_modules` too, but Node.js refuses to run TypeScript there. */
export const WORK = join(ROOT, 'dist/mutation');
const TOOL = join(WORK, `stryker-${STRYKER_VERSION}`);

/** A program has failed, and has printed why. */
export class ProgramError extends Error {}

async function run(name: string, program: string, args: readonly string[], cwd: string): Promise<void> {
  const child = spawn(program, args, {
    cwd,
    stdio: ['ignore', 'inherit', 'inherit'],
    env: { ...process.env, NODE_COMPILE_CACHE: join(WORK, 'compiled') },
  });
  // Ctrl-C reaches the child by itself, but a signal to this process alone does not.
  const stop = () => child.kill('SIGINT');
  process.on('SIGINT', stop).on('SIGTERM', stop);
  const [code, signal] = await once(child, 'exit');
  process.off('SIGINT', stop).off('SIGTERM', stop);
  if (code !== 0) throw new ProgramError(`${name} ended with ${signal ?? `status ${code}`}`);
}

/** Stryker has about 200 packages. In the workspace, they would slow down the first `npm start`. */
async function install(): Promise<void> {
  const done = join(TOOL, 'installed');
  if (existsSync(done)) return;
  mkdirSync(TOOL, { recursive: true });
  const dependencies = { '@stryker-mutator/core': STRYKER_VERSION };
  writeFileSync(join(TOOL, 'package.json'), JSON.stringify({ private: true, dependencies }));
  await run(
    'npm install',
    'npm',
    ['install', '--prefix', TOOL, '--ignore-scripts', '--no-audit', '--no-fund'],
    TOOL,
  );
  writeFileSync(done, '');
}

/** Tests the mutants of `target`: a file of `src/`, or `FILE:FROM-TO`. Stryker works on a copy of the package. */
export async function runStryker(target: string, workers: number): Promise<Mutation[]> {
  await install();
  const scratch = join(WORK, `run-${process.pid}`);
  const [config, report] = [join(scratch, 'config.json'), join(scratch, 'report.json')];
  const options = {
    mutate: [`src/${target}`],
    mutator: { excludedMutations: ['StringLiteral'] },
    ignoreStatic: true,
    ignorers: ['assertions'],
    plugins: ['stryker-runner.ts', 'stryker-ignorer.ts'].map((file) => join(import.meta.dirname, file)),
    testRunner: 'loaded-once',
    concurrency: workers,
    // The runner ends most endless loops earlier, by counting how often the mutant runs.
    timeoutMS: 10_000,
    timeoutFactor: 3,
    tempDirName: join(scratch, 'sandbox'),
    symlinkNodeModules: false,
    // Nothing checks types. Stryker would rewrite a tsconfig.json with an API that TypeScript 7 lacks.
    disableTypeChecks: false,
    tsconfigFile: 'none',
    reporters: ['json'],
    jsonReporter: { fileName: report },
    logLevel: 'error',
  };
  mkdirSync(scratch, { recursive: true });
  try {
    writeFileSync(config, JSON.stringify(options));
    await run('Stryker', process.execPath, [join(TOOL, 'node_modules/.bin/stryker'), 'run', config], CORE);
    const files: Record<string, { mutants: Mutation[] }> = JSON.parse(readFileSync(report, 'utf8')).files;
    return Object.values(files)
      .flatMap(({ mutants }) => mutants)
      .map(({ status, statusReason, location, replacement }) => ({
        status,
        location,
        replacement,
        ...(status === 'RuntimeError' && { statusReason }),
      }));
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
}
