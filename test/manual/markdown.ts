import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { anchorsOf } from '../repository/file-rules.ts';
import { ROOT } from '../runner/parts.ts';

export type Row = readonly string[];

const [START, END] = ['<!-- generated -->', '<!-- end -->'];

export function read(path: string): string {
  return readFileSync(join(ROOT, path), 'utf8');
}

/** Pads the cells as the formatter does, so that it leaves the table alone. */
export function table(heading: Row, rows: readonly Row[]): string {
  const widths = heading.map((_, i) => Math.max(...[heading, ...rows].map((row) => row[i]?.length ?? 0)));
  const lines = [heading, widths.map((width) => '-'.repeat(width)), ...rows];
  return lines
    .map((row) => `| ${widths.map((width, i) => (row[i] ?? '').padEnd(width)).join(' | ')} |`)
    .join('\n');
}

/** Returns the page with `text` between its two markers. */
export function withGenerated(path: string, text: string): string {
  const page = read(path);
  const [start, end] = [page.indexOf(START), page.indexOf(END)];
  if (start < 0 || end < start) throw new Error(`${path} lacks ${START} and ${END}`);
  return `${page.slice(0, start)}${START}\n\n${text}\n\n${page.slice(end)}`;
}

/** A shorter list item is easier to read again than to look up. */
const MAX_REPEATED_LENGTH = 80;

/**
 * Returns a function that formats the sections of a reference page, in their order. Items have the form "- `NAME`: TEXT".
 * If an earlier section has the same item, the item becomes a link to that section, provided that `isShared` accepts it.
 */
export function sectionsWithoutRepeats(
  isShared = (_item: string): boolean => true,
): (title: string, items: readonly string[], intro?: string) => string {
  const links = new Map<string, string>();
  return (title, items, intro) => {
    const heading = `### ${title}`;
    const repeated = Map.groupBy(items, (item) => links.get(item));
    const own = repeated.get(undefined) ?? [];
    const references = [...repeated].flatMap(([link, same]) =>
      link === undefined ? [] : `- ${same.map((item) => /`.+?`/.exec(item)?.[0]).join(', ')}: see ${link}`,
    );
    const link = `[${title.replace(/ [[<].*`/, '`')}](#${anchorsOf(heading).at(-1)})`;
    for (const item of own.filter(isShared)) if (item.length > MAX_REPEATED_LENGTH) links.set(item, link);
    return [heading, intro, [...own, ...references].join('\n')].filter(Boolean).join('\n\n');
  };
}

export interface Step {
  readonly command: string;
  /** Null if the page shows none. */
  readonly output: string | null;
}

/** The commands from a heading to the next one of any level. An `sh` block is one step, and a `console` block has one for each `$`. */
export function stepsIn(path: string, heading: string, text = read(path)): Step[] {
  const [, rest] = text.split(`\n${heading}\n`);
  if (rest === undefined) throw new Error(`${path} has no heading "${heading}"`);
  const blocks = (rest.split(/^##+ /m)[0] ?? '').matchAll(/^( *)```(sh|console)\n(.*?)^\1```$/gms);
  return [...blocks].flatMap(([, indent, language, indented = '']): Step[] => {
    const block = indented.replaceAll(new RegExp(`^${indent}`, 'gm'), '');
    if (language === 'sh') return [{ command: block, output: null }];
    const commands = block.matchAll(/^\$ (.*)\n((?:(?!\$ ).*\n)*)/gm);
    return [...commands].map(([, command = '', output = '']) => ({ command, output }));
  });
}

/** Matches the output that a page shows. `…` stands for any text. */
export function patternOf(output: string): RegExp {
  const parts = output.trimEnd().split('…');
  return new RegExp(`^${parts.map((part) => part.replace(/[$()*+.?[\\\]^{|}]/g, '\\$&')).join('.*')}$`, 's');
}
