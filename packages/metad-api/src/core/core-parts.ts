import type { Version } from '@metad/kv-store';
import type { ApiRequest } from './http/api-request.ts';
import { Budget } from './http/budget.ts';
import { Transfers } from './http/transfers.ts';
import { EventStreams } from './metadata/event-streams.ts';
import { GuestConsistency } from './metadata/guest-consistency.ts';
import { RestoreHold, type RestoreHoldOptions } from './metadata/restore-hold.ts';
import { StaleGuard, type StaleGuardOptions } from './metadata/stale-guard.ts';
import { PatchReader } from './patch/patch-reader.ts';
import { type BootReaderFactory, CachedReader } from './read/cached-reader.ts';
import { Freshness, type MaxLagOf } from './read/freshness.ts';
import { ReadScheduler } from './read/read-scheduler.ts';
import { SharedBarriers } from './read/shared-barriers.ts';
import { Staleness } from './read/staleness.ts';
import type { Replica } from './replica.ts';
import { completeSettings, type MetadSettings } from './settings.ts';
import type { Caller } from './view/caller.ts';
import { Clients } from './view/clients.ts';
import type { GrantSources } from './view/entitlements.ts';
import { CatchUp } from './wait/catch-up.ts';
import { ChangeFeed } from './wait/change-feed.ts';
import { type Clock, SYSTEM_CLOCK } from './wait/deadlines.ts';
import { Waiters } from './wait/waiters.ts';

/** Maximum wait for the change feed to publish changes that are already applied. It normally does so at once. */
const PUBLISH_TIMEOUT_MS = 500;

/** The replicated state of a node, and the caches that follow its changes. */
export interface StateParts {
  readonly replica: Replica;
  readonly settings: MetadSettings;
  readonly clock: Clock;
  readonly feed: ChangeFeed;
  readonly clients: Clients;
  readonly restoreHold: RestoreHold;
}

/** Everything that `MetadataApi` and `createManageApp` need to serve the original API. */
export interface CoreParts extends StateParts {
  readonly catchUp: CatchUp;
  readonly feedCatchUp: CatchUp;
  readonly waiters: Waiters;
  readonly streams: EventStreams;
  readonly waits: Budget;
  readonly staleness: Staleness;
  readonly freshness: Freshness;
  readonly staleGuard: StaleGuard;
  readonly barriers: SharedBarriers;
  readonly consistency: GuestConsistency;
  readonly scheduler: ReadScheduler;
  readonly reader: CachedReader;
  readonly patches: PatchReader;
  readonly transfers: Transfers;
  /** Stops following the state, and closes all long polls and streams. */
  readonly stop: () => void;
}

interface CoreOptions extends StaleGuardOptions {
  readonly random?: (() => number) | undefined;
  readonly staleAfterMs?: number | undefined;
  readonly barrierSpacingMs?: number | undefined;
  readonly maxLagOf?: MaxLagOf;
  readonly isKnownMachine?: (caller: Caller) => boolean;
  readonly isBootRequest?: (request: ApiRequest, path: string) => boolean;
  readonly createBootReader?: BootReaderFactory;
}

export function createStateParts(
  node: RestoreHoldOptions & {
    readonly replica: Replica;
    readonly settings: MetadSettings;
    readonly clock?: Clock;
  },
  sources: GrantSources | null,
): StateParts {
  const { replica, clock = SYSTEM_CLOCK } = node;
  const settings = completeSettings(node.settings);
  const feed = new ChangeFeed(replica, settings);
  const clients = new Clients(feed, settings.maxCachedClients, sources);
  const restoreHold = new RestoreHold({ ...node, feed, clock });
  return { replica, settings, clock, feed, clients, restoreHold };
}

/**
 * Adds the parts that serve reads and waits. The change feed calls its listeners in the order of their creation, so any
 * cache that a woken long poll reads must be created before this call.
 */
export function createCoreParts(state: StateParts, options: CoreOptions = {}): CoreParts {
  const { replica, settings, clock, feed, clients, restoreHold } = state;
  const { random = Math.random, maxLagOf } = options;
  const catchUpWith = (present: () => Version, catchUpTimeoutMs: number): CatchUp =>
    new CatchUp({ feed, clock, budget: waitBudget(settings), catchUpTimeoutMs, present });
  const catchUp = catchUpWith(() => feed.version, settings.catchUpTimeoutMs);
  const feedCatchUp = catchUpWith(() => feed.publishedVersion, PUBLISH_TIMEOUT_MS);
  const waiters = new Waiters({ feed, clients, clock, random });
  const staleness = new Staleness(replica, clock, options.staleAfterMs);
  const freshness = new Freshness({ replica, feed, catchUp, clock, staleness, maxLagOf });
  const staleGuard = new StaleGuard({ ...options, freshness, staleness, clients, restoreHold });
  const barriers = new SharedBarriers({ ...options, freshness, staleness, clock });
  const scheduler = new ReadScheduler({ state: replica.state, feed, clock }, settings.maxWaiters);
  const parts = {
    ...state,
    catchUp,
    feedCatchUp,
    waiters,
    staleness,
    freshness,
    staleGuard,
    barriers,
    scheduler,
    waits: waitBudget(settings),
    consistency: new GuestConsistency({ ...options, feed, freshness, barriers, catchUp, clients }),
    reader: new CachedReader({ ...options, feed, clock, clients, scheduler, settings }),
    transfers: new Transfers({
      maxReceivedBytes: settings.maxBodiesBytes,
      maxParsedBytes: settings.maxParsedBytes,
      maxSentBytes: settings.maxSentBytes,
    }),
    patches: new PatchReader({ replica, feed, feedCatchUp }),
  };
  const streams = new EventStreams({ ...parts, random });
  return {
    ...parts,
    streams,
    stop() {
      for (const part of [feed, staleness, restoreHold, waiters, streams, catchUp, feedCatchUp]) part.stop();
    },
  };
}

function waitBudget({ maxWaiters, maxWaitersPerAddress, maxWaitingConnections }: MetadSettings): Budget {
  return new Budget({
    things: 'waiting requests',
    limit: maxWaiters,
    maxShare: maxWaitersPerAddress,
    limitWithConnections: maxWaitingConnections,
  });
}
