import { unreachable } from '@metad/raft-core';
import type { ContentCommand } from './command.ts';
import { isAtOrBelow, parentOf } from './path.ts';
import type { Leaf, TreeName } from './state-content.ts';

export type TreeCommand = Extract<ContentCommand, { readonly tree: TreeName }>;

/** The net result of commands on a tree, as three steps in this order. */
export interface NetChange {
  /** Remove everything at or below these paths. */
  readonly cleared: readonly string[];
  /** Remove the values of these paths, and nothing below them. */
  readonly removed: readonly string[];
  /** Set these values. Each path occurs once. */
  readonly leaves: readonly Leaf[];
}

/**
 * Combines commands that are applied in this order. If a later command reverses an earlier one, only the net
 * result remains. So comparing that result with the rows shows what really changes.
 */
export function combineCommands(commands: readonly TreeCommand[]): NetChange {
  const [only] = commands;
  if (commands.length === 1 && only !== undefined) return netChangeOf(only);
  if (commands.every((command) => command.type === 'merge'))
    return { cleared: [], removed: [], leaves: eachOnce(commands.flatMap(({ leaves }) => leaves)) };
  if (replaceSiblings(commands)) {
    const leaves = commands.flatMap((command) => eachOnce(command.leaves));
    return { cleared: commands.map(({ path }) => path), removed: [], leaves };
  }
  // The numbers are indexes in `commands`: of the last command that cleared the path, or that set the leaf.
  const cleared = new Map<string, number>();
  const removed = new Set<string>();
  const leaves = new Map<string, { readonly value: string; readonly setBy: number }>();
  for (const [index, command] of commands.entries()) {
    const netChange = netChangeOf(command);
    for (const path of netChange.cleared) cleared.set(path, index);
    for (const path of netChange.removed) {
      removed.add(path);
      leaves.delete(path);
    }
    for (const [path, value] of netChange.leaves) leaves.set(path, { value, setBy: index });
  }
  /** Whether a command with an index above `after` (-1 = any command) clears the path or a path above it. */
  const isCleared = (path: string | null, after: number) => {
    for (let at = path; at !== null; at = parentOf(at)) if ((cleared.get(at) ?? -1) > after) return true;
    return false;
  };
  return {
    cleared: [...cleared.keys()].filter((path) => !isCleared(parentOf(path), -1)),
    removed: [...removed],
    leaves: [...leaves]
      .filter(([path, { setBy }]) => !isCleared(path, setBy))
      .map(([path, { value }]) => [path, value]),
  };
}

type Replace = Extract<TreeCommand, { readonly type: 'replace' }>;

/** Whether each command replaces another child of one branch, as in a batch of hosts. None then affects another. */
function replaceSiblings(commands: readonly TreeCommand[]): commands is readonly Replace[] {
  if (!commands.every((command) => command.type === 'replace')) return false;
  const paths = new Set(commands.map(({ path }) => path));
  const areSiblings = paths.size === commands.length && new Set(paths.values().map(parentOf)).size === 1;
  return (
    areSiblings && commands.every(({ path, leaves }) => leaves.every(([leaf]) => isAtOrBelow(leaf, path)))
  );
}

function netChangeOf(command: TreeCommand): NetChange {
  switch (command.type) {
    case 'merge':
      return { cleared: [], removed: [], leaves: eachOnce(command.leaves) };
    case 'replace':
      return { cleared: [command.path], removed: [], leaves: eachOnce(command.leaves) };
    case 'delete':
      return { cleared: command.paths, removed: [], leaves: [] };
    case 'deleteValue':
      return { cleared: [], removed: [command.path], leaves: [] };
    default:
      return unreachable(command);
  }
}

/**
 * Up to this many leaves, comparing all pairs is cheaper than a Map, for which V8 would intern each path in the old
 * generation of its heap.
 */
const MAX_COMPARED = 16;

/** Keeps the last value of each path. */
export function eachOnce(leaves: readonly Leaf[]): readonly Leaf[] {
  const isFirst = (leaf: Leaf, at: number) => leaves.findIndex((other) => other[0] === leaf[0]) === at;
  if (leaves.length <= MAX_COMPARED && leaves.every(isFirst)) return leaves;
  const last = new Map(leaves);
  return last.size === leaves.length ? leaves : [...last];
}
