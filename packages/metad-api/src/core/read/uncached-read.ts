import type { Version } from '@metad/kv-store';
import { ROOT, type StateView } from '@metad/kv-store/internal';
import type { Answer } from '../http/answer.ts';
import { CACHE_HEADERS } from '../http/headers.ts';
import type { Form } from '../http/negotiate.ts';
import { NOT_FOUND, type Problem, refuse, tooLarge } from '../http/problem.ts';
import { Position } from '../render/fields.ts';
import type { ReadResult } from '../render/read-result.ts';
import { finishWithin, type Steps } from '../steps.ts';
import type { BootViews } from '../view/boot-views.ts';
import { type Branch, isDivisible } from '../view/branch-plan.ts';
import type { Entitlement } from '../view/entitlements.ts';
import { guestAccessOf } from '../view/guest-access.ts';
import { describeLimits, LeafReader, METADATA_LIMITS } from '../view/leaf-reader.ts';
import { keysByName, type MappedKey, resolvePath, SELF } from '../view/mapping.ts';
import { readMetadata } from '../view/metadata-read.ts';
import { onlySourceOf, scopeOf, sharedSourceAt } from '../view/scope.ts';
import type { AnswerAssembler } from './answer-assembler.ts';
import type { AnswerCache, CachedAnswer } from './answer-cache.ts';
import { answerKey, type MetadataQuery } from './answer-keys.ts';
import { BranchRenderer, inFieldOrder, SMALL_BRANCH } from './branch-renderer.ts';
import { type CachedPart, type NewPart, partOf } from './fragment.ts';
import type { SharedParts } from './long-read.ts';
import type { ScheduledRead, TreeReadOutcome } from './read-scheduler.ts';

export const MISSING: Problem = { ...NOT_FOUND, headers: CACHE_HEADERS };
const TOO_LARGE: Problem = {
  ...tooLarge(`the response exceeds ${describeLimits(METADATA_LIMITS)}; read the paths below this one`),
  headers: CACHE_HEADERS,
};

/** What a read that has missed the cache works with, within one read transaction. */
export interface ReadContext {
  readonly view: StateView;
  readonly version: Version;
  readonly entitlement: Entitlement;
  /**
   * The cache when the read began. If the whole state is replaced in the meantime, the results go into a cache that
   * nobody reads.
   */
  readonly cache: AnswerCache;
  readonly assembler: AnswerAssembler;
  readonly bootViews: BootViews | null;
}

/**
 * A read that builds its response in steps, from parts that it shares through the cache. It is a class, because V8
 * creates a prototype for each object literal with a generator.
 */
export class UncachedRead implements ScheduledRead {
  readonly key: string;
  readonly form: Form;
  readonly version: Version;
  readonly known: Answer | undefined;
  readonly #question: MetadataQuery;
  readonly #context: ReadContext;
  /** The response, if it was assembled from parts. It is then already cached. */
  #assembled: Answer | null = null;

  constructor(question: MetadataQuery, context: ReadContext) {
    const { version, entitlement, cache, assembler } = context;
    this.#question = question;
    this.#context = context;
    this.form = question.form;
    this.version = version;
    this.key = answerKey(entitlement, question);
    const fragment = cache.fragment(this.key, version);
    if (fragment !== undefined) this.#cacheAnswer(fragment);
    this.known = fragment && assembler.whole(fragment, this.form, version);
  }

  *read(shared: SharedParts): Steps<TreeReadOutcome> {
    const context = this.#context;
    const { access, mapping } = context.entitlement;
    const { path } = this.#question;
    const mapped = resolvePath(mapping, path);
    const branch = mapped.type === 'group' ? null : branchAt(context.entitlement, path);
    if (access !== null && mapped.type === 'group') {
      this.#assembled = yield* this.#joinFields(mapped.keys, new BranchRenderer(context, access, shared));
    } else if (access !== null && branch !== null && isDivisible(branch, access)) {
      const wasLarge = context.cache.lastSizeOf(this.key) > SMALL_BRANCH.maxLeaves;
      const small = wasLarge ? null : readSmallBranch(context, path);
      if (small !== null) return outcomeOf(small);
      const renderer = new BranchRenderer(context, access, shared);
      const part = yield* renderer.assemble(branch, new Position(this.form));
      if (part !== null && part !== 'whole') this.#assembled = this.#store(part);
    }
    // If the parts are too large together, only a read of the whole response tells whether it is too large.
    return this.#assembled === null
      ? yield* readWhole(this.#question, context, shared)
      : { type: 'made', answer: this.#assembled };
  }

  keep(made: Answer): Answer {
    return made === this.#assembled ? made : this.#store(partOf(made));
  }

  /**
   * Builds the response for `/self`, or for a group of keys in it. The client's cached response lists the fields, so it
   * stays valid when another client refreshes a shared field.
   */
  *#joinFields(keys: readonly MappedKey[], renderer: BranchRenderer): Steps<Answer | null> {
    const position = new Position(this.form);
    const fields: [name: string, part: CachedPart][] = [];
    for (const [name, own] of keysByName(keys)) {
      const part = yield* renderer.field(name, own, position);
      if (part === null) return null;
      fields.push([name, part]);
    }
    const parts = inFieldOrder(fields, this.form);
    this.#cacheAnswer(parts.map(({ fragment }) => fragment));
    return this.#context.assembler.joined(parts, this.form, this.version);
  }

  #store(part: NewPart): Answer {
    const { version, entitlement, cache, assembler } = this.#context;
    const { interests } = scopeOf(entitlement, this.#question.path);
    this.#cacheAnswer(cache.setFragment(this.key, part, version, interests).fragment);
    return assembler.whole(part, this.form, version);
  }

  #cacheAnswer(fragments: CachedAnswer['fragments']): void {
    const { entitlement, version, cache } = this.#context;
    const { client, path } = this.#question;
    if (client.name === null) return;
    const source = sharedSourceAt(client.name, entitlement, path);
    const access = guestAccessOf(entitlement, path);
    cache.setAnswer(this.#question, fragments, { client: client.name, source, access, version });
  }
}

/** Returns the branch that a response shows. Null for a group of `/self`, an unmapped path, or a file for cloud-init. */
function branchAt(entitlement: Entitlement, path: string): Branch | null {
  if (path === ROOT) {
    const keys = entitlement.mapping?.map(({ key, targets }) => ({ key: SELF + key, targets })) ?? [];
    return { targets: [ROOT], below: ROOT, keys };
  }
  const source = onlySourceOf(entitlement, path);
  return source && { targets: source.targets, below: source.below, keys: [] };
}

/** Returns null if the result exceeds `SMALL_BRANCH`, or takes more than one step. */
export function readSmallBranch({ view, entitlement }: ReadContext, path: string): ReadResult | null {
  const reader = new LeafReader(view, SMALL_BRANCH);
  const found = finishWithin(readMetadata(reader, entitlement, path, null), 1);
  return reader.isOverLimit ? null : found;
}

function outcomeOf(found: ReadResult): TreeReadOutcome {
  return found.type === 'missing' ? refuse(MISSING) : found;
}

function* readWhole(
  { path }: MetadataQuery,
  { view, entitlement, bootViews }: ReadContext,
  { limits }: SharedParts,
): Steps<TreeReadOutcome> {
  const reader = new LeafReader(view, limits);
  const found = yield* readMetadata(reader, entitlement, path, bootViews);
  return reader.isOverLimit ? refuse(TOO_LARGE) : outcomeOf(found);
}
