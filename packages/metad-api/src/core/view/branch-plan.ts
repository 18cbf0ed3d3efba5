import { joinPath, ROOT } from '@metad/kv-store/internal';
import { QUERY_COST, StepMeter, type Steps } from '../steps.ts';
import { type Access, namesBelow } from './access.ts';
import { Layers, type Shape } from './layers.ts';
import { LAST_CHARACTER, type LeafPages, LeafReader, METADATA_LIMITS } from './leaf-reader.ts';
import { keysByName, type MappedKey, type MappedSource } from './mapping.ts';
import { nameBelow } from './readable-leaves.ts';
import { describeAccess } from './rule-keys.ts';

/**
 * One object of a response: the data of its targets, and mapping keys that replace children of the same name. A group of
 * `/self` has only keys. Only the root has both.
 */
export interface Branch extends MappedSource {
  readonly keys: readonly MappedKey[];
}

/** Divides the children of a branch into those that many clients see alike, and the exceptions. */
export interface BranchPlan {
  /**
   * The data path that provides all children but the exceptions. None of the client's rules mentions such a child by
   * name, and no other layer has it. Null if all children are exceptions.
   */
  readonly listed: string | null;
  readonly exceptions: ReadonlySet<string>;
  /** Describes any child as mapping keys that start with its name. There are none if the client can't see it. */
  keysOf(name: string): readonly MappedKey[];
}

interface PlanParts {
  readonly view: LeafPages;
  readonly access: Access;
  /** Runs `steps`, unless their result is cached. The result depends only on `key`, and on the data below `path`. */
  remember(key: string, path: string, steps: Steps<string>): Steps<string>;
}

/**
 * With at most this many children, each child is an exception. Such children, like the roles of a cluster, are often
 * large, and a change in one of them then leaves the others cached.
 */
const FEW_CHILDREN = 16;
/** If two layers have more children than this, merging them whole costs less than a cache entry for each child. */
const MAX_LAYERED_CHILDREN = 16_384;

/** Whether clients that don't see exactly the same in this branch may still see parts of it alike. */
export function isDivisible({ targets, keys }: Branch, access: Access): boolean {
  const [target = ROOT] = targets;
  return keys.length > 0 || targets.length > 1 || access.allowsAllBelow(target) === null;
}

/** What one layer contributes to a branch. */
interface Layer {
  readonly path: string;
  /** The number of children in the data, up to a limit. It is 0 if the data were not read. */
  readonly count: number;
  /** Returns the names of the children that the client may be able to see. */
  names(): ReadonlySet<string>;
}

/** Returns null if the branch must be read whole. */
export function* planBranch(branch: Branch, parts: PlanParts): Steps<BranchPlan | null> {
  const { access } = parts;
  const paths = yield* contributingPaths(branch, parts);
  const limit = paths.length > 1 ? MAX_LAYERED_CHILDREN : FEW_CHILDREN;
  const layers: Layer[] = [];
  for (const path of paths) layers.push(yield* readLayer(path, limit, parts));
  const [widest, second] = layers.toSorted((a, b) => b.count - a.count);
  if (second !== undefined && second.count > limit) return null;
  const listed = widest !== undefined && widest.count > FEW_CHILDREN ? widest : null;
  const namesIn = new Map(layers.filter((layer) => layer !== listed).map((layer) => [layer, layer.names()]));
  const mapped = keysByName(branch.keys);
  const exceptions = new Set(mapped.keys());
  for (const names of namesIn.values()) for (const name of names) exceptions.add(name);
  if (listed !== null) for (const name of namesBelow(access.match(listed.path))) exceptions.add(name);
  const keysOf = (name: string): readonly MappedKey[] => {
    const key = `/${name}`;
    const targets = layers
      .filter((layer) => namesIn.get(layer)?.has(name) ?? true)
      .map(({ path }) => joinPath(path, key))
      .filter((path) => access.allowsAllBelow(path) !== false);
    return mapped.get(name) ?? (targets.length === 0 ? [] : [{ key, targets }]);
  };
  return { listed: listed?.path ?? null, exceptions, keysOf };
}

/** Returns the data paths of the layers that are not shadowed. If there are several, their children are merged by name. */
function* contributingPaths({ targets, below }: MappedSource, parts: PlanParts): Steps<readonly string[]> {
  const paths = targets.map((target) => joinPath(target, below));
  if (paths.length < 2) return paths;
  const overlay = (yield* new RememberedLayers(targets, parts).overlaysTo(below)).at(-1);
  return overlay === undefined ? [] : paths.slice(overlay.first, overlay.winner + 1);
}

/** Shares the shapes of layers between clients, because recognizing a list takes a read of all its items. */
class RememberedLayers extends Layers {
  readonly #parts: PlanParts;

  constructor(targets: readonly string[], parts: PlanParts) {
    super(new LeafReader(parts.view, METADATA_LIMITS), parts.access, targets);
    this.#parts = parts;
  }

  override shapeAt(path: string): Steps<Shape> {
    const key = JSON.stringify(['shape', path, describeAccess(this.#parts.access, path)]);
    return this.#parts.remember(key, path, super.shapeAt(path)) as Steps<Shape>;
  }
}

function* readLayer(path: string, limit: number, { view, access, remember }: PlanParts): Steps<Layer> {
  const searched = access.searchPaths(path);
  // If the rules allow only children that they mention, the other data must not even be read.
  if (!searched.includes(path))
    return { path, count: 0, names: () => new Set(searched.map((one) => nameBelow(one, path))) };
  const key = JSON.stringify(['names', path, limit]);
  const text = yield* remember(key, path, findNames(view, path, limit));
  return { path, count: Number.parseInt(text, 10), names: () => new Set(text.split('/').slice(1)) };
}

/**
 * Finds the names of the children of a branch, and stops when it has more than `limit`. Returns their number and the
 * names, separated by slashes.
 */
function* findNames(view: LeafPages, path: string, limit: number): Steps<string> {
  const names = new Set<string>();
  const meter = new StepMeter();
  let after: string | null = null;
  while (names.size <= limit) {
    const [leaf, value]: readonly [string?, string?] =
      view.leavesPage('data', path, { after, limit: 1 })[0] ?? [];
    if (leaf === undefined || leaf === path) break;
    const name = nameBelow(leaf, path);
    const child = joinPath(path, `/${name}`);
    const end = `${child}/${LAST_CHARACTER}`;
    after = leaf === child || leaf.startsWith(end) ? leaf : end;
    names.add(name);
    if (meter.shouldYieldAfter(QUERY_COST + 1, value?.length)) yield;
  }
  return [names.size, ...names].join('/');
}
