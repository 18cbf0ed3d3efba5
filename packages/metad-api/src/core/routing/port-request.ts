import { performance } from 'node:perf_hooks';
import type { Identity } from '../credentials/credential.ts';
import type { ApiRequest } from '../http/api-request.ts';
import { type Form, negotiate } from '../http/negotiate.ts';
import type { Exchange } from '../http/observer.ts';
import type { Problem } from '../http/problem.ts';
import { isPretty } from '../http/query-options.ts';
import type { EndTurn } from '../http/write-queue.ts';
import type { Endpoint, PortOptions, PortVariables } from './context.ts';
import { withdrawalBetween } from './guard.ts';

/** Stands for a client that is not identified. */
const ANYBODY: Identity = { name: null, scopes: {} };

/** A request that has run for longer is assumed to have waited for something. */
const AT_ONCE_MS = 1;

/** The variables of one request to the manage or the cluster port. `PortVariables` describes them. */
export class PortRequest implements PortVariables {
  readonly port: PortOptions;
  readonly endpoint: Endpoint;
  readonly http: ApiRequest;
  readonly search: URLSearchParams | null;
  readonly form: Form;
  readonly exchange: Exchange;
  identity = ANYBODY;
  path = '';
  isPlain = false;
  isLocalRead = false;
  queryWarning: string | undefined;
  endTurn: EndTurn | undefined;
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

  readonly findWithdrawal = (): Problem | null => {
    if (this.endpoint.need === null) return null;
    const now = this.port.guard(this.http);
    const withdrawal = withdrawalBetween(this.identity, now);
    // The credential of a certificate may have been renewed. The request keeps the scopes with which it began.
    if (withdrawal === null && 'scopes' in now && now.stored?.digest !== this.identity.stored?.digest)
      this.identity = { ...this.identity, stored: now.stored };
    return withdrawal;
  };

  findWithdrawalAfterWait(): Problem | null {
    const isAtOnce =
      this.#bytesAtStart !== undefined &&
      this.#bytesAtStart === this.http.socket?.bytesRead &&
      performance.now() - this.exchange.startedAt < AT_ONCE_MS;
    return isAtOnce ? null : this.findWithdrawal();
  }
}
