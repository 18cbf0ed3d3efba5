import { ROOT } from '@metad/kv-store/internal';
import { type Answer, CONNECTION_RESET } from '../http/answer.ts';
import type { ApiRequest, ResponseWriter } from '../http/api-request.ts';
import type { Budget, Share } from '../http/budget.ts';
import { hasStaleEtag } from '../http/etag.ts';
import { createCrossOrigin } from '../http/headers.ts';
import { type Form, negotiate, prefersEvents } from '../http/negotiate.ts';
import type { Observer } from '../http/observer.ts';
import {
  type Checked,
  CLIENT_GONE,
  methodNotAllowed,
  NOT_FOUND,
  type Problem,
  STATUS_OF,
  unavailable,
} from '../http/problem.ts';
import {
  asksForFreshness,
  findIgnoredVersion,
  findIgnoredWait,
  isMistakenVersion,
  isPretty,
  isWait,
  readBase,
  readJitterMs,
  readPreviousVersion,
  readSwitch,
  readTimeoutMs,
  readVersion,
  wantsPresentState,
} from '../http/query-options.ts';
import { refusesStale } from '../http/stale.ts';
import { parseTarget, type Target } from '../http/target.ts';
import type { ClientCopy } from '../patch/client-copy.ts';
import type { PatchReader } from '../patch/patch-reader.ts';
import type { MetadataQuery } from '../read/answer-keys.ts';
import type { CachedReader } from '../read/cached-reader.ts';
import { conditionalAnswer, heldVersion } from '../read/conditional.ts';
import type { Freshness, FreshnessResult } from '../read/freshness.ts';
import { errorAnswer, PLAIN_TEXT } from '../render/error-answer.ts';
import { problemAnswer } from '../render/render.ts';
import type { MetadSettings } from '../settings.ts';
import type { Caller } from '../view/caller.ts';
import { FAVICON } from '../view/mapping.ts';
import type { CatchUp } from '../wait/catch-up.ts';
import type { Clock } from '../wait/deadlines.ts';
import type { WaitEnd, WaitListener, WaitOptions, WaitQuery } from '../wait/waiter.ts';
import type { Waiters } from '../wait/waiters.ts';
import { Admission, type AdmissionParts } from './admission.ts';
import type { EventStreams } from './event-stream.ts';
import { IGNORED_VERSION, WRONG_PORT } from './mistake-fields.ts';
import { readWaitStart } from './named-versions.ts';
import { OpenPermits } from './open-permits.ts';
import { OpenWait } from './open-wait.ts';
import { PendingResponse, type ResponseParts } from './pending-response.ts';
import { Permits } from './permits.ts';
import {
  hasConditions,
  isConfdPoll,
  isLongPollOrStream,
  PREFLIGHT,
  type RouteResult,
} from './request-kinds.ts';
import { StreamOpener } from './stream-opener.ts';

/**
 * Duration of a long poll with the version 0, which requests the current state, or with a version that the node does not
 * understand. It is short, so that the client misses no change. It is not zero, so that a client that repeats the
 * request forever does no harm.
 */
const PRESENT_STATE_WAIT_MS = 1000;

/** The optional parts come from features, and `metad-apps.ts` connects them. */
interface MetadataParts
  extends AdmissionParts,
    Omit<ResponseParts, 'crossOrigin' | 'permits' | 'openPermits'> {
  readonly clock: Clock;
  readonly reader: CachedReader;
  readonly patches: PatchReader;
  /** Waits until the feed has published all changes up to a version. */
  readonly feedCatchUp: CatchUp;
  readonly waiters: Waiters;
  /** Limits the number of long polls and streams. */
  readonly waits: Budget;
  readonly streams: EventStreams;
  readonly observer: Observer;
  readonly settings: MetadSettings;
  /** Serves the routes that features add, such as requests for tokens. */
  readonly route?: (response: PendingResponse, caller: Caller) => RouteResult;
  readonly onIgnoredVersion?: ((client: string | null, parameter: string) => void) | undefined;
  readonly onIgnoredWait?: ((client: string | null, value: string) => void) | undefined;
}

/** A read with options or conditions. */
interface Read extends MetadataQuery, WaitQuery {
  readonly response: PendingResponse;
  readonly hasEnvelope: boolean;
  /** The version that the client already has, from `If-None-Match`. `any` for `*`; null for none. */
  readonly etagVersion: ReturnType<typeof heldVersion>;
}

/** A long poll. While it is open, only this object, its `PendingResponse` and its `Waiter` are kept in memory. */
interface HeldRead extends Read {
  /** The client's share of the budget `waits`, which this long poll is charged to. */
  readonly share: Share;
  /** The query, if it demands a freshness that must be checked again when the long poll ends. */
  readonly freshness: URLSearchParams | null;
  /** Null until the read is held. */
  stopWatchingClient: (() => void) | null;
  /** Null unless the long poll ends when this node is stale. */
  stopWatchingStaleness: (() => void) | null;
}

/**
 * The metadata API: serves reads, holds long polls and opens streams. The methods are in the order of a request:
 *
 * 1. `handle` parses the target, and identifies the caller in a state that is fresh enough.
 * 2. `#route` chooses the format, and handles every request that is not a read of the tree.
 * 3. `#serveRead` checks the caller's permit, and chooses between a plain read, a read with options and a stream.
 * 4. `#read` gets the body from the cache or from the state, and `handle` sends it.
 *
 * A long poll first waits until this node has the client's version (`#wait`). `Waiters` then holds it, and calls
 * `onWaitEnd` after a change or a timeout, which continues with step 4.
 */
export class MetadataApi implements WaitListener<HeldRead> {
  readonly openPermits: OpenPermits;
  readonly #parts: MetadataParts;
  readonly #freshness: Freshness;
  readonly #reader: CachedReader;
  readonly #admission: Admission;
  readonly #streamOpener: StreamOpener;
  readonly #responseParts: ResponseParts;

  constructor(parts: MetadataParts) {
    this.#parts = parts;
    this.#freshness = parts.freshness;
    this.#reader = parts.reader;
    this.#admission = new Admission(parts);
    this.#streamOpener = new StreamOpener(parts);
    const origins = parts.settings.allowedOrigins;
    const crossOrigin = origins.length > 0 ? createCrossOrigin(origins) : null;
    const permits = new Permits(parts);
    this.openPermits = new OpenPermits({ ...parts, permits });
    this.#responseParts = { ...parts, crossOrigin, permits, openPermits: this.openPermits };
  }

  /** Responds to one request, in the same turn of the event loop unless it has to wait. Never throws. */
  handle(request: ApiRequest, writer: ResponseWriter): void {
    const exchange = this.#parts.observer.begin('metadata', request.method);
    const response = new PendingResponse(request, { writer, exchange }, this.#responseParts);
    try {
      const target = parseTarget(request.target, this.#parts.settings);
      if (target.type === 'ok') {
        response.setTarget(target.value);
        if (target.value.path.startsWith('/v1/')) response.mistakeFields = WRONG_PORT;
      }
      const caller = this.#admission.admit(response);
      if (caller instanceof Promise)
        this.#routeLater(response, caller, target).catch((error) => response.fail(error));
      else response.send(this.#route(response, caller, target));
    } catch (error) {
      response.fail(error);
    }
  }

  async #routeLater(
    response: PendingResponse,
    admission: Promise<Checked<Caller>>,
    target: Checked<Target>,
  ): Promise<void> {
    const caller = await admission;
    if (caller.type === 'ok') response.send(this.#route(response, caller.value, target));
    else response.send(this.#problem(caller.problem, PLAIN_TEXT));
  }

  /** The promise resolves to null if a long poll or a stream responds later. */
  #route(
    response: PendingResponse,
    caller: Caller,
    target: Checked<Target>,
  ): Answer | Promise<Answer | null> {
    const { request, query } = response;
    const { method } = request;
    const accept = request.header('accept');
    const isRead = method === 'GET' || method === 'HEAD';
    const isStream = prefersEvents(accept);
    const envelope = readSwitch(isRead && !isStream ? query : null, 'envelope');
    const patch = readSwitch(isRead ? query : null, 'patch');
    const copy = patch.type === 'ok' && patch.value ? this.#copyOf(response, caller) : null;
    response.wrapAs((envelope.type === 'ok' && envelope.value) || (copy !== null && !isStream), copy);
    const form: Form = { format: response.hasEnvelope ? 'json' : negotiate(accept), pretty: isPretty(query) };
    if (caller.refusal) response.access = 'none';
    response.addressTo(caller, form);

    const held = this.#parts.boots?.holdUnregistered(response, caller);
    if (held) return this.#unwrap(held, form);
    // A load balancer's health check needs no client, so it works whether or not the load balancer is trusted.
    if (isRead && response.path === FAVICON && caller.via === 'connection' && caller.refusal)
      return this.#problem(NOT_FOUND, form);
    // `NOT_FOUND` means that a proxy has specified an unknown instance. A long poll or a stream may stay open until
    // that instance is registered.
    if (caller.refusal && !(caller.refusal === NOT_FOUND && isLongPollOrStream(request, query)))
      return this.#problem(this.#freshness.findProblem() ?? caller.refusal, form);
    const routed = this.#parts.route?.(response, caller) ?? null;
    if (routed instanceof Promise) return routed.then((result) => this.#unwrap(result, form));
    if (routed !== null) return this.#unwrap(routed, form);

    if (method === 'OPTIONS' && response.crossOriginFields.length > 0) return PREFLIGHT;
    if (!isRead) return this.#problem(methodNotAllowed('GET, HEAD'), form);
    if (target.type === 'problem') return this.#problem(target.problem, form);
    if (envelope.type === 'problem') return this.#problem(envelope.problem, form);
    if (patch.type === 'problem') return this.#problem(patch.problem, form);
    const { path } = target.value;
    if (path === FAVICON) return this.#problem(NOT_FOUND, form);
    const { client, guestAddress } = caller;
    return this.#serveRead({ client, path, form, guestAddress, response }, caller, isStream);
  }

  #copyOf({ request, query, path }: PendingResponse, { client }: Caller): ClientCopy {
    const base = readBase(query, request.header('last-event-id'));
    return this.#parts.patches.copyOf(base, { client, path: path ?? '' });
  }

  #serveRead(
    read: MetadataQuery & Pick<Read, 'response'>,
    caller: Caller,
    isStream: boolean,
  ): Answer | Promise<Answer | null> {
    const { boots } = this.#parts;
    const { client, path, form, guestAddress, response } = read;
    const { request, query } = response;
    const refusal = response.admit(caller, response.isLinearizable);
    if (refusal !== null) return this.#problem(this.#freshness.findProblem() ?? refusal, form);
    const versions = path === ROOT && query === null && boots?.listVersions(request);
    if (versions) return versions;
    const { namedBy } = caller;
    if (isStream) return this.#openStream({ client, path, namedBy, form, guestAddress }, response);
    if (query !== null || hasConditions(request)) {
      const { hasEnvelope } = response;
      const etagVersion = heldVersion(request, form.format);
      return this.#answerWithOptions(
        { client, path, namedBy, form, guestAddress, hasEnvelope, response, etagVersion },
        query,
      );
    }
    const problem = this.#freshness.findProblem();
    return problem === null ? this.#read(read, response) : this.#problem(problem, form);
  }

  /** Reads the current state. An unknown client gets its 404 only after a read barrier. */
  #read(question: MetadataQuery, response: PendingResponse): Answer | Promise<Answer> {
    const answer = this.#reader.readForGuest(question, response.request);
    if (answer instanceof Promise)
      return answer.then((late) => this.#confirmNotFound(late, question, response));
    return this.#confirmNotFound(answer, question, response);
  }

  #confirmNotFound(
    answer: Answer,
    question: MetadataQuery,
    response: PendingResponse,
  ): Answer | Promise<Answer> {
    if (answer.status !== STATUS_OF.notFound) return answer;
    const { consistency } = this.#parts;
    if (!consistency.isUnknown(response, question.client)) {
      // That lookup may have seen a newer state, in which the client has just been registered.
      const isOutdated = answer.version !== this.#parts.feed.version;
      return isOutdated ? this.#reader.readForGuest(question, response.request) : answer;
    }
    return this.#admission.checkAfter(consistency.passBarrier(response), response).then((refusal) => {
      const problem = this.#freshness.findProblem() ?? refusal;
      return problem === null ? this.#read(question, response) : this.#problem(problem, question.form);
    });
  }

  async #openStream(question: MetadataQuery & WaitQuery, response: PendingResponse): Promise<Answer | null> {
    return this.#unwrap(await this.#streamOpener.open(question, response), question.form);
  }

  #answerWithOptions(read: Read, query: URLSearchParams | null): Answer | Promise<Answer | null> {
    // A claim is a guest's statement that it has applied a version, or has failed to apply it. The request log stores
    // the claim.
    const claim = this.#parts.recorder?.readClaim(query);
    if (claim?.type === 'problem') return this.#problem(claim.problem, read.form);
    read.response.noteClaim(claim?.value ?? null);
    if (query !== null && isWait(query)) return this.#wait(read, query);
    const ignored = query && findIgnoredWait(query);
    if (query !== null && ignored !== null) {
      // Consul's clients send `index=N&wait=5m`, and repeat the request as soon as it returns.
      if (findIgnoredVersion(query) !== null || readPreviousVersion(query) !== null)
        return this.#wait(read, query);
      this.#parts.onIgnoredWait?.(read.client, ignored);
    }
    return this.#answerAfterCheck(this.#parts.consistency.ensure(read.response), read);
  }

  async #answerAfterCheck(wait: FreshnessResult, read: Read): Promise<Answer> {
    const refusal = await this.#admission.checkAfter(wait, read.response);
    return refusal === null ? this.#answerIfNew(read) : this.#problem(refusal, read.form);
  }

  /** Responds with a patch if the client has requested one and the node can build it, and otherwise with the whole state. */
  #answerIfNew(read: Read): Answer | Promise<Answer> {
    const { copy, request } = read.response;
    if (copy === null) return this.#answerWhole(read);
    const patch = this.#parts.patches.read(read, copy, request);
    if (patch instanceof Promise) return patch.then((late) => late ?? this.#answerWhole(read));
    return patch ?? this.#answerWhole(read);
  }

  /** Responds with the current state, or with 304 when the client already has it. */
  #answerWhole(read: Read): Answer | Promise<Answer> {
    const { form, etagVersion } = read;
    const { request, copy } = read.response;
    // An ETag has only a version, so it must not confirm a copy whose cursor is in doubt.
    if (etagVersion === null || copy?.cursor) return this.#read(read, read.response);
    const isHeldStale = hasStaleEtag(request.header('if-none-match') ?? '');
    if (read.hasEnvelope && etagVersion !== 'any' && isHeldStale !== read.response.isStale)
      return this.#read(read, read.response);
    const ifNew = (answer: Answer): Answer =>
      conditionalAnswer(answer, form.format, etagVersion, (since) =>
        this.#parts.waiters.mayHaveChanged(read, since),
      );
    const answer = (): Answer | Promise<Answer> => {
      const made = this.#read(read, read.response);
      return made instanceof Promise ? made.then(ifNew) : ifNew(made);
    };
    const isEtagOlder = typeof etagVersion === 'number' && etagVersion < this.#parts.feed.version;
    return isEtagOlder ? this.#untilPublished(request).then(answer) : answer();
  }

  /** Holds the read until its response may have changed. Returns a response only when the read can't be held. */
  async #wait(read: Read, query: URLSearchParams): Promise<Answer | null> {
    const { settings, feed, waits } = this.#parts;
    const { client, path, namedBy, form, hasEnvelope, response, etagVersion } = read;
    const { request } = response;
    const timeoutMs = readTimeoutMs(query, settings);
    if (timeoutMs.type === 'problem') return this.#problem(timeoutMs.problem, form);
    const jitterMs = readJitterMs(query, settings);
    if (jitterMs.type === 'problem') return this.#problem(jitterMs.problem, form);
    const waitsUntil = this.#parts.clock.now() + timeoutMs.value;
    const ignored = findIgnoredVersion(query);
    if (ignored !== null) this.#parts.onIgnoredVersion?.(client, ignored);
    const since = readWaitStart(request, query, etagVersion === 'any' ? null : etagVersion);
    const versionHeader = since === null ? (request.header('x-metad-version') ?? '') : '';
    const isMistaken = ignored !== null || isMistakenVersion(versionHeader) || !isWait(query);
    if (isMistaken) response.mistakeFields = IGNORED_VERSION;
    const problem = await this.#parts.consistency.ensure(response, timeoutMs.value);
    if (problem !== null) return this.#problem(problem, form);
    // The check also advances `permit.validAt`, so the 404 of a later handover (a new owner of the address) is not
    // older than the client's version.
    response.checkPermit();
    if (response.hasBegun) return null;
    // A gateway may insert `prev_version`, so only the base tells what a client that applies patches has.
    const seen = response.copy === null ? since : response.copy.waitsFrom(since);
    // The client has nothing to wait from, or the cluster has no such version.
    const newest = Math.max(seen ?? 0, readVersion(request.header('x-metad-version') ?? null) ?? 0);
    if ((seen === null && response.copy !== null && !isMistaken) || newest > feed.version)
      return this.#answerAfterCheck(null, read);
    const share = waits.take(request.claimant);
    if (share.type === 'problem') return this.#problem(share.problem, form);
    const hasNothing = isMistaken || wantsPresentState(query) || versionHeader === '0';
    const limitMs = hasNothing ? PRESENT_STATE_WAIT_MS : Number.POSITIVE_INFINITY;
    const options = { since: seen, timeoutMs: Math.min(timeoutMs.value, limitMs), jitterMs: jitterMs.value };
    const freshness = asksForFreshness(query) ? query : null;
    this.#hold(
      {
        client,
        path,
        namedBy,
        form,
        guestAddress: read.guestAddress,
        gatewayKey: request.gatewayKey,
        waitsUntil,
        hasEnvelope,
        response,
        etagVersion,
        share: share.value,
        freshness,
        stopWatchingClient: null,
        stopWatchingStaleness: null,
      },
      options,
    );
    return null;
  }

  #hold(read: HeldRead, options: WaitOptions): void {
    const { waiters, waits } = this.#parts;
    try {
      const waiter = waiters.hold(read, options, this);
      if (waiter === null) return;
      const drop = (): void => waiters.end(waiter, 'gone');
      read.response.whenWithdrawn(drop);
      read.response.noteOpen('wait', new OpenWait(waiter, options.since));
      read.stopWatchingClient = read.response.request.onGone(drop);
      // End the long poll when this node is stale, but only for clients that then get 304 or 503. Other clients would
      // get 200 with the old data, and mistake that for a change. confd is the exception, because it can't look for
      // another node while it waits.
      const { request } = read.response;
      if (read.etagVersion !== null || refusesStale(request) || isConfdPoll(request))
        read.stopWatchingStaleness = this.#freshness.watchStaleness(() => waiters.end(waiter, 'timedOut'));
    } catch (error) {
      waits.giveBack(read.share);
      throw error;
    }
    // Cache the response now. One change may end thousands of long polls, and each then needs only the fragments that
    // changed.
    if (read.response.copy?.fault !== null) this.#reader.prepare(read);
  }

  /** Called by `Waiters` when the long poll has ended. */
  onWaitEnd(read: HeldRead, end: WaitEnd, unchangedUntil: number): void {
    read.stopWatchingClient?.();
    read.stopWatchingStaleness?.();
    this.#parts.waits.giveBack(read.share);
    const { response } = read;
    if (response.copy !== null) response.copy.unchangedUntil = unchangedUntil;
    try {
      const check = end === 'gone' ? null : this.#admission.checkAgain(response);
      if (check === null) this.#finishWait(read, end, null);
      else
        Promise.resolve(check)
          .then((problem) => this.#finishWait(read, end, problem))
          .catch((error) => response.fail(error));
    } catch (error) {
      response.fail(error);
    }
  }

  #finishWait(read: HeldRead, end: WaitEnd, problem: Problem | null): void {
    const { response, freshness } = read;
    if (problem !== null) response.send(this.#problemAfterWait(problem, PLAIN_TEXT));
    else if (freshness === null) response.sendLater(this.#answerAfter(end, read));
    else response.send(this.#answerFresh(end, read, freshness));
  }

  async #answerFresh(end: WaitEnd, read: Read, query: URLSearchParams): Promise<Answer> {
    const isRead = end === 'changed' || end === 'timedOut';
    const problem = isRead ? await this.#freshness.ensureAfterWait(query, end) : null;
    return problem === null ? this.#answerAfter(end, read) : this.#problemAfterWait(problem, read.form);
  }

  /**
   * Returns the response at the end of a long poll. A stopping node responds as it does after a timeout, and the client
   * then tries the next node.
   */
  #answerAfter(end: WaitEnd, read: Read): Answer | Promise<Answer> {
    const problem = end === 'gone' ? CLIENT_GONE : this.#freshness.findProblem();
    if (problem !== null) return this.#problemAfterWait(problem, read.form);
    const { consistency } = this.#parts;
    if (!consistency.isBoot(read.response)) return this.#answerIfNew(read);
    return this.#admission
      .checkAfter(consistency.passBarrier(read.response), read.response)
      .then((refusal) =>
        refusal ? this.#problemAfterWait(refusal, read.form) : this.#answerAfter(end, read),
      );
  }

  /**
   * A damaged or quarantined node ends a long poll with 503, and not with `CONNECTION_RESET`: confd ignores the status
   * of a plain read, but checks that of a long poll. The connection closes, so the client's next request is refused.
   */
  #problemAfterWait(problem: Problem, form: Form): Answer {
    if (problem.reason !== 'notServing' || !this.#freshness.isUntrusted) return this.#problem(problem, form);
    return errorAnswer({ ...unavailable(problem.message), headers: { Connection: 'close' } }, null);
  }

  /** Waits briefly for the feed to catch up with the state. Only published changes prove that a response is unchanged. */
  async #untilPublished(request: ApiRequest): Promise<void> {
    await this.#parts.feedCatchUp.reaches(this.#parts.feed.version, request);
  }

  #unwrap<T>(result: Checked<T>, form: Form): T | Answer {
    return result.type === 'ok' ? result.value : this.#problem(result.problem, form);
  }

  #problem(problem: Problem, form: Form): Answer {
    const { version } = this.#parts.feed;
    const { reason } = problem;
    if (reason === 'notServing') return CONNECTION_RESET;
    return reason === 'notFound' ? problemAnswer(problem, form, version) : errorAnswer(problem, version);
  }
}
