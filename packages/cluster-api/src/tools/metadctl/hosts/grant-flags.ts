import { canonicalPath } from '@metad/kv-store';
import { type Command, InvalidArgumentError } from 'commander';
import { type GrantFlags, type MappingKeyEdit, parseKey } from '../../shared/grant-edit.ts';

export const REMOVE_RULE = [
  '--remove_rule <path>',
  'Remove the rule for a path (repeatable)',
  collectPaths,
] as const;

/**
 * Adds the flags that change a grant: the mapping (`--path`) and the rules (`--allow`, `--forbid`) of a host or a
 * range.
 */
export function addGrantOptions(command: Command): Command {
  return command
    .option(
      '--path <key=path>',
      'Map a data path to /self/KEY; KEY=/A,/B merges several paths, and KEY= removes the key (repeatable)',
      collectKeys,
    )
    .option('--allow <path>', 'Allow reading a path (repeatable)', collectPaths)
    .option('--forbid <path>', 'Forbid reading a path (repeatable)', collectPaths);
}

/** Whether a `--path` merges several paths into one key. */
export function hasLayers({ path = [] }: GrantFlags): boolean {
  return path.some(([, target]) => Array.isArray(target));
}

function collectPaths(path: string, others: readonly string[] = []): string[] {
  if (path.startsWith('/')) return [...others, canonicalPath(path)];
  throw new InvalidArgumentError('Expected a path, such as /roles/web.');
}

function collectKeys(text: string, others: readonly MappingKeyEdit[] = []): MappingKeyEdit[] {
  const key = parseKey(text);
  if (key === null) throw new InvalidArgumentError('Expected KEY=PATH, such as role=/roles/web.');
  return [...others, key];
}
