import { isAtOrBelow } from '@metad/kv-store/internal';
import { StepMeter, type Steps } from '../steps.ts';
import type { Access } from '../view/access.ts';
import { Layers } from '../view/layers.ts';
import type { LeafReader } from '../view/leaf-reader.ts';
import { type MappedSource, relativeTo } from '../view/mapping.ts';

export interface LayerChanges {
  readonly access: Access | null;
  /** The changed leaves, and whether each one existed before. */
  readonly existed: ReadonlyMap<string, boolean>;
  /** Reads the data from before the changes. */
  readonly earlier: LeafReader;
  readonly present: LeafReader;
}

/** This many comparisons of paths take as long as reading a leaf. */
const PATH_CHECKS_PER_LEAF = 32;

/** `unclear`: only a comparison of the whole responses can tell. */
type Effect = 'shadowed' | 'seen' | 'unclear';

/**
 * Classifies changes in the layers of a mapping key, which are several targets of which later ones win: `seen` if the
 * client sees one of the changes, `shadowed` if later layers hide them all. It looks only at the paths that lead to the
 * changed leaves, so the size of the response does not matter.
 */
export function* classifyLayerChanges(
  sources: readonly MappedSource[],
  { access, existed, earlier, present }: LayerChanges,
): Steps<{ readonly effect: Effect }> {
  const meter = new StepMeter();
  for (const { targets, below } of sources) {
    if (meter.shouldYieldAfter((targets.length * existed.size) / PATH_CHECKS_PER_LEAF)) yield;
    const [layersBefore, layersNow] = [
      new Layers(earlier, access, targets),
      new Layers(present, access, targets),
    ];
    for (const { leaf, layer, path } of layerPositionsOf([...existed.keys()], targets)) {
      // A leaf outside the requested path matters only if it changes how the layers combine above that path.
      const isInAnswer = isAtOrBelow(path, below);
      const before = yield* layersBefore.overlaysTo(isInAnswer ? path : below);
      // `first <= layer` all along the path: no later layer shadows the leaf. So the client saw its old value.
      if (isInAnswer && before.every(({ first }) => first <= layer) && existed.get(leaf))
        return { effect: 'seen' };
      const after = yield* layersNow.overlaysTo(isInAnswer ? path : below);
      const isShown = isInAnswer && after.every(({ first }) => first <= layer);
      // The response has something where it had nothing, for example a new member of a cluster.
      if (isInAnswer && before.at(-1)?.winner === -1 && after.at(-1)?.winner !== -1)
        return { effect: 'seen' };
      // The leaf is not shadowed now, or the layers combine in another way. The response may still be the same.
      if (isShown || after.some(({ first }, i) => first !== before[i]?.first)) return { effect: 'unclear' };
    }
  }
  return { effect: 'shadowed' };
}

/**
 * Returns the position of each leaf in each layer: the layer's index, and the leaf's path relative to it. One layer may
 * contain another, so a leaf can have several positions.
 */
export function layerPositionsOf(leaves: readonly string[], targets: readonly string[]) {
  return targets.flatMap((target, layer) =>
    leaves
      .filter((leaf) => isAtOrBelow(leaf, target))
      .map((leaf) => ({ leaf, layer, path: relativeTo(leaf, target) })),
  );
}
