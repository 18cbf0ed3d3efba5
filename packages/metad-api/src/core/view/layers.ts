import type { Leaf } from '@metad/kv-store';
import { joinPath, parentOf, ROOT, segmentsOf } from '@metad/kv-store/internal';
import { compareUtf8, sorted } from '../sort.ts';
import { StepMeter, type Steps } from '../steps.ts';
import type { Access } from './access.ts';
import type { LeafReader } from './leaf-reader.ts';
import { findName, nameBelow, readableLeaves } from './readable-leaves.ts';

/** What one layer has at a path, after the rules. A list is a branch with exactly the keys 0 to n-1. */
export type Shape = 'missing' | 'value' | 'list' | 'branch';

/** How the layers combine at one path. Both numbers are indexes of layers. */
export interface Overlay {
  /** The first layer that contributes to the result. Earlier layers are shadowed at and below the path. */
  readonly first: number;
  /** The last layer with something at the path; -1 for none. */
  readonly winner: number;
}

/**
 * Combines the shapes that the layers have at one path. Only branches merge. A value or a list replaces all earlier
 * layers, and any later layer replaces it.
 */
function overlayOf(shapes: readonly Shape[]): Overlay {
  const winner = shapes.findLastIndex((shape) => shape !== 'missing');
  const lastReplacing = shapes.findLastIndex((shape) => shape === 'value' || shape === 'list');
  return { first: Math.min(lastReplacing + 1, Math.max(winner, 0)), winner };
}

/**
 * Merges the layers of one mapping key, as one client sees them in one state. A key of `/self` may have several
 * targets, such as `/defaults` and `/roles/web`. These are its layers, and later ones win. Paths are relative to the
 * key.
 *
 * A read below the key first finds what each layer has above the requested path: a value, a list or a branch. These
 * shapes tell which layers contribute to the result, so no layer has to be read completely.
 */
export class Layers {
  readonly #reader: LeafReader;
  readonly #access: Access | null;
  readonly #targets: readonly string[];
  readonly #overlays = new Map<string, Overlay>();

  constructor(reader: LeafReader, access: Access | null, targets: readonly string[]) {
    this.#reader = reader;
    this.#access = access;
    this.#targets = targets;
  }

  /** The merged leaves at or below `path`, sorted. `as` replaces `path` at their start. */
  *read(path: string, as: string): Steps<readonly Leaf[]> {
    const parent = parentOf(path);
    const above = parent === null ? [] : yield* this.overlaysTo(parent);
    const parts: (readonly Leaf[])[] = [];
    for (const target of this.#targets.slice(above.at(-1)?.first)) {
      parts.push(yield* readableLeaves(this.#reader, this.#access, { path: joinPath(target, path), as }));
    }
    if (this.#reader.isOverLimit) return [];
    const merge = new Merge();
    yield* merge.add(parts, as);
    return yield* sorted(merge.leaves, ([a], [b]) => compareUtf8(a, b));
  }

  /** Whether a later layer hides what `layer` has at `path`. */
  *shadows({ layer, path }: { readonly layer: number; readonly path: string }): Steps<boolean> {
    return (yield* this.overlaysTo(path)).some(({ first }) => first > layer);
  }

  /**
   * Returns how the layers combine on the way to `path`: one overlay for the key itself, and one for each name in
   * `path`.
   */
  *overlaysTo(path: string): Steps<readonly Overlay[]> {
    const overlays: Overlay[] = [];
    let at = ROOT;
    for (const name of ['', ...segmentsOf(path)]) {
      at = joinPath(at, `/${name}`);
      const overlay = this.#overlays.get(at) ?? (yield* this.#overlayAt(at, overlays.at(-1)));
      this.#overlays.set(at, overlay);
      overlays.push(overlay);
    }
    return overlays;
  }

  /**
   * Combines the layers at `path`. Those that are shadowed or missing in `above`, its parent's overlay, are not read.
   */
  *#overlayAt(path: string, above: Overlay | undefined): Steps<Overlay> {
    const { first: from = 0, winner: to = this.#targets.length } = above ?? {};
    const shapes: Shape[] = [];
    for (const [i, target] of this.#targets.entries()) {
      shapes.push(i < from || i > to ? 'missing' : yield* this.shapeAt(joinPath(target, path)));
    }
    const { first, winner } = overlayOf(shapes);
    return { first: Math.max(first, from), winner };
  }

  /** Finds the shape of the data at a path. The first leaf usually shows that a branch is not a list. */
  *shapeAt(path: string): Steps<Shape> {
    const first = yield* findName(this.#reader, this.#access, path);
    if (first === null) return 'missing';
    if (first === '') return 'value';
    if (!INDEX.test(first) || (yield* findName(this.#reader, this.#access, joinPath(path, '/0'))) === null)
      return 'branch';
    const names = new ListDetector();
    yield* findName(this.#reader, this.#access, path, (name) => !names.add(name));
    return names.shape;
  }
}

/** Merges layers that were read completely. */
class Merge {
  readonly leaves: Leaf[] = [];
  readonly #meter = new StepMeter();

  /** Merges the layers at `path` into `leaves`. Each item of `parts` has the leaves of one layer at or below `path`. */
  *add(parts: readonly (readonly Leaf[])[], path: string): Steps<void> {
    if (parts.length === 1) return yield* this.#take(parts[0]);
    const layers: Children[] = [];
    for (const part of parts) layers.push(yield* this.#childrenOf(part, path));
    const { first, winner } = overlayOf(layers.map(({ shape }) => shape));
    if (first === winner) return yield* this.#take(parts[winner]);
    const merged = layers.slice(first).map(({ byName }) => byName);
    for (const byName of merged) {
      for (const name of byName.keys()) {
        const below = merged.map((layer) => layer.get(name)).filter((part) => part !== undefined);
        for (const layer of merged) layer.delete(name);
        yield* this.add(below, `${path}/${name}`);
      }
    }
  }

  *#take(leaves: readonly Leaf[] = []): Steps<void> {
    for (const leaf of leaves) {
      this.leaves.push(leaf);
      if (this.#meter.shouldYieldAfter(1)) yield;
    }
  }

  *#childrenOf(leaves: readonly Leaf[], path: string): Steps<Children> {
    const byName = new Map<string, Leaf[]>();
    const names = new ListDetector();
    for (const leaf of leaves) {
      const name = nameBelow(leaf[0], path);
      names.add(name);
      byName.getOrInsert(name, []).push(leaf);
      // This costs a fraction of reading the leaf.
      if (this.#meter.shouldYieldAfter(0.25)) yield;
    }
    return { byName, shape: byName.has('') ? 'value' : names.shape };
  }
}

interface Children {
  readonly shape: Shape;
  readonly byName: Map<string, Leaf[]>;
}

const INDEX = /^(?:0|[1-9]\d*)$/;

/** Tells from the names in a branch whether it is a list. */
class ListDetector {
  readonly #indexes = new Set<string>();
  #highest = -1;
  #hasOthers = false;

  /** Returns whether the branch can still be a list. */
  add(name: string): boolean {
    this.#hasOthers ||= !INDEX.test(name);
    if (this.#hasOthers) return false;
    this.#indexes.add(name);
    this.#highest = Math.max(this.#highest, Number(name));
    return true;
  }

  get shape(): Shape {
    if (this.#hasOthers || this.#highest >= this.#indexes.size) return 'branch';
    return this.#indexes.size === 0 ? 'missing' : 'list';
  }
}
