import { isAtOrBelow, type Version } from '@metad/kv-store';
import { type Answer, withFields } from '../http/answer.ts';
import type { ApiRequest, ResponseWriter } from '../http/api-request.ts';
import { ERROR_HEADER } from '../http/headers.ts';
import { type Exchange, STREAM_ROUTE, waitRoute } from '../http/observer.ts';
import { INTERNAL_ERROR, type Problem, STATUS_OF } from '../http/problem.ts';
import type { Transfers } from '../http/transfers.ts';
import { problemAnswer } from '../render/render.ts';
import type { OpenPasses } from '../sessions/open-passes.ts';
import { PASS_ENDED, type Pass, type Sessions } from '../sessions/sessions.ts';
import { SELF } from '../view/mapping.ts';
import type { ChangeFeed } from '../wait/change-feed.ts';
import type { EventStream } from './event-stream.ts';

/** Shared by all replies of a node. */
export interface ReplyContext {
  readonly transfers: Transfers;
  readonly feed: ChangeFeed;
  readonly sessions: Sessions;
  readonly passes: OpenPasses;
  /** Header fields for any answer to this request: alternating names and values. */
  fieldsFor(request: ApiRequest): readonly string[];
}

/** The way back to the client of one request. It sends one answer or one stream, and reports how the request ended. */
export class Reply {
  readonly request: ApiRequest;
  /** Set when a read is admitted. No data are sent after it has ended. */
  pass: Pass | null = null;
  /** Ends the wait or the stream of this request, when its pass ends. */
  onWithdrawn: (() => void) | null = null;
  #hasBegun = false;
  #isWatched = false;
  readonly #writer: ResponseWriter;
  readonly #exchange: Exchange;
  readonly #route: string;
  readonly #context: ReplyContext;

  constructor(
    request: ApiRequest,
    to: { readonly writer: ResponseWriter; readonly exchange: Exchange },
    context: ReplyContext,
  ) {
    this.request = request;
    this.#writer = to.writer;
    this.#exchange = to.exchange;
    this.#route = metadataRoute(request.target);
    this.#context = context;
  }

  /** Whether the response has begun. A withdrawn request is answered before its work ends. */
  get hasBegun(): boolean {
    return this.#hasBegun;
  }

  /** Whether the client may still get data. */
  get isAllowed(): boolean {
    return this.pass === null || this.#context.sessions.honors(this.pass);
  }

  /** Refuses the request now, whatever it waits for. */
  withdraw(): void {
    this.send(() => this.#refusal());
    this.onWithdrawn?.();
  }

  /** Sends the answer that `make` returns. Null means that the reply comes later, from a wait or a stream. Never throws. */
  send(make: () => Answer | Promise<Answer | null>): void {
    try {
      const made = make();
      if (made instanceof Promise) {
        this.#watchPass();
        made.then((answer) => this.#send(answer)).catch((error) => this.#fail(error));
      } else this.#send(made);
    } catch (error) {
      this.#fail(error);
    }
  }

  /** Sends the events of `stream` until it ends. */
  stream(stream: EventStream): void {
    const fields = [...stream.fields, ...this.#context.fieldsFor(this.request)];
    const sink = this.#writer.open(fields, this.#exchange.requestId);
    this.#hasBegun = true;
    this.onWithdrawn = () => stream.withdraw();
    stream
      .run(sink)
      .finally(() => this.#releasePass())
      .then(
        () => this.#exchange.end(STREAM_ROUTE, 200),
        (error: unknown) => {
          this.#exchange.fail(error);
          this.#exchange.end(STREAM_ROUTE, 500);
          sink.destroy();
        },
      );
  }

  #watchPass(): void {
    if (this.pass === null || this.#hasBegun) return;
    this.#isWatched = true;
    this.#context.passes.add(this.pass, this);
  }

  #releasePass(): void {
    if (this.#isWatched && this.pass !== null) this.#context.passes.delete(this.pass);
  }

  #refusal(): Answer {
    return errorAnswer(PASS_ENDED, this.#context.feed.version);
  }

  #send(ready: Answer | null): void {
    if (ready === null || this.#hasBegun) return;
    this.#releasePass();
    // A failure shows no data, and the state that has the policy may be unreadable.
    const made = ready.status >= STATUS_OF.clientGone || this.isAllowed ? ready : this.#refusal();
    const { transfers, fieldsFor } = this.#context;
    const problem = transfers.admit(made, this.request);
    const answer = problem === null ? made : errorAnswer(problem, made.version);
    this.#exchange.end(this.#route, answer.status);
    this.#writer.answer(withFields(answer, fieldsFor(this.request)), this.#exchange.requestId);
    this.#hasBegun = true;
  }

  #fail(error: unknown): void {
    this.#exchange.fail(error);
    this.#send(FAILURE);
  }
}

const PLAIN_TEXT = { format: 'text', pretty: false } as const;

/**
 * Any error of the metadata API except 404, which has a format of its own. It is plain text, because clients that ignore
 * the status would take JSON for data.
 */
export function errorAnswer(problem: Problem, version: Version | null): Answer {
  const headers = { ...problem.headers, [ERROR_HEADER]: problem.reason };
  return problemAnswer({ ...problem, headers }, PLAIN_TEXT, version);
}

/** The answer to a request that hit a bug or a fault. */
const FAILURE = errorAnswer(INTERNAL_ERROR, null);

// Route names for metrics. They are constants because a concatenated string is hashed anew at each map lookup.
const SELF_ROUTES = { read: '/self/*', wait: waitRoute('/self/*') };
const ROUTES = { read: '/*', wait: waitRoute('/*') };

function metadataRoute(target: string): string {
  const mark = target.indexOf('?');
  const path = mark < 0 ? target : target.slice(0, mark);
  const { read, wait } = isAtOrBelow(path, SELF) ? SELF_ROUTES : ROUTES;
  return mark >= 0 && /[?&]wait=true(?:&|$)/i.test(target) ? wait : read;
}
