import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from './shell.ts';

/** The blocks of commands in a document of this repository, or in one section of it. Those in lists are indented. */
export function commandsIn(path: string, heading = ''): string[] {
  const text = readFileSync(join(ROOT, path), 'utf8');
  const start = heading === '' ? 0 : text.indexOf(`\n${heading}\n`);
  if (start < 0) throw new Error(`${path} has no heading "${heading}"`);
  // The first line of a jinja template looks like a heading.
  const [section = ''] = heading === '' ? [text] : text.slice(start + 1).split(/\n## (?!template:)/, 1);
  const blocks = section.matchAll(/^( *)```sh\n(.*?)^\1```$/gms);
  return [...blocks].map(([, indent, block = '']) => block.replaceAll(new RegExp(`^${indent}`, 'gm'), ''));
}

/** The steps that start a cluster by hand. The rest of their page describes other packages. */
export function commandsToStartCluster(): string[] {
  const steps = [
    '1. Install the package',
    '2. Make the keys',
    '3. Configure the nodes',
    '4. Start it',
    '5. Use it',
  ];
  return steps.flatMap((step) => commandsIn('docs/operations/start-a-cluster.md', `## ${step}`));
}
