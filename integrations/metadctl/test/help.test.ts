import type { Command } from 'commander';
import { expect, test } from 'vitest';
import { buildProgram } from '../src/program.ts';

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

test('each command has one name, and none is hidden', () => {
  const all = withDescendants(program);
  expect(all.flatMap((command) => command.aliases())).toEqual([]);
  const hidden = all.flatMap((parent) => parent.commands.filter((one) => !all.includes(one)));
  expect(hidden.map((command) => command.name())).toEqual(['complete']);
});

test('only flags of the server are shown with underscores', () => {
  const help = withDescendants(program).map(helpOf).join('');
  expect(help).toContain('--dry-run');
  expect(help.match(/(?<!metad\s+)--[a-z-]+_\w+/g)).toBeNull();
});

function helpFor(line: string): string {
  const child = (parent: Command, name: string) =>
    parent.commands.find((one) => one.name() === name) ?? expect.unreachable(name);
  return helpOf(line.split(' ').reduce(child, program));
}

test("the help has a command's own options before those of the connection", () => {
  expect(helpFor('member add')).toMatch(
    /\nOptions:\n {2}--learner.*--help.*\nCommon options:\n {2}--endpoints/s,
  );
});

test.each([
  ['member', 'cluster'],
  ['member add', 'init --add'],
  ['member add', 'member invite'],
  ['member invite', 'cluster add-learner'],
  ['member replace', 'cluster replace'],
  ['member move', 'cluster move'],
  ['restore', 'cluster restore'],
  ['backup', 'backups'],
  ['backups', 'backup-place list'],
  ['backup-place', 'backups'],
  ['range replace', 'range edit'],
  ['invitation', 'member invite'],
])('the help of %s refers to the related command %s', (command, related) => {
  expect(helpFor(command).replace(/\s+/g, ' ')).toContain(`metadctl ${related}`);
});
