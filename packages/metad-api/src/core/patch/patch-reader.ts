import { type StateSource, type Version, version } from '@metad/kv-store';
import type { StateView } from '@metad/kv-store/internal';
import type { Answer } from '../http/answer.ts';
import type { Requester } from '../http/api-request.ts';
import type { CacheNotes, EnvelopeNotes } from '../read/cache-notes.ts';
import { renderResult } from '../render/render.ts';
import type { Replica } from '../replica.ts';
import { finishWithin, MAX_STEPS_AT_ONCE, nextTurn } from '../steps.ts';
import { bootAt, seedPath } from '../view/cloud-init.ts';
import { type Entitlement, type Entitlements, entitlementAt } from '../view/entitlements.ts';
import { guestAccessOf } from '../view/guest-access.ts';
import { type LeafPages, LeafReader } from '../view/leaf-reader.ts';
import { readMetadataAtOnce } from '../view/metadata-read.ts';
import type { CatchUp } from '../wait/catch-up.ts';
import type { ChangeFeed } from '../wait/change-feed.ts';
import { mayHaveOtherName } from '../wait/handover.ts';
import type { WaitQuery } from '../wait/waiter.ts';
import { ClientCopy } from './client-copy.ts';
import { Difference, type Edits } from './difference.ts';
import { isEmptyPatch } from './patch-answer.ts';
import { SharedPages, SharedReads } from './shared-reads.ts';

/** `patch`, or why a client that has requested a patch gets the whole document. docs/api.md explains each reason. */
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
  /** The read writes its notes for the request log and the envelope into this object. */
  readonly response?: CacheNotes & EnvelopeNotes;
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
  readonly entitlements: Entitlements;
}

/** A patch without nulls is a part of the document. Up to this size, it is not worth a read to see if it is all of it. */
const UNCHECKED_BYTES = 1024;
/** The size of `"a":"",`. */
const MIN_LEAF_BYTES = 7;
const JOBS_PER_TURN = 64;

/**
 * Builds the patch from a client's copy to the newest state. It needs the names of the changed leaves, which the change feed
 * has, and their current values. When in doubt it returns null, and the caller sends the whole document.
 */
export class PatchReader {
  readonly counts = Object.fromEntries(RESULTS.map((result) => [result, 0])) as PatchCounts;
  readonly #parts: ReaderParts;
  #shared: SharedReads | null = null;
  /** The jobs that found the state ahead of the feed. Null while `#drain` is not running. */
  #queue: QueuedJob[] | null = null;

  constructor(parts: ReaderParts) {
    this.#parts = parts;
    // A repair can replace the data without a new version.
    parts.feed.listenFirst(() => {
      this.#shared = null;
    });
  }

  /** Interprets the cursor that a client has sent; it may be empty or invalid. */
  copyOf(cursor: string, { client, path }: WaitQuery): ClientCopy {
    return new ClientCopy(cursor, [this.#parts.replica.status().trusted?.cluster, client, path]);
  }

  /** Returns a promise only while the state is ahead of the published changes. */
  read(query: PatchQuery, copy: ClientCopy, requester: Requester): Answer | null | Promise<Answer | null> {
    const { feed, entitlements } = this.#parts;
    const { client } = query;
    const { fault, version: base } = copy;
    if (fault !== null || base === null || client === null) return this.#fallBack(fault ?? 'no_base');
    const since = version(Math.max(base, copy.unchangedUntil));
    // The fast path needs no read transaction, which would cost more than all the rest.
    const shared = this.#shared?.version === feed.settledVersion ? this.#shared : null;
    const known =
      shared && entitlements.known(client, { version: shared.version, changesKnownTo: shared.version });
    if (shared && known) {
      const job = { query, client, base, since, entitlement: known };
      const pages = new SharedPages(shared, null);
      const outcome = this.#build(job, pages);
      if (!pages.isIncomplete) return this.#finish(job, outcome);
    }
    const result = feed.read((view, version) => {
      const changesKnownTo = feed.publishedVersion;
      const entitlement = entitlementAt(entitlements, client, { view, version, changesKnownTo });
      const job = { query, client, base, since, entitlement };
      return version <= changesKnownTo ? this.#finish(job, this.#build(job, this.#pagesOf(view))) : job;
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
    if (response?.hasEnvelope) response.access = guestAccessOf(entitlement, path);
    if (response !== undefined && isEmptyPatch(outcome)) response.sameSince = base;
    return outcome;
  }

  #pagesOf(view: StateView): SharedPages {
    if (this.#shared?.version !== view.version()) this.#shared = new SharedReads(view);
    return new SharedPages(this.#shared, view);
  }

  #enqueue(job: Job, requester: Requester): Promise<Answer | null> {
    const queued = { ...job, requester, outcome: Promise.withResolvers<Outcome>() };
    if (this.#queue === null) void this.#drain([queued]);
    else this.#queue.push(queued);
    return queued.outcome.promise.then((outcome) => this.#finish(job, outcome));
  }

  async #drain(first: QueuedJob[]): Promise<void> {
    for (let jobs = first; jobs.length > 0; ) {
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
    const cursor = state.openCursor();
    try {
      const pinned = cursor.view.version();
      feed.noteVersion(pinned);
      for (const [i, job] of jobs.entries()) {
        // The other jobs depend on this wait, so it must not end when the first client disconnects.
        if (i === 0)
          await feedCatchUp.reaches(pinned, { claimant: job.requester.claimant, onGone: neverGone });
        else if (i % JOBS_PER_TURN === 0) await nextTurn();
        const isKnown = pinned <= feed.publishedVersion;
        job.outcome.resolve(
          isKnown ? cursor.read((view) => this.#build(job, this.#pagesOf(view))) : 'unknown_changes',
        );
      }
    } finally {
      cursor.close();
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
    if (feed.latest.concernsClient(client, entitlement, base) || mayHaveOtherName(namedBy, since, feed))
      return 'access_changed';
    if (access === null || bootAt(entitlement, path) !== null || seedPath(entitlement, path) !== path)
      return 'not_branch';
    if (shared.erasedAt > base) return 'erased';
    const difference = new Difference({
      access,
      pages,
      mayHaveChanged: (paths) => feed.latest.concernsPaths(paths, since),
      someLeaf: (visit) =>
        feed.someChangeAfter(
          since,
          (change) =>
            change.type === 'data' &&
            change.version <= now &&
            change.paths.some((leaf, i) => visit(leaf, i < change.appeared)),
        ),
    });
    const { fault } = finishWithin(difference.find(entitlement, path), MAX_STEPS_AT_ONCE) ?? TOO_LARGE;
    if (fault !== null) return fault;
    const { edits } = difference;
    const answer = shared.answers.of(edits);
    return isSmaller(answer, edits, { pages, entitlement, path }) ? answer : 'not_smaller';
  }
}

const neverGone = () => (): void => undefined;
const TOO_LARGE = { fault: 'too_large' } as const;

/** Whether a patch is smaller than its document. It reads no more of the document than the size of the patch. */
function isSmaller(
  { length }: Answer,
  edits: Edits,
  {
    pages,
    entitlement,
    path,
  }: { readonly pages: LeafPages; readonly entitlement: Entitlement; readonly path: string },
): boolean {
  if (length <= UNCHECKED_BYTES && ![...edits.values()].includes(null)) return true;
  const reader = new LeafReader(pages, { maxLeaves: length / MIN_LEAF_BYTES, maxBytes: length });
  const document = readMetadataAtOnce(reader, entitlement, path, null);
  if (document === null || document.type === 'missing') return document === null;
  return length < Buffer.byteLength([...renderResult(document, { format: 'json', pretty: false })].join(''));
}
