import { performance } from 'node:perf_hooks';
import type { HttpBindings } from '@hono/node-server';
import type { OpenAPIHono, RouteConfig } from '@hono/zod-openapi';
import type { Context } from 'hono';
import type { z } from 'zod';
import type { Identity } from '../credentials/credential.ts';
import type { Need } from '../credentials/permission.ts';
import type { Answer, StreamedAnswer } from '../http/answer.ts';
import type { ApiRequest } from '../http/api-request.ts';
import { type Form, negotiate } from '../http/negotiate.ts';
import type { Exchange, Observer } from '../http/observer.ts';
import type { Checked, Problem } from '../http/problem.ts';
import { isPretty } from '../http/query-options.ts';
import type { PathLimits, Target } from '../http/target.ts';
import type { Transfers } from '../http/transfers.ts';
import type { EndTurn } from '../http/write-queue.ts';
import { type Guard, withdrawalBetween } from './guard.ts';

// What the routes and the middleware of the manage and the cluster port share. Each port is a Hono app.

/** The result of a request, which can cross threads and be shared by clients. `respond` converts it into a Response. */
export type Result = Answer | StreamedAnswer | Problem;

/** Schemas of a body, by media type. */
export type Content = Readonly<Record<string, z.ZodType>>;

/** The format of a port's errors. `basePath` is the path of the route, without its parameter. */
export interface ProblemForm {
  render(problem: Problem, request: { readonly basePath: string; readonly form: Form }): Answer;
  /** Describes the result of `render`, for the OpenAPI document. */
  contentAt(basePath: string): Content;
}

/** The differences between the manage API and the cluster API. */
export interface PortOptions {
  readonly name: 'manage' | 'cluster';
  readonly problems: ProblemForm;
  readonly guard: Guard;
  /** Passes a read barrier, before the port refuses a credential that it does not know. Default: it refuses at once. */
  readonly catchUp?: () => Promise<unknown>;
  readonly observer: Observer;
  readonly limits: PathLimits & { readonly maxBodyBytes: number; readonly maxLeaves?: number };
  readonly transfers: Transfers;
  /** Whether a read with `consistency=local` may miss writes. Default: it never does. */
  readonly isStale?: () => boolean;
}

/** The route of a request, as the middleware sees it. */
export interface Endpoint {
  /** The path without its parameter: `/v1/data`. "unknown" if no route has the path. */
  readonly basePath: string;
  /** The scopes that the route needs. Null for a route that is open to everybody. */
  readonly need: Need | null;
  /** Absent for a route that is not in the OpenAPI document. */
  readonly declared?: RouteConfig | undefined;
  /** Whether each request belongs in the audit log. */
  readonly isAudited: boolean;
  /** Whether a key must not occur twice in one object of the body. */
  readonly needsUniqueKeys: boolean;
  /** The `X-Metad-` headers and the conditions that a request may have. Null for a read, which may have any. */
  readonly ownHeaders: ReadonlySet<string> | null;
  /** Set if no route has this path and method: 404 or 405. */
  readonly miss?: Problem;
}

/** Stands for a client that is not identified. */
const ANYBODY: Identity = { name: null, scopes: {} };

/** A request that has run for longer is assumed to have waited for something. */
const AT_ONCE_MS = 1;

/** The variables of one request to the manage or the cluster port, which the middleware puts into `c.var`. */
export class PortRequest {
  /** The request with its connection, in the form that the code shared with the metadata port expects. */
  readonly http: ApiRequest;
  /** The sender, who is allowed to use the route. If the route is declared `byPath`, the handler must still check each path. */
  identity = ANYBODY;
  /** The part after the route's base path, decoded and canonical: `/a` for `/v1/data/a`, `/` for `/v1/data`. */
  path = '';
  /** The unchecked query. Null if there is none. */
  readonly search: URLSearchParams | null;
  /** The format that the client accepts. */
  readonly form: Form;
  /** Reports this request to the metrics and the logs, and has its id. */
  readonly exchange: Exchange;

  // Only the middleware and the shared code of routes use the other fields.
  readonly port: PortOptions;
  readonly endpoint: Endpoint;
  /**
   * Whether the request is handled only by a route from `addRoute`, without any added middleware. Nothing then reads or
   * sets headers through Hono, so the response needs no slow `Headers` object.
   */
  isPlain = false;
  /** Whether the request has `consistency=local`, and its route knows that parameter. */
  isLocalRead = false;
  /** A warning that lists the parameters that a read ignores. `respond` sends it. */
  queryWarning: string | undefined;
  /** Releases the memory that is reserved for the parsed body. */
  endTurn: EndTurn | undefined;
  /** Resolves when a streamed response has ended, to the status for the metrics. */
  streamed: Promise<number> | undefined;
  readonly #bytesAtStart: number | undefined;

  constructor(port: PortOptions, endpoint: Endpoint, http: ApiRequest, search: URLSearchParams | null) {
    this.port = port;
    this.endpoint = endpoint;
    this.http = http;
    this.search = search;
    this.form = { format: negotiate(http.header('accept')), pretty: isPretty(search) };
    this.exchange = port.observer.begin(port.name, http.method);
    this.exchange.isAudited = endpoint.isAudited;
    this.#bytesAtStart = http.socket?.bytesRead;
  }

  /**
   * Checks the sender again. Returns a problem if its credential was revoked, has expired or has lost a scope since the
   * request began. The sender must have its rights at the moment when a request takes effect, so a handler that has
   * waited calls this before it changes something.
   */
  readonly findWithdrawal = (): Problem | null => {
    if (this.endpoint.need === null) return null;
    const now = this.port.guard(this.http);
    const withdrawal = withdrawalBetween(this.identity, now);
    // The credential of a certificate may have been renewed. The request keeps the scopes with which it began.
    if (withdrawal === null && 'scopes' in now && now.stored?.digest !== this.identity.stored?.digest)
      this.identity = { ...this.identity, stored: now.stored };
    return withdrawal;
  };

  /** Like `findWithdrawal`, but skips the check if the request has arrived in one piece, and has not waited since. */
  findWithdrawalAfterWait(): Problem | null {
    const isAtOnce =
      this.#bytesAtStart !== undefined &&
      this.#bytesAtStart === this.http.socket?.bytesRead &&
      performance.now() - this.exchange.startedAt < AT_ONCE_MS;
    return isAtOnce ? null : this.findWithdrawal();
  }
}

/** The variables that handlers use. */
export type RequestVariables = Pick<
  PortRequest,
  'http' | 'identity' | 'path' | 'search' | 'form' | 'exchange' | 'findWithdrawal'
>;

export interface PortEnv {
  /** The Node.js objects of a request, and its parsed target. They are absent if it comes from `app.request()`. */
  Bindings: Partial<HttpBindings> & { http?: ApiRequest; target?: Checked<Target> };
  Variables: PortRequest;
}

export type PortApp = OpenAPIHono<PortEnv>;
export type PortContext = Context<PortEnv>;
