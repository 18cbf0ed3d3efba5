import type { RequestListener } from 'node:http';
import type { Socket } from 'node:net';
import type { GatewayStatus, NetworkEnrollment } from './client/managed-gateways.ts';
import { Budget, type BudgetAccount, type BudgetUse } from './core/http/budget.ts';
import { NodeExchange } from './core/http/node-http.ts';
import { type AuditEntry, MALFORMED_ROUTE, Observer, type RequestReport } from './core/http/observer.ts';
import { type Checked, STATUS_OF } from './core/http/problem.ts';
import { Transfers, type TransfersInUse } from './core/http/transfers.ts';
import { createManageApp } from './core/manage/manage-app.ts';
import type { MetricsPage } from './core/manage/routes/node-routes.ts';
import { Admission } from './core/metadata/admission.ts';
import { type BudgetAccounts, createBudgetAccounts } from './core/metadata/budget-accounts.ts';
import { EventStreams } from './core/metadata/event-stream.ts';
import { GuestConsistency } from './core/metadata/guest-consistency.ts';
import { MetadataApi } from './core/metadata/metadata-api.ts';
import { RecheckedAnswers } from './core/metadata/rechecked-answers.ts';
import { StreamOpener } from './core/metadata/stream-opener.ts';
import { Answers, type CacheUse } from './core/read/cached-reader.ts';
import { Freshness } from './core/read/freshness.ts';
import { TreeAnswers } from './core/read/read-scheduler.ts';
import { SharedBarriers } from './core/read/shared-barriers.ts';
import { Staleness } from './core/read/staleness.ts';
import { clusterTimeOf, type Replica } from './core/replica.ts';
import type { Guard, GuardOptions } from './core/routing/guard.ts';
import { completeSettings, type MetadSettings } from './core/settings.ts';
import { inTurns } from './core/steps.ts';
import { Entitlements } from './core/view/entitlements.ts';
import { createOwners } from './core/view/owners.ts';
import { CatchUp } from './core/wait/catch-up.ts';
import { ChangeFeed } from './core/wait/change-feed.ts';
import { type Clock, SYSTEM_CLOCK } from './core/wait/deadlines.ts';
import { Waiters } from './core/wait/waiters.ts';
import { type CompatibleMembers, compatibleMembers, type Route } from './deprecated.ts';
import { BootBarriers } from './features/boot-files/requests/boot-barriers.ts';
import { BootsInProgress } from './features/boot-files/requests/boots-in-progress.ts';
import { UnregisteredGuests } from './features/boot-files/requests/unregistered-guests.ts';
import { Callers } from './features/callers/callers.ts';
import { type DeliveryOptions, DeliveryTracker } from './features/delivery/peer-queries/delivery-tracker.ts';
import { type MalformedRequest, UNPARSED } from './features/delivery/request-log/recorder.ts';
import { Scans } from './features/delivery/scan/scans.ts';
import { GuestCounter } from './features/delivery/states/guest-counter.ts';
import { Enroller } from './features/enrollment/requests/enroller.ts';
import { Gateways } from './features/gateways/gateways.ts';
import { GatewayConnections } from './features/gateways/requests/gateway-connections.ts';
import { GatewayHeartbeats } from './features/gateways/requests/gateway-heartbeats.ts';
import { GatewayRequests } from './features/gateways/requests/gateway-requests.ts';
import { type GatewayStream, StreamExchange } from './features/gateways/requests/stream-exchange.ts';
import { HeardGateways } from './features/gateways/status/gateway-contacts.ts';
import { GatewayQueries } from './features/gateways/status/gateway-queries.ts';
import { GatewayWatch } from './features/gateways/status/gateway-watch.ts';
import { Inventories } from './features/gateways/status/inventories.ts';
import { readEnrollment } from './features/gateways/status/refused-vms.ts';
import { HistoryWaits } from './features/history/history-waits.ts';
import { IdentityTokens } from './features/identity/requests/identity-tokens.ts';
import type { TokenSigner } from './features/identity/token-claims.ts';
import { IsolationWarnings } from './features/isolation/isolation-warnings.ts';
import { Networks } from './features/networks/networks.ts';
import { GuestReports } from './features/reports/guest-reports.ts';
import { OpenPermits } from './features/sessions/open-permits.ts';
import { type ReadsWithoutToken, Sessions } from './features/sessions/sessions.ts';

/** The metadata API and the manage API of one node, and the figures that a daemon needs for its metrics. */
export interface MetadApps extends CompatibleMembers {
  /** The metadata API for a `node:http` server. */
  readonly metadataListener: RequestListener;
  /** Like `metadataListener`, for a server whose clients are all in this network. It trusts no proxy. */
  networkListener(network: string): RequestListener;
  /**
   * Marks a connection as that of a gateway, before `metadataListener` gets its requests. `fingerprint` is that of the key
   * that the TLS handshake has proved. Returns the budget account of the connection, or why the key is refused. The
   * connection is closed when its key is revoked.
   */
  admitGateway(socket: Socket, fingerprint: string): Checked<BudgetAccount>;
  /**
   * Like `metadataListener`, for a gateway's connection with HTTP/2.
   * @internal
   */
  serveStream(request: GatewayStream): void;
  /** Logs and counts a request that the server of a metadata port has refused by itself. Never throws. */
  noteMalformed(request: MalformedRequest): void;
  /** Replaces the setting `neutronSecrets`, and ends the open requests that were signed with a removed one. */
  setNeutronSecrets(secrets: readonly string[]): void;
  /** Finds the budget account ("claimant") that a request or a connection of the metadata port is charged to. */
  readonly claimants: BudgetAccounts;
  /**
   * The request log of this node. `answer` answers the questions about this log (peer queries) that other members send
   * with `Replica.survey`.
   */
  readonly observations: Pick<DeliveryTracker, 'answer' | 'followStatus'> & Pick<GuestCounter, 'countGuests'>;
  /**
   * The condition of the gateways, as of the last answers of the members. Null while this node does not serve.
   * @internal
   */
  gatewayStatus(): readonly GatewayStatus[] | null;
  /** @internal */
  enrollment(): Promise<readonly NetworkEnrollment[]>;
  /** Whether this node is out of touch with the leader, and the age of its last successful read barrier. */
  readonly staleness: Pick<Staleness, 'isStale' | 'ageMs'>;
  /** The use and the limit of each budget. */
  budgets(): BudgetsInUse;
  /** The size, the hits and the misses of the answer cache. */
  cache(): CacheUse;
  /**
   * Releases cache entries of removed hosts and data. Call it about once a second.
   * @internal
   */
  sweepCaches(): void;
  /** The number of reads without a valid session token so far, by session mode. */
  readsWithoutToken(): ReadsWithoutToken;
  /** The number of requests and streams that are held open. */
  waiters(): number;
  /** Ends all long polls and streams, and holds no new ones. Plain reads continue. */
  stop(): void;
}

export interface BudgetsInUse {
  /** Long polls, streams, and requests that wait for this node to catch up. */
  readonly waits: BudgetUse;
  readonly transfers: TransfersInUse;
  /** Requests in the queue for large answers. */
  readonly queue: BudgetUse;
}

/** Everything that `createMetadApps` needs from the node that runs it. */
export interface MetadDependencies extends DeliveryOptions {
  readonly replica: Replica;
  readonly settings: MetadSettings;
  /** Signs identity tokens. Default: this node issues no identity tokens. */
  readonly signer?: TokenSigner;
  /** Returns a new unique request ID. */
  readonly requestId?: () => string;
  /** The content of `/metrics` on the manage port. */
  readonly metrics?: MetricsPage;
  /** Returns the name in the verified certificate of a client of the manage port, or null. */
  readonly certificateOf?: GuardOptions['certificateOf'];
  /** Identifies the clients of the manage port. Default: by its tokens and the credentials in the state. */
  readonly guard?: Guard | undefined;
  /** Called after each answered request. Must not throw. */
  readonly onRequest?: (report: RequestReport) => void;
  /** Called for each request that failed with status 500. Default: logs the error to stderr. */
  readonly onError?: (error: unknown, requestId: string) => void;
  /** Called for each refused request of the manage port, and for each one that changed who may do what. */
  readonly onAudit?: (entry: AuditEntry) => void;
  /** With `xff`: called for each request whose `X-Forwarded-For` is ignored, because its peer is not a trusted proxy. */
  readonly onUntrustedProxy?: (peer: string) => void;
  /** Called for each request whose headers name a network or an instance, but identify no client. */
  readonly onUnidentified?: (peer: string, reason: string) => void;
  /** Called for each metadata read whose `wait` is neither `true` nor `false`. `value` is the client's text. */
  readonly onIgnoredWait?: (client: string | null, value: string) => void;
  /** Called for each long poll whose `prev_version` is not a version. `value` is the client's text. */
  readonly onIgnoredVersion?: (client: string | null, value: string) => void;
  /**
   * Responses are marked as stale when no read barrier has succeeded for this long. Default: no limit, and the node
   * passes no periodic read barriers.
   */
  readonly staleAfterMs?: number;
  /**
   * How often this node asks the members about the gateways, and notes new ones in the state. Default: it asks only for
   * a request, and notes nothing.
   */
  readonly gatewayPollMs?: number | undefined;
  /** Returns more JSON fields for the answer to a gateway's probe. `gateways` is how many gateways this node knows. */
  readonly describeNode?: (gateways: number) => object;
  /**
   * Minimum time between two read barriers of boots and unknown clients. Default: it grows with their number.
   * @internal
   */
  readonly barrierSpacingMs?: number;
  readonly clock?: Clock;
  /** Returns a number from 0 (included) to 1 (excluded), like `Math.random`. */
  readonly random?: () => number;
  /** @deprecated Add routes to `manage.app`. */
  readonly routes?: readonly Route[];
}

/**
 * The caches of address owners and of budget accounts have this many entries for each cached entitlement (a client's
 * compiled rules and mapping). Each read may need an owner, and each connection an account. These entries are far
 * smaller than an entitlement.
 */
const RECORDS_PER_ENTITLEMENT = 8;

/** Maximum wait for the change feed to publish changes that are already applied. It normally does so at once. */
const PUBLISH_TIMEOUT_MS = 500;

/**
 * Builds the metadata API and the manage API of one node. It opens no port: the caller serves the listeners. Throws a
 * RangeError for an invalid setting.
 */
export function createMetadApps(dependencies: MetadDependencies): MetadApps {
  const { replica, clock = SYSTEM_CLOCK, random = Math.random } = dependencies;
  const settings = completeSettings(dependencies.settings);
  const observer = new Observer(dependencies);
  const feed = new ChangeFeed(replica, settings);
  const entitlements = followEntitlements(feed, settings);
  const { catchUpTimeoutMs } = settings;
  const networks = new Networks(feed);
  const maxRecords = RECORDS_PER_ENTITLEMENT * settings.maxCachedClients;
  const owners = createOwners(feed, maxRecords);
  const gateways = new Gateways(feed, () => clusterTimeOf(replica), maxRecords);
  const gatewayConnections = new GatewayConnections({ gateways, feed, clock });
  const callers = new Callers({ ...dependencies, settings, feed, networks, gateways });
  const claimants = createBudgetAccounts({ feed, entitlements, callers, maxRecords });
  const common = { feed, clock };
  const heardGateways = new HeardGateways(clock);
  const inventories = new Inventories(heardGateways, clock, feed);
  const heard = { ...common, replica, gateways, heardGateways };
  const gatewayQueries = new GatewayQueries(heard);
  const deliveryTracker = new DeliveryTracker({
    ...dependencies,
    ...common,
    entitlements,
    callers,
    gatewayQueries,
  });
  const guestCounter = new GuestCounter({ ...common, deliveryTracker });
  const catchUp = new CatchUp({
    ...common,
    budget: waitBudget(settings),
    catchUpTimeoutMs,
    present: () => feed.version,
  });
  const feedCatchUp = new CatchUp({
    ...common,
    budget: waitBudget(settings),
    catchUpTimeoutMs: PUBLISH_TIMEOUT_MS,
    present: () => feed.publishedVersion,
  });
  const waiters = new Waiters({ feed, entitlements, clock, random });
  const streams = new EventStreams({ feed, waiters, clock, random });
  const staleness = new Staleness(replica, clock, dependencies.staleAfterMs);
  const freshness = new Freshness({ replica, feed, catchUp, clock, staleness, networks });
  const barriers = new SharedBarriers({ ...dependencies, freshness, staleness, clock });
  const gatewayWatch = new GatewayWatch({ ...dependencies, ...heard, freshness, queries: gatewayQueries });
  const waits = waitBudget(settings);
  const trees = new TreeAnswers({ state: replica.state, feed, clock });
  const answers = new Answers({ feed, entitlements, trees, settings });
  const transfers = new Transfers({ maxReceivedBytes: settings.maxBodiesBytes });
  const sessions = new Sessions({ feed, callers, networks, owners, now: () => clusterTimeOf(replica) });
  const permits = new OpenPermits({ sessions, feed, clock });
  const rechecked = new RecheckedAnswers({ answers, feed, entitlements });
  const parts = {
    feed,
    answers: rechecked,
    permits,
    freshness,
    consistency: new GuestConsistency({ feed, freshness, barriers, catchUp, owners }),
    waits,
    transfers,
    sessions,
    settings,
  };
  const opener = new StreamOpener({ ...parts, streams });
  const reports = new GuestReports({ ...parts, replica, callers, networks, clock });
  const enroller = new Enroller({ ...parts, ...heard, barriers, callers, networks, owners });
  const metadata = new MetadataApi({
    ...parts,
    reports,
    unregistered: new UnregisteredGuests({ networks, owners }),
    admission: new Admission({
      ...parts,
      callers,
      enroller,
      clock,
      boots: new BootsInProgress(clock),
      bootBarriers: settings.sharesBootBarriers
        ? new BootBarriers({ callers, owners, barriers, clock })
        : null,
    }),
    tokens: new IdentityTokens({ ...parts, callers, clock, signer: dependencies.signer }),
    feedCatchUp,
    waiters,
    streams: opener,
    observer,
    recorder: deliveryTracker.recorder,
    onIgnoredVersion: dependencies.onIgnoredVersion,
    onIgnoredWait: dependencies.onIgnoredWait,
  });
  const { recorder } = deliveryTracker;
  const { describeNode } = dependencies;
  const heartbeats = new GatewayHeartbeats({ ...heard, freshness, inventories, describeNode });
  const relayed = new GatewayRequests({
    ...parts,
    replica,
    metadata,
    gateways,
    callers,
    observer,
    recorder,
    heardGateways,
    inventories,
    heartbeats,
  });
  const historyWaits = new HistoryWaits({ ...common, freshness });
  const manage = createManageApp({
    historyWaits,
    parts: {
      replica,
      feed,
      freshness,
      barriers,
      catchUp,
      entitlements,
      answers,
      trees,
      networks,
      callers,
      sessions,
      isolationWarnings: new IsolationWarnings(feed),
      deliveryTracker,
      guestCounter,
      heardGateways,
      inventories,
      gateways,
      gatewayWatch,
      scans: new Scans(replica.state, feed),
      settings,
      clock,
    },
    transfers,
    observer,
    metrics: dependencies.metrics,
    certificateOf: dependencies.certificateOf,
    guard: dependencies.guard,
  });
  const held = () => waits.used + catchUp.count + feedCatchUp.count + historyWaits.budget.used;
  return {
    ...compatibleMembers(
      { metadata: (request, writer) => metadata.handle(request, writer), manage, claimants },
      dependencies.routes,
    ),
    metadataListener: listenerOf({ metadata, relayed }, claimants),
    networkListener(network) {
      callers.addListener(network);
      return listenerOf({ metadata, relayed }, claimants, network);
    },
    admitGateway(socket, gatewayKey) {
      const account = gatewayConnections.admit(socket, gatewayKey);
      if (account.type === 'ok') return account;
      relayed.noteRefusal(gatewayKey, { peerAddress: socket.remoteAddress });
      const refusal = { status: STATUS_OF[account.problem.reason], reason: account.problem.message };
      noteMalformed({ peerAddress: socket.remoteAddress, gatewayKey, ...refusal }, observer, deliveryTracker);
      return account;
    },
    serveStream(request) {
      const exchange = new StreamExchange(request, claimants.ofRequest);
      relayed.handle(exchange, exchange, exchange.gatewayKey);
    },
    noteMalformed: (request) => noteMalformed(request, observer, deliveryTracker),
    setNeutronSecrets(secrets) {
      callers.setNeutronSecrets(secrets);
      permits.recheckAll();
    },
    claimants,
    observations: {
      answer: (query) => deliveryTracker.answer(query),
      followStatus() {
        deliveryTracker.followStatus();
        heartbeats.followStatus();
      },
      countGuests: () => guestCounter.countGuests(),
    },
    enrollment: async () =>
      freshness.findProblem() ? [] : await inTurns(readEnrollment({ feed, networks, heardGateways })),
    gatewayStatus: () =>
      freshness.findProblem() ? null : feed.read((view) => gatewayWatch.list(view).gateways),
    staleness,
    budgets: () => ({ waits: { used: held(), limit: waits.limit }, transfers, queue: trees.budget }),
    cache: () => answers.cacheUse,
    sweepCaches() {
      answers.sweep();
      entitlements.sweep((version) => feed.covers(version));
    },
    readsWithoutToken: () => sessions.readsWithoutToken,
    waiters: held,
    stop() {
      feed.stop();
      staleness.stop();
      permits.stop();
      gatewayConnections.stop();
      heartbeats.stop();
      gatewayWatch.stop();
      waiters.stop();
      historyWaits.stop();
      streams.stop();
      catchUp.stop();
      feedCatchUp.stop();
    },
  };
}

function followEntitlements(feed: ChangeFeed, settings: MetadSettings): Entitlements {
  const entitlements = new Entitlements(settings);
  feed.listenFirst((changes) => {
    for (const change of changes) entitlements.follow(change);
  });
  return entitlements;
}

function listenerOf(
  { metadata, relayed }: { readonly metadata: MetadataApi; readonly relayed: GatewayRequests },
  { ofRequest }: BudgetAccounts,
  network?: string,
): RequestListener {
  return (incoming, outgoing) => {
    const exchange = new NodeExchange(incoming, outgoing, ofRequest, network);
    // The body of a POST may be a report, or ask for a token. If not, it is dropped after the answer.
    if (exchange.method !== 'POST') exchange.dropBody();
    if (exchange.gatewayKey === undefined) metadata.handle(exchange, exchange);
    else relayed.handle(exchange, exchange, exchange.gatewayKey);
  };
}

function noteMalformed(request: MalformedRequest, observer: Observer, { recorder }: DeliveryTracker): void {
  const exchange = observer.begin('metadata', UNPARSED);
  exchange.end(MALFORMED_ROUTE, request.status);
  try {
    recorder.noteMalformed(request, exchange.requestId);
  } catch (error) {
    exchange.fail(error);
  }
}

function waitBudget({ maxWaiters, maxWaitersPerAddress, maxWaitingConnections }: MetadSettings): Budget {
  return new Budget({
    things: 'waiting requests',
    limit: maxWaiters,
    maxShare: maxWaitersPerAddress,
    limitWithConnections: maxWaitingConnections,
  });
}
