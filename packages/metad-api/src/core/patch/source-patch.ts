import type { Version } from '@metad/kv-store';
import { isAtOrBelow, ROOT } from '@metad/kv-store/internal';
import { bytesIn } from '../http/answer.ts';
import { finishWithin, MAX_STEP_LEAVES, MAX_STEPS_AT_ONCE } from '../steps.ts';
import type { Access } from '../view/access.ts';
import { Difference, PATCH_LIMITS, type Source } from '../view/difference.ts';
import type { Entitlement } from '../view/entitlements.ts';
import { resolvePath, SELF } from '../view/mapping.ts';
import { describeAccess } from '../view/rule-keys.ts';
import type { ChangeFeed } from '../wait/change-feed.ts';
import { renderEdits } from './patch-answer.ts';
import { OVERHEAD, type SharedChanges, type SharedPages, type SourcePatch } from './shared-reads.ts';

/** A source of a document, and the path at which the document shows it. */
export interface Part extends Source {
  readonly at: string;
  /** In the document `/`, a mapping hides the data at `/self`. */
  readonly hidesSelf?: boolean;
}

interface Reading {
  readonly access: Access;
  readonly since: Version;
  readonly feed: ChangeFeed;
  readonly pages: SharedPages;
}

/** Checking this many leaves costs less than describing the rules. */
const FEW_LEAVES = 8;

/**
 * Returns the patch of one part of a document. It is found and rendered once for all clients with the same rules there.
 * Without removals and layers, it is enough that their rules allow the same changed leaves, as is usual for the members of a
 * cluster that each have a private key. Each cache key describes everything that the patch was derived from.
 *
 * Returns null if the patch is not cached, and the pages have no view.
 */
export function sourcePatchOf(part: Part, reading: Reading): SourcePatch | null {
  const { access, pages } = reading;
  const { shared } = pages;
  const changes = changesOf(part, reading);
  const { id, leaves, hasPatchOfRules } = changes;
  const keyOfRules = (): string =>
    id + JSON.stringify(part.targets.map((target) => describeAccess(access, target)));
  const ofRules = hasPatchOfRules ? shared.patches.get(keyOfRules()) : undefined;
  if (ofRules !== undefined) return ofRules;
  const hidden: number[] = [];
  const readable = leaves.filter(([leaf], i) => access.allows(leaf) || !hidden.push(i));
  const keyOfLeaves = `${id} ${hidden.join()}`;
  const keep = (key: string, patch: SourcePatch): SourcePatch => {
    changes.hasPatchOfRules ||= key !== keyOfLeaves;
    shared.patches.set(key, patch, 4 * OVERHEAD + key.length + patch.length);
    return patch;
  };
  const known = id === null ? undefined : shared.patches.get(keyOfLeaves);
  if (known !== undefined) return leaves.length > FEW_LEAVES ? keep(keyOfRules(), known) : known;
  pages.hasMissed = true;
  if (pages.view === null) return null;
  const difference = new Difference(part, access, id === null ? pages.view : pages);
  const isFound =
    readable.length <= PATCH_LIMITS.maxLeaves &&
    finishWithin(difference.find(new Map(readable)), MAX_STEPS_AT_ONCE)?.isOverLimit === false;
  const values = [...difference.edits.values()];
  const body = isFound ? renderEdits(difference.edits, part.isRoot === true) : '';
  shared.lastId += 1;
  const patch = {
    id: id === null ? null : shared.lastId,
    body,
    length: bytesIn(body),
    edits: isFound ? values.length : Number.POSITIVE_INFINITY,
    valueBytes: values.reduce((sum, value) => sum + (value?.length ?? 0), 0),
    steps: difference.steps + leaves.length / (4 * MAX_STEP_LEAVES),
    isReplacement: difference.edits.has(ROOT),
    isSmaller: values.includes(null) ? null : true,
  };
  return id === null ? patch : keep(difference.dependsOnOtherLeaves ? keyOfRules() : keyOfLeaves, patch);
}

function changesOf(part: Part, { access, since, feed, pages: { shared } }: Reading): SharedChanges {
  const { targets, below, hidesSelf } = part;
  const searched: string[] = [];
  // This runs for each client, and `flatMap` is slow.
  for (const target of targets) for (const path of access.searchPaths(target)) searched.push(path);
  let key = JSON.stringify([since, below, hidesSelf, targets, searched]);
  for (const target of targets) key += access.fenceKeyAt(target);
  const known = shared.changes.get(key);
  if (known !== undefined) return known;
  const existed = new Map<string, boolean>();
  feed.someLeaf(searched, since, (leaf, hasAppeared, tenant, changedAt) => {
    if (changedAt > shared.version) return true;
    if (!access.admits(leaf, tenant)) return false;
    if (!existed.has(leaf) && !(hidesSelf && isAtOrBelow(leaf, SELF))) existed.set(leaf, !hasAppeared);
    return false;
  });
  if (existed.size <= FEW_LEAVES && !shared.isWorthCaching(key))
    return { id: null, leaves: [...existed], hasPatchOfRules: false };
  shared.lastId += 1;
  const changes = { id: shared.lastId, leaves: [...existed], hasPatchOfRules: false };
  shared.changes.set(key, changes, key.length + OVERHEAD * (1 + existed.size));
  return changes;
}

/** The groups of a mapping are shown even if they are empty, so only the parts of a document can change. */
export function changedPartsOf(
  { mapping }: Entitlement,
  path: string,
  mayHaveChanged: (paths: readonly string[]) => boolean,
): readonly Part[] {
  const isRoot = path === ROOT;
  const mapped = resolvePath(mapping, isRoot ? SELF : path);
  if (mapped.type === 'key')
    return mayHaveChanged(mapped.targets) ? [{ targets: mapped.targets, below: mapped.below, at: ROOT }] : [];
  const parts: Part[] = [];
  for (const { key, targets } of mapped.type === 'group' ? mapped.keys : [])
    if (mayHaveChanged(targets)) parts.push({ targets, below: ROOT, at: isRoot ? SELF + key : key });
  if (isRoot && mayHaveChanged([ROOT]))
    parts.push({ targets: [ROOT], below: ROOT, at: ROOT, isRoot, hidesSelf: mapping !== null });
  return parts;
}
