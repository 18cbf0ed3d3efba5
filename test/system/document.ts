import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from './shell.ts';

/** The blocks of commands in a document of this repository, or in one section of it. Those in lists are indented. */
export function commandsIn(path: string, heading = ''): string[] {
  const text = readFileSync(join(ROOT, path), 'utf8');
  const start = heading === '' ? 0 : text.indexOf(`\n${heading}\n`);
  if (start < 0) throw new Error(`${path} has no heading "${heading}"`);
  const end = heading === '' ? -1 : text.indexOf('\n## ', start + heading.length);
  const section = text.slice(start, end < 0 ? undefined : end);
  const blocks = section.matchAll(/^( *)```sh\n(.*?)^\1```$/gms);
  return [...blocks].map(([, indent, block = '']) => block.replaceAll(new RegExp(`^${indent}`, 'gm'), ''));
}
