import type { Leaf, Version } from '@metad/kv-store';
import { joinPath, ROOT, type StateView } from '@metad/kv-store/internal';
import { type Body, bytesIn } from '../http/answer.ts';
import { CONTENT_TYPE, type Form } from '../http/negotiate.ts';
import { BodyBuilder, buildBody } from '../render/body-builder.ts';
import { type Position, sortKeyOf } from '../render/fields.ts';
import { Listing } from '../render/listing.ts';
import type { Tree } from '../render/read-result.ts';
import { compareUtf8, sorted } from '../sort.ts';
import { finishWithin, MAX_STEP_LEAVES, StepMeter, type Steps } from '../steps.ts';
import { type Access, matchBelow } from '../view/access.ts';
import { type Branch, type BranchPlan, isDivisible, planBranch } from '../view/branch-plan.ts';
import { LeafReader, METADATA_LIMITS, type ReadLimits } from '../view/leaf-reader.ts';
import type { MappedKey } from '../view/mapping.ts';
import { readGroup } from '../view/metadata-read.ts';
import { concatenated, readableLeaves } from '../view/readable-leaves.ts';
import { describeRules } from '../view/rule-keys.ts';
import type { AnswerCache } from './answer-cache.ts';
import { fieldKey } from './answer-keys.ts';
import type { CachedPart, NewPart, Part } from './fragment.ts';
import type { SharedParts } from './long-read.ts';

/** A branch within these limits is read as a whole, which costs about as much as assembling it from shared parts. */
export const SMALL_BRANCH: ReadLimits = { maxLeaves: 128, maxBytes: 16 * 1024 };

/** A listing with its index takes more memory than the plain text, and is useless if it does not stay in the cache. */
const CACHE_BYTES_PER_LEAF = 1024;

/** The cost of looking up one part in the cache, expressed as a number of leaves. */
const LOOKUP_COST = 4;

interface RenderContext {
  readonly view: StateView;
  readonly version: Version;
  readonly cache: AnswerCache;
}

/** A field that takes the place of the listing's field with the same sort key. Without a part, it only removes that. */
type Replacement = readonly [sortKey: string, part: CachedPart | null];

/**
 * Renders branches for one client, from parts that it shares with other clients.
 *
 * A small field is one part. A large field is assembled: the children that the client sees like everyone else are runs
 * of a shared `Listing`, and each other child is again a field.
 *
 * Sharing is safe because of one rule: **a part's key describes everything from which the part was read**, that is, its
 * data paths and the client's rules below them. A listing is read without the children that the reader's rules mention,
 * so its content depends only on the rules for all other names.
 *
 * Each method returns null if the parts together exceed the limits of one response.
 */
export class BranchRenderer {
  readonly #context: RenderContext;
  readonly #access: Access;
  readonly #shared: SharedParts;
  readonly #meter = new StepMeter();
  /** The size of the parts so far. */
  #size = 0;

  constructor(context: RenderContext, access: Access, shared: SharedParts) {
    this.#context = context;
    this.#access = access;
    this.#shared = shared;
  }

  /** Renders one field of the object at `position`. All `keys` start with its name. A missing field is empty. */
  *field(name: string, keys: readonly MappedKey[], position: Position): Steps<CachedPart | null> {
    const { view, version, cache } = this.#context;
    const access = this.#access;
    const key = fieldKey(keys, position, access);
    if (this.#meter.shouldYieldAfter(LOOKUP_COST * keys.length)) yield;
    const known = cache.fragment(key, version);
    if (known !== undefined) return this.#count(known.part);
    const read = (reader: LeafReader): Steps<Tree> =>
      readGroup(reader, access, { keys, as: position.prefix });
    const branch = branchOf(name, keys);
    const lastSize = cache.lastSizeOf(key);
    // A large field that has changed will probably change again. As a listing, it can then be updated.
    const isWorthListing = lastSize > MAX_STEP_LEAVES && lastSize * CACHE_BYTES_PER_LEAF < cache.maxBytes;
    if (isWorthListing || isDivisible(branch, access)) {
      const reader = new LeafReader(view, SMALL_BRANCH);
      const small = lastSize > SMALL_BRANCH.maxLeaves ? null : finishWithin(read(reader), 1);
      if (this.#meter.shouldYieldAfter(reader.cost)) yield;
      if (small !== null && !reader.isOverLimit)
        return this.#count(this.#store(key, yield* render(small, { name, position, reader }), keys));
      const assembled = yield* this.assemble(branch, position.child(name));
      if (assembled !== 'whole') return assembled && this.#store(key, assembled, keys);
    }
    const reader = new LeafReader(view, this.#shared.limits);
    const part = yield* this.#shared.once(
      key,
      this.#readField(key, read(reader), { name, keys, position, reader }),
    );
    if (this.#meter.shouldYieldAfter(reader.cost)) yield;
    return part && this.#count(part);
  }

  *#readField(
    key: string,
    reading: Steps<Tree>,
    field: FieldRead & { readonly keys: readonly MappedKey[] },
  ): Steps<CachedPart | null> {
    const tree = yield* reading;
    return field.reader.isOverLimit ? null : this.#store(key, yield* render(tree, field), field.keys);
  }

  /** Assembles the object at `position`. Returns `whole` if it must be read whole, for example because it is a value. */
  *assemble(branch: Branch, position: Position): Steps<NewPart | 'whole' | null> {
    const sizeBefore = this.#size;
    const plan = yield* planBranch(branch, {
      view: this.#context.view,
      access: this.#access,
      remember: (key, path, steps) => this.#remember(key, path, steps),
    });
    if (plan === null) return 'whole';
    const listed = plan.listed === null ? undefined : yield* this.#listing(plan.listed, plan, position);
    if (listed === null) return null;
    const replacements: Replacement[] = [];
    for (const name of new Set([...plan.exceptions, ...(listed?.listing?.holes ?? [])])) {
      const keys = plan.keysOf(name);
      const part = keys.length === 0 ? undefined : yield* this.field(name, keys, position);
      if (part === null) return null;
      // In the text format, the listing may sort this name differently, because it has no layers.
      for (const isValue of position.form.format === 'text' ? [true, false] : [false])
        replacements.push([
          sortKeyOf(position.form, name, isValue),
          part?.isValue === isValue && part.length > 0 ? part : null,
        ]);
    }
    const inOrder = yield* sorted(replacements, ([a], [b]) => compareUtf8(a, b));
    const joined = yield* join(listed, inOrder, position);
    const size = this.#size - sizeBefore;
    return joined.hasFields || branch.targets.length === 0 ? { ...joined, size } : 'whole';
  }

  /** Returns the listing of the data at `path`. The reader that creates it leaves out its own exceptions. */
  *#listing(path: string, { exceptions }: BranchPlan, position: Position): Steps<CachedPart | null> {
    const { version, cache } = this.#context;
    const rules = describeRules(matchBelow(this.#access.match(path), null)) + this.#access.fenceKeyAt(path);
    // Each reader must fill the listing's holes, so only readers with similar numbers of exceptions share a listing.
    const magnitude = Math.floor(Math.log2(1 + exceptions.size / 16) / 2);
    const key = JSON.stringify(['listing', position.key, path, rules, magnitude]);
    const part =
      cache.fragment(key, version)?.part ??
      (yield* this.#shared.once(key, this.#readListing(key, { path, except: exceptions }, position)));
    return part && this.#count(part);
  }

  /** Reads only the children that have changed, if it can. */
  *#readListing(
    key: string,
    { path, except }: { readonly path: string; readonly except: ReadonlySet<string> },
    position: Position,
  ): Steps<CachedPart | null> {
    const { view, version, cache } = this.#context;
    const reader = new LeafReader(view, this.#shared.limits);
    const { part: old, changed = NO_NAMES } = cache.outdated(key, path, version) ?? {};
    const names = [...changed].filter((name) => !old?.listing?.holes.includes(name));
    // This client's rules for its exceptions are not those of the listing. And updates overestimate the size, which
    // must not reach the limit.
    const mayUpdate =
      !names.some((name) => except.has(name)) && (old?.size ?? 0) < METADATA_LIMITS.maxLeaves / 2;
    const base = mayUpdate && old?.listing?.isWorthUpdating ? old.listing : null;
    const as = position.prefix;
    const sources =
      base === null
        ? [{ path, as, except: { parent: path, names: except } }]
        : names.map((name) => ({ path: joinPath(path, `/${name}`), as: `${as}/${name}` }));
    const parts: (readonly Leaf[])[] = [];
    for (const source of sources) parts.push(yield* readableLeaves(reader, this.#access, source));
    if (reader.isOverLimit) return null;
    const fresh = yield* Listing.render(concatenated(parts), position, base === null ? [...except] : []);
    const listing = base?.with(names, fresh, position.form) ?? fresh;
    const size = reader.size + (base === null ? 0 : (old?.size ?? 0));
    return cache.setFragment(key, { ...NOTE, size, listing }, version, [path]);
  }

  /** Caches a text that was computed from the data at and below `path`. */
  *#remember(key: string, path: string, steps: Steps<string>): Steps<string> {
    const { version, cache } = this.#context;
    const known = cache.fragment(key, version)?.body;
    if (typeof known === 'string') return known;
    const body = yield* this.#shared.once(key, steps);
    cache.setFragment(key, { ...NOTE, body, length: Buffer.byteLength(body) }, version, [path]);
    return body;
  }

  #store(key: string, part: NewPart, keys: readonly MappedKey[]): CachedPart {
    const interests: string[] = [];
    for (const { targets } of keys)
      for (const target of targets) for (const path of this.#access.searchPaths(target)) interests.push(path);
    return this.#context.cache.setFragment(key, part, this.#context.version, interests);
  }

  #count(part: CachedPart): CachedPart | null {
    this.#size += part.size;
    return this.#size > METADATA_LIMITS.maxLeaves ? null : part;
  }
}

const NO_NAMES: ReadonlySet<string> = new Set();

/** The fields of a part that is not sent as it is. */
const NOTE: Part = { status: 200, contentType: '', body: '', length: 0, size: 0, isValue: false };

/** Returns the branch that a field shows: the targets of its only key, or a group of keys. */
function branchOf(name: string, keys: readonly MappedKey[]): Branch {
  const [first] = keys;
  if (first?.key.length === name.length + 1) return { targets: first.targets, below: ROOT, keys: [] };
  return {
    targets: [],
    below: ROOT,
    keys: keys.map(({ key, targets }) => ({ key: key.slice(name.length + 1), targets })),
  };
}

interface FieldRead {
  readonly name: string;
  readonly position: Position;
  readonly reader: LeafReader;
}

/** Renders a tree that has at most one child, which is called `name`. */
function* render(tree: Tree, field: FieldRead): Steps<Part> {
  const builder = yield* buildBody(field.position.render(tree));
  return fieldPart(tree, builder.finish(), field);
}

export function fieldPart(tree: Tree, body: Body, { name, position, reader }: FieldRead): Part {
  const { format } = position.form;
  const isValue = format === 'text' && tree.leaves[0]?.[0] === joinPath(position.prefix || ROOT, `/${name}`);
  return { status: 200, contentType: '', body, length: bytesIn(body), size: reader.size, isValue };
}

/** Sorts the fields of an object as the format demands. */
export function inFieldOrder<P extends Part>(fields: [name: string, part: P][], form: Form): P[] {
  const keyOf = ([name, { isValue }]: [string, P]): string => sortKeyOf(form, name, isValue);
  return fields.sort((a, b) => compareUtf8(keyOf(a), keyOf(b))).map(([, part]) => part);
}

/** Joins runs of a listing and the sorted replacements into the object at `position`. */
function* join(
  listed: CachedPart | undefined,
  replacements: readonly Replacement[],
  { frame, form }: Position,
): Steps<Omit<NewPart, 'size'> & { readonly hasFields: boolean }> {
  const listing = listed?.listing;
  const [builder, meter] = [new BodyBuilder(), new StepMeter()];
  const sources = new Set<CachedPart>();
  let [hasFields, borrowed, next] = [false, 0, 0];
  const add = (body: Part['body'], source: CachedPart): void => {
    builder.add(hasFields ? frame.between : frame.start);
    hasFields = true;
    const before = builder.length;
    builder.add(body);
    sources.add(source);
    if (typeof body !== 'string') borrowed += builder.length - before;
  };
  const addRun = (to: number): void => {
    if (listed && listing && next < to) add(listing.run({ from: next, to }), listed);
  };
  for (const [sortKey, part] of replacements) {
    const { index = 0, isFound = false } = listing?.find(sortKey) ?? {};
    addRun(index);
    next = isFound ? index + 1 : index;
    if (part !== null) add(part.body, part);
    if (meter.shouldYieldAfter(1, typeof part?.body === 'string' ? part.length : 0)) yield;
  }
  addRun(listing?.count ?? 0);
  builder.add(hasFields ? frame.end : frame.empty);
  const { length } = builder;
  const body = builder.finish();
  const content = {
    status: 200,
    contentType: CONTENT_TYPE[form.format],
    body,
    length,
    isValue: false,
    hasFields,
  };
  return typeof body === 'string' ? content : { ...content, sources: [...sources], borrowed };
}
