import { FileError } from '@metad/cluster-api/internal/file-error';
import { canonicalPath, findKeyFault, parentOf, ROOT } from '@metad/kv-store/internal/portable';
import { addBranchesAbove, type Parsed, type Tree } from './tree.ts';

/** Each value's path repeats all keys above it, so long keys multiply the memory. A node allows far shorter paths. */
const MAX_PATH_CHARACTERS = 16 * 1024;
const MAX_CHARACTERS = 1024 ** 3;

/**
 * Flattens parsed documents into values by path. It refuses two values for one path, and a value above another, such as
 * `/a` with `/a/b`. So after a write, each value can be read back: none hides or overwrites another.
 */
export class Leaves {
  readonly values = new Map<string, string>();
  /** The paths that have values below them. */
  readonly branches = new Set<string>([ROOT]);
  /** The paths that were written as lists, also as empty ones. */
  readonly lists = new Set<string>();
  #characters = 0;

  /** Adds a document at a path. Throws a FileError. */
  add(base: string, { tree, where }: Parsed): this {
    const keys: string[] = [];
    const fail = (cause: string): never => {
      throw new FileError(`${where(keys)}: ${cause}`);
    };
    const visit = (path: string, part: Tree): void => {
      if (path.length > MAX_PATH_CHARACTERS) fail(`a path has more than ${MAX_PATH_CHARACTERS} characters`);
      if (typeof part === 'string') {
        const problem = this.set(path, part);
        if (problem !== null) fail(problem);
        return;
      }
      if (Array.isArray(part) && path !== ROOT) this.lists.add(path);
      for (const [key, child] of Object.entries(part)) {
        keys.push(key);
        // As in the API, a key may be a relative path.
        const fault = findKeyFault(key, child);
        if (fault !== null) fail(`${JSON.stringify(key)} ${fault}`);
        visit(canonicalPath(path === ROOT ? `/${key}` : `${path}/${key}`), child);
        keys.pop();
      }
    };
    visit(base, tree);
    return this;
  }

  /** Adds one value. Returns the reason if it can't be added. */
  set(path: string, value: string): string | null {
    const problem = this.#findProblem(path);
    if (problem !== null) return problem;
    this.#characters += path.length + value.length;
    if (this.#characters > MAX_CHARACTERS)
      return 'the paths and values need more than 1 GiB in total; split the input';
    this.values.set(path, value);
    addBranchesAbove(path, this.branches);
    return null;
  }

  #findProblem(path: string): string | null {
    if (path === ROOT) return "the root can't have a value; specify a path below it";
    if (this.values.has(path)) return `${path} is assigned two values; keep only one`;
    if (this.branches.has(path)) return describeValueAndBranch(path);
    for (let up = parentOf(path); up !== null && !this.branches.has(up); up = parentOf(up))
      if (this.values.has(up)) return describeValueAndBranch(up);
    return null;
  }
}

function describeValueAndBranch(path: string): string {
  return `${path} can't have both a value and values below it; note that a slash in a key separates path segments`;
}
