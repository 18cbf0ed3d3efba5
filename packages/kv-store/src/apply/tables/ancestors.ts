import { parentOf } from '../../commands/path.ts';
import type { Leaf } from '../../commands/state-content.ts';

/** The paths above the leaves of a write. */
export class Ancestors {
  /** Each path follows one of its children, or is the parent of a leaf. */
  readonly paths = new Set<string>();
  #maxLength = 0;

  constructor(leaves: readonly Leaf[]) {
    let last: string | null = null;
    for (const [path] of leaves) {
      const parent = parentOf(path);
      if (parent === last) continue;
      last = parent;
      this.#maxLength = Math.max(this.#maxLength, parent?.length ?? 0);
      for (let at = parent; at !== null && !this.paths.has(at); at = parentOf(at)) this.paths.add(at);
    }
  }

  /** Most leaves are longer than all ancestors. They need no lookup, for which V8 would intern the path. */
  has(path: string): boolean {
    return path.length <= this.#maxLength && this.paths.has(path);
  }
}
