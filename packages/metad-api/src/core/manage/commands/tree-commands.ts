import type { ContentCommand, Leaf, TreeName } from '@metad/kv-store';
import { findNameFault, joinPath, ROOT, segmentsOf } from '@metad/kv-store/internal';
import { badRequest, type Checked, ok, refuse } from '../../http/problem.ts';
import type { PathLimits } from '../../http/target.ts';
import { quote } from '../../render/quote.ts';
import type { JsonValue } from '../../routing/json-body.ts';
import type { Steps } from '../../steps.ts';
import { notAClient } from './named-network.ts';
import type { WriteSize } from './write-size.ts';

/**
 * The differences between the two trees of the manage API: the data (`data-tree.ts`) and the mappings
 * (`mapping-tree.ts`).
 */
export interface TreeKind {
  readonly tree: TreeName;
  /** Converts a path of the API to the stored path. Returns null if nothing can ever be stored there. */
  locate(path: string): string | null;
  /** Converts a document that is written to `path` into leaves. Also returns the stored path, and the paths of its outermost lists. */
  leavesOf(
    path: string,
    document: JsonValue,
    size: WriteSize,
  ): Steps<Checked<{ readonly path: string; readonly leaves: Leaf[]; readonly lists?: readonly string[] }>>;
  /** Converts a name from the parameter `subs` to the stored name of a child. Returns null if no child can have it. */
  childName(path: string, name: string): string | null;
}

export interface TreeKinds {
  readonly data: TreeKind;
  readonly mapping: TreeKind;
}

export interface LeafLimits extends PathLimits {
  readonly maxValueBytes: number;
  /** Maximum number of leaves in one write. Every node applies a write in one step, which blocks the node. */
  readonly maxLeaves: number;
}

/**
 * Returns the commands that write a document to a tree. `merge` (PUT) keeps other values at the path, except the old
 * items of the document's lists. `replace` (POST) deletes them all.
 */
export function* writeTree(
  kind: TreeKind,
  how: 'merge' | 'replace',
  written: { readonly path: string; readonly document: JsonValue },
  size: WriteSize,
): Steps<Checked<ContentCommand[]>> {
  const { tree } = kind;
  const found = yield* kind.leavesOf(written.path, written.document, size);
  if (found.type === 'problem') return found;
  const { path, leaves, lists = [] } = found.value;
  if (how === 'replace') return ok([{ type: how, tree, path, leaves }]);
  const merge = { type: how, tree, leaves };
  return ok(lists.length === 0 ? [merge] : [{ type: 'delete', tree, paths: lists, onlyLists: true }, merge]);
}

/**
 * Returns the command that deletes a path, or with `names` only these children. In the data, a name may be a relative
 * path. Missing names are ignored.
 */
export function* deleteFromTree(
  kind: TreeKind,
  deleted: { readonly path: string; readonly names: readonly string[] | null },
  size: WriteSize,
): Steps<Checked<ContentCommand>> {
  const { path, names } = deleted;
  const stored = kind.locate(path);
  const { tree } = kind;
  // Only the mappings have impossible names: each child of their root is a client.
  if (stored === null) return refuse(notAClient(null, segmentsOf(path)[0] ?? ''));
  if (names === null) return ok({ type: 'delete', tree, paths: [stored] });
  // For the root of the mappings, `stored` is a path that stands for all clients of one network. The clients themselves
  // are stored directly below the root, not below `stored`.
  const parent = path === ROOT ? ROOT : stored;
  const paths = new Set<string>();
  for (const name of names) {
    const fault = name.includes('/') ? findSubFault(tree, name) : null;
    if (fault !== null) return refuse(badRequest(`subs: ${quote(name)} ${fault}`));
    const child = kind.childName(parent, name);
    if (child === null && name.trim() !== '') return refuse(notAClient(null, name.trim()));
    if (child !== null && child !== '.' && child !== '..') paths.add(joinPath(parent, `/${child}`));
    const excess = size.addName(stored.length + name.length);
    if (excess !== null) return refuse(excess);
    if (size.steps.shouldYieldAfter(1, name.length)) yield;
  }
  return ok({ type: 'delete', tree, paths: [...paths] });
}

function findSubFault(tree: TreeName, path: string): string | null {
  return tree === 'data' && !path.startsWith('/')
    ? findNameFault(path)
    : 'is a path; expected the name of a child';
}
