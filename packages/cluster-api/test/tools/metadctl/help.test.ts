import type { Command } from 'commander';
import { expect, test } from 'vitest';
import { buildProgram } from '../../../src/tools/metadctl/program.ts';

const program = buildProgram({ print: () => undefined, interruption: () => AbortSignal.abort() });

function visibleIn(command: Command): Command[] {
  return command.createHelp().visibleCommands(command);
}

function withDescendants(command: Command): Command[] {
  return [command, ...visibleIn(command).flatMap(withDescendants)];
}

/** The help with its notes, as a terminal of 80 columns shows it. */
function helpOf(command: Command): string {
  let text = '';
  const writeOut = (part: string): void => {
    text += part;
  };
  command.configureOutput({ writeOut, getOutHelpWidth: () => 80 }).outputHelp();
  return text;
}

test('the top-level help has one line for each command, with its name and a summary', () => {
  const lines = helpOf(program)
    .split('\n')
    .filter((line) => /^ +[^ -]/.test(line));
  // A summary has no period, unlike the description that would be shown in its absence.
  expect(lines.map((line) => /^ {2}(\S+) {2,}[A-Z].*[^.]$/.exec(line)?.[1] ?? line)).toEqual(
    visibleIn(program).map((command) => command.name()),
  );
});

test('no help shows an alias', () => {
  const aliased = withDescendants(program).filter((command) => command.aliases().length > 0);
  expect(aliased.map((command) => command.name())).toContain('delete');
  for (const command of aliased)
    expect(helpOf(command) + helpOf(command.parent ?? program)).not.toContain(`${command.name()}|`);
});

test('only flags of the server are shown with underscores', () => {
  const help = withDescendants(program).map(helpOf).join('');
  expect(help).toContain('--dry-run');
  expect(help.match(/(?<!metad\s+)--[a-z-]+_\w+/g)).toBeNull();
});
