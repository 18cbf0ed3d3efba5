import { isUtf8 } from 'node:buffer';
import { isAtOrBelow, type StateView, type Version } from '@metad/kv-store';
import { type Answer, answerOf, shareable } from '../http/answer.ts';
import type { Asker } from '../http/api-request.ts';
import { CACHE_HEADERS, tagHeaders } from '../http/headers.ts';
import { CONTENT_TYPE, type Form } from '../http/negotiate.ts';
import { NOT_FOUND, type Problem, refuse, tooLarge } from '../http/problem.ts';
import { renderDocument, renderMembers } from '../render/render.ts';
import type { MetadSettings } from '../settings.ts';
import type { Steps } from '../steps.ts';
import { fileDocument, readBootFile } from '../view/boot-files.ts';
import { type ClientProfile, type ClientProfiles, profileAt } from '../view/client-profiles.ts';
import { bootAt } from '../view/cloud-init.ts';
import { LeafReader, METADATA_LIMITS, type ReadLimits } from '../view/leaf-reader.ts';
import { SELF } from '../view/mapping.ts';
import { readGroup, readMetadata } from '../view/metadata-read.ts';
import { scopeOf } from '../view/scope.ts';
import type { ChangeFeed } from '../wait/change-feed.ts';
import { AnswerCache, type Content, Part, type Recipe } from './answer-cache.ts';
import { answerKey, MAX_MEMBERS, type Member, membersOf, type Question } from './answer-keys.ts';
import { Assembly } from './assembly.ts';
import { ChangeStamps } from './change-stamps.ts';
import type { Reading, TreeAnswers, TreeQuestion } from './tree-answers.ts';

export type { Question };

const MISSING: Problem = { ...NOT_FOUND, headers: CACHE_HEADERS };
const TOO_LARGE: Problem = {
  ...tooLarge(
    `the answer exceeds ${METADATA_LIMITS.maxLeaves} values or ${METADATA_LIMITS.maxBytes / 1024 / 1024} MiB; read the paths below this one`,
  ),
  headers: CACHE_HEADERS,
};

/** So members that were read at different times are within the limits of one answer together. */
const MEMBER_LIMITS: ReadLimits = {
  maxLeaves: Math.floor(METADATA_LIMITS.maxLeaves / MAX_MEMBERS),
  maxBytes: METADATA_LIMITS.maxBytes / MAX_MEMBERS,
};

/** An attempt to prepare a large answer wastes milliseconds, and the next client probably has the same question. */
const SKIPPED_AFTER_LARGE = 100;

export interface CacheUse {
  readonly bytes: number;
  readonly limitBytes: number;
  /** Reads that needed neither the state nor a profile. */
  readonly hits: number;
  readonly misses: number;
}

/** Answers reads of the metadata API with the newest state of this node, from a cache where possible. */
export class Answers {
  readonly #feed: ChangeFeed;
  readonly #profiles: ClientProfiles;
  readonly #trees: TreeAnswers;
  readonly #assembly = new Assembly();
  #cache: AnswerCache;
  /** The number of calls that `prepare` will skip. */
  #unprepared = 0;
  #hits = 0;
  #misses = 0;

  constructor(parts: {
    readonly feed: ChangeFeed;
    readonly profiles: ClientProfiles;
    readonly trees: TreeAnswers;
    readonly settings: MetadSettings;
  }) {
    const { feed, settings } = parts;
    this.#feed = feed;
    this.#profiles = parts.profiles;
    this.#trees = parts.trees;
    const stamps = new ChangeStamps();
    const newCache = (): AnswerCache => new AnswerCache(feed, stamps, settings.maxAnswerCacheBytes);
    this.#cache = newCache();
    feed.listenFirst((changes) => {
      for (const change of changes) {
        stamps.follow(change);
        if (change.type === 'reset') this.#cache = newCache();
      }
    });
  }

  get cacheUse(): CacheUse {
    return {
      bytes: this.#cache.bytes,
      limitBytes: this.#cache.maxBytes,
      hits: this.#hits,
      misses: this.#misses,
    };
  }

  /** The body shows the state at the version of the answer. Returns a promise only for a large answer. */
  answer(question: Question, asker: Asker): Answer | Promise<Answer> {
    const { version } = this.#feed;
    const parts = this.#cachedParts(question, version);
    if (parts === undefined) {
      this.#misses += 1;
      return this.#trees.answer((view, newest) => this.#ask(question, view, newest), question.form, asker);
    }
    this.#hits += 1;
    return parts instanceof Part
      ? this.#assembly.whole(parts, question.form, version)
      : this.#assembly.joined(parts, question.form, version);
  }

  /** Caches a small answer that will be needed later, perhaps together with thousands of others. */
  prepare(question: Question): void {
    if (this.#cachedParts(question, this.#feed.version) !== undefined) return;
    if (this.#unprepared > 0) this.#unprepared -= 1;
    else if (!this.#trees.tryAtOnce((view, version) => this.#ask(question, view, version)))
      this.#unprepared = SKIPPED_AFTER_LARGE;
  }

  #cachedParts(question: Question, version: Version): Recipe['parts'] | undefined {
    // Without the feed, nobody says when an answer is out of date.
    if (!this.#feed.isLive || question.host === null) return undefined;
    return this.#cache.partsOf(question.host, question, version);
  }

  #ask(question: Question, view: StateView, version: Version): TreeQuestion {
    const { host, path } = question;
    const at = { view, version, changesKnownTo: this.#feed.deliveredVersion };
    const profile =
      host !== null && isAtOrBelow(path, SELF)
        ? this.#profiles.forSelf(view, host, at)
        : profileAt(this.#profiles, host, at);
    return new Look(question, { view, version, profile, cache: this.#cache, assembly: this.#assembly });
  }
}

/** A question within one read transaction. A class, because V8 makes a prototype for each literal with a generator. */
class Look implements TreeQuestion {
  readonly key: string;
  readonly form: Form;
  readonly known: Answer | undefined;
  readonly question: Question;
  readonly view: StateView;
  readonly version: Version;
  readonly profile: ClientProfile;
  /** The cache at the start. If the whole state is replaced meanwhile, the results go into a cache that nobody reads. */
  readonly cache: AnswerCache;
  readonly #assembly: Assembly;
  #joined: Answer | null = null;

  constructor(
    question: Question,
    parts: Pick<Look, 'view' | 'version' | 'profile' | 'cache'> & { assembly: Assembly },
  ) {
    this.question = question;
    this.form = question.form;
    this.view = parts.view;
    this.version = parts.version;
    this.profile = parts.profile;
    this.cache = parts.cache;
    this.#assembly = parts.assembly;
    this.key = answerKey(this.profile, question);
    const part = this.cache.part(this.key, this.version);
    if (part !== undefined) noteRecipe(this, part);
    this.known = part && this.#assembly.whole(part, this.form, this.version);
  }

  *read(): Steps<Reading> {
    const members = membersOf(this.profile, this.question);
    const contents = members && (yield* readMembers(this, members));
    if (contents === null) return yield* readWhole(this);
    this.#joined = this.#assembly.joined(contents, this.form, this.version);
    return { type: 'made', answer: this.#joined };
  }

  keep(made: Answer): Answer {
    if (made === this.#joined) return made;
    const { key, version, profile, question } = this;
    const content = { ...made, body: shareable(made) };
    noteRecipe(this, this.cache.setPart(key, content, version, scopeOf(profile, question.path).interests));
    return this.#assembly.whole(content, this.form, version);
  }
}

function noteRecipe({ question, profile, version, cache }: Look, parts: Recipe['parts']): void {
  const { host } = question;
  if (host !== null) cache.setRecipe(question, parts, { host, profile, version });
}

/** Reads only the members that are not cached. Null: one of them is too large. */
function* readMembers(look: Look, members: readonly Member[]): Steps<Content[] | null> {
  const { question, view, version, profile, cache } = look;
  const parts = new Array<Part>(members.length);
  const contents: Content[] = [];
  let steps = 0;
  for (const [i, { key, keys }] of members.entries()) {
    const known = cache.part(key, version);
    if (known !== undefined) {
      parts[i] = known;
      contents.push({
        status: known.status,
        contentType: known.contentType,
        body: known.body,
        length: known.length,
      });
      continue;
    }
    const reader = new LeafReader(view, MEMBER_LIMITS);
    const tree = yield* readGroup(reader, profile, { keys, as: '' });
    if (reader.isOver) return null;
    const content = yield* contentOf(renderMembers(tree, question.form), question.form);
    const interests: string[] = [];
    for (const { targets } of keys)
      for (const target of targets) interests.push(...(profile.access?.searchPaths(target) ?? []));
    parts[i] = cache.setPart(key, content, version, interests);
    contents.push(content);
    // Each reader measures only its own member.
    steps += reader.steps % 1;
    if (steps < 1) continue;
    steps = 0;
    yield;
  }
  noteRecipe(look, parts);
  return contents;
}

function* contentOf(pieces: Iterable<string>, form: Form): Steps<Content> {
  let body: string | null = null;
  for (const piece of pieces) {
    if (body !== null) yield;
    body = (body ?? '') + piece;
  }
  const made = answerOf({ form, body: body ?? '', version: null });
  return { ...made, body: shareable(made) };
}

function* readWhole({ question, view, version, profile, cache }: Look): Steps<Reading> {
  const { path } = question;
  const boot = bootAt(profile, path);
  if (boot !== null)
    return fileReading(readBootFile(view.registry(), boot, path, cache.seeds), question, version);
  const reader = new LeafReader(view, METADATA_LIMITS);
  const found = yield* readMetadata(reader, profile, path);
  if (reader.isOver) return refuse(TOO_LARGE);
  return found.type === 'missing' ? refuse(MISSING) : found;
}

/** A boot file is sent as it is, whatever format the client accepts. */
function fileReading(bytes: Buffer | null, { form, isEmbedded }: Question, version: Version): Reading {
  if (bytes === null) return refuse(MISSING);
  const parts = { form, version, headers: tagHeaders(version, form.format) };
  if (isEmbedded)
    return { type: 'made', answer: answerOf({ ...parts, body: renderDocument(fileDocument(bytes), form) }) };
  const isText = isUtf8(bytes);
  const contentType = isText ? CONTENT_TYPE.text : 'application/octet-stream';
  return {
    type: 'made',
    answer: { ...answerOf({ ...parts, body: isText ? bytes.toString() : [bytes] }), contentType },
  };
}
