import { unreachable } from '@metad/raft-core';
import type { Replica } from '../../../core/replica.ts';
import { stepwise } from '../../../core/scheduler.ts';
import type { ChangeFeed } from '../../../core/wait/change-feed.ts';
import type { Clock } from '../../../core/wait/deadlines.ts';
import type { Callers } from '../../callers/callers.ts';
import type { Members } from '../../peer-queries/paging.ts';
import { type GatewayQuery, readQuery } from '../../peer-queries/peer-query.ts';
import { GuestStatusTracker } from '../../request-log/guest-status.ts';
import type { RequestLimits } from '../../request-log/quota.ts';
import { type AccessEntry, Recorder } from '../../request-log/recorder.ts';
import { RequestLog } from '../../request-log/request-log.ts';
import { type ClusterGuests, queryGuests } from './cluster-guests.ts';
import { ClusterRequests } from './cluster-requests.ts';
import { listGuests } from './guest-page.ts';
import { writeRequestPage } from './request-page.ts';

export interface DeliveryOptions {
  /** Called for each response of the metadata port, and when a stream opens. Must not throw. */
  readonly onAccess?: ((entry: AccessEntry) => void) | undefined;
  /** Whether an earlier process may have served clients from this state. Default: if the state is not empty. */
  readonly isRestart?: boolean;
  /** @internal For tests. */
  readonly requestLimits?: RequestLimits;
}

interface DeliveryParts extends DeliveryOptions {
  readonly replica: Replica;
  readonly feed: ChangeFeed;
  readonly callers: Callers;
  readonly clock: Clock;
  readonly gatewayQueries: { answer(query: GatewayQuery): string };
}

/**
 * The delivery feature of one node: it tracks which guests have requested what, and what they were sent. It owns the
 * node's `RequestLog` and the `Recorder` that writes it.
 *
 * Each node knows only the requests that it has served. So a question about the whole cluster becomes a *peer query* to
 * every member. This class handles the peer queries of all members, and starts those of this node: `ClusterRequests`
 * for the requests themselves, and `queryGuests` for who is served and refused.
 */
export class DeliveryTracker {
  readonly recorder: Recorder;
  readonly #log: RequestLog;
  readonly #statuses: GuestStatusTracker;
  readonly #clock: Clock;
  readonly #replica: Replica;
  readonly #feed: ChangeFeed;
  readonly #gatewayQueries: DeliveryParts['gatewayQueries'];
  #members: readonly number[];
  /**
   * True after a restart, until the node has caught up. The restart has lost the log, and that loss is noted with the
   * node's version. After a power failure, that version may be lower than the one that the earlier process has served.
   * So the loss is noted again at each change of the replica's status, until the node has caught up.
   */
  #isRecovering: boolean;

  constructor(parts: DeliveryParts) {
    const { replica, feed, clock, onAccess, isRestart = feed.version > 0 } = parts;
    this.#replica = replica;
    this.#feed = feed;
    this.#clock = clock;
    this.#gatewayQueries = parts.gatewayQueries;
    this.#log = new RequestLog({
      feed,
      clock,
      limits: parts.requestLimits,
    });
    this.#statuses = new GuestStatusTracker({ ...parts, log: this.#log });
    this.recorder = new Recorder({ ...parts, log: this.#log, statuses: this.#statuses, onAccess });
    this.#members = replica.status().members ?? [];
    this.#isRecovering = isRestart;
    this.followStatus();
  }

  /** Must be called after each change of the replica's status. A removed member takes its log with it. */
  followStatus(): void {
    const { members = [], caughtUp } = this.#replica.status();
    if (this.#isRecovering) this.#log.noteLoss('restart');
    else if (this.#members.some((id) => !members.includes(id))) this.#log.noteLoss('removal');
    this.#isRecovering &&= !caughtUp;
    this.#members = members;
  }

  /** Handles a peer query. The response to a malformed query, or to one of an unknown kind, is empty. */
  async answer(text: string): Promise<string> {
    const query = readQuery(text);
    if (query === null) return '';
    switch (query.kind) {
      case 'guests':
        return JSON.stringify(await stepwise(listGuests(query.guestsFrom, this.#log, this.#statuses)));
      case 'gateways':
      case 'gatewayReport':
        return this.#gatewayQueries.answer(query);
      case 'clients':
      case 'unregistered':
      case 'latest':
        return await stepwise(writeRequestPage(query, this.#log, this.#feed.version));
      default:
        return unreachable(query);
    }
  }

  /** Returns a new object for the peer queries of one request of an operator. */
  clusterRequests(): ClusterRequests {
    return new ClusterRequests(this.#cluster());
  }

  /** Queries all members for when they last served and refused each address. */
  queryGuests(): Promise<ClusterGuests> {
    return queryGuests(this.#cluster(), this.#clock);
  }

  #cluster(): Members {
    return { replica: this.#replica, answer: (question) => this.answer(question) };
  }
}
