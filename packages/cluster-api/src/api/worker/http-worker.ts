import type { RequestListener } from 'node:http';
import { type MessagePort, workerData } from 'node:worker_threads';
import { StateDatabase, StoreError } from '@metad/kv-store';
import { isFull, isReadDamage } from '@metad/kv-store/internal';
import { createMetadApps, type MetadApps } from '@metad/metad-api';
import { type BudgetAccounts, budgetAccountAt, findServingProblem } from '@metad/metad-api/internal';
import { cacheSizes } from '../../config/cache-sizes.ts';
import { gatewayAddressOf } from '../../config/manage-address.ts';
import { metadSettings, type NodeConfig, staleAfterMs } from '../../config/node-config.ts';
import type { TlsConfig } from '../../config/tls.ts';
import { entryBytesLimit } from '../../config/wire-limits.ts';
import { mayComeFrom } from '../../node/integrity/errors.ts';
import { auditLog } from '../../process/audit-log.ts';
import { LoadMeter } from '../../process/load.ts';
import { createLogger, type Logger, programOutput } from '../../process/logger.ts';
import { saveCompiledCode } from '../../process/program.ts';
import { reasonOf } from '../../process/reason.ts';
import { clientNameOf, type ServerTls } from '../../tls/server.ts';
import { accessLog } from '../../vm/access-log.ts';
import { type HandOver, handOverGateways } from '../../vm/gateways/hand-over.ts';
import { GatewayHandshakes } from '../../vm/gateways/handshakes.ts';
import { ADDRESS_QUERY, MemberDirectory } from '../../vm/gateways/member-directory.ts';
import { GATEWAY_POLL_MS, gatewaysText } from '../../vm/gateways/metrics.ts';
import { GuestMetrics, groupsText, readsWithoutTokenText } from '../../vm/guest-metrics.ts';
import { Signer } from '../../vm/signing/signer.ts';
import { ClientMistakes } from '../ports/client-mistakes.ts';
import { Connections } from '../ports/connections.ts';
import { withConsole } from '../ports/console-files.ts';
import { MONITOR, onlyMonitoring } from '../ports/learner-port.ts';
import { listen, type PortOptions } from '../ports/listener.ts';
import { HttpMetrics } from '../ports/metrics.ts';
import { answerStarting, type OnMalformed, resetWhileStarting } from '../ports/refusals.ts';
import { closeRequest, failRequest, outsideRequest } from '../ports/request-scope.ts';
import type { ServerPort } from '../ports/server-port.ts';
import { AppliedVersion } from './applied-version.ts';
import { cacheMetrics } from './cache-metrics.ts';
import { ChannelReplica } from './channel-replica.ts';
import { clusterRoutes } from './cluster-routes.ts';
import { debugRoute } from './debug-route.ts';
import { invitationRoutes } from './invitation-routes.ts';
import { leaseMetrics } from './lease-metrics.ts';
import {
  type HttpPorts,
  type HttpThreadData,
  limitOf,
  type ServeMessage,
  type ToConsensus,
  type ToHttp,
} from './messages.ts';
import { serveStaleSwitch } from './serve-stale.ts';
import { logStaleness, stalenessMetrics } from './staleness.ts';

// The entry point of the HTTP thread. `HttpThreadHandle` in http-thread-handle.ts starts it, and messages.ts lists what the two
// threads exchange.

/**
 * How long reads may share one read transaction. Each new connection has a turn of the event loop to itself, so a
 * transaction per turn would not be shared.
 */
const READ_TURN_MS = 5;

/** How long open requests may take to finish when the node stops. */
const STOP_GRACE_MS = 5_000;

const MAINTENANCE_INTERVAL_MS = 1_000;

interface WorkerData extends HttpThreadData {
  /** Connects this thread with the consensus thread. */
  readonly channel: MessagePort;
}

interface Ports {
  readonly open: Readonly<Record<'metadata' | 'manage', ServerPort[]>>;
  readonly connections: Readonly<Record<'metadata' | 'manage', Connections>>;
}

/** Serves the node on both ports. It is created when the `serve` message arrives. */
interface Service {
  readonly metadata: RequestListener;
  readonly networks: ReadonlyMap<string, RequestListener>;
  readonly manage: RequestListener;
  readonly accounts: BudgetAccounts;
  /** Returns null if the state can't be read. */
  readonly admitGateway: HandOver['admit'];
  readonly serveStream: MetadApps['serveStream'];
  readonly noteMalformed: MetadApps['noteMalformed'];
  readonly receive: (message: ToHttp) => void;
  /** Handles the error of a request or of another read, which leaves nothing half done. */
  readonly onError: (error: unknown) => void;
  readonly report: (error: unknown) => void;
}

/** The HTTP thread. It serves the metadata and the manage port, and reads the node's state through its own connection. */
async function run(data: WorkerData): Promise<void> {
  const { config, channel } = data;
  const logger = createLogger(config, await programOutput()).child({ thread: 'http' });
  const post = (message: ToConsensus) => channel.postMessage(message);
  let service: Service | null = null;
  const { metadata, manage } = config.limits.connections;
  const accountOf = (address: string, network?: string) => {
    try {
      return service?.accounts.ofConnection(address, network) ?? budgetAccountAt(address);
    } catch (error) {
      // The connection is accepted, so that its request gets status 503 and reports the damage.
      if (isReadDamage(error)) return budgetAccountAt(address);
      throw error;
    }
  };
  const ports: Ports = {
    open: { metadata: [], manage: [] },
    connections: { metadata: new Connections(metadata, accountOf), manage: new Connections(manage) },
  };
  channel.on('message', (message: ServeMessage | ToHttp) => {
    if (message.type === 'serve') serve(message);
    else if (service !== null) service.receive(message);
    else if (message.type === 'stop') void closeAll(ports, channel);
  });
  const serve = (message: ServeMessage): void => {
    try {
      service = serveNode(data, message, { ports, logger });
    } catch (error) {
      post(faultOf(error, message.stateFile));
    }
  };
  // An exception in the code of a request fails only this request. The consensus thread decides how to handle all other
  // exceptions.
  const handleException = (error: unknown): void => {
    if (failRequest(error)) logger.error({ err: error }, 'a request failed');
    else if (service !== null && isReadDamage(error) && closeRequest()) service.onError(error);
    else if (service !== null) service.report(error);
    else post(faultOf(error, undefined));
  };
  process.on('uncaughtException', handleException);
  process.on('unhandledRejection', handleException);
  try {
    post({ type: 'listening', ports: await openAll(config, { ports, logger }, () => service) });
  } catch (error) {
    post({ type: 'notListening', message: reasonOf(error) });
  }
}

/** `stateFile` is the file that this thread reads, if it reads one yet. */
function faultOf(error: unknown, stateFile: string | undefined): ToConsensus {
  const isStoreError = error instanceof StoreError;
  const message = error instanceof Error && !isStoreError ? (error.stack ?? error.message) : reasonOf(error);
  const file = isStoreError ? error.damagedFile : stateFile;
  return file !== undefined && mayComeFrom(file, error)
    ? { type: 'suspect', file, message, isCorrupt: isStoreError && error.code === 'damaged' }
    : { type: 'fault', message };
}

async function openAll(
  config: NodeConfig,
  { ports, logger }: ServiceOptions,
  service: () => Service | null,
): Promise<HttpPorts> {
  const open = async (
    kind: keyof HttpPorts,
    options: Omit<PortOptions, 'limits' | 'connections'>,
  ): Promise<ServerPort> => {
    const shared = {
      limits: config.limits,
      connections: ports.connections[kind],
      tls: serverTls(config.tls, kind),
    };
    const port = await listen({ ...options, ...shared });
    ports.open[kind].push(port);
    return port;
  };
  const onMalformedIn =
    (network?: string): OnMalformed =>
    (socket, refusal) =>
      service()?.noteMalformed({
        peerAddress: socket.remoteAddress,
        network,
        ...refusal,
      });
  const metadata = await open('metadata', {
    onMalformed: onMalformedIn(),
    setting: 'listen',
    address: config.listen,
    handler: (request, response) => (service()?.metadata ?? resetWhileStarting)(request, response),
  });
  for (const { network, address } of config.networkListen ?? []) {
    const handler: RequestListener = (request, response) =>
      (service()?.networks.get(network) ?? resetWhileStarting)(request, response);
    await open('metadata', {
      setting: 'network_listen',
      network,
      address,
      handler,
      onMalformed: onMalformedIn(network),
    });
  }
  const mistakes = new ClientMistakes(logger);
  const gateways = handOverGateways({
    connections: ports.connections,
    metadataPort: metadata,
    admit: (socket, fingerprint) => service()?.admitGateway(socket, fingerprint) ?? null,
    serveStream: (request) => service()?.serveStream(request),
    onTooOld: (address, reason) => mistakes.noteRefusedGateway(address, reason),
  });
  const manage = await open('manage', {
    setting: 'listen_manage',
    address: config.listenManage,
    secondTlsServer: (certificate, timeoutMs) => new GatewayHandshakes(certificate, gateways, timeoutMs),
    handler: (request, response) => (service()?.manage ?? answerStarting)(request, response),
  });
  // Binding has confirmed that the addresses are free. The metadata ports now refuse connections until the node is
  // ready.
  for (const port of ports.open.metadata) await port.accept(false);
  return { metadata: metadata.number, manage: manage.number };
}

/**
 * Returns the TLS settings of a port. Clients of the manage port may present a certificate; clients of the metadata
 * port have none.
 */
function serverTls({ ports, ca }: TlsConfig, port: 'metadata' | 'manage'): ServerTls {
  return { ...ports[port], ca: port === 'manage' ? ca : null, sharedKeys: [] };
}

interface ServiceOptions {
  readonly ports: Ports;
  readonly logger: Logger;
}

function serveNode(
  { config, channel, ...data }: WorkerData,
  { stateFile, status, isRestart }: ServeMessage,
  { ports, logger }: ServiceOptions,
): Service {
  const post = (message: ToConsensus) => channel.postMessage(message);
  let openFile = stateFile;
  const report = (error: unknown) => post(faultOf(error, openFile));
  const state = StateDatabase.open(stateFile, {
    cacheBytes: cacheSizes(config.limits.cacheBytes).readerBytes,
    turnMs: READ_TURN_MS,
  });
  const replica = new ChannelReplica({
    channel,
    state,
    status,
    appliedVersion: new AppliedVersion(data.appliedVersion),
    maxEntryBytes: entryBytesLimit(config),
    onListenerError: report,
    onStatus: () => followStatus(),
    onDrain: () => {
      for (const port of Object.values(ports.open).flat()) port.drain();
      apps.observations.followStatus();
    },
    onStop: () => {
      signer.stop();
      apps.stop();
      void closeAll(ports, channel).then(() => {
        // Timers and background work may still try to read the state. No client is left to be affected by their errors.
        logger.level = 'silent';
        state.close();
      });
    },
    onReload: ({ logLevel, manageTokens, neutronSecrets, tls }) => {
      logger.level = logLevel;
      for (const port of ports.open.metadata) port.reload(serverTls(tls, 'metadata'));
      for (const port of ports.open.manage) port.reload(serverTls(tls, 'manage'));
      directory.reloads += 1;
      apps.manage.setTokens(manageTokens);
      if (neutronSecrets !== undefined) apps.setNeutronSecrets(neutronSecrets);
    },
  });
  replica.subscribe((batch) => {
    openFile = batch.stateFile ?? openFile;
  });
  const onError = (err: unknown, requestId?: string): void => {
    const file = isReadDamage(err) && err.damagedFile;
    if (!file && err instanceof StoreError && !isFull(err)) report(err);
    else {
      logger.error({ err, requestId }, 'a request failed');
      post(file ? { type: 'readDamage', file, message: reasonOf(err) } : { type: 'requestFailed' });
    }
  };
  const signer = new Signer({
    node: config.id,
    dataDir: config.dataDir,
    replica,
    forward: (to, request) => replica.calls.call('token', { to, request }),
    logger,
    onError,
  });
  signer.start();
  const ownAddress = gatewayAddressOf(config, ports.open.manage[0]?.number ?? 0);
  const directory = new MemberDirectory({ replica, ownAddress, isInvited: config.start.type === 'invited' });
  const loadMeter = new LoadMeter(data.load);
  const apps = createApps(replica, {
    loadMeter,
    config,
    ports,
    logger,
    signer,
    directory,
    onError,
    isRestart,
  });
  replica.serveMembers(
    {
      token: (request) => signer.signForPeer(request),
      group: (call) => apps.groupCall(call),
      peerQuery: async (query) => ({
        type: 'answered',
        text: query === ADDRESS_QUERY ? ownAddress : await apps.observations.answer(query),
      }),
    },
    onError,
  );
  let hasServed = false;
  /**
   * Clients may treat any response of the metadata port as data, so the port refuses connections while the node cannot
   * serve.
   */
  const followStatus = (): void => {
    apps.observations.followStatus();
    directory.followStatus();
    const isServing = findServingProblem(replica.status()) === null;
    const isFirst = isServing && !hasServed;
    hasServed ||= isServing;
    Promise.all(ports.open.metadata.map((port) => port.accept(isServing))).then(
      () => isFirst && post({ type: 'accepting' }),
      (error: unknown) => post({ type: 'notListening', message: reasonOf(error) }),
    );
    // A quarantined node receives no more changes. Close all long polls, so that their clients move to another node.
    if (replica.status().quarantine) apps.stop();
  };
  /** Publishes pending changes before a read. Cached responses are used only while no change is pending. */
  const takeChanges = (): void => {
    try {
      replica.takeChanges();
    } catch (error) {
      report(error);
    }
  };
  const beforeRead = (): void => {
    if (replica.isAheadOfBatches) outsideRequest(takeChanges);
  };
  const withFreshChanges =
    (listener: RequestListener): RequestListener =>
    (request, response) => {
      beforeRead();
      listener(request, response);
    };
  saveCompiledCode();
  followStatus();
  post({ type: 'serving' });
  return {
    metadata: withFreshChanges(apps.metadataListener),
    networks: new Map(
      config.networkListen?.map(({ network }) => [network, withFreshChanges(apps.networkListener(network))]),
    ),
    manage: manageListener(apps, replica, config),
    accounts: apps.claimants,
    admitGateway(socket, fingerprint) {
      try {
        return apps.admitGateway(socket, fingerprint);
      } catch (error) {
        onError(error);
        return null;
      }
    },
    serveStream(request) {
      beforeRead();
      apps.serveStream(request);
    },
    noteMalformed: apps.noteMalformed,
    receive: (message) => replica.receive(message),
    onError,
    report,
  };
}

function manageListener({ manage }: MetadApps, replica: ChannelReplica, config: NodeConfig): RequestListener {
  if (config.start.type === 'invited') return onlyMonitoring(manage.listener, replica);
  return config.console === false ? manage.listener : withConsole(manage.listener);
}

/** Creates the metadata API and the manage API, with their metrics. */
function createApps(
  replica: ChannelReplica,
  {
    config,
    ports,
    logger,
    signer,
    directory,
    onError,
    isRestart,
    loadMeter,
  }: ServiceOptions & {
    readonly isRestart: boolean;
    readonly loadMeter: LoadMeter;
    readonly config: NodeConfig;
    readonly signer: Signer;
    readonly directory: MemberDirectory;
    readonly onError: (error: unknown, requestId?: string) => void;
  },
): MetadApps {
  const metrics = new HttpMetrics();
  const mistakes = new ClientMistakes(logger);
  // An invited learner serves its metrics without a token, so they must not reveal network names.
  const guests =
    config.start.type === 'invited' ? null : new GuestMetrics(() => apps.observations.countGuests(), onError);
  const apps: MetadApps = createMetadApps({
    replica,
    signer,
    settings: metadSettings(config),
    staleAfterMs: staleAfterMs(config),
    ...serveStaleSwitch(config.dataDir, logger),
    trustsBackup: config.trustBackup && config.start.type !== 'invited',
    onUnconfirmedRestore: (message) => logger.warn(message),
    // An invited learner can't query the members, so it knows only its own gateways.
    gatewayPollMs: config.start.type === 'invited' ? undefined : GATEWAY_POLL_MS,
    callLeader: (to, request) => replica.calls.call('group', { to, request }, { limit: limitOf('group') }),
    onGroupWarning: (group, warning) => logger.warn({ group }, `a group needs attention: ${warning}`),
    describeNode: (gateways) => directory.describe(gateways),
    metrics: async () => {
      const httpMetrics = await metrics.text(apps.budgets(), ports.connections);
      const parts = [
        await replica.calls.call('metrics', null),
        httpMetrics,
        await readsWithoutTokenText(apps.readsWithoutToken()),
        await stalenessMetrics(apps.staleness),
        await cacheMetrics(apps),
        await leaseMetrics(apps.leaseCounts()),
        await groupsText(apps.groupWarnings()),
        await signer.metricsText(),
        (await guests?.text()) ?? '',
        config.start.type === 'invited'
          ? ''
          : await gatewaysText(apps.gatewayStatus(), await apps.enrollment()),
      ];
      return { contentType: metrics.contentType, body: parts.join('') };
    },
    guard: config.start.type === 'invited' ? () => MONITOR : undefined,
    certificateOf: ({ socket }) => clientNameOf(socket),
    onRequest: (request) => {
      metrics.observe(request);
      if (request.app === 'metadata') loadMeter.countRead();
      logger.debug(request, 'request');
    },
    onUntrustedProxy: () => metrics.ignoredForwards.inc(),
    onIgnoredWait: (client, value) => {
      metrics.ignoredWaits.inc();
      mistakes.noteIgnoredWait(client, value);
    },
    onIgnoredVersion: (client, parameter) => mistakes.noteIgnoredVersion(client, parameter),
    onUnidentified: (peer, reason) => mistakes.noteUnidentified(peer, reason),
    onAudit: auditLog(logger),
    onAccess: config.accessLog ? accessLog(logger) : undefined,
    isRestart,
    onError,
  });
  setInterval(apps.maintain, MAINTENANCE_INTERVAL_MS).unref();
  loadMeter.start(() => apps.budgets().waits);
  logStaleness(apps.staleness, { replica, config, logger });
  clusterRoutes(apps.manage.app, (task, signal) => replica.runTask(task, signal));
  invitationRoutes(apps.manage.app, replica);
  debugRoute(apps.manage.app, replica);
  return apps;
}

/** Completes all open requests and closes the ports. Then nothing keeps the thread running. */
async function closeAll({ open }: Ports, channel: MessagePort): Promise<void> {
  await Promise.all(
    Object.values(open)
      .flat()
      .map((port) => port.close(STOP_GRACE_MS)),
  );
  channel.close();
}

await run(workerData);
