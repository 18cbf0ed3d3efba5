import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));

/** Each release with its commit, and the highest feature level that it knows. */
export const RELEASES = {
  '0.1.0': { commit: '97477c0', level: 1 },
  '0.2.0': { commit: 'd18d11c', level: 2 },
  '0.3.0': { commit: 'e5cd3ab', level: 3 },
  '0.4.0': { commit: '5256d8d', level: 4 },
  '0.5.0': { commit: 'e3d82be', level: 5 },
  '0.6.0': { commit: '50edf59', level: 6 },
  '0.7.0': { commit: 'd378282', level: 7 },
  '0.8.0': { commit: 'dde728c', level: 8 },
  '0.9.0': { commit: 'f57e87a', level: 9 },
} as const;
export type Release = keyof typeof RELEASES;

/** Why this checkout can't build the releases; null if it can. */
export function whyNoReleases(): string | null {
  const hasAll = Object.values(RELEASES).every(
    ({ commit }) => spawnSync('git', ['cat-file', '-e', commit], { cwd: ROOT }).status === 0,
  );
  return hasAll ? null : 'the Git history lacks earlier releases; use a full clone';
}

/**
 * Builds a release from the history of this repository, once. Returns a script that starts its `metad`. It runs with the
 * Node.js that it installs, or else with that of this machine, because its SQLite addon was built for that one.
 */
export function buildRelease(release: Release): string {
  const { commit } = RELEASES[release];
  const directory = join(ROOT, 'node_modules', '.cache', `metad-${commit}`);
  const script = join(directory, 'metad.sh');
  if (existsSync(script)) return script;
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
  const metad = join(directory, 'packages', 'cluster-api', 'bin', 'metad.js');
  const bin = join(directory, 'node_modules', '.bin');
  // 0.1.0 does not know the settings of the tests.
  const unset = release === '0.1.0' ? 'unset METAD_DRAIN_TIME METAD_DISK_RESERVE\n' : '';
  const start = `${unset}PATH='${bin}${delimiter}${PATH}' exec node '${metad}' "$@"\n`;
  writeFileSync(join(part, 'metad.sh'), start);
  // Another test file may have built it meanwhile.
  if (existsSync(script)) rmSync(part, { recursive: true });
  else renameSync(part, directory);
  return script;
}

/** Like `buildRelease`, for its `metadctl`. */
export function buildMetadctl(release: Release): string {
  const metad = buildRelease(release);
  const script = metad.replace(/metad\.sh$/, 'metadctl.sh');
  writeFileSync(script, readFileSync(metad, 'utf8').replace("metad.js'", "metadctl.js'"));
  return script;
}
