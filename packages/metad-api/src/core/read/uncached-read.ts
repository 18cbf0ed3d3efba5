import { isUtf8 } from 'node:buffer';
import type { Version } from '@metad/kv-store';
import { isAtOrBelow, ROOT, type StateView } from '@metad/kv-store/internal';
import { type Answer, answerOf, shareable } from '../http/answer.ts';
import { CACHE_HEADERS, tagHeaders } from '../http/headers.ts';
import { CONTENT_TYPE, type Form } from '../http/negotiate.ts';
import { NOT_FOUND, type Problem, refuse, tooLarge } from '../http/problem.ts';
import { fileDocument } from '../render/document.ts';
import { Position, sortKeyOf } from '../render/fields.ts';
import type { ReadResult } from '../render/read-result.ts';
import { renderDocument } from '../render/render.ts';
import { compareUtf8 } from '../sort.ts';
import { finishWithin, type Steps } from '../steps.ts';
import type { BootFileReader, BootViews } from '../view/boot-views.ts';
import { type Branch, isDivisible } from '../view/branch-plan.ts';
import { bootAt } from '../view/cloud-init.ts';
import type { Entitlement } from '../view/entitlements.ts';
import { LeafReader, METADATA_LIMITS } from '../view/leaf-reader.ts';
import { belowSelf, findMapped, keysByName, type MappedKey, SELF } from '../view/mapping.ts';
import { readMetadata } from '../view/metadata-read.ts';
import { onlySourceOf, scopeOf } from '../view/scope.ts';
import type { AnswerAssembler } from './answer-assembler.ts';
import type { AnswerCache, CachedAnswer } from './answer-cache.ts';
import { answerKey, isEmbedded, type MetadataQuery } from './answer-keys.ts';
import { BranchRenderer, SMALL_BRANCH } from './branch-renderer.ts';
import type { CachedPart, NewPart } from './fragment.ts';
import type { SharedParts } from './long-read.ts';
import type { ScheduledRead, TreeReadOutcome } from './read-scheduler.ts';

export const MISSING: Problem = { ...NOT_FOUND, headers: CACHE_HEADERS };
const TOO_LARGE: Problem = {
  ...tooLarge(
    `the response exceeds ${METADATA_LIMITS.maxLeaves} values or ${METADATA_LIMITS.maxBytes / 1024 / 1024} MiB; read the paths below this one`,
  ),
  headers: CACHE_HEADERS,
};

/**
 * One read of the metadata API that has missed the cache, within one read transaction. It is a class, because V8
 * creates a prototype for each object literal with a generator.
 */
export class UncachedRead implements ScheduledRead {
  readonly key: string;
  readonly form: Form;
  readonly known: Answer | undefined;
  readonly question: MetadataQuery;
  readonly view: StateView;
  readonly version: Version;
  readonly entitlement: Entitlement;
  /**
   * The cache when the read began. If the whole state is replaced in the meantime, the results go into a cache that
   * nobody reads.
   */
  readonly cache: AnswerCache;
  readonly bootViews: BootViews | null;
  readonly readBootFile: BootFileReader | undefined;
  readonly #assembler: AnswerAssembler;
  /** The response, if it was assembled from parts. It is then already cached. */
  #assembled: Answer | null = null;

  constructor(
    question: MetadataQuery,
    parts: Pick<UncachedRead, 'view' | 'version' | 'entitlement' | 'cache' | 'bootViews' | 'readBootFile'> & {
      assembler: AnswerAssembler;
    },
  ) {
    this.question = question;
    this.form = question.form;
    this.view = parts.view;
    this.version = parts.version;
    this.entitlement = parts.entitlement;
    this.cache = parts.cache;
    this.bootViews = parts.bootViews;
    this.readBootFile = parts.readBootFile;
    this.#assembler = parts.assembler;
    this.key = answerKey(this.entitlement, question, this.bootViews);
    const fragment = this.cache.fragment(this.key, this.version);
    if (fragment !== undefined) this.#cacheAnswer(fragment);
    this.known = fragment && this.#assembler.whole(fragment, this.form, this.version);
  }

  *read(shared: SharedParts): Steps<TreeReadOutcome> {
    const { access, mapping } = this.entitlement;
    const { path } = this.question;
    if (access === null) return yield* readWhole(this, shared);
    const mapped = isAtOrBelow(path, SELF) ? findMapped(mapping, belowSelf(path)) : null;
    if (mapped?.type === 'group') {
      this.#assembled = yield* this.#joinFields(mapped.keys, new BranchRenderer(this, access, shared));
    } else {
      const branch = branchAt(this.entitlement, path);
      if (branch === null || !isDivisible(branch, access)) return yield* readWhole(this, shared);
      const small = this.cache.lastSizeOf(this.key) > SMALL_BRANCH.maxLeaves ? null : this.#readSmall();
      if (small !== null) return outcomeOf(small);
      const part = yield* new BranchRenderer(this, access, shared).assemble(branch, new Position(this.form));
      if (part !== null && part !== 'whole') this.#assembled = this.#store(part);
    }
    // If the parts are too large together, only a read of the whole response tells whether it is too large.
    return this.#assembled === null
      ? yield* readWhole(this, shared)
      : { type: 'made', answer: this.#assembled };
  }

  keep(made: Answer): Answer {
    if (made === this.#assembled) return made;
    const { status, contentType, length } = made;
    return this.#store({ status, contentType, body: shareable(made), length, size: 0, isValue: false });
  }

  #readSmall(): ReadResult | null {
    const reader = new LeafReader(this.view, SMALL_BRANCH);
    const found = finishWithin(readMetadata(reader, this.entitlement, this.question.path, null), 1);
    return reader.isOverLimit ? null : found;
  }

  /**
   * Builds the response for `/self`, or for a group of keys in it. The client's cached response lists the fields, so it
   * stays valid when another client refreshes a shared field.
   */
  *#joinFields(keys: readonly MappedKey[], renderer: BranchRenderer): Steps<Answer | null> {
    const position = new Position(this.form);
    const fields: [sortKey: string, part: CachedPart][] = [];
    for (const [name, own] of keysByName(keys)) {
      const part = yield* renderer.field(name, own, position);
      if (part === null) return null;
      fields.push([sortKeyOf(this.form, name, part.isValue), part]);
    }
    const parts = fields.sort(([a], [b]) => compareUtf8(a, b)).map(([, part]) => part);
    this.#cacheAnswer(parts.map(({ fragment }) => fragment));
    return this.#assembler.joined(parts, this.form, this.version);
  }

  #store(part: NewPart): Answer {
    const { key, version, entitlement, question } = this;
    const { interests } = scopeOf(entitlement, question.path);
    this.#cacheAnswer(this.cache.setFragment(key, part, version, interests).fragment);
    return this.#assembler.whole(part, this.form, version);
  }

  #cacheAnswer(fragments: CachedAnswer['fragments']): void {
    const { question, entitlement, version } = this;
    const { client } = question;
    if (client !== null) this.cache.setAnswer(question, fragments, { client, entitlement, version });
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

function outcomeOf(found: ReadResult): TreeReadOutcome {
  return found.type === 'missing' ? refuse(MISSING) : found;
}

function* readWhole(read: UncachedRead, { limits }: SharedParts): Steps<TreeReadOutcome> {
  const { question, view, version, entitlement, bootViews } = read;
  const { path } = question;
  const boot = bootAt(entitlement, path);
  if (boot !== null) {
    const bytes = read.readBootFile?.(view, boot, path) ?? null;
    if (bytes === null) return refuse(MISSING);
    const headers = tagHeaders(version, question.form.format);
    return { type: 'made', answer: bootFileAnswer(bytes, question, { version, headers }) };
  }
  const reader = new LeafReader(view, limits);
  const found = yield* readMetadata(reader, entitlement, path, bootViews);
  return reader.isOverLimit ? refuse(TOO_LARGE) : outcomeOf(found);
}

/** A boot file is sent as it is, whatever format the client accepts. */
export function bootFileAnswer(
  bytes: Buffer,
  question: MetadataQuery,
  { version, headers }: { readonly version: Version; readonly headers: Readonly<Record<string, string>> },
): Answer {
  const { form } = question;
  const parts = { form, version, headers };
  if (isEmbedded(question)) return answerOf({ ...parts, body: renderDocument(fileDocument(bytes), form) });
  const isText = isUtf8(bytes);
  const contentType = isText ? CONTENT_TYPE.text : 'application/octet-stream';
  return { ...answerOf({ ...parts, body: isText ? bytes.toString() : [bytes] }), contentType };
}
