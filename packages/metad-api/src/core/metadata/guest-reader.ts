import { type Answer, CONNECTION_RESET, notModifiedAnswer } from '../http/answer.ts';
import { hasStaleEtag } from '../http/etag.ts';
import { NO_STORE } from '../http/headers.ts';
import type { Form } from '../http/negotiate.ts';
import { type Problem, STATUS_OF } from '../http/problem.ts';
import type { PatchReader } from '../patch/patch-reader.ts';
import type { MetadataQuery } from '../read/answer-keys.ts';
import type { CachedReader } from '../read/cached-reader.ts';
import type { Freshness, FreshnessResult } from '../read/freshness.ts';
import { errorAnswer } from '../render/error-answer.ts';
import { problemAnswer } from '../render/render.ts';
import type { CatchUp } from '../wait/catch-up.ts';
import type { ChangeFeed } from '../wait/change-feed.ts';
import type { Waiters } from '../wait/waiters.ts';
import type { WaitQuery } from '../wait/watch.ts';
import type { Admission } from './admission.ts';
import type { GuestConsistency } from './guest-consistency.ts';
import type { PendingResponse } from './pending-response.ts';

/** An admitted read of the tree. */
export interface Read extends MetadataQuery, WaitQuery {
  readonly response: PendingResponse;
}

export interface ReaderParts {
  readonly feed: ChangeFeed;
  readonly freshness: Freshness;
  readonly consistency: GuestConsistency;
  readonly reader: CachedReader;
  readonly patches: PatchReader;
  /** Waits until the feed has published all changes up to a version. */
  readonly feedCatchUp: CatchUp;
  readonly waiters: Waiters;
}

/** Chooses what a read gets of the current state: a patch, a 304, the whole document, or a confirmed 404. */
export class GuestReader {
  readonly #parts: ReaderParts;
  readonly #admission: Admission;

  constructor(parts: ReaderParts, admission: Admission) {
    this.#parts = parts;
    this.#admission = admission;
  }

  /** Responds with a patch if the client has requested one and the node can build it, and otherwise with the whole state. */
  answer(read: Read): Answer | Promise<Answer> {
    const { copy, request } = read.response;
    if (copy === null) return this.#answerWhole(read);
    const patch = this.#parts.patches.read(read, copy, request);
    if (patch instanceof Promise) return patch.then((late) => late ?? this.#answerWhole(read));
    return patch ?? this.#answerWhole(read);
  }

  /** Responds once a check of freshness has succeeded. */
  answerAfter(check: FreshnessResult, read: Read): Answer | Promise<Answer> {
    if (!(check instanceof Promise))
      return check === null ? this.answer(read) : this.refuse(check, read.form);
    return this.#admission
      .checkAfter(check, read.response)
      .then((problem) => this.answerAfter(problem, read));
  }

  refuse(problem: Problem, form: Form): Answer {
    const { version } = this.#parts.feed;
    const { reason } = problem;
    if (reason === 'notServing') return CONNECTION_RESET;
    return reason === 'notFound' ? problemAnswer(problem, form, version) : errorAnswer(problem, version);
  }

  /** Responds with the current state, or with 304 when the client already has it. */
  #answerWhole(read: Read): Answer | Promise<Answer> {
    const { feed, feedCatchUp, waiters } = this.#parts;
    const { request, options, copy } = read.response;
    const { etagVersion } = options;
    // An ETag has only a version, so it must not confirm a copy whose cursor is in doubt.
    if (etagVersion === null || copy?.cursor) return this.#read(read);
    const isHeldStale = hasStaleEtag(request.header('if-none-match') ?? '');
    if (read.hasEnvelope && etagVersion !== 'any' && isHeldStale !== read.response.isStale)
      return this.#read(read);
    const ifNew = (answer: Answer): Answer => {
      const { status, version, headers } = answer;
      if (status !== 200 || version === null || headers === NO_STORE) return answer;
      const isHeld =
        etagVersion === 'any' ||
        etagVersion === version ||
        (etagVersion < version && !waiters.mayHaveChanged(read, etagVersion));
      return isHeld ? notModifiedAnswer(version, read.form.format) : answer;
    };
    const answer = (): Answer | Promise<Answer> => {
      const made = this.#read(read);
      return made instanceof Promise ? made.then(ifNew) : ifNew(made);
    };
    // Only published changes prove that a response is unchanged, so wait briefly for the feed to catch up with the state.
    const isEtagOlder = typeof etagVersion === 'number' && etagVersion < feed.version;
    const published = isEtagOlder ? feedCatchUp.reaches(feed.version, request) : null;
    return published instanceof Promise ? published.then(answer) : answer();
  }

  #read(read: Read): Answer | Promise<Answer> {
    const answer = this.#parts.reader.readForGuest(read, read.response.request);
    if (answer instanceof Promise) return answer.then((late) => this.#confirmNotFound(late, read));
    return this.#confirmNotFound(answer, read);
  }

  /** An unknown client gets its 404 only after a read barrier. */
  #confirmNotFound(answer: Answer, read: Read): Answer | Promise<Answer> {
    if (answer.status !== STATUS_OF.notFound) return answer;
    const { consistency, feed, freshness, reader } = this.#parts;
    const { response } = read;
    if (!consistency.isUnknown(response, read.client)) {
      // That lookup may have seen a newer state, in which the client has just been registered.
      return answer.version === feed.version ? answer : reader.readForGuest(read, response.request);
    }
    return this.#admission.checkAfter(consistency.passBarrier(response), response).then((refusal) => {
      const problem = freshness.findProblem() ?? refusal;
      return problem === null ? this.#read(read) : this.refuse(problem, read.form);
    });
  }
}
