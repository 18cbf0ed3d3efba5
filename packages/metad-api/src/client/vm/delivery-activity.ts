import type { CallOptions } from '../call.ts';
import { checkOptions, FLAG } from '../checks.ts';
import { nameList, parametersOf, type Query } from '../exchange.ts';
import { isNumber, isRecord, isRecords, listOf, shapeOf } from '../guards.ts';
import { expectDocument, type ManageCalls, type ManageReadOptions } from '../manage-call.ts';
import type { UnresponsiveNode } from './delivery.ts';
import { type GuestCounts, isGuestCounts } from './delivery-guests.ts';
import type { FleetStates, RosterOptions, RosterPage } from './delivery-states.ts';
import { isHost } from './managed-hosts.ts';

/** The number of hosts and ranges, in all and by network. */
export interface FleetCounts {
  readonly hosts: number;
  readonly ranges: number;
  /** The networks that have hosts, ranges or settings, sorted by name. A host counts in each of its networks. */
  readonly networks: readonly { readonly name: string; readonly hosts: number; readonly ranges: number }[];
  /** Whether there are more than 10,000 networks. */
  readonly truncated: boolean;
}

export interface HostActivity {
  readonly id: string;
  readonly name: string;
  /** ISO 8601: the time of the host's last request that some node remembers. */
  readonly asked: string | null;
  /** The status of that request. Null before its first response. */
  readonly status: number | null;
  /** Whether it has an open long poll or stream. */
  readonly waiting: boolean;
  /** ISO 8601: when its guest reported its boot. */
  readonly reported: string | null;
  /** Whether one of its networks allows reports. */
  readonly mayReport: boolean;
}

/** When some hosts last sent a request to any node. */
export interface FleetActivity {
  readonly hosts: readonly HostActivity[];
  /** False if a member has not responded or has lost requests. Then a host may have sent a request later than is shown. */
  readonly complete: boolean;
  /** The members that have not responded. */
  readonly silent: readonly UnresponsiveNode[];
}

/** Longer than a node waits for the other members. */
const GUESTS_ATTEMPT_MS = 12_000;

/** Counts and lists many hosts, with the activity and the state of their guests: `manage.fleet`. */
export class Fleet {
  readonly #calls: ManageCalls;

  constructor(calls: ManageCalls) {
    this.#calls = calls;
  }

  /** Returns the number of hosts and address ranges, both in total and for each network. */
  async counts(options: ManageReadOptions = {}): Promise<FleetCounts> {
    return expectDocument(await this.#read('fleet', {}, options), isCounts, 'the counts of hosts and ranges');
  }

  /**
   * Returns when each host last sent a request to any member of the cluster. Takes the ids of 1 to 100 hosts, and omits
   * unknown hosts.
   */
  async activity(ids: readonly string[], options: ManageReadOptions = {}): Promise<FleetActivity> {
    const document = await this.#read('activity', { ids: nameList(ids) }, options);
    return expectDocument(document, isActivity, 'the activity of hosts');
  }

  /**
   * Counts the guests in each network by state, using the members' request logs. A guest is `served` or `refused`
   * depending on its last read, or `silent` if it has not read for 10 minutes. A guest that reports that it could not
   * apply a change is also counted as `failed`.
   */
  async guests(options: CallOptions = {}): Promise<GuestCounts> {
    const document = await this.#calls.ask(
      { method: 'GET', target: '/v1/guests' },
      { ...checkOptions(options), attemptTimeoutMs: GUESTS_ATTEMPT_MS },
    );
    return expectDocument(document, isGuestCounts, 'the counts of guests');
  }

  /**
   * Counts the hosts in each network by state: `served`, `refused`, `silent` (no read for 10 minutes) and `failed`
   * (could not apply a change). The counts may be a few seconds old.
   */
  async states(options: ManageReadOptions = {}): Promise<FleetStates> {
    return expectDocument(await this.#read('states', {}, options), isStates, 'the counts of hosts by state');
  }

  /**
   * Returns one page of hosts, each with a status that shows whether its requests are being served. The options filter
   * and sort the list.
   */
  async roster(given: RosterOptions = {}): Promise<RosterPage> {
    const options = checkOptions(given, { descending: FLAG, natural: FLAG });
    const query = {
      ...parametersOf(options, 'name', 'search', 'network', 'tenant', 'state', 'profile', 'reboot', 'sort'),
      natural: options.natural ? 'true' : undefined,
      order: options.descending ? 'desc' : undefined,
      cursor: options.cursor,
      limit: options.pageSize,
    };
    const document = await this.#read('roster', query, options);
    return expectDocument(document, isHostListPage, 'a page of the host list');
  }

  async #read(route: string, query: Query, options: ManageReadOptions): Promise<unknown> {
    return (await this.#calls.get('/v1', route, query, options)).document;
  }
}

const isCounts = shapeOf<FleetCounts>({ hosts: isNumber, networks: isRecords });
const isActivity = shapeOf<FleetActivity>({ hosts: isRecords, silent: isRecords });
const isStates = shapeOf<FleetStates>({ total: isRecord, networks: isRecords, silent: isRecords });
const isHostListPage = shapeOf<RosterPage>({ hosts: listOf(isHost), silent: isRecords });
