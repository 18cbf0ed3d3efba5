import type { Answer } from '../http/answer.ts';
import type { Budget, Share } from '../http/budget.ts';
import { VERSION_HEADER } from '../http/headers.ts';
import { CLIENT_GONE, type Problem, unavailable } from '../http/problem.ts';
import { readVersion } from '../http/query-options.ts';
import { refusesStale } from '../http/stale.ts';
import { warningHeaders } from '../http/warning-list.ts';
import { checkInTurn, type FreshnessResult } from '../read/freshness.ts';
import { errorAnswer } from '../render/error-answer.ts';
import type { WaitEnd, WaitListener, Watch } from '../wait/watch.ts';
import type { Admission } from './admission.ts';
import { accountOf } from './budget-accounts.ts';
import type { GuestReader, Read, ReaderParts } from './guest-reader.ts';
import type { Reply } from './pending-response.ts';
import { isConfdPoll } from './request-kinds.ts';
import type { OpenRequest } from './request-recorder.ts';

/**
 * Duration of a long poll with the version 0, which requests the current state, or with a version that the node does not
 * understand. It is short, so that the client misses no change. It is not zero, so that a client that repeats the
 * request forever does no harm.
 */
const PRESENT_STATE_WAIT_MS = 1000;

const IGNORED_VERSION = Object.entries(
  warningHeaders([
    `the version in this long poll is not understood, so it waits for at most one second; pass wait=true, and the ${VERSION_HEADER} of the previous response as prev_version (with patch=true, its cursor as base)`,
  ]),
).flat();

export interface PollParts extends ReaderParts {
  readonly admission: Admission;
  readonly guestReader: GuestReader;
  /** Limits the number of long polls and streams. */
  readonly waits: Budget;
}

/** One long poll. It parks its response in the client's `Watch`, and reads the state when the watch calls back. */
export class LongPoll implements WaitListener, OpenRequest {
  /** The version that the client reports having seen. Without one, it may have missed any change, so this is 0. */
  sentVersion = 0;
  readonly #read: Read;
  readonly #parts: PollParts;
  /** Null unless the response is parked. */
  #watch: Watch | null = null;
  #share: Share | null = null;
  #stopWatchingClient: (() => void) | null = null;
  #stopWatchingStaleness: (() => void) | null = null;

  constructor(read: Read, parts: PollParts) {
    this.#read = read;
    this.#parts = parts;
  }

  get isCurrent(): boolean {
    return this.sentVersion > 0 && this.#watch?.state === 'waiting';
  }

  /** Waits until this node has the client's version, and parks the response. Returns a response only if it can't. */
  begin(timeoutMs: number): Reply {
    const { response } = this.#read;
    if (response.options.isMistaken) response.mistakeFields = IGNORED_VERSION;
    const check = this.#parts.consistency.ensure(response, timeoutMs);
    if (check instanceof Promise) return check.then((problem) => this.#park(problem, timeoutMs));
    return this.#park(check, timeoutMs);
  }

  #park(problem: Problem | null, timeoutMs: number): Answer | null | Promise<Answer> {
    const { admission, feed, freshness, guestReader, reader, waiters, waits } = this.#parts;
    const read = this.#read;
    const { response, form } = read;
    const { request, options, copy } = response;
    if (problem !== null) return guestReader.refuse(problem, form);
    // The check also advances `permit.validAt`, so the 404 of a later handover (a new owner of the address) is not
    // older than the client's version.
    response.checkPermit();
    if (response.hasBegun) return null;
    // A gateway may insert `prev_version`, so only the base tells what a client that applies patches has.
    const since = copy === null ? options.since : copy.waitsFrom(options.since);
    // The client has nothing to wait from, or the cluster has no such version.
    const newest = Math.max(since ?? 0, readVersion(request.header('x-metad-version') ?? null) ?? 0);
    if ((since === null && copy !== null && !options.isMistaken) || newest > feed.version)
      return guestReader.answerAfter(admission.checkAfter(null, response), read);
    const share = waits.take(accountOf(read.client, request.sharesConnection));
    if (share.type === 'problem') return guestReader.refuse(share.problem, form);
    this.#share = share.value;
    const limitMs = options.isMistaken || options.hasNothing ? PRESENT_STATE_WAIT_MS : timeoutMs;
    try {
      const { jitterMs } = options;
      this.#watch = waiters.hold(read, { since, timeoutMs: Math.min(timeoutMs, limitMs), jitterMs }, this);
    } catch (error) {
      waits.giveBack(share.value);
      throw error;
    }
    if (this.#watch === null) return null;
    const { isNew } = this.#watch;
    const drop = (): void => this.#end('gone');
    this.sentVersion = since ?? 0;
    response.whenWithdrawn(drop);
    response.noteOpen('wait', this);
    this.#stopWatchingClient = request.onGone(drop);
    // End the long poll when this node is stale, but only for clients that then get 304 or 503. Other clients would
    // get 200 with the old data, and mistake that for a change. confd is the exception, because it can't look for
    // another node while it waits.
    if (options.etagVersion !== null || refusesStale(request) || isConfdPoll(request))
      this.#stopWatchingStaleness = freshness.watchStaleness(() => this.#end('timedOut'));
    // Cache the response now. One change may end thousands of long polls, and each then needs only the fragments that
    // changed.
    if (isNew && copy?.fault !== null) reader.prepare(read);
    return null;
  }

  #end(end: WaitEnd): void {
    if (this.#watch !== null) this.#parts.waiters.end(this.#watch, end);
  }

  onWaitEnd(end: WaitEnd, unchangedUntil: number): void {
    const { response } = this.#read;
    this.#watch = null;
    this.#stopWatchingClient?.();
    this.#stopWatchingStaleness?.();
    if (this.#share !== null) this.#parts.waits.giveBack(this.#share);
    if (response.copy !== null) response.copy.unchangedUntil = unchangedUntil;
    try {
      response.sendLater(this.#answerAfter(end === 'gone' ? CLIENT_GONE : this.#checkAgain(end)));
    } catch (error) {
      response.fail(error);
    }
  }

  /** Repeats the checks of freshness. A stopping node responds as after a timeout, and the client then tries the next node. */
  #checkAgain(end: Exclude<WaitEnd, 'gone'>): FreshnessResult {
    const { admission, freshness } = this.#parts;
    const { response } = this.#read;
    const check = admission.checkAgain(response);
    return end === 'stopped'
      ? check
      : checkInTurn(check, () => freshness.meetAfterWait(response.options.demand, end));
  }

  #answerAfter(check: FreshnessResult): Answer | Promise<Answer> {
    if (check instanceof Promise) return check.then((problem) => this.#answerAfter(problem));
    const { admission, consistency, freshness, guestReader } = this.#parts;
    const { response, form } = this.#read;
    const problem = check ?? freshness.findProblem();
    if (problem === null) {
      if (!consistency.isBoot(response)) return guestReader.answer(this.#read);
      return this.#answerAfter(admission.checkAfter(consistency.passBarrier(response), response));
    }
    // A damaged or quarantined node ends a long poll with 503, and not with `CONNECTION_RESET`: confd ignores the status
    // of a plain read, but checks that of a long poll. The connection closes, so the client's next request is refused.
    if (problem.reason !== 'notServing' || !freshness.isUntrusted) return guestReader.refuse(problem, form);
    return errorAnswer({ ...unavailable(problem.message), headers: { Connection: 'close' } }, null);
  }
}
