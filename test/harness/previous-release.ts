import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));

/** The release from which a cluster can upgrade one node at a time. It is the only release that the tests build. */
export const PREVIOUS_RELEASE = { version: '0.11.0', commit: 'ca90c9dc' } as const;

export interface BuiltRelease {
  /** The source tree of the release, with its dependencies installed. */
  readonly directory: string;
  /** A shell script that runs the release's `metad`. */
  readonly metad: string;
  /** A shell script that runs the release's `metadctl`. */
  readonly metadctl: string;
}

/** Returns the reason why this checkout cannot build the previous release, or null if it can. */
export function whyNoPreviousRelease(): string | null {
  const { version, commit } = PREVIOUS_RELEASE;
  const hasCommit = spawnSync('git', ['cat-file', '-e', commit], { cwd: ROOT }).status === 0;
  return hasCommit ? null : `the Git history does not have release ${version}; use a full clone`;
}

/** Builds the previous release from the Git history, unless it is already in `node_modules/.cache`. */
export function buildPreviousRelease(): BuiltRelease {
  const { commit } = PREVIOUS_RELEASE;
  const directory = join(ROOT, 'node_modules', '.cache', `metad-${commit}`);
  const built = { directory, metad: join(directory, 'metad.sh'), metadctl: join(directory, 'metadctl.sh') };
  if (existsSync(directory)) return built;

  const PATH = (process.env.PATH ?? '')
    .split(delimiter)
    .filter((entry) => !entry.includes('node_modules'))
    .join(delimiter);
  // Below `node_modules`, esbuild would ignore the release's tsconfig files.
  const part = join(ROOT, 'dist', `metad-${commit}.part-${process.pid}`);
  rmSync(part, { recursive: true, force: true });
  for (const folder of [part, dirname(directory)]) mkdirSync(folder, { recursive: true });
  const archive = execFileSync('git', ['archive', commit], { cwd: ROOT, maxBuffer: 2 ** 30 });
  execFileSync('tar', ['-x'], { cwd: part, input: archive });
  execFileSync('npm', ['run', 'setup'], { cwd: part, env: { ...process.env, PATH } });

  // The release runs with the Node.js that it installed, because its SQLite addon was built for that version.
  const path = `${join(directory, 'node_modules', '.bin')}${delimiter}${PATH}`;
  for (const program of ['metad', 'metadctl']) {
    const main = join(directory, 'packages', 'cluster-api', 'bin', `${program}.js`);
    writeFileSync(join(part, `${program}.sh`), `PATH='${path}' exec node '${main}' "$@"\n`);
  }
  // Another test file may have finished the same build in the meantime.
  if (existsSync(directory)) rmSync(part, { recursive: true });
  else renameSync(part, directory);
  return built;
}
