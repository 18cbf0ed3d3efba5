import { randomInt } from 'node:crypto';
import type { Version } from '@metad/kv-store';
import { networkNameOf } from '@metad/kv-store/internal';
import type { Answer, Body } from '../http/answer.ts';
import { RecentSeeds } from '../view/boot-files.ts';
import { type ClientProfile, followsRanges } from '../view/client-profiles.ts';
import type { ChangeFeed } from '../wait/change-feed.ts';
import type { Asked } from './answer-keys.ts';
import type { Bookmark } from './cache-notes.ts';
import { type ChangeStamps, hashOf, type Slots, slotOf, slotsOfPaths } from './change-stamps.ts';
import { type Cached, SecondChanceCache } from './second-chance-cache.ts';

/** A whole answer without its version, or some members of a document. */
export type Content = Pick<Answer, 'status' | 'contentType' | 'body' | 'length'>;

/** It is valid from `readAt` until a change of one of its slots. */
interface Entry extends Cached {
  readonly readAt: Version;
  readonly slots: Slots;
}

/** Rendered data. It is renewed in place, so one read serves all clients whose recipes contain it. */
export class Part implements Entry, Content {
  isUsed = false;
  weight = 0;
  readAt: Version;
  readonly slots: Slots;
  /** Empty once it is evicted. */
  key: string;
  status = EVICTED;
  contentType = '';
  body: Body = '';
  length = 0;

  constructor(key: string, readAt: Version, slots: Slots) {
    this.key = key;
    this.readAt = readAt;
    this.slots = slots;
  }
}

/** The status of a part that has no content. */
const EVICTED = 0;

/** The parts of one client's answer to one question. Its slots are those of the client's profile. */
export class Recipe implements Entry, Bookmark {
  isUsed = false;
  weight = 0;
  entry: Bookmark['entry'] = null;
  readonly readAt: Version;
  readonly slots: Slots;
  /** A list: the members of a document. */
  readonly parts: Part | readonly Part[];
  readonly #form: number;
  /** The client and the path. */
  readonly #text: string;

  constructor(host: string, asked: Asked, entry: Pick<Recipe, 'readAt' | 'slots' | 'parts'>) {
    this.readAt = entry.readAt;
    this.slots = entry.slots;
    this.parts = entry.parts;
    this.#form = formOf(asked);
    // `join` copies. Both texts may be slices that keep a long header in memory.
    this.#text = [host, asked.path].join('');
  }

  /** A path starts with a slash, and a client has none. */
  isFor(host: string, asked: Asked): boolean {
    const text = this.#text;
    return (
      this.#form === formOf(asked) &&
      text.length === host.length + asked.path.length &&
      text.startsWith(host) &&
      text.endsWith(asked.path)
    );
  }
}

const FORMATS = { text: 0, json: 1, yaml: 2 } as const;

function formOf({ form, isEmbedded }: Asked): number {
  return FORMATS[form.format] + (form.pretty ? 4 : 0) + (isEmbedded ? 8 : 0);
}

/** Random, so that no client can choose paths that replace the recipes of another one. */
const SEED = randomInt(2 ** 30);

/** Equal keys only replace each other. A Map would take 2 µs for a new string, a tenth of a read. */
export function recipeKey(host: string, asked: Asked): number {
  return hashOf(asked.path, hashOf(host, SEED + formOf(asked))) >>> 1;
}

/** Negative, so it is never the key of a recipe. */
export function partHash(key: string): number {
  return ~(hashOf(key, SEED) >>> 1);
}

/** The memory of an entry besides its key and its body, measured on Node.js 26. */
const OVERHEAD_BYTES = 200;

/**
 * Rendered answers, which outlive the writes that don't concern them. A read that finds its recipe needs neither the state nor
 * the client's profile.
 */
export class AnswerCache {
  readonly maxBytes: number;
  readonly seeds = new RecentSeeds();
  readonly #feed: Pick<ChangeFeed, 'deliveredVersion'>;
  readonly #stamps: ChangeStamps;
  readonly #entries: SecondChanceCache<string | number, Part | Recipe>;

  constructor(feed: Pick<ChangeFeed, 'deliveredVersion'>, stamps: ChangeStamps, maxBytes: number) {
    this.maxBytes = maxBytes;
    this.#feed = feed;
    this.#stamps = stamps;
    this.#entries = new SecondChanceCache(maxBytes, (entry) => {
      if (!(entry instanceof Part)) return;
      // Recipes may still refer to it.
      entry.key = '';
      fill(entry, NO_CONTENT);
    });
  }

  get bytes(): number {
    return this.#entries.weight;
  }

  /** The parts of an answer, if all of them show `version`. This is in the path of every read. */
  partsOf(host: string, asked: Asked, version: Version): Recipe['parts'] | undefined {
    const recipe = this.#entries.get(recipeKey(host, asked));
    const found =
      recipe instanceof Recipe && recipe.isFor(host, asked) && this.#useRecipe(recipe, version)
        ? recipe
        : null;
    this.#tell(asked, found, version);
    return found?.parts;
  }

  #tell({ reply }: Asked, recipe: Recipe | null, version: Version): void {
    if (reply === undefined) return;
    reply.bookmark = recipe;
    reply.sameSince = recipe && this.#lastChange(recipe, version);
  }

  /** `readAt` would not do: one read of a state that is ahead of the delivered changes renews the part that all hosts share. */
  #lastChange({ slots, parts }: Recipe, version: Version): number {
    if (version > this.#feed.deliveredVersion) return version;
    const stamps = this.#stamps;
    let last = stamps.lastChange(slots);
    if (parts instanceof Part) return Math.max(last, stamps.lastChange(parts.slots));
    for (const part of parts) last = Math.max(last, stamps.lastChange(part.slots));
    return last;
  }

  #useRecipe(recipe: Recipe, version: Version): boolean {
    if (!this.#use(recipe, version)) return false;
    const { parts } = recipe;
    if (parts instanceof Part) return this.#usePart(parts, version);
    for (const part of parts) if (!this.#usePart(part, version)) return false;
    return true;
  }

  /** The part, if it shows `version`. Its content can change in the next turn. */
  part(key: string, version: Version): Part | undefined {
    const part = this.#entries.get(this.#placeOf(key));
    return part instanceof Part && this.#usePart(part, version) ? part : undefined;
  }

  /** `content` was read at `version`, and only changes at or below `interests` can change it. */
  setPart(key: string, content: Content, version: Version, interests: readonly string[]): Part {
    const place = this.#placeOf(key);
    const known = this.#entries.get(place);
    const part = known instanceof Part ? known : new Part(key, version, slotsOfPaths(interests));
    // A long read may end after a newer one.
    if (part.readAt > version) return part;
    part.readAt = version;
    fill(part, content);
    const { body, length } = content;
    // V8 takes two bytes for each character of a text that is not Latin-1.
    const bodyBytes = typeof body === 'string' && body.length !== length ? 2 * body.length : length;
    this.#entries.set(place, part, OVERHEAD_BYTES + key.length + bodyBytes + bytesOf(part.slots));
    return part;
  }

  /** The client had `profile` at `version`. */
  setRecipe(
    asked: Asked,
    parts: Recipe['parts'],
    { host, profile, version }: { host: string; profile: ClientProfile; version: Version },
  ): void {
    const own = slotOf('client', host);
    const slots = followsRanges(profile) ? [own, slotOf('network', networkNameOf(host))] : own;
    const bytes = OVERHEAD_BYTES + host.length + 2 * asked.path.length + bytesOf(parts) + bytesOf(slots);
    const recipe = new Recipe(host, asked, { readAt: version, slots, parts });
    this.#entries.set(recipeKey(host, asked), recipe, bytes);
    this.#tell(asked, recipe, version);
  }

  /** The hash of the key, unless another part has it. Replacing that one could cost a whole fleet its cached answers. */
  #placeOf(key: string): string | number {
    const hash = partHash(key);
    const holder = this.#entries.get(hash);
    return holder instanceof Part && holder.key !== key ? key : hash;
  }

  #usePart(part: Part, version: Version): boolean {
    return part.status !== EVICTED && this.#use(part, version);
  }

  /** Only delivered changes prove that an entry is still valid. */
  #use(entry: Entry, version: Version): boolean {
    entry.isUsed = true;
    const { readAt } = entry;
    if (version <= readAt) return version === readAt;
    return version <= this.#feed.deliveredVersion && this.#stamps.lastChange(entry.slots) <= readAt;
  }
}

const NO_CONTENT: Content = { status: EVICTED, contentType: '', body: '', length: 0 };

function fill(part: Part, { status, contentType, body, length }: Content): void {
  part.status = status;
  part.contentType = contentType;
  part.body = body;
  part.length = length;
}

function bytesOf(list: unknown): number {
  return Array.isArray(list) ? 48 + 8 * list.length : 0;
}
