import { isAtOrBelow, joinPath, ROOT } from '@metad/kv-store/internal';
import type { Steps } from '../../core/steps.ts';
import type { MatchedRule } from '../../core/view/access.ts';
import { bootAt } from '../../core/view/cloud-init.ts';
import type { Entitlement } from '../../core/view/entitlements.ts';
import { Layers } from '../../core/view/layers.ts';
import type { LeafReader } from '../../core/view/leaf-reader.ts';
import { FAVICON, type MappedKey, relativeTo, SELF } from '../../core/view/mapping.ts';

// The core of `/v1/explain`. A key of the mapping leads from `/self/KEY` to one or more paths of the data, its targets.
// Several targets are merged as layers, and later ones win.

/** Explains the content that a client sees at a path of the metadata API. */
export interface Explanation {
  /** The branches of the data tree that the path shows. Empty when the client's mapping has nothing at the path. */
  readonly branches: readonly Branch[];
  /** Whether some branches or leaves are missing because of the limits. */
  readonly truncated: boolean;
}

/** A branch of the data tree that the path shows, directly or through a key of the mapping. */
export interface Branch {
  /** The path that the client reads. */
  readonly path: string;
  /** The path in the data tree. */
  readonly data: string;
  /** The mapping key that leads to the branch. Null when the client reads it directly. */
  readonly mapped: MappedTarget | null;
  readonly leaves: readonly LeafVisibility[];
}

/** One target of a key. Each layer is a branch of its own. */
interface MappedTarget extends MappedKey {
  readonly target: string;
  /** Its index in `targets`. */
  readonly layer: number;
}

/** Whether the client sees a leaf, and why. */
export interface LeafVisibility {
  readonly path: string;
  readonly data: string;
  readonly visible: boolean;
  /** The rule that decided, or the mapping target for a client without rules. Null when nothing allows the leaf. */
  readonly ruling: MatchedRule | null;
  /** Whether the leaf is hidden because the client's own `/self` replaces that branch. */
  readonly isBehindSelf: boolean;
  /** The later layer that wins over this readable leaf. */
  readonly shadowedBy?: string;
}

type BranchPaths = Omit<Branch, 'leaves'>;

/**
 * Lists the leaves at a canonical path of the metadata API, visible or not, and the rule that decides about each. Stops
 * at the limits of `reader`. `searcher` looks for shadowing values in later layers, and has limits of its own.
 */
export function* explain(
  { reader, searcher }: { readonly reader: LeafReader; readonly searcher: LeafReader },
  entitlement: Entitlement,
  at: { readonly path: string; readonly maxBranches: number },
): Steps<Explanation> {
  const branches: Branch[] = [];
  for (const branch of branchesAt(entitlement, at.path)) {
    if (reader.isOverLimit || branches.length >= at.maxBranches) return { branches, truncated: true };
    const leaves = yield* reader.read({ tree: 'data', path: branch.data, as: null, takes: null });
    const byRules = leaves.map(([data]) => visibilityOf(data, branch, entitlement));
    const { mapped } = branch;
    const isLastLayer = mapped === null || mapped.layer === mapped.targets.length - 1;
    const checked = isLastLayer
      ? byRules
      : yield* withShadows(byRules, mapped, new Layers(searcher, entitlement.access, mapped.targets));
    branches.push({ ...branch, leaves: checked });
  }
  return { branches, truncated: reader.isOverLimit };
}

/** Marks the readable leaves of a layer that a later layer of the same key shadows. */
function* withShadows(
  byRules: readonly LeafVisibility[],
  { target, targets, layer }: MappedTarget,
  layers: Layers,
): Steps<LeafVisibility[]> {
  const checked: LeafVisibility[] = [];
  for (const leaf of byRules) {
    const overlays = leaf.visible ? yield* layers.overlaysTo(relativeTo(leaf.data, target)) : [];
    const shadow = overlays.find(({ first }) => first > layer);
    const shadowedBy = shadow && targets[shadow.winner];
    checked.push(shadowedBy === undefined ? leaf : { ...leaf, visible: false, shadowedBy });
  }
  return checked;
}

/** The branches of the data tree that a path shows, in the order of a normal read. */
function branchesAt(entitlement: Entitlement, path: string): BranchPaths[] {
  if (path === FAVICON || bootAt(entitlement, path) !== null) return [];
  if (isAtOrBelow(path, SELF)) return mappedBranches(entitlement, path);
  const branch = { path, data: path, mapped: null };
  return path === ROOT ? [branch, ...mappedBranches(entitlement, SELF)] : [branch];
}

function mappedBranches({ mapping }: Entitlement, path: string): BranchPaths[] {
  const below = relativeTo(path, SELF);
  return (mapping ?? []).flatMap(({ key, targets }) => {
    if (!isAtOrBelow(below, key) && !isAtOrBelow(key, below)) return [];
    const rest = isAtOrBelow(below, key) ? relativeTo(below, key) : ROOT;
    return targets.map((target, layer) => ({
      path: joinPath(SELF + key, rest),
      data: joinPath(target, rest),
      mapped: { key, targets, target, layer },
    }));
  });
}

function visibilityOf(data: string, branch: BranchPaths, { access, mapping }: Entitlement): LeafVisibility {
  const ruling = access?.decidingRule(data) ?? null;
  const isBehindSelf = branch.path === ROOT && mapping !== null && isAtOrBelow(data, SELF);
  const path = joinPath(branch.path, relativeTo(data, branch.data));
  return { path, data, visible: !isBehindSelf && (ruling?.allows ?? false), ruling, isBehindSelf };
}
