import type { Leaf } from '@metad/kv-store';
import { parentOf, ROOT } from '@metad/kv-store/internal';
import { MISSING, type ReadResult, resultOfLeaves, type Tree } from '../render/read-result.ts';
import { compareUtf8, firstIndexWhere } from '../sort.ts';
import { finishWithin, MAX_STEPS_AT_ONCE, type Steps } from '../steps.ts';
import type { Access } from './access.ts';
import type { BootViews } from './boot-views.ts';
import { seedPath } from './cloud-init.ts';
import type { Entitlement } from './entitlements.ts';
import { Layers } from './layers.ts';
import type { LeafReader } from './leaf-reader.ts';
import { type MappedKey, type MappedSource, resolvePath, SELF } from './mapping.ts';
import { concatenated, DATA_AT_SELF, readableLeaves } from './readable-leaves.ts';

/**
 * Reads what a client sees at a canonical path of the metadata API. It does not read boot files: see `bootAt`.
 *
 * Missing, forbidden and unmapped paths all give `missing`, and a forbidden path reads no data. So neither the response
 * nor its timing reveals what exists.
 *
 * `scope.ts` decides for long polls and streams which changes alter this result. The two files must agree.
 */
export function readMetadata(
  reader: LeafReader,
  entitlement: Entitlement,
  path: string,
  bootViews: BootViews | null,
): Steps<ReadResult> {
  if (path === ROOT) return readRoot(reader, entitlement);
  if (bootViews !== null && seedPath(entitlement, path) !== path)
    return bootViews.readFromSeed(path, (own) => readPath(reader, entitlement, own));
  return readPath(reader, entitlement, path);
}

/** Like `readMetadata`, within this turn of the event loop. Returns null when the result is too large for that. */
export function readMetadataAtOnce(
  reader: LeafReader,
  entitlement: Entitlement,
  path: string,
  bootViews: BootViews | null,
): ReadResult | null {
  const found = finishWithin(readMetadata(reader, entitlement, path, bootViews), MAX_STEPS_AT_ONCE);
  return reader.isOverLimit ? null : found;
}

/** Reads `/`: the readable data, and the mapping at `/self`. For a client with rules or a mapping it is never missing. */
function* readRoot(reader: LeafReader, entitlement: Entitlement): Steps<ReadResult> {
  if (entitlement.access === null) return MISSING;
  const self = yield* readPath(reader, entitlement, SELF, SELF);
  const source = { path: ROOT, as: '', ...(self.type === 'tree' && { except: DATA_AT_SELF }) };
  const data = yield* readableLeaves(reader, entitlement.access, source);
  if (self.type !== 'tree') return { type: 'tree', leaves: data, emptyTrees: [] };
  const isEmpty = self.leaves.length + self.emptyTrees.length === 0;
  return {
    type: 'tree',
    leaves: inserted(self.leaves, data),
    emptyTrees: isEmpty ? [SELF] : self.emptyTrees,
  };
}

/** Merges two sorted lists. No leaf of `others` sorts between two leaves of `leaves`. */
function inserted(leaves: readonly Leaf[], others: readonly Leaf[]): readonly Leaf[] {
  const [first] = leaves;
  if (first === undefined) return others;
  const from = firstIndexWhere(others, ([path]) => compareUtf8(path, first[0]) >= 0);
  return others.slice(0, from).concat(leaves, others.slice(from));
}

/** Reads the data or the mapping keys that a path refers to. The paths in the result start with `as`. */
function* readPath(reader: LeafReader, entitlement: Entitlement, path: string, as = ''): Steps<ReadResult> {
  const mapped = resolvePath(entitlement.mapping, path);
  switch (mapped.type) {
    case 'unmapped':
      return MISSING;
    case 'key':
      return resultOfLeaves(yield* readMapped(reader, entitlement.access, mapped, as), as);
    case 'group':
      return yield* readGroup(reader, entitlement.access, { keys: mapped.keys, as });
  }
}

/**
 * Reads several keys of a mapping as one tree. Keys whose targets are missing or forbidden are left out, and so is a
 * key whose target is `/` while the data tree is empty. The groups that contain such keys are still shown.
 */
export function* readGroup(
  reader: LeafReader,
  access: Access | null,
  { keys, as }: { readonly keys: readonly MappedKey[]; readonly as: string },
): Steps<Tree> {
  const parts: (readonly Leaf[])[] = [];
  const groups = new Set<string>();
  const filledGroups = new Set<string>();
  for (const { key, targets } of keys) {
    const part = yield* readMapped(reader, access, { targets, below: ROOT }, as + key);
    parts.push(part);
    for (const group of groupsAbove(key)) (part.length > 0 ? filledGroups : groups).add(group);
  }
  const emptyGroups = [...groups].filter((group) => !filledGroups.has(group)).sort(compareUtf8);
  return { type: 'tree', leaves: concatenated(parts), emptyTrees: emptyGroups.map((group) => as + group) };
}

function readMapped(
  reader: LeafReader,
  access: Access | null,
  { targets, below }: MappedSource,
  as: string,
): Steps<readonly Leaf[]> {
  const [path] = targets;
  if (path !== undefined && targets.length === 1) return readableLeaves(reader, access, { path, as });
  return new Layers(reader, access, targets).read(below, as);
}

function* groupsAbove(key: string): Generator<string> {
  for (let group = parentOf(key); group !== null && group !== ROOT; group = parentOf(group)) yield group;
}
