import { type Command, InvalidArgumentError, Option } from 'commander';
import type { Grant } from '../../../operator-shared/src/grant.ts';
import {
  editGrant,
  type GrantFlags,
  type MappingKeyEdit,
  parseKey,
} from '../../../operator-shared/src/grant-edit.ts';
import { printable } from '../../../operator-shared/src/text.ts';
import { parseWrittenPath } from '../framework/argument-parsers.ts';
import { notFound } from '../framework/command-error.ts';

export const REMOVE_RULE = [
  '--remove_rule <path>',
  'Remove the access rule (--allow or --forbid) for this path (repeatable)',
  collectPaths,
] as const;

/** Adds the flags that change the grant of a host or a range. */
export const EXPOSE = ['--expose', 'Allow a machine to read a host or a profile of another tenant'] as const;

export function addGrantOptions<C extends Command>(command: C): C {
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
    .option(...EXPOSE)
    .addOption(
      new Option(
        '--no_expose',
        'Accept a path that covers other tenants, such as /nodes, and hide all their data from the machine',
      ).conflicts('expose'),
    );
}

/** Refuses a `--remove-rule` that matches no rule of these grants, nor a rule that the other flags add. */
export function expectRemovable(
  grants: readonly Grant[],
  { remove_rule: removed, ...others }: GrantFlags,
): void {
  if (removed === undefined) return;
  const rules = grants
    .flatMap((grant) => [grant, editGrant(grant, others)])
    .flatMap((one) => one.rules ?? []);
  const missing = removed.find((path) => !rules.some((rule) => rule.path === path));
  if (missing !== undefined)
    throw notFound(`--remove-rule: there is no rule for ${printable(missing)}; check the path`);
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
