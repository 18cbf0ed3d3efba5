import { join } from 'node:path';
import { expect, test } from 'vitest';
import { EXIT } from '../../integrations/metadctl/src/framework/command-error.ts';
import { type ListedCommand, listedCommands } from '../harness/metadctl-commands.ts';
import { ROOT } from '../runner/parts.ts';
import { sectionsWithoutRepeats } from './markdown.ts';

// Makes docs/metadctl.md from the program. To update it:
//
//     vitest run --config test/vitest.config.ts test/manual/metadctl.test.ts -u

const EXIT_MEANINGS: Record<keyof typeof EXIT, string> = {
  done: 'The command succeeded.',
  failed: 'The command failed for a reason that has no code of its own.',
  usage: 'The arguments are invalid.',
  notFound: 'The requested item was not found.',
  conflict: 'The command conflicts with the current state.',
  unavailable: 'The cluster or another required service is unavailable.',
  differs: '`apply --dry-run --exit-code` found changes, or a backup does not match `--checksum`.',
};

const INTRODUCTION = `# metadctl

This page lists the commands and options of \`metadctl\`, and is generated from the program. \`metadctl COMMAND --help\`
shows the same information, often with additional notes and examples. Hyphens and underscores are interchangeable within
option names, so \`--dry-run\` is the same as \`--dry_run\`.

| Exit code | Meaning |
| --- | --- |
${Object.entries(EXIT_MEANINGS)
  .map(([name, meaning]) => `| ${EXIT[name as keyof typeof EXIT]} | ${meaning} |`)
  .join('\n')}

## Similar commands

Some tasks have two commands. The commands in the middle column use only the API or local files, so you must start and
stop the nodes yourself. The commands in the right column also configure the machines over SSH. Prefer the SSH commands
if you created the cluster with \`metadctl init\`.

| task | on nodes that you run yourself | over SSH |
| --- | --- | --- |
| add a voter | \`member add\` | \`init --add\` |
| add a learner | \`member add --learner\`, or \`member invite\` | \`cluster add-learner\` |
| replace a voter | \`member replace\` | \`cluster replace\` |
| change addresses | \`member move\` | \`cluster move\` |
| take backups | \`backup\` | \`cluster schedule-backups\` |
| restore a backup | \`restore\` | \`cluster restore\` |

## Connect

Commands that connect to a cluster accept the following options. To avoid repeating the connection options, save them
under a name with [\`metadctl context\`](#setup).`;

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

/** Options are described once, but each command describes its own arguments. */
const sectionOf = sectionsWithoutRepeats((item) => item.startsWith('- `-'));

function entryOf(listed: ListedCommand): string {
  const usage = `${listed.path} ${listed.command.usage().replace('[options]', '').trim()}`.trim();
  const items = itemsOf(listed);
  const connects = shared.every((item) => items.includes(item));
  const own = connects ? items.filter((item) => !shared.includes(item)) : items;
  return sectionOf(`\`${usage}\``, own, listed.command.description());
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
