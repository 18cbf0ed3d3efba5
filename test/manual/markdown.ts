import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../parts.ts';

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
