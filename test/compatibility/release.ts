import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Answers } from './sample-state.ts';

export const ROOT = join(import.meta.dirname, '../..');
export const RELEASES_FOLDER = join(import.meta.dirname, 'releases');

/** The names that a release offered. */
export interface Surface {
  /** Of `metad`. */
  readonly flags: readonly string[];
  readonly variables: readonly string[];
  /** The flags and variables of each `metadctl` command, separated by spaces. */
  readonly commands: Readonly<Record<string, string>>;
  /** `PORT METHOD PATH` */
  readonly routes: readonly string[];
  /** The parameters of each route, separated by spaces. */
  readonly parameters: Readonly<Record<string, string>>;
  /** `NAME TYPE`, or `NAME{LABEL}` */
  readonly metrics: readonly string[];
  /** For each `ENTRY NAME`: its kinds, `value` and `type`, and each `.member`, separated by spaces. */
  readonly exports: Readonly<Record<string, string>>;
}

/** Describes the data directory and the backup in `data.tar.gz`. */
export interface StoredState {
  readonly version: number;
  /** The token of a credential in the state, which opens nothing else. Null if the release has no credentials. */
  readonly token: string | null;
  readonly answers: Answers;
}

export function readReleases(): { name: string; archive: string; surface: Surface; state: StoredState }[] {
  const names = readdirSync(RELEASES_FOLDER).sort((a, b) => a.localeCompare(b, 'en', { numeric: true }));
  return names.map((name) => {
    const file = (base: string) => join(RELEASES_FOLDER, name, base);
    const read = (base: string) => JSON.parse(readFileSync(file(base), 'utf8'));
    return { name, archive: file('data.tar.gz'), surface: read('surface.json'), state: read('state.json') };
  });
}
