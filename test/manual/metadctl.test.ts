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

This page is generated from the program. \`metadctl COMMAND --help\` shows the same, often with notes and examples. An option can have hyphens or underscores:
\`--dry-run\` is \`--dry_run\`.

Exit codes: ${Object.entries(EXIT_MEANINGS)
  .map(([name, meaning]) => `${EXIT[name as keyof typeof EXIT]} ${meaning}`)
  .join(', ')}.

## Similar commands

The commands of the middle column use only the API or local files, and leave starting and stopping nodes to you. Those on the right also change the machines over SSH.
Prefer them if \`metadctl init\` made the cluster.

| to | on nodes that you run yourself | over SSH |
| --- | --- | --- |
| add a voter | \`member add\` | \`init --add\` |
| add a learner | \`member add --learner\`, or \`member invite\` | \`cluster add-learner\` |
| replace a voter | \`member replace\` | \`cluster replace\` |
| change addresses | \`member move\` | \`cluster move\` |
| take backups | \`backup\` | \`cluster schedule-backups\` |
| restore a backup | \`restore\` | \`cluster restore\` |

## Connect

Commands that talk to a cluster take these options. A [context](#setup) saves a connection under a name.`;

const commands = listedCommands();

/** One list item for each argument and option. */
function itemsOf({ command }: ListedCommand): string[] {
  const help = command.createHelp();
  const items = [
    ...help.visibleArguments(command).map((one) => [one.name(), help.argumentDescription(one)]),
    ...command.options.filter(({ hidden }) => !hidden).map((one) => [one.flags, help.optionDescription(one)]),
  ];
  return items.map(([name, text = '']) => `- \`${name}\`: ${text.replace(/[*<]/g, '\\$&')}`);
}

/** The options of the connection and of the output, which have variables. */
const shared = commands
  .filter(({ path }) => path === 'get')
  .flatMap(itemsOf)
  .filter((item) => item.includes('env: METADCTL_'));

function entryOf(listed: ListedCommand): string {
  const usage = `${listed.path} ${listed.command.usage().replace('[options]', '').trim()}`.trim();
  const items = itemsOf(listed);
  const connects = shared.every((item) => items.includes(item));
  const own = connects ? items.filter((item) => !shared.includes(item)) : items;
  return `### \`${usage}\`\n\n${listed.command.description()}\n\n${own.join('\n')}`.trimEnd();
}

test('docs/metadctl.md lists the commands and options of the program', async () => {
  const sections = [...Map.groupBy(commands, ({ group }) => group)].flatMap(([group, members]) => [
    `## ${group}`,
    ...members.map(entryOf),
  ]);
  const page = [INTRODUCTION, shared.join('\n'), ...sections].join('\n\n');
  await expect(`${page}\n`).toMatchFileSnapshot(join(ROOT, 'docs/metadctl.md'));
});

test('every command has a group and a description', () => {
  const incomplete = commands.filter(({ group, command }) => group === '' || command.description() === '');
  expect(incomplete.map(({ path }) => path)).toEqual([]);
});
