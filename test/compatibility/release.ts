import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Answers } from './sample-state.ts';

export const ROOT = join(import.meta.dirname, '../..');
export const RELEASES_FOLDER = join(import.meta.dirname, 'releases');

/** Describes the data directory and the backup in `data.tar.gz`. */
export interface StoredState {
  readonly version: number;
  /** The token of a credential in the state, which opens nothing else. Null if the release has no credentials. */
  readonly token: string | null;
  /** See `writeLease`. Apart from the history, the answers are from before the lease. */
  readonly lease?: string | null;
  readonly answers: Answers;
}

export function readReleases(): { name: string; archive: string; state: StoredState }[] {
  const folders = readdirSync(RELEASES_FOLDER, { withFileTypes: true }).filter((one) => one.isDirectory());
  const names = folders.map(({ name }) => name).sort((a, b) => a.localeCompare(b, 'en', { numeric: true }));
  return names.map((name) => {
    const file = (base: string) => join(RELEASES_FOLDER, name, base);
    return {
      name,
      archive: file('data.tar.gz'),
      state: JSON.parse(readFileSync(file('state.json'), 'utf8')),
    };
  });
}

/** Extracts the archive `releases/RELEASE/NAME.tar.gz` into a folder, and returns that folder. */
export function extract(release: string, name: string, folder: string): string {
  const archive = join(RELEASES_FOLDER, release, `${name}.tar.gz`);
  execFileSync('tar', ['--no-same-owner', '-xzf', archive, '-C', folder]);
  return folder;
}
