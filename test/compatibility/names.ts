import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

export const NAMES_FILE = join(import.meta.dirname, 'releases', 'documented-names.json');

/** The names that the previous release documented. */
export interface DocumentedNames {
  readonly release: string;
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

export function readDocumentedNames(): DocumentedNames {
  return JSON.parse(readFileSync(NAMES_FILE, 'utf8'));
}

/** The text of the code blocks and code spans in a Markdown document. */
export function codeIn(markdown: string): string {
  return (markdown.match(/```.*?```|`[^`]+`/gs) ?? []).join(' ');
}

/** Keeps the exports and members that a package's README shows. The client has its own pages instead. */
export function keepDocumented(
  exports: DocumentedNames['exports'],
  checkout: string,
): DocumentedNames['exports'] {
  const wordsFor = (entry: string): Set<string> => {
    const pattern = entry.endsWith('/client')
      ? 'docs/client*.md'
      : `packages/${entry.split('/')[1]}/README.md`;
    const pages = globSync(pattern, { cwd: checkout }).map((page) =>
      readFileSync(join(checkout, page), 'utf8'),
    );
    return new Set(pages.flatMap((page) => codeIn(page).match(/\w+/g) ?? []));
  };
  const kept = Object.entries(exports).flatMap(([key, parts]) => {
    const [entry = '', name = ''] = key.split(' ');
    const words = wordsFor(entry);
    const shown = parts.split(' ').filter((part) => !part.startsWith('.') || words.has(part.slice(1)));
    return words.has(name) ? [[key, shown.join(' ')]] : [];
  });
  return Object.fromEntries(kept);
}
