import { isAtOrBelow, joinPath, ROOT, segmentsOf } from '@metad/kv-store/internal';
import { StepMeter, type Steps } from '../steps.ts';
import type { Access } from './access.ts';
import { withEarlierLeaves } from './earlier-data.ts';
import { Layers } from './layers.ts';
import { type LeafPages, LeafReader, type ReadLimits } from './leaf-reader.ts';
import { type MappedSource, relativeTo } from './mapping.ts';
import { findName } from './readable-leaves.ts';

/** The limits of a patch. Beyond them, the whole document is cheaper, because clients share its rendering. */
export const PATCH_LIMITS: ReadLimits = { maxLeaves: 1000, maxBytes: 2 * 1024 * 1024 };

/** The new values by their paths, relative to the source. Null removes a path and everything below it. */
export type Edits = Map<string, string | null>;

/** Changed leaves, and whether each one existed before. */
export type ChangedLeaves = ReadonlyMap<string, boolean>;

/** What a document shows of the data at one place. */
export interface Source extends MappedSource {
  /** Set for the data in the document `/`, which exists even without data. */
  readonly isRoot?: boolean;
}

/**
 * Finds the difference between what a client saw of a source and what it sees now, under the same rules. It reads only along
 * the paths of the changed leaves, so the size of the source does not matter. The result must agree with
 * `metadata-read.ts`, which `patch-reader.model.test.ts` checks.
 *
 * A null is only set above a leaf that the client had. So a patch has no name that the client could not read.
 */
export class Difference {
  readonly edits: Edits = new Map();
  /** False if the edits are the same for all rules that allow the same changed leaves. */
  dependsOnOtherLeaves = false;
  readonly #source: Source;
  readonly #access: Access;
  readonly #pages: LeafPages;
  readonly #maxEdits: number;
  readonly #reader: LeafReader;
  #earlierReader: LeafReader | null = null;
  readonly #meter = new StepMeter();
  #bytes = 0;

  /** `pages` has the current data. The search ends when it has found more than `maxEdits`. */
  constructor(source: Source, access: Access, pages: LeafPages, maxEdits = PATCH_LIMITS.maxLeaves) {
    this.#source = source;
    this.#access = access.in(pages);
    this.#pages = pages;
    this.#maxEdits = maxEdits;
    this.#reader = new LeafReader(pages, PATCH_LIMITS);
  }

  /** The cost of the reads so far. */
  get steps(): number {
    return this.#reader.steps + (this.#earlierReader?.steps ?? 0);
  }

  /** Fills `edits` from the changed leaves, which must be readable. Beyond the limits, the edits are not reliable. */
  *find(existed: ChangedLeaves): Steps<{ readonly isOverLimit: boolean }> {
    const { targets, isRoot } = this.#source;
    const layers = targets.length > 1 ? new Layers(this.#reader, this.#access, targets) : null;
    this.dependsOnOtherLeaves = layers !== null;
    if (layers !== null && hasPassedOn(existed, this.#access)) return { isOverLimit: true };
    const removed = yield* layers === null
      ? this.#compareLeaves(existed)
      : this.#compareLayers(existed, layers);
    const branches = new Set(isRoot ? [ROOT] : []);
    for (const leaf of removed) if (!this.#isOverLimit) yield* this.#remove(leaf, layers, branches);
    return { isOverLimit: this.#isOverLimit };
  }

  get #isOverLimit(): boolean {
    const hasReadTooMuch = this.#reader.isOverLimit || this.#earlierReader?.isOverLimit === true;
    return hasReadTooMuch || this.edits.size > this.#maxEdits || this.#bytes > PATCH_LIMITS.maxBytes;
  }

  /** Sets the new values of a single target. Returns the removed leaves, relative to the target. */
  *#compareLeaves(existed: ChangedLeaves): Steps<string[]> {
    const removed: string[] = [];
    for (const [leaf, didExist] of existed) {
      const first = this.#pages.leavesPage('data', leaf, { after: null, limit: 1 })[0];
      const path = relativeTo(leaf, this.#source.targets[0] ?? ROOT);
      if (first?.[0] === leaf && this.#access.allows(leaf)) this.#set(path, first[1]);
      else if (didExist) removed.push(path);
      if (this.#isOverLimit) break;
      if (this.#meter.shouldYieldAfter(1)) yield;
    }
    return removed;
  }

  /** Like `#compareLeaves`, for merged targets. A change in one layer can hide or uncover a whole branch of another. */
  *#compareLayers(existed: ChangedLeaves, now: Layers): Steps<string[]> {
    const { targets, below } = this.#source;
    this.#earlierReader = readerBefore(this.#pages, existed, PATCH_LIMITS);
    const before = new Layers(this.#earlierReader, this.#access, targets);
    const roots = new Set<string>();
    const removed: string[] = [];
    // One layer may contain another, so a leaf can have several positions.
    const pathsIn = (leaf: string) =>
      targets.filter((one) => isAtOrBelow(leaf, one)).map((one) => relativeTo(leaf, one));
    for (const path of [...existed.keys()].flatMap(pathsIn)) {
      // A leaf outside the requested path matters only if it changes how the layers combine above that path.
      const isInside = isAtOrBelow(path, below);
      const end = isInside ? path : below;
      const [earlier, present] = [yield* before.overlaysTo(end), yield* now.overlaysTo(end)];
      const depth = present.findIndex(({ first }, i) => first !== earlier[i]?.first);
      const top = depth < 0 ? end : `/${segmentsOf(end).slice(0, depth).join('/')}`;
      const root = isAtOrBelow(top, below) ? top : below;
      if ((!isInside && depth < 0) || roots.has(root)) continue;
      roots.add(root);
      const as = root === ROOT ? '' : root;
      // A changed leaf has an unknown value here, which equals no other.
      const old = new Map(yield* before.read(root, as));
      for (const [leaf, value] of yield* now.read(root, as)) {
        if (old.get(leaf) !== value) this.#set(leaf || ROOT, value);
        old.delete(leaf);
      }
      for (const leaf of old.keys()) removed.push(leaf || ROOT);
      if (this.#isOverLimit || (this.#maxEdits === 0 && removed.length > 0)) break;
    }
    return removed;
  }

  /**
   * Puts a null on the highest branch that has vanished with a leaf, because a merge patch never removes an empty object. It
   * needs no null if a value has replaced such a branch, or if a branch has replaced the leaf. `branches` has the paths that are
   * known to be branches.
   */
  *#remove(leaf: string, layers: Layers | null, branches: Set<string>): Steps<void> {
    const { targets, below } = this.#source;
    this.dependsOnOtherLeaves = true;
    let path = below;
    for (const name of ['', ...segmentsOf(relativeTo(leaf, below))]) {
      path = joinPath(path, `/${name}`);
      if (branches.has(path)) continue;
      if (this.edits.has(relativeTo(path, below))) return;
      const winner = layers === null ? 0 : ((yield* layers.overlaysTo(path)).at(-1)?.winner ?? -1);
      const target = targets[winner];
      const first =
        target === undefined ? null : yield* findName(this.#reader, this.#access, joinPath(target, path));
      if (first === null) return this.#set(path, null);
      branches.add(path);
    }
  }

  /** `path` is relative to the targets. */
  #set(path: string, value: string | null): void {
    this.edits.set(relativeTo(path, this.#source.below), value);
    this.#bytes += value?.length ?? 0;
  }
}

/** Whether a changed leaf that a client could see now belongs to another tenant. `readerBefore` would then miss it. */
export function hasPassedOn(existed: ChangedLeaves, access: Access): boolean {
  return access.fenceKeyAt(ROOT) !== '' && existed.keys().some((leaf) => !access.allows(leaf));
}

/** Reads the data from before the changes. The leaves that existed then have an unknown value. */
export function readerBefore(pages: LeafPages, existed: ChangedLeaves, limits: ReadLimits): LeafReader {
  const { old = [], appeared } = Object.groupBy(existed.keys(), (leaf) =>
    existed.get(leaf) ? 'old' : 'appeared',
  );
  return new LeafReader(withEarlierLeaves(pages, old), limits, new Set(appeared));
}
