import { hashOf } from '../hash.ts';
import { type Answer, taggedAnswer } from '../http/answer.ts';
import { Position } from '../render/fields.ts';
import { problemAnswer, renderResult, textOf } from '../render/render.ts';
import { finishWithin } from '../steps.ts';
import type { Access } from '../view/access.ts';
import { LeafReader, METADATA_LIMITS } from '../view/leaf-reader.ts';
import { keysByName, type MappedKey, resolvePath } from '../view/mapping.ts';
import { readGroup } from '../view/metadata-read.ts';
import { onlySourceOf } from '../view/scope.ts';
import { fieldKey, type MetadataQuery } from './answer-keys.ts';
import { fieldPart, inFieldOrder, SMALL_BRANCH } from './branch-renderer.ts';
import type { Part } from './fragment.ts';
import { MISSING, type ReadContext, readSmallBranch } from './uncached-read.ts';

const MAX_KEYS = 16;
const SLOTS = 2 ** 20;

/**
 * Remembers which data were requested before, in a fixed table. Two names may share a slot, and a full table starts
 * over, because a wrong result only costs time.
 */
export class RequestedTargets {
  readonly #slots = new Uint8Array(SLOTS);
  #count = 0;

  /** Notes a request for the path `below` of these targets. Returns whether it is the first one. */
  isFirst(targets: readonly string[], below: string): boolean {
    let hash = hashOf(below, 0);
    for (const target of targets) hash = hashOf(target, hash);
    const slot = (hash ^ (hash >>> 20)) & (SLOTS - 1);
    if (this.#slots[slot] === 1) return false;
    this.#count = (this.#count + 1) % (SLOTS / 2);
    if (this.#count === 0) this.#slots.fill(0);
    this.#slots[slot] = 1;
    return true;
  }
}

/**
 * Reads and renders a small response that nobody has requested before, and caches nothing: most first reads are never
 * repeated. Returns null for any other response, which is then an `UncachedRead`.
 */
export function readSmall(
  question: MetadataQuery,
  context: ReadContext,
  requested: RequestedTargets,
): Answer | null {
  const { version, entitlement } = context;
  const { path, form } = question;
  const { access, mapping } = entitlement;
  if (access === null) return null;
  const mapped = resolvePath(mapping, path);
  if (mapped.type === 'group') return readKeys(question, mapped.keys, { context, access, requested });
  const source = onlySourceOf(entitlement, path);
  if (source === null || !requested.isFirst(source.targets, source.below)) return null;
  const found = readSmallBranch(context, path);
  if (found === null) return null;
  if (found.type === 'missing') return problemAnswer(MISSING, form, version);
  return taggedAnswer(textOf(renderResult(found, form)), form, version);
}

/** Reads the keys of `/self` that are requested for the first time. The other keys must be cached. */
function readKeys(
  { form }: MetadataQuery,
  keys: readonly MappedKey[],
  { context, access, requested }: { context: ReadContext; access: Access; requested: RequestedTargets },
): Answer | null {
  if (keys.length > MAX_KEYS) return null;
  const { view, version, cache, assembler } = context;
  const position = new Position(form);
  const reader = new LeafReader(view, SMALL_BRANCH);
  const fields: [name: string, part: Part][] = [];
  let cachedSize = 0;
  for (const [name, own] of keysByName(keys)) {
    if (own.some(({ targets }) => requested.isFirst(targets, '/'))) {
      const tree = finishWithin(readGroup(reader, access, { keys: own, as: '' }), 1);
      if (tree === null || reader.isOverLimit) return null;
      fields.push([name, fieldPart(tree, textOf(position.render(tree)), { name, position, reader })]);
    } else {
      const fragment = cache.fragment(fieldKey(own, position, access), version);
      if (fragment === undefined) return null;
      cachedSize += fragment.size;
      fields.push([name, fragment]);
    }
  }
  // A response that consists only of shared fields is worth caching.
  if (reader.steps === 0 || cachedSize + reader.size > METADATA_LIMITS.maxLeaves) return null;
  return assembler.joined(inFieldOrder(fields, form), form, version);
}
