import { type Command, InvalidArgumentError } from 'commander';
import { type MappingKeyEdit, parseKey } from '../../shared/grant-edit.ts';
import { parseWrittenPath } from '../framework/argument-parsers.ts';

export const REMOVE_RULE = [
  '--remove_rule <path>',
  'Remove the access rule (--allow or --forbid) for this path (repeatable)',
  collectPaths,
] as const;

/**
 * Adds the flags that change a grant: the mapping (`--path`) and the rules (`--allow`, `--forbid`) of a host or a
 * range.
 */
export const EXPOSE = ['--expose', 'Allow a machine to read a host or a profile of another tenant'] as const;

export function addGrantOptions(command: Command): Command {
  return command
    .option(
      '--path <key=path>',
      'Let clients read the data at PATH as /self/KEY, as in role=/roles/web. ' +
        'KEY=/A,/B merges the data of several paths, and KEY= with no path removes /self/KEY (repeatable)',
      collectKeys,
    )
    .option(
      '--allow <path>',
      'Add an access rule that allows reading this path and the data below it (repeatable)',
      collectPaths,
    )
    .option(
      '--forbid <path>',
      'Add an access rule that forbids reading this path and the data below it (repeatable)',
      collectPaths,
    )
    .option(...EXPOSE);
}

function collectPaths(path: string, others: readonly string[] = []): string[] {
  if (path.startsWith('/')) return [...others, parseWrittenPath(path)];
  throw new InvalidArgumentError('Expected a path, such as /roles/web.');
}

function collectKeys(text: string, others: readonly MappingKeyEdit[] = []): MappingKeyEdit[] {
  const key = parseKey(text);
  if (key === null) throw new InvalidArgumentError('Expected KEY=PATH, such as role=/roles/web.');
  return [...others, key];
}
