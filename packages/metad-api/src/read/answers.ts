import { isUtf8 } from 'node:buffer';
import type { StateView, Version } from '@metad/kv-store';
import { BoundedCache } from '../bounded-cache.ts';
import { type Answer, answerOf, prepared } from '../http/answer.ts';
import type { Asker } from '../http/api-request.ts';
import { CACHE_HEADERS, tagHeaders } from '../http/headers.ts';
import { CONTENT_TYPE, type Form } from '../http/negotiate.ts';
import { NOT_FOUND, type Problem, refuse, tooLarge } from '../http/problem.ts';
import { nameOf, renderDocument } from '../render/render.ts';
import type { MetadSettings } from '../settings.ts';
import { fileDocument, readBootFile } from '../view/boot-files.ts';
import { type ClientProfile, type ClientProfiles, NO_PROFILE, profileAt } from '../view/client-profiles.ts';
import { bootAt } from '../view/cloud-init.ts';
import { LeafReader, METADATA_LIMITS } from '../view/leaf-reader.ts';
import { readMetadata } from '../view/metadata-read.ts';
import { sharedPath } from '../view/scope.ts';
import type { ChangeFeed } from '../wait/change-feed.ts';
import type { Reading, TreeAnswers, TreeQuestion } from './tree-answers.ts';

/** A read of the metadata API. */
export interface Question {
  /** The client's address; null for a client that can't be identified. */
  readonly host: string | null;
  readonly path: string;
  readonly form: Form;
  /** Whether the answer becomes an event of a stream. It is JSON then, even for a boot file. */
  readonly isEvent?: boolean;
}

const MISSING: Problem = { ...NOT_FOUND, headers: CACHE_HEADERS };
const TOO_LARGE: Problem = {
  ...tooLarge(
    `the answer exceeds ${METADATA_LIMITS.maxLeaves} values or ${METADATA_LIMITS.maxBytes / 1024 / 1024} MiB; read the paths below this one`,
  ),
  headers: CACHE_HEADERS,
};

/** Answers reads of the metadata API with the newest state of this node, from a cache where possible. */
export class Answers {
  readonly #feed: ChangeFeed;
  readonly #profiles: ClientProfiles;
  readonly #trees: TreeAnswers;
  readonly #cache: AnswerCache;
  #last: LastAnswer | null = null;
  /** Counts replacements of the whole state. An answer that was read before the last one must not be cached. */
  #resets = 0;

  constructor(parts: {
    readonly feed: ChangeFeed;
    readonly profiles: ClientProfiles;
    readonly trees: TreeAnswers;
    readonly settings: MetadSettings;
  }) {
    this.#feed = parts.feed;
    this.#profiles = parts.profiles;
    this.#trees = parts.trees;
    this.#cache = new AnswerCache(parts.settings);
    parts.feed.listen((changes) => {
      if (!changes.some((change) => change.type === 'reset')) return;
      this.#cache.clear();
      this.#last = null;
      this.#resets += 1;
    });
  }

  /** The body and its version come from one read transaction. Returns a promise only for a large answer. */
  answer(question: Question, asker: Asker): Answer | Promise<Answer> {
    return (
      this.#cachedAnswer(question) ??
      this.#trees.answer((view, version) => this.#ask(question, view, version), question.form, asker)
    );
  }

  #cachedAnswer(question: Question): Answer | undefined {
    // Without the feed, nobody says when an answer is out of date.
    if (!this.#feed.isLive) return undefined;
    const { host } = question;
    const { version, deliveredVersion } = this.#feed;
    const profile =
      host === null ? NO_PROFILE : this.#profiles.known(host, { version, changesKnownTo: deliveredVersion });
    if (profile === null) return undefined;
    const { path, form } = question;
    const shared = sharedPath(profile, path);
    if (this.#last?.isFor(version, shared, form)) return this.#last.answer;
    const answer = this.#cache.get(version, keyOf(profile, shared, question));
    if (answer !== undefined && shared !== null) this.#last = new LastAnswer(version, shared, form, answer);
    return answer;
  }

  #ask(question: Question, view: StateView, version: Version): TreeQuestion {
    const { host, path, form } = question;
    const changesKnownTo = this.#feed.deliveredVersion;
    const profile = profileAt(this.#profiles, host, { view, version, changesKnownTo });
    const key = answerKey(profile, question);
    const resets = this.#resets;
    return {
      key,
      form,
      version,
      // The first lookup may have failed because the profile was unknown. Another client may share the answer.
      known: this.#cache.get(version, key),
      *read() {
        const boot = bootAt(profile, path);
        if (boot !== null) return fileReading(readBootFile(view.registry(), boot, path), question, version);
        const reader = new LeafReader(view, METADATA_LIMITS);
        const found = yield* readMetadata(reader, profile, path);
        if (reader.isOver) return refuse(TOO_LARGE);
        return found.type === 'missing' ? refuse(MISSING) : found;
      },
      keep: (made) => {
        const answer = prepared(made);
        if (resets === this.#resets) this.#cache.set(version, key, answer);
        return answer;
      },
    };
  }
}

/** A boot file is sent as it is, whatever format the client accepts. */
function fileReading(bytes: Buffer | null, { form, isEvent }: Question, version: Version): Reading {
  if (bytes === null) return refuse(MISSING);
  const parts = { form, version, headers: tagHeaders(version, form.format) };
  if (isEvent)
    return { type: 'made', answer: answerOf({ ...parts, body: renderDocument(fileDocument(bytes), form) }) };
  const isText = isUtf8(bytes);
  const contentType = isText ? CONTENT_TYPE.text : 'application/octet-stream';
  return {
    type: 'made',
    answer: { ...answerOf({ ...parts, body: isText ? bytes.toString() : [bytes] }), contentType },
  };
}

/** The last answer from a shared path. When thousands wait for one path, each of them repeats the read before it. */
class LastAnswer {
  readonly answer: Answer;
  readonly #version: Version;
  readonly #sharedPath: string;
  readonly #form: Form;

  constructor(version: Version, shared: string, form: Form, answer: Answer) {
    this.answer = answer;
    this.#version = version;
    this.#sharedPath = shared;
    this.#form = form;
  }

  isFor(version: Version, shared: string | null, { format, pretty }: Form): boolean {
    const form = this.#form;
    return (
      version === this.#version &&
      shared === this.#sharedPath &&
      format === form.format &&
      pretty === form.pretty
    );
  }
}

type Asked = Pick<Question, 'path' | 'form' | 'isEvent'>;

/** Two reads with equal keys have the same answer at the same version. */
export function answerKey(profile: ClientProfile, asked: Asked): string {
  return keyOf(profile, sharedPath(profile, asked.path), asked);
}

function keyOf(profile: ClientProfile, shared: string | null, { path, form, isEvent }: Asked): string {
  if (shared !== null) return nameOf(form) + shared;
  return `${profile.id}${isEvent && bootAt(profile, path) !== null ? 'event' : nameOf(form)}${path}`;
}

/** Estimated memory of a cached answer besides its key and its body. */
const ENTRY_OVERHEAD_BYTES = 256;

/** Rendered answers of one version of the state. The first answer of a newer version removes all others. */
export class AnswerCache {
  readonly #answers: BoundedCache<Answer>;
  #version: Version | null = null;

  constructor(options: { readonly maxAnswerCacheBytes: number }) {
    this.#answers = new BoundedCache({ maxWeight: options.maxAnswerCacheBytes });
  }

  get(version: Version, key: string): Answer | undefined {
    return version === this.#version ? this.#answers.get(key) : undefined;
  }

  /** `answer` must have been read at `version`. An answer older than the cached ones is ignored. */
  set(version: Version, key: string, answer: Answer): void {
    if (this.#version === null || version > this.#version) {
      this.#answers.clear();
      this.#version = version;
    }
    if (version !== this.#version) return;
    this.#answers.set(key, answer, ENTRY_OVERHEAD_BYTES + 2 * key.length + answer.length);
  }

  clear(): void {
    this.#answers.clear();
  }
}
