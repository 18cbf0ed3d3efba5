import { ROOT } from '@metad/kv-store';
import type { ReportPart } from '@metad/kv-store/internal';
import {
  type UnregisteredGuests,
  waitAnswer,
} from '../../features/boot-files/requests/unregistered-guests.ts';
import type { Caller } from '../../features/callers/callers.ts';
import { readClaim } from '../../features/delivery/request-log/claims.ts';
import type { Recorder } from '../../features/delivery/request-log/recorder.ts';
import type { IdentityTokens } from '../../features/identity/requests/identity-tokens.ts';
import { IDENTITY_PATH } from '../../features/identity/token-claims.ts';
import { type GuestReports, REPORTS_OFF, reportPartAt } from '../../features/reports/guest-reports.ts';
import type { OpenPermits } from '../../features/sessions/open-permits.ts';
import {
  EC2_TOKEN_HEADER,
  type Sessions,
  TOKEN_NEEDED,
  TOKEN_PATH,
} from '../../features/sessions/sessions.ts';
import { type Answer, answerOf, CONNECTION_RESET } from '../http/answer.ts';
import type { ApiRequest, ResponseWriter } from '../http/api-request.ts';
import type { Budget, Share } from '../http/budget.ts';
import {
  type CrossOrigin,
  createCrossOrigin,
  LAST_STATE_HEADER,
  NO_STORE,
  STALE_HEADER,
} from '../http/headers.ts';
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
  isLinearizable,
  isPretty,
  isWait,
  readJitterMs,
  readPreviousVersion,
  readTimeoutMs,
  wantsPresentState,
} from '../http/query-options.ts';
import { parseTarget, type Target } from '../http/target.ts';
import type { Transfers } from '../http/transfers.ts';
import type { Question } from '../read/cached-reader.ts';
import { conditionalAnswer, heldVersion } from '../read/conditional.ts';
import { type Freshness, type FreshnessResult, refusesStale } from '../read/freshness.ts';
import { problemAnswer } from '../render/render.ts';
import type { MetadSettings } from '../settings.ts';
import { FAVICON } from '../view/mapping.ts';
import type { CatchUp } from '../wait/catch-up.ts';
import type { ChangeFeed } from '../wait/change-feed.ts';
import type { WaitEnd, WaitListener, WaitOptions, WaitQuery } from '../wait/waiter.ts';
import type { Waiters } from '../wait/waiters.ts';
import type { Admission } from './admission.ts';
import { readEnvelope } from './envelope.ts';
import type { GuestConsistency } from './guest-consistency.ts';
import { IGNORED_VERSION, WRONG_PORT } from './mistake-fields.ts';
import { OpenWait } from './open-wait.ts';
import { errorAnswer, Reply, type ReplyContext } from './pending-response.ts';
import type { RecheckedAnswers } from './rechecked-answers.ts';
import { EC2_VERSIONS, hasConditions, isLongPollOrStream, PLAIN_TEXT, PREFLIGHT } from './request-kinds.ts';
import type { StreamOpener } from './stream-opener.ts';

/**
 * Duration of a long poll with `prev_version=0`, which asks for the present state. It is not zero, so that a client
 * that repeats the request forever does no harm.
 */
const PRESENT_STATE_WAIT_MS = 1000;

interface MetadataParts {
  readonly feed: ChangeFeed;
  readonly answers: RecheckedAnswers;
  readonly freshness: Freshness;
  readonly consistency: GuestConsistency;
  /** Waits until the feed has published all changes up to a version. */
  readonly feedCatchUp: CatchUp;
  readonly waiters: Waiters;
  /** Limits the number of long polls and streams. */
  readonly waits: Budget;
  readonly streams: StreamOpener;
  readonly admission: Admission;
  readonly unregistered: UnregisteredGuests;
  readonly reports: GuestReports;
  readonly tokens: IdentityTokens;
  readonly sessions: Sessions;
  readonly permits: OpenPermits;
  readonly transfers: Transfers;
  readonly observer: Observer;
  readonly recorder: Recorder;
  readonly settings: MetadSettings;
  readonly onIgnoredVersion: ((client: string | null, value: string) => void) | undefined;
  readonly onIgnoredWait: ((client: string | null, value: string) => void) | undefined;
}

/** A read with options or conditions. */
interface Read extends Question, WaitQuery {
  readonly reply: Reply;
  readonly hasEnvelope: boolean;
  /** The version that the client already has, from `If-None-Match`. `any` for `*`; null for none. */
  readonly etagVersion: ReturnType<typeof heldVersion>;
}

/** A long poll. This, its reply and its waiter are all that is kept until it ends. */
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
 * The metadata API: answers reads, holds long polls and opens streams.
 *
 * For each request it identifies the client in a state that is fresh enough (`Admission`), checks
 * the session token (`Sessions`), and sends the answer (`Answers`) through a `Reply`.
 *
 * A long poll first waits until this node has the client's version (`GuestConsistency`). Then `Waiters` holds it, and
 * calls `onWaitEnd` after a change or a time-out. The state is then read again, like for any request.
 */
export class MetadataApi implements WaitListener<HeldRead> {
  readonly #parts: MetadataParts;
  readonly #freshness: Freshness;
  readonly #answers: RecheckedAnswers;
  readonly #crossOrigin: CrossOrigin;
  readonly #replyContext: ReplyContext;

  constructor(parts: MetadataParts) {
    this.#parts = parts;
    this.#freshness = parts.freshness;
    this.#answers = parts.answers;
    this.#crossOrigin = createCrossOrigin(parts.settings.allowedOrigins);
    this.#replyContext = {
      transfers: parts.transfers,
      feed: parts.feed,
      sessions: parts.sessions,
      permits: parts.permits,
      recorder: parts.recorder,
      fieldsFor: (reply) => this.#fieldsFor(reply),
    };
  }

  /** Answers one request, in the same turn unless it has to wait for something. Never throws. */
  handle(request: ApiRequest, writer: ResponseWriter): void {
    const exchange = this.#parts.observer.begin('metadata', request.method);
    const reply = new Reply(request, { writer, exchange }, this.#replyContext);
    reply.send(() => this.#admit(reply));
  }

  #admit(reply: Reply): Answer | Promise<Answer | null> {
    const target = parseTarget(reply.request.target, this.#parts.settings);
    if (target.type === 'ok') {
      reply.path = target.value.path;
      reply.query = target.value.query;
      if (reply.path.startsWith('/v1/')) reply.mistakeFields = WRONG_PORT;
    }
    const admitted = this.#parts.admission.admit(reply);
    if (!(admitted instanceof Promise)) return this.#answer(reply, admitted, target);
    return admitted.then((caller) => {
      if (caller.type === 'problem') return this.#problem(caller.problem, PLAIN_TEXT);
      reply.send(() => this.#answer(reply, caller.value, target));
      return null;
    });
  }

  async #sendAfter(
    check: FreshnessResult,
    reply: Reply,
    make: () => Answer | Promise<Answer | null>,
  ): Promise<null> {
    const problem = await check;
    reply.send(() => (problem === null ? make() : this.#problem(problem, PLAIN_TEXT)));
    return null;
  }

  /**
   * Routes a request and returns its answer. The promise gives null if a long poll or a stream sends the reply later.
   */
  #answer(reply: Reply, caller: Caller, target: Checked<Target>): Answer | Promise<Answer | null> {
    const { request, query } = reply;
    const accept = request.header('accept');
    const isRead = request.method === 'GET' || request.method === 'HEAD';
    const envelope = readEnvelope(query !== null && isRead && !prefersEvents(accept) ? query : null);
    const hasEnvelope = envelope.type === 'ok' && envelope.value;
    const format = hasEnvelope ? 'json' : negotiate(accept);
    const form = { format, pretty: isPretty(query) };
    reply.hasEnvelope = hasEnvelope;
    if (caller.refusal) reply.access = 'none';
    reply.addressTo(caller, form);
    const mustWait = reply.path !== null && this.#parts.unregistered.mustWait(request, caller, reply.path);
    if (mustWait && !isLongPollOrStream(request, query)) return this.#answerUnregistered(reply, form);
    // `NOT_FOUND` means that Neutron's proxy has named an unknown instance. Its long poll or stream may stay open until
    // the instance is registered.
    if (caller.refusal && !(caller.refusal === NOT_FOUND && isLongPollOrStream(request, query)))
      return this.#problem(this.#freshness.findProblem() ?? caller.refusal, form);
    const part = target.type === 'ok' ? reportPartAt(request.method, target.value.path) : null;
    const reported = part && this.#answerReport(reply, caller, part, form);
    if (reported) return reported;
    if (!isRead) return this.#answerOther(reply, caller, target, form);
    if (target.type === 'problem') return this.#problem(target.problem, form);
    if (envelope.type === 'problem') return this.#problem(envelope.problem, form);
    const { path } = target.value;
    if (path === FAVICON) return this.#problem(NOT_FOUND, form);
    const { client, namedBy, guestAddress } = caller;
    reply.isLinearizable = query !== null && isLinearizable(query);
    reply.permit = this.#parts.sessions.admit(request, caller);
    if (reply.permit === null) return this.#problem(this.#freshness.findProblem() ?? TOKEN_NEEDED, form);
    if (path === ROOT && query === null && this.#wantsEc2Versions(request)) return EC2_VERSIONS;
    if (prefersEvents(accept)) return this.#openStream({ client, path, namedBy, form, guestAddress }, reply);
    if (query !== null || hasConditions(request)) {
      const etagVersion = heldVersion(request, format);
      const read = { client, path, namedBy, form, guestAddress, hasEnvelope, reply, etagVersion };
      return this.#answerWithOptions(read, query);
    }
    const problem = this.#freshness.findProblem();
    return problem === null
      ? this.#read({ client, path, form, guestAddress, reply }, reply)
      : this.#problem(problem, form);
  }

  /** Reads the present state. An unknown client gets its 404 only after a read barrier. */
  #read(question: Question, reply: Reply): Answer | Promise<Answer> {
    const { consistency } = this.#parts;
    const answer = this.#answers.answer(question, reply.request);
    if (answer instanceof Promise || answer.status !== STATUS_OF.notFound) return answer;
    if (!consistency.isUnknown(reply, question.client)) {
      // That lookup may have seen a newer state, in which the client has just been registered.
      const isOutdated = answer.version !== this.#parts.feed.version;
      return isOutdated ? this.#answers.answer(question, reply.request) : answer;
    }
    return consistency.passBarrier(reply).then((refusal) => {
      const problem = this.#freshness.findProblem() ?? refusal;
      return problem === null ? this.#read(question, reply) : this.#problem(problem, question.form);
    });
  }

  #answerUnregistered(reply: Reply, form: Form): Answer {
    const problem = this.#freshness.findProblem();
    if (problem !== null) return this.#problem(problem, form);
    reply.countAsUnregistered();
    return waitAnswer(reply.request, { version: this.#parts.feed.version, isStale: this.#isStale(reply) });
  }

  #wantsEc2Versions(request: ApiRequest): boolean {
    return this.#parts.settings.listsEc2Versions === true && request.header(EC2_TOKEN_HEADER) !== undefined;
  }

  /**
   * Answers a request at the path of a guest report: the SSH host keys or the password that a guest posts after its
   * boot. Returns null if it must be handled as an ordinary request instead.
   */
  #answerReport(reply: Reply, caller: Caller, part: ReportPart, form: Form): Answer | Promise<Answer> | null {
    const { request } = reply;
    const { reports, sessions } = this.#parts;
    const isPost = request.method === 'POST';
    if (!isPost && request.method !== 'GET' && request.method !== 'HEAD') return null;
    const reporter = reports.findReporter(caller);
    if (reporter === null)
      return isPost ? this.#problem(this.#freshness.findProblem() ?? REPORTS_OFF, form) : null;
    // Only the password needs a session token. `phone_home` can't send one, and must know the instance id instead.
    if (part === 'password') {
      reply.permit = sessions.admit(request, caller);
      if (reply.permit === null) return this.#problem(this.#freshness.findProblem() ?? TOKEN_NEEDED, form);
    }
    const result = isPost
      ? reports.take(request, { caller, reporter, part, query: reply.query })
      : reports.password(request, reporter);
    return this.#answerSecret(result, form);
  }

  async #answerSecret(result: Promise<Checked<string>>, form: Form): Promise<Answer> {
    const done = await result;
    return done.type === 'ok'
      ? answerOf({ form: PLAIN_TEXT, body: done.value, version: null, headers: NO_STORE })
      : this.#problem(done.problem, form);
  }

  /** Answers methods other than GET and HEAD: requests for identity and session tokens, and CORS preflights. */
  #answerOther(reply: Reply, caller: Caller, target: Checked<Target>, form: Form): Answer | Promise<Answer> {
    const { request } = reply;
    const { method } = request;
    if (method === 'POST' && target.type === 'ok' && target.value.path === IDENTITY_PATH) {
      reply.countAsIdentityRequest();
      return this.#answerSecret(this.#parts.tokens.issue(request, caller), form);
    }
    if (method === 'OPTIONS' && this.#crossOriginFields(request).length > 0) return PREFLIGHT;
    const isForToken = method === 'PUT' && target.type === 'ok' && target.value.path === TOKEN_PATH;
    // A node without the newest state may not know yet that there are tokens.
    const problem = isForToken ? this.#freshness.findProblem() : null;
    if (problem !== null) return this.#problem(problem, form);
    const issued = isForToken ? this.#parts.sessions.issue(request, caller) : null;
    if (issued === null) return this.#problem(methodNotAllowed('GET, HEAD'), form);
    return issued.type === 'ok' ? issued.value : this.#problem(issued.problem, form);
  }

  async #openStream(question: Question & WaitQuery, reply: Reply): Promise<Answer | null> {
    const opened = await this.#parts.streams.open(question, reply);
    return opened.type === 'ok' ? opened.value : this.#problem(opened.problem, question.form);
  }

  async #answerWithOptions(read: Read, query: URLSearchParams | null): Promise<Answer | null> {
    // A claim is a guest's statement that it has applied a version, or has failed to. The request log keeps it.
    const claim = readClaim(query);
    if (claim.type === 'problem') return this.#problem(claim.problem, read.form);
    read.reply.claim = claim.value;
    if (query !== null && isWait(query)) return this.#wait(read, query);
    const ignored = query && findIgnoredWait(query);
    if (ignored !== null) this.#parts.onIgnoredWait?.(read.client, ignored);
    const refusal = await this.#parts.consistency.ensure(read.reply);
    return refusal === null ? this.#answerIfNew(read) : this.#problem(refusal, read.form);
  }

  /** Answers with the present state, or with 304 when the client already has it. */
  #answerIfNew(read: Read): Answer | Promise<Answer> {
    const { form, etagVersion } = read;
    const { request } = read.reply;
    if (etagVersion === null) return this.#read(read, read.reply);
    const ifNew = (answer: Answer): Answer =>
      conditionalAnswer(answer, form.format, etagVersion, (since) =>
        this.#parts.waiters.mayHaveChanged(read, since),
      );
    const answer = (): Answer | Promise<Answer> => {
      const made = this.#read(read, read.reply);
      return made instanceof Promise ? made.then(ifNew) : ifNew(made);
    };
    const isEtagOlder = typeof etagVersion === 'number' && etagVersion < this.#parts.feed.version;
    return isEtagOlder ? this.#untilPublished(request).then(answer) : answer();
  }

  /** Holds the read until its answer may have changed. Returns an answer only when the read can't be held. */
  async #wait(read: Read, query: URLSearchParams): Promise<Answer | null> {
    const { settings, feed, waits } = this.#parts;
    const { client, path, namedBy, form, hasEnvelope, reply, etagVersion } = read;
    const { request } = reply;
    const timeoutMs = readTimeoutMs(query, settings);
    if (timeoutMs.type === 'problem') return this.#problem(timeoutMs.problem, form);
    const jitterMs = readJitterMs(query, settings);
    if (jitterMs.type === 'problem') return this.#problem(jitterMs.problem, form);
    const ignored = findIgnoredVersion(query);
    if (ignored !== null) {
      reply.mistakeFields = IGNORED_VERSION;
      this.#parts.onIgnoredVersion?.(client, ignored);
    }
    const since = readPreviousVersion(query) ?? (etagVersion === 'any' ? null : etagVersion);
    const problem = await this.#parts.consistency.ensure(reply, timeoutMs.value);
    if (problem !== null) return this.#problem(problem, form);
    // The check also advances `permit.validAt`, so the 404 of a later handover (a new owner of the address) is not
    // older than the client's version.
    reply.checkPermit();
    if (reply.hasBegun) return null;
    // The cluster has no such version, so the client has seen none of its states.
    if (since !== null && since > feed.version) return this.#answerIfNew(read);
    const share = waits.take(request.claimant);
    if (share.type === 'problem') return this.#problem(share.problem, form);
    const limitMs = wantsPresentState(query) ? PRESENT_STATE_WAIT_MS : Number.POSITIVE_INFINITY;
    const options = { since, timeoutMs: Math.min(timeoutMs.value, limitMs), jitterMs: jitterMs.value };
    const freshness = asksForFreshness(query) ? query : null;
    this.#hold(
      {
        client,
        path,
        namedBy,
        form,
        guestAddress: read.guestAddress,
        gatewayKey: request.gatewayKey,
        hasEnvelope,
        reply,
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
      read.reply.onWithdrawn = drop;
      read.reply.noteOpen('wait', new OpenWait(waiter, options.since));
      read.stopWatchingClient = read.reply.request.onGone(drop);
      // End the long poll when this node is stale, but only for clients that then get 304 or 503. Other clients would
      // get 200 with the old data, and take that for a change.
      if (read.etagVersion !== null || refusesStale(read.reply.request))
        read.stopWatchingStaleness = this.#freshness.watchStaleness(() => waiters.end(waiter, 'timedOut'));
    } catch (error) {
      waits.giveBack(read.share);
      throw error;
    }
    // Cache the answer now. One change may end thousands of long polls, and each then needs only the fragments that
    // changed.
    this.#answers.prepare(read);
  }

  /** Called by `Waiters` when the long poll has ended. */
  onWaitEnd(read: HeldRead, end: WaitEnd): void {
    read.stopWatchingClient?.();
    read.stopWatchingStaleness?.();
    this.#parts.waits.giveBack(read.share);
    const { freshness, reply, client } = read;
    const answer = () =>
      freshness === null ? this.#answerAfter(end, read) : this.#answerFresh(end, read, freshness);
    reply.send(() => {
      const check = end === 'gone' ? null : this.#freshness.admit(reply.request, client);
      return check === null ? answer() : this.#sendAfter(check, reply, answer);
    });
  }

  async #answerFresh(end: WaitEnd, read: Read, query: URLSearchParams): Promise<Answer> {
    const isRead = end === 'changed' || end === 'timedOut';
    const problem = isRead ? await this.#freshness.ensureAfterWait(query, end) : null;
    return problem === null ? this.#answerAfter(end, read) : this.#problemAfterWait(problem, read.form);
  }

  /**
   * Returns the answer at the end of a long poll. A stopping node answers as after a time-out; the client then asks the
   * next node.
   */
  #answerAfter(end: WaitEnd, read: Read): Answer | Promise<Answer> {
    const problem = end === 'gone' ? CLIENT_GONE : this.#freshness.findProblem();
    if (problem !== null) return this.#problemAfterWait(problem, read.form);
    const { consistency } = this.#parts;
    if (!consistency.isBoot(read.reply)) return this.#answerIfNew(read);
    return consistency
      .passBarrier(read.reply)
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

  /** Waits a moment for the feed to catch up with the state. Only published changes prove that an answer is unchanged. */
  async #untilPublished(request: ApiRequest): Promise<void> {
    await this.#parts.feedCatchUp.reaches(this.#parts.feed.version, request);
  }

  #isStale(reply: Reply): boolean {
    return reply.barrier === 'failed' || this.#freshness.isStale;
  }

  #fieldsFor(reply: Reply): readonly string[] {
    const fields = this.#crossOriginFields(reply.request);
    const isStale = this.#isStale(reply);
    const { isStopping } = this.#freshness;
    if (!isStale && !isStopping && reply.mistakeFields === null) return fields;
    return [
      ...fields,
      ...(reply.mistakeFields ?? []),
      ...(isStale ? [STALE_HEADER, 'true'] : []),
      ...(this.#freshness.isLastState ? [LAST_STATE_HEADER, 'true'] : []),
      ...(isStopping ? ['Connection', 'close'] : []),
    ];
  }

  /** Most nodes allow no web pages, so most reads skip the header lookup. */
  #crossOriginFields(request: ApiRequest): readonly string[] {
    const allowsAny = this.#parts.settings.allowedOrigins.length > 0;
    return allowsAny ? this.#crossOrigin(request.header('origin')) : NO_FIELDS;
  }

  #problem(problem: Problem, form: Form): Answer {
    const { version } = this.#parts.feed;
    const { reason } = problem;
    if (reason === 'notServing') return CONNECTION_RESET;
    return reason === 'notFound' ? problemAnswer(problem, form, version) : errorAnswer(problem, version);
  }
}

const NO_FIELDS: readonly string[] = [];
