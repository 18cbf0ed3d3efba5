import { join } from 'node:path';
import { expect, test } from 'vitest';
import { EXIT } from '../../packages/cluster-api/src/tools/metadctl/framework/command-error.ts';
import { type ListedCommand, listedCommands } from '../harness/metadctl-commands.ts';
import { ROOT } from '../parts.ts';

// Makes docs/metadctl.md from the program. To update it:
//
//     vitest run --config test/vitest.config.ts test/manual/metadctl.test.ts -u

const EXIT_MEANINGS: Record<keyof typeof EXIT, string> = {
  done: 'done',
  failed: 'failed',
  usage: 'invalid arguments',
  notFound: 'not found',
  conflict: 'conflict',
  unavailable: 'unavailable',
  differs: 'the cluster differs from the files',
};

const INTRODUCTION = `# metadctl

This page is generated from the program. \`metadctl COMMAND --help\` lists and explains the options of a command. An option can have hyphens or underscores:
\`--dry-run\` is \`--dry_run\`.

Exit codes: ${Object.entries(EXIT_MEANINGS)
  .map(([name, meaning]) => `${EXIT[name as keyof typeof EXIT]} ${meaning}`)
  .join(', ')}.

## Connect

Commands that talk to a cluster take these options. A [context](#setup) saves a connection under a name.`;

const commands = listedCommands();

/** Options with a variable belong to the connection or to the output. They are the same for all commands. */
function sharedOptionsOf({ command }: ListedCommand) {
  return command.options.filter(({ envVar, hidden }) => !hidden && envVar !== undefined);
}

function sharedOptions(): string {
  const get = commands.find(({ path }) => path === 'get');
  if (get === undefined) throw new Error('metadctl has no command "get"');
  const help = get.command.createHelp();
  return sharedOptionsOf(get)
    .map((option) => `- \`${option.flags}\`: ${help.optionDescription(option)}`)
    .join('\n');
}

function entryOf(listed: ListedCommand): string {
  const usage = `${listed.path} ${listed.command.usage().replace('[options]', '').trim()}`.trim();
  return `- **\`${usage}\`**: ${listed.command.description()}`;
}

test('docs/metadctl.md lists the commands of the program', async () => {
  const sections = [...Map.groupBy(commands, ({ group }) => group)].flatMap(([group, members]) => [
    `## ${group}`,
    members.map(entryOf).join('\n'),
  ]);
  const page = [INTRODUCTION, sharedOptions(), ...sections].join('\n\n');
  await expect(`${page}\n`).toMatchFileSnapshot(join(ROOT, 'docs/metadctl.md'));
});

test('every command has a group and a description', () => {
  const incomplete = commands.filter(({ group, command }) => group === '' || command.description() === '');
  expect(incomplete.map(({ path }) => path)).toEqual([]);
});
