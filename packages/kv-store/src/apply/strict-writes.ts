import type Database from 'better-sqlite3';
import { combineCommands, type NetChange, type TreeCommand } from '../commands/combine-commands.ts';
import type { ContentCommand, ShapeConflict } from '../commands/command.ts';
import { joinPath, listMayReplace, parentOf, ROOT, rangeBelow } from '../commands/path.ts';
import type { TreeName } from '../commands/state-content.ts';
import { Ancestors } from './tables/ancestors.ts';
import type { Tree } from './tables/tree.ts';

/**
 * Checks a strict write against the shape of one tree. Such a write replaces the values that its leaves would hide. It is
 * refused if one of its own leaves would be hidden, or if it has a list for a branch that is not a list. Values that are
 * already hidden stay as they are.
 *
 * The checks use the net result of the write, so one of its operations can remove what is in the way of another.
 */
export class StrictWrites {
  readonly #tree: Tree;
  readonly #name: TreeName;
  readonly #pathsBetween: Database.Statement<[from: string, to: string], string>;

  constructor(db: Database.Database, tree: Tree, name: TreeName) {
    this.#tree = tree;
    this.#name = name;
    const between = `SELECT path FROM ${name} WHERE path >= ? AND path < ?`;
    this.#pathsBetween = db.prepare<[string, string], string>(between).pluck();
  }

  /** Returns a conflict, or the commands that remove the values which the operations would hide. Changes no row. */
  plan(operations: readonly ContentCommand[]): ShapeConflict | TreeCommand[] {
    const commands = operations.filter((one): one is TreeCommand => 'tree' in one && one.tree === this.#name);
    const net = combineCommands(commands);
    const [only, second] = net.leaves;
    if (only && !second && net.cleared.length === 0 && this.#tree.overwrites(only)) return [];
    const branches = new Ancestors(net.leaves);
    const { filled, covered } = this.#readAncestors(branches);
    const lists = commands.flatMap((one) => (isForLists(one) ? one.paths : []));
    if (lists.length > 0) {
      const isRemoved = removalsOf(combineCommands(commands.filter((one) => !isForLists(one))));
      const leaves = new Set(net.leaves.map(([path]) => path));
      const isWritten = (path: string) => leaves.has(path) || branches.has(path);
      const branch = lists.find(
        (list) =>
          !listMayReplace(this.#namesIn(list, isRemoved), (name) => isWritten(joinPath(list, `/${name}`))),
      );
      if (branch !== undefined) return { cause: 'notAList', path: branch };
    }
    const isRemoved = removalsOf(net);
    const isInFilled = (leaf: string) => filled.has(parentOf(leaf) ?? ROOT);
    const hidden = net.leaves.find(
      ([leaf]) =>
        branches.has(leaf) || (isInFilled(leaf) && this.#hasBelow(leaf, (path) => !isRemoved(path))),
    );
    if (hidden !== undefined) return { cause: 'hasChildren', path: hidden[0] };
    return covered.map((path) => ({ type: 'deleteValue', tree: this.#name, path }));
  }

  /** Returns the ancestors that have rows below them, and those that have a visible value. */
  #readAncestors({ paths }: Ancestors) {
    const filled = new Set<string>();
    const covered: string[] = [];
    for (const path of paths) {
      if (filled.has(path)) continue;
      if (this.#tree.isFilled(path))
        for (let up: string | null = path; up !== null && !filled.has(up); up = parentOf(up)) filled.add(up);
      else if (this.#tree.hasRow(path)) covered.push(path);
    }
    return { filled, covered };
  }

  #namesIn(branch: string, isRemoved: (path: string) => boolean): Set<string> {
    const { from, to } = rangeBelow(branch);
    const paths = this.#pathsBetween.all(from, to).filter((path) => !isRemoved(path));
    return new Set(paths.flatMap((path) => path.slice(from.length).split('/', 1)));
  }

  #hasBelow(branch: string, test: (path: string) => boolean): boolean {
    // Most paths have no rows below them, and an iterator costs more than this query.
    if (!this.#tree.hasRowsBelow(branch)) return false;
    const { from, to } = rangeBelow(branch);
    for (const path of this.#pathsBetween.iterate(from, to)) if (test(path)) return true;
    return false;
  }
}

function isForLists(
  command: TreeCommand,
): command is Extract<TreeCommand, { type: 'delete' }> & { onlyLists: true } {
  return command.type === 'delete' && command.onlyLists === true;
}

/** Returns a function that tells whether a change removes the stored row of a path. */
function removalsOf({ cleared, removed }: NetChange): (path: string) => boolean {
  const [branches, values] = [new Set(cleared), new Set(removed)];
  return (path) => {
    for (let at: string | null = path; at !== null; at = parentOf(at)) if (branches.has(at)) return true;
    return values.has(path);
  };
}
