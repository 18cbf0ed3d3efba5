import { unreachable } from '@metad/raft-core';
import type { GuestCounts } from '../../client/delivery-guests.ts';
import type { Callers } from '../../hosts/callers.ts';
import type { Replica } from '../../replica.ts';
import { stepwise } from '../../steps.ts';
import type { ClientProfiles } from '../../view/client-profiles.ts';
import type { ChangeFeed } from '../../wait/change-feed.ts';
import type { Clock } from '../../wait/deadlines.ts';
import { Standings } from '../request-log/guest-status.ts';
import type { RequestLimits } from '../request-log/quota.ts';
import { type AccessEntry, Recorder } from '../request-log/recorder.ts';
import { RequestLog } from '../request-log/request-log.ts';
import { Gathering } from './cluster-requests.ts';
import { Census, type Guests } from './guest-counter.ts';
import { listGuests } from './guest-query.ts';
import type { Members } from './paging.ts';
import { readQuery } from './peer-query.ts';
import { writeRequestPage } from './request-query.ts';

export interface ObservationOptions {
  /** Called for each response of the metadata port, and when a stream opens. Must not throw. */
  readonly onAccess?: ((entry: AccessEntry) => void) | undefined;
  /** Whether an earlier process may have served clients from this state. Default: if the state is not empty. */
  readonly isRestart?: boolean;
  /** @internal For tests. */
  readonly requestLimits?: RequestLimits;
}

interface ObservationParts extends ObservationOptions {
  readonly replica: Replica;
  readonly feed: ChangeFeed;
  readonly profiles: ClientProfiles;
  readonly callers: Callers;
  readonly clock: Clock;
}

/** What this node knows of the requests to the metadata ports, and its way to ask the other members. */
export class Observations {
  readonly recorder: Recorder;
  readonly #log: RequestLog;
  readonly #standings: Standings;
  readonly #census: Census;
  readonly #replica: Replica;
  readonly #feed: ChangeFeed;
  #members: readonly number[];
  /** After a power failure the state may be older than the one that the earlier process has served. */
  #isRecovering: boolean;

  constructor(parts: ObservationParts) {
    const { replica, feed, clock, onAccess, isRestart = feed.version > 0 } = parts;
    this.#replica = replica;
    this.#feed = feed;
    this.#log = new RequestLog({ feed, profiles: parts.profiles, clock, limits: parts.requestLimits });
    this.#standings = new Standings({ ...parts, log: this.#log });
    this.#census = new Census(this.#cluster(), clock);
    this.recorder = new Recorder({ ...parts, log: this.#log, standings: this.#standings, onAccess });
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

  /** Answers a peer query. The answer to a malformed query, or to one of an unknown kind, is empty. */
  async answer(text: string): Promise<string> {
    const query = readQuery(text);
    if (query === null) return '';
    switch (query.kind) {
      case 'guests':
        return JSON.stringify(await stepwise(listGuests(query.guestsFrom, this.#log, this.#standings)));
      case 'clients':
      case 'unregistered':
      case 'latest':
        return await stepwise(writeRequestPage(query, this.#log, this.#feed.version));
      default:
        return unreachable(query);
    }
  }

  gathering(): Gathering {
    return new Gathering(this.#cluster());
  }

  /** Asks all members. */
  countGuests(): Promise<GuestCounts> {
    return this.#census.count();
  }

  /** Asks all members when they last served and refused each address. */
  surveyGuests(): Promise<Guests> {
    return this.#census.take();
  }

  #cluster(): Members {
    return { replica: this.#replica, answer: (question) => this.answer(question) };
  }
}
