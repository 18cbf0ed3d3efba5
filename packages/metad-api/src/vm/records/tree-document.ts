import { ROOT } from '@metad/kv-store/internal';
import type { Document } from '../../core/render/document.ts';
import type { Tree } from '../../core/render/read-result.ts';

type Branch = Map<string, Document>;

/** Converts a tree to a document, as a part of a larger one. Fields have the order of `tree.leaves`. */
export function documentOf(tree: Tree): Document {
  const root: Branch = new Map();
  const branches = new Map<string, Branch>([[ROOT, root]]);
  for (const path of tree.emptyTrees) branchAt(path, branches);
  for (const [path, value] of tree.leaves) {
    const slash = path.lastIndexOf('/');
    branchAt(slash <= 0 ? ROOT : path.slice(0, slash), branches).set(path.slice(slash + 1), value);
  }
  return root;
}

function branchAt(path: string, branches: Map<string, Branch>): Branch {
  const known = branches.get(path);
  if (known !== undefined) return known;
  const slash = path.lastIndexOf('/');
  const branch: Branch = new Map();
  branchAt(slash <= 0 ? ROOT : path.slice(0, slash), branches).set(path.slice(slash + 1), branch);
  branches.set(path, branch);
  return branch;
}
