import { expect, test } from 'vitest';
import { manPages, roffOf } from '../../release/man-pages.ts';
import { listedCommands } from '../harness/metadctl-commands.ts';

const pages = manPages('1.2.3');
const textOf = (name: string): string => pages.get(name)?.replaceAll('\\-', '-') ?? '';

test('each command and each of its options is in a man page', () => {
  for (const { path, command } of listedCommands()) {
    const page = textOf(`metadctl-${path.split(' ')[0]}.1`);
    expect(page).toContain(`\nmetadctl ${path}`);
    for (const { flags, hidden } of command.options)
      if (!hidden) expect(page).toContain(`.TP\n\\fB${flags}\\fR\n`);
  }
  expect(textOf('metad.8')).toContain('.TP\n\\fB--data_dir <path>\\fR\nDirectory for the Raft log');
});

test('roff reads no help text as a request', () => {
  expect(roffOf(".so x\n'quoted' \\n …", 'SH')).toBe('.PP\n\\&.so x\n\\(aqquoted\\(aq \\en \\[u2026]');
});
