import { type StateSource, type Version, version } from '@metad/kv-store';
import { closing, joinPath, ROOT, type StateView } from '@metad/kv-store/internal';
import type { Answer, Body } from '../http/answer.ts';
import { neverGone, type Requester } from '../http/api-request.ts';
import type { ReadNotes } from '../read/answer-keys.ts';
import { renderResult, textOf } from '../render/render.ts';
import type { Replica } from '../replica.ts';
import { nextTurn } from '../scheduler.ts';
import { MAX_STEPS_AT_ONCE, QUERY_COST, StepMeter } from '../steps.ts';
import type { Client } from '../view/client.ts';
import { bootAt, seedPath } from '../view/cloud-init.ts';
import { PATCH_LIMITS } from '../view/difference.ts';
import { type Entitlement, sharedSourceOf } from '../view/entitlements.ts';
import { guestAccessOf } from '../view/guest-access.ts';
import { type LeafPages, LeafReader } from '../view/leaf-reader.ts';
import { readMetadataAtOnce } from '../view/metadata-read.ts';
import type { CatchUp } from '../wait/catch-up.ts';
import type { ChangeFeed } from '../wait/change-feed.ts';
import { mayHaveOtherName } from '../wait/handover.ts';
import type { WaitQuery } from '../wait/watch.ts';
import { ClientCopy } from './client-copy.ts';
import { isEmptyPatch, patchAnswer } from './patch-answer.ts';
import { OVERHEAD, SharedPages, SharedReads, type SourcePatch } from './shared-reads.ts';
import { changedPartsOf, type Part, sourcePatchOf } from './source-patch.ts';

/** `patch`, or why a client that has requested a patch gets the whole document. docs/patches.md explains each reason. */
const RESULTS = [
  'patch',
  'no_base',
  'foreign_base',
  'expired',
  'not_branch',
  'unknown_changes',
  'access_changed',
  'erased',
  'too_large',
  'not_smaller',
] as const;

export type PatchCounts = Record<(typeof RESULTS)[number], number>;
type Outcome = Answer | Exclude<keyof PatchCounts, 'patch'>;

export interface PatchQuery extends WaitQuery {
  readonly response?: ReadNotes;
}

/** One request for a patch. The entitlement is from the base's version or a later one. */
interface Job {
  readonly query: PatchQuery;
  readonly client: string;
  readonly base: Version;
  /** The client's copy is the state at this version too. */
  readonly since: Version;
  readonly entitlement: Entitlement;
}

interface QueuedJob extends Job {
  readonly requester: Requester;
  readonly outcome: PromiseWithResolvers<Outcome>;
}

interface ReaderParts {
  readonly replica: Replica;
  readonly feed: ChangeFeed;
  readonly feedCatchUp: CatchUp;
}

/** The size of `"a":"",`. */
const MIN_LEAF_BYTES = 7;
/** Each changed part of a document searches the changes since the base, so a large mapping needs a limit. */
const MAX_SEARCHED_CHANGES = 200_000;

/**
 * Builds the patch from a client's copy to the newest state. It needs the names of the changed leaves, which the change feed
 * has, and their current values. When in doubt it returns null, and the caller sends the whole document.
 */
export class PatchReader {
  readonly counts = Object.fromEntries(RESULTS.map((result) => [result, 0])) as PatchCounts;
  readonly #parts: ReaderParts;
  #shared: SharedReads | null = null;
  /** The pages of the last patch that was built in a transaction. If they have missed, the next patch probably needs one too. */
  #lastPages: SharedPages | null = null;
  /** The jobs that found the state ahead of the feed. Null while `#drain` is not running. */
  #queue: QueuedJob[] | null = null;

  constructor(parts: ReaderParts) {
    this.#parts = parts;
    // A repair can replace the data without a new version.
    parts.feed.listenFirst(() => {
      this.#shared = this.#lastPages = null;
    });
  }

  /** Interprets the cursor that a client has sent; it may be empty or invalid. */
  copyOf(cursor: string, client: Client, path: string): ClientCopy {
    return new ClientCopy(cursor, [this.#parts.replica.status().trusted?.cluster, client.name, path]);
  }

  /** Returns a promise only while the state is ahead of the published changes. */
  read(query: PatchQuery, copy: ClientCopy, requester: Requester): Answer | null | Promise<Answer | null> {
    const { feed } = this.#parts;
    const client = query.client.name;
    const { fault, version: base } = copy;
    if (fault !== null || base === null || client === null) return this.#fallBack(fault ?? 'no_base');
    const since = version(Math.max(base, copy.unchangedUntil));
    // The fast path needs no read transaction, which would cost more than all the rest.
    const shared = this.#shared?.version === feed.settledVersion ? this.#shared : null;
    const known = shared && !this.#lastPages?.hasMissed && query.client.knownEntitlement(shared.version);
    if (shared && known) {
      const job = { query, client, base, since, entitlement: known };
      const pages = new SharedPages(shared, null);
      const outcome = this.#build(job, pages);
      if (!pages.isIncomplete) return this.#finish(job, outcome);
    }
    const result = feed.read((view, version) => {
      const job = { query, client, base, since, entitlement: query.client.entitlementIn(view) };
      return version <= feed.publishedVersion
        ? this.#finish(job, this.#build(job, this.#pagesOf(view)))
        : job;
    });
    return result !== null && 'query' in result ? this.#enqueue(result, requester) : result;
  }

  #fallBack(reason: Exclude<Outcome, Answer>): null {
    this.counts[reason] += 1;
    return null;
  }

  #finish({ query: { path, response }, base, entitlement }: Job, outcome: Outcome): Answer | null {
    if (typeof outcome === 'string') return this.#fallBack(outcome);
    this.counts.patch += 1;
    if (response !== undefined) response.access = guestAccessOf(entitlement, path);
    if (response !== undefined && isEmptyPatch(outcome)) response.sameSince = base;
    return outcome;
  }

  #pagesOf(view: StateView): SharedPages {
    if (this.#shared?.version !== view.version()) this.#shared = new SharedReads(view);
    this.#lastPages = new SharedPages(this.#shared, view);
    return this.#lastPages;
  }

  #enqueue(job: Job, requester: Requester): Promise<Answer | null> {
    const queued = { ...job, requester, outcome: Promise.withResolvers<Outcome>() };
    if (this.#queue === null) void this.#drain([queued]);
    else this.#queue.push(queued);
    return queued.outcome.promise.then((outcome) => this.#finish(job, outcome));
  }

  async #drain(first: QueuedJob[]): Promise<void> {
    for (let jobs = first; jobs.length > 0;) {
      const next: QueuedJob[] = [];
      this.#queue = next;
      await this.#buildLater(jobs, this.#parts.replica.state).catch((error: unknown) => {
        for (const { outcome } of jobs) outcome.reject(error);
      });
      jobs = next;
    }
    this.#queue = null;
  }

  /**
   * Keeps one version open until its changes are published. Reading again after that wait would not do: under steady writes,
   * the state would be ahead again.
   */
  async #buildLater(jobs: readonly QueuedJob[], state: StateSource): Promise<void> {
    const { feed, feedCatchUp } = this.#parts;
    const meter = new StepMeter();
    using cursor = closing(state.openCursor());
    const pinned = cursor.view.version();
    feed.noteVersion(pinned);
    for (const [i, job] of jobs.entries()) {
      // The other jobs depend on this wait, so it must not end when the first client disconnects.
      if (i === 0) await feedCatchUp.reaches(pinned, neverGone(job.requester));
      else if (meter.shouldYieldAfter(2 * QUERY_COST)) await nextTurn();
      const isKnown = pinned <= feed.publishedVersion;
      job.outcome.resolve(
        isKnown ? cursor.read((view) => this.#build(job, this.#pagesOf(view))) : 'unknown_changes',
      );
    }
  }

  /** The feed must have published all changes up to the version of the pages. */
  #build({ query, client, base, since, entitlement }: Job, pages: SharedPages): Outcome {
    const { feed } = this.#parts;
    const { path, namedBy } = query;
    const { shared } = pages;
    const { access } = entitlement;
    const now = shared.version;
    if (since > now || !feed.covers(since) || !feed.isLive) return 'unknown_changes';
    // Besides keeping the copy right, this keeps a client from learning which names existed before it could read them.
    if (
      feed.latest.concernsClient(client, sharedSourceOf(client, entitlement), base) ||
      mayHaveOtherName(namedBy, since, feed)
    )
      return 'access_changed';
    if (access === null || bootAt(entitlement, path) !== null || seedPath(entitlement, path) !== path)
      return 'not_branch';
    if (shared.erasedAt > base) return 'erased';
    const parts = changedPartsOf(entitlement, path, (paths) => feed.latest.concernsPaths(paths, since));
    if (parts.length * feed.countAfter(since) > MAX_SEARCHED_CHANGES) return 'too_large';
    const found: PartPatch[] = [];
    let [edits, bytes, steps] = [0, 0, 0];
    for (const part of parts) {
      if (steps > MAX_STEPS_AT_ONCE) return 'too_large';
      const patch = sourcePatchOf(part, { access, since, feed, pages });
      if (patch === null) return 'unknown_changes';
      steps += patch.steps;
      edits += patch.edits;
      bytes += patch.valueBytes;
      if (edits > PATCH_LIMITS.maxLeaves || bytes > PATCH_LIMITS.maxBytes) return 'too_large';
      // The document itself has vanished, or has become a value.
      if (part.at === ROOT && patch.isReplacement) return 'not_branch';
      if (patch.edits > 0) found.push({ part, patch });
    }
    const answer = answerOf(found, shared);
    // A patch without nulls is a part of its document. The other checks are shared, unless a source has shrunk a lot.
    const isEachSmaller = found.every(({ part, patch }) => {
      if (part.isRoot) return patch.isSmaller === true;
      const isIt = patch.isSmaller ?? isSmaller(patch.length, pages, entitlement, joinPath(path, part.at));
      if (!pages.isIncomplete) patch.isSmaller = isIt;
      return isIt;
    });
    return isEachSmaller || isSmaller(answer.length, pages, entitlement, path) ? answer : 'not_smaller';
  }
}

interface PartPatch {
  readonly part: Part;
  readonly patch: SourcePatch;
}

/** Clients with equal parts share one response, whatever else their mappings and rules contain. */
function answerOf(found: readonly PartPatch[], { answers, version }: SharedReads): Answer {
  let key = '';
  for (const { part, patch } of found) key += `${patch.id}${part.at}//`;
  const isShared = found.every(({ patch }) => patch.id !== null);
  const known = isShared ? answers.get(key) : undefined;
  if (known !== undefined) return known;
  const bodies = new Map<string, Body>();
  for (const { part, patch } of found) if (!part.isRoot) bodies.set(part.at, patch.body);
  const answer = patchAnswer(bodies, found.find(({ part }) => part.isRoot)?.patch.body ?? null, version);
  if (isShared) answers.set(key, answer, 4 * OVERHEAD + key.length + answer.length);
  return answer;
}

/** Whether a patch is smaller than the document at `path`. It reads no more of the document than the size of the patch. */
function isSmaller(length: number, pages: LeafPages, entitlement: Entitlement, path: string): boolean {
  const reader = new LeafReader(pages, { maxLeaves: length / MIN_LEAF_BYTES, maxBytes: length });
  const document = readMetadataAtOnce(reader, entitlement, path, null);
  if (document === null || document.type === 'missing') return document === null;
  return length < Buffer.byteLength(textOf(renderResult(document, { format: 'json', pretty: false })));
}
