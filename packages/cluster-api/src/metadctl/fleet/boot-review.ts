import { bootWarnings, finish, readMetaData } from '@metad/metad-api/internal';
import { CLOUD_INIT, type Definition } from '../definition/definition.ts';
import type { Plan } from './plan.ts';

export interface BootReview {
  readonly refusals: readonly string[];
  readonly warnings: readonly string[];
  /** Whether a node's warning repeats one of these. */
  readonly covers: (warning: string) => boolean;
}

/** Checks the boot files that a plan writes. A node does the same, but it knows no file names, and lists only a few warnings. */
export function reviewBootFiles({ hosts, origins }: Definition, { parts }: Plan): BootReview {
  const changed = new Set(
    parts.flatMap(({ differences }) =>
      differences.flatMap(({ place }) => /^file ([^/]+)\//.exec(place)?.[1] ?? []),
    ),
  );
  const [refusals, warnings]: [string[], string[]] = [[], []];
  const known: string[] = [];
  for (const host of changed) {
    const files: ReadonlyMap<string, Buffer> = hosts.get(host)?.cloudInit ?? new Map();
    const locate = (file: string, text: string) => origins.locate(`${CLOUD_INIT}/${host}/${file}`, text);
    const read = readMetaData(files.get('meta-data') ?? Buffer.alloc(0));
    if (read.type === 'problem') refusals.push(locate('meta-data', read.problem.message));
    for (const text of finish(bootWarnings((file) => files.get(file)))) {
      warnings.push(locate(text.slice(0, text.indexOf(':')), text));
      known.push(text, `${JSON.stringify(host)}: ${text}`);
    }
  }
  // A response header has only the start of a long warning.
  const starts = new Set(known.map((text) => text.slice(0, COMPARED_CHARACTERS)));
  return { refusals, warnings, covers: (warning) => starts.has(warning.slice(0, COMPARED_CHARACTERS)) };
}

const COMPARED_CHARACTERS = 300;
