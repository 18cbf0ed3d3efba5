import { isAtOrBelow, joinPath, ROOT, segmentsOf } from '@metad/kv-store/internal';
import { StepMeter, type Steps } from '../steps.ts';
import type { Access } from '../view/access.ts';
import { withEarlierLeaves } from '../view/earlier-data.ts';
import type { Entitlement } from '../view/entitlements.ts';
import { Layers } from '../view/layers.ts';
import { type LeafPages, LeafReader, type ReadLimits } from '../view/leaf-reader.ts';
import {
  belowSelf,
  findMapped,
  type MappedPath,
  type MappedSource,
  relativeTo,
  SELF,
} from '../view/mapping.ts';
import { readableLeaves } from '../view/readable-leaves.ts';
import type { DataChanges } from '../wait/entitlement-comparison.ts';
import { layerPositionsOf } from '../wait/shadowed-changes.ts';

/** The limits of a patch. Beyond them, the whole document is cheaper, because clients share its rendering. */
export const PATCH_LIMITS: ReadLimits = { maxLeaves: 1000, maxBytes: 2 * 1024 * 1024 };

/** Each changed part searches all changes since the base, so a large mapping needs a limit. It is a few milliseconds. */
const MAX_PATH_CHECKS = 200_000;

/** The new values by their paths in the document. Null removes a path and everything below it. */
export type Edits = Map<string, string | null>;

/** A source of a document, and the path at which the document shows it. */
interface Part extends MappedSource {
  readonly at: string;
  /** Set for the data in the document `/`, which exists even without data. A mapping hides the data at `/self` there. */
  readonly root?: { readonly hidesSelf: boolean };
}

interface Comparison {
  readonly access: Access;
  /** The current data. */
  readonly pages: LeafPages;
  /** False if no leaf at or below these paths has changed since the client's copy. */
  readonly mayHaveChanged: (paths: readonly string[]) => boolean;
  /** Calls its argument for the leaves that changed since the client's copy, oldest change first. */
  readonly someLeaf: (visit: Parameters<DataChanges['someLeaf']>[2]) => boolean;
}

/**
 * Finds the difference between a branch that a client has and the branch that it sees now, under the same entitlement. It
 * reads only along the paths of the changed leaves, so the size of the document does not matter. The result must agree with
 * `metadata-read.ts`, which `patch-reader.model.test.ts` checks.
 *
 * Only readable leaves are considered, and a null is only sent above a leaf that the client had. So a patch has no name that
 * the client could not read.
 */
export class Difference {
  readonly edits: Edits = new Map();
  readonly #comparison: Comparison;
  readonly #reader: LeafReader;
  readonly #meter = new StepMeter();
  #bytes = 0;
  #pathChecks = 0;
  #isOverLimit = false;

  constructor(comparison: Comparison) {
    this.#comparison = comparison;
    this.#reader = new LeafReader(comparison.pages, PATCH_LIMITS);
  }

  /** Fills `edits`. The result tells why there is no patch, or is null. */
  *find(
    entitlement: Entitlement,
    path: string,
  ): Steps<{ readonly fault: 'too_large' | 'not_branch' | null }> {
    for (const part of changedPartsOf(entitlement, path, this.#comparison.mayHaveChanged)) {
      const existed = this.#changedLeaves(part);
      if (existed.size > 0 && !this.#isOverLimit) yield* this.#compare(part, existed);
      if (this.#isOverLimit || this.#reader.isOverLimit) return { fault: 'too_large' };
    }
    // The document itself has vanished, or has become a value.
    return { fault: this.edits.has(ROOT) ? 'not_branch' : null };
  }

  /** Returns the readable leaves of a part that have changed, and whether each one existed before. */
  #changedLeaves({ targets, root }: Part): Map<string, boolean> {
    const { access, someLeaf } = this.#comparison;
    const existed = new Map<string, boolean>();
    this.#isOverLimit ||= someLeaf((leaf, hasAppeared) => {
      this.#pathChecks += targets.length;
      if (this.#pathChecks > MAX_PATH_CHECKS) return true;
      const isInPart = targets.some((target) => isAtOrBelow(leaf, target));
      if (!isInPart || existed.has(leaf) || (root?.hidesSelf && isAtOrBelow(leaf, SELF))) return false;
      if (access.allows(leaf)) existed.set(leaf, !hasAppeared);
      return existed.size > PATCH_LIMITS.maxLeaves;
    });
    return existed;
  }

  *#compare(part: Part, existed: ReadonlyMap<string, boolean>): Steps<void> {
    const { targets } = part;
    const layers = targets.length > 1 ? new Layers(this.#reader, this.#comparison.access, targets) : null;
    const removed = yield* layers === null
      ? this.#compareLeaves(part, existed)
      : this.#compareLayers(part, existed, layers);
    if (removed.length === 0) return;
    const branches = new Set(part.root === undefined ? [] : [ROOT]);
    for (const leaf of removed) yield* this.#remove(leaf, part, { layers, branches });
  }

  /** Sets the new values of a single target. Returns the removed leaves, relative to the target. */
  *#compareLeaves(part: Part, existed: ReadonlyMap<string, boolean>): Steps<string[]> {
    const removed: string[] = [];
    for (const [leaf, didExist] of existed) {
      const first = this.#comparison.pages.leavesPage('data', leaf, { after: null, limit: 1 })[0];
      const path = relativeTo(leaf, part.targets[0] ?? ROOT);
      if (first?.[0] === leaf) this.#set(part, path, first[1]);
      else if (didExist) removed.push(path);
      if (this.#isOverLimit) break;
      if (this.#meter.shouldYieldAfter(1)) yield;
    }
    return removed;
  }

  /** Like `#compareLeaves`, for merged targets. A change in one layer can hide or uncover a whole branch of another. */
  *#compareLayers(part: Part, existed: ReadonlyMap<string, boolean>, now: Layers): Steps<string[]> {
    const { access, pages } = this.#comparison;
    const leaves = [...existed.keys()];
    const old = leaves.filter((leaf) => existed.get(leaf));
    const appeared = new Set(leaves.filter((leaf) => !existed.get(leaf)));
    const earlierReader = new LeafReader(withEarlierLeaves(pages, old), PATCH_LIMITS, appeared);
    const before = new Layers(earlierReader, access, part.targets);
    const roots = new Set<string>();
    for (const { path } of layerPositionsOf(leaves, part.targets)) {
      // A leaf outside the requested path matters only if it changes how the layers combine above that path.
      const isInside = isAtOrBelow(path, part.below);
      const end = isInside ? path : part.below;
      const [earlier, present] = [yield* before.overlaysTo(end), yield* now.overlaysTo(end)];
      const depth = present.findIndex(({ first }, i) => first !== earlier[i]?.first);
      const root = depth < 0 ? end : `/${segmentsOf(end).slice(0, depth).join('/')}`;
      if (isInside || depth >= 0) roots.add(isAtOrBelow(root, part.below) ? root : part.below);
    }
    const removed: string[] = [];
    for (const root of roots) {
      const as = root === ROOT ? '' : root;
      // A changed leaf has an unknown value here, which equals no other.
      const earlier = new Map(yield* before.read(root, as));
      for (const [path, value] of yield* now.read(root, as)) {
        if (earlier.get(path) !== value) this.#set(part, path || ROOT, value);
        earlier.delete(path);
      }
      for (const path of earlier.keys()) removed.push(path || ROOT);
    }
    this.#isOverLimit ||= earlierReader.isOverLimit;
    return removed;
  }

  /**
   * Puts a null on the highest branch that has vanished with a leaf, because a merge patch never removes an empty object. It
   * needs no null if a value has replaced such a branch, or if a branch has replaced the leaf. `branches` has the paths that are
   * known to be branches.
   */
  *#remove(
    leaf: string,
    part: Part,
    { layers, branches }: { readonly layers: Layers | null; readonly branches: Set<string> },
  ): Steps<void> {
    let path = part.below;
    for (const name of ['', ...segmentsOf(relativeTo(leaf, part.below))]) {
      path = joinPath(path, `/${name}`);
      if (branches.has(path)) continue;
      if (this.edits.has(pathInDocument(part, path))) return;
      const winner = layers === null ? 0 : ((yield* layers.overlaysTo(path)).at(-1)?.winner ?? -1);
      const target = part.targets[winner];
      if (target === undefined || !(yield* this.#hasLeaves(joinPath(target, path))))
        return this.#set(part, path, null);
      branches.add(path);
    }
  }

  *#hasLeaves(path: string): Steps<boolean> {
    let isFound = false;
    const until = (): boolean => {
      isFound = true;
      return true;
    };
    yield* readableLeaves(this.#reader, this.#comparison.access, { path, as: '', until });
    return isFound;
  }

  #set(part: Part, path: string, value: string | null): void {
    this.edits.set(pathInDocument(part, path), value);
    this.#bytes += value?.length ?? 0;
    this.#isOverLimit ||= this.edits.size > PATCH_LIMITS.maxLeaves || this.#bytes > PATCH_LIMITS.maxBytes;
  }
}

/** `path` is relative to the targets of the part. */
function pathInDocument({ at, below }: Part, path: string): string {
  return joinPath(at, relativeTo(path, below));
}

/** The groups of a mapping are shown even if they are empty, so only the parts of a document can change. */
function changedPartsOf(
  { mapping }: Entitlement,
  path: string,
  mayHaveChanged: Comparison['mayHaveChanged'],
): readonly Part[] {
  const isRoot = path === ROOT;
  const mapped: MappedPath =
    isRoot || isAtOrBelow(path, SELF)
      ? findMapped(mapping, isRoot ? ROOT : belowSelf(path))
      : { type: 'key', targets: [path], below: ROOT };
  if (mapped.type === 'key')
    return mayHaveChanged(mapped.targets) ? [{ targets: mapped.targets, below: mapped.below, at: ROOT }] : [];
  const parts: Part[] = [];
  for (const { key, targets } of mapped.type === 'group' ? mapped.keys : [])
    if (mayHaveChanged(targets)) parts.push({ targets, below: ROOT, at: isRoot ? SELF + key : key });
  if (isRoot && mayHaveChanged([ROOT]))
    parts.push({ targets: [ROOT], below: ROOT, at: ROOT, root: { hidesSelf: mapping !== null } });
  return parts;
}
