import { setTimeout } from 'node:timers/promises';
import { Store } from '@metad/kv-store';
import { isReadDamage } from '@metad/kv-store/internal';
import { servingOf } from '@metad/metad-api/internal';
import { voters } from '@metad/raft-core';
import type { Logger } from 'pino';
import { sampleExpiries } from '../api/ports/metrics.ts';
import type { ReloadedSettings } from '../api/worker/messages.ts';
import { cacheSizes } from '../config/cache-sizes.ts';
import type { NodeConfig } from '../config/node-config.ts';
import { withLearnerId } from '../invited-learners/learner-files.ts';
import { takeSample } from '../node/consensus/sample.ts';
import { ReserveFile } from '../node/disk/reserve-file.ts';
import { startChecksumMigration } from '../node/integrity/checksum-migration.ts';
import { mayComeFrom, UnusableStateError } from '../node/integrity/errors.ts';
import { refuseQuarantined } from '../node/membership/data-directory.ts';
import { IdentityError } from '../node/membership/identity.ts';
import { metricsText } from '../node/metrics/metric-registry.ts';
import { ClusterCredentials } from '../peers/handshake/cluster-credentials.ts';
import { localAddress } from '../user-input/address.ts';
import { startLearnerTicker } from './learner-ticker.ts';
import { NodeParts } from './node-parts.ts';
import { type BoundPorts, NodePorts } from './node-ports.ts';
import { restoreIfAsked } from './restore.ts';

/**
 * How long a stopping node waits for open calls (writes and membership changes) to finish. After that, their outcome is
 * reported as unknown.
 */
const CALLS_GRACE_MS = 2_000;
/** How long a stopping node lets clients of the cluster port read their responses. */
const STOP_GRACE_MS = 5_000;
/**
 * Maximum time that a reload waits for the links to be renewed. A peer may refuse the new credentials, so some links
 * may never be renewed.
 */
const RENEWAL_WAIT_MS = 2_000;
const RENEWAL_CHECK_MS = 10;
/** Delay between catching up and loading the code of the cluster port's routes. */
const LOAD_DELAY_MS = 500;

export interface DaemonOptions {
  readonly config: NodeConfig;
  readonly logger: Logger;
  /** Called when the node cannot continue. The process must then end with this reason. */
  readonly onFault: (error: unknown) => void;
  /** Called before the node runs, as its timers and peers can cause exceptions before `start` has resolved. */
  readonly onCreated?: (daemon: Daemon) => void;
  /** Aborts a start that waits for free space on the disk. */
  readonly signal?: AbortSignal;
  /**
   * If false, `start` does not wait until an only voter serves, which can take long after a crash.
   * @internal
   */
  readonly waitsUntilServing?: boolean;
}

/** The settings that can change without a restart. */
export type ReloadedConfig = ReloadedSettings & Pick<NodeConfig, 'clusterTokens'>;

/**
 * A running node: starts its parts and its ports in order, and stops them in order.
 *
 * It lives in the consensus thread, which runs Raft, writes both databases and serves the cluster port. A second
 * thread, the HTTP thread, serves the metadata and the manage port. It reads `state.db` by itself, so many reads never
 * delay a heartbeat.
 */
export class Daemon {
  readonly #config: NodeConfig;
  readonly #credentials: ClusterCredentials;
  readonly #parts: NodeParts;
  readonly #ports: NodePorts;
  #stopped: Promise<void> | undefined;

  /**
   * Starts a node. Rejects when any part can't start; then everything is closed again. A cluster's only voter serves
   * when this resolves. Other nodes depend on their peers; see `serving`.
   */
  static async start(options: DaemonOptions): Promise<Daemon> {
    try {
      return await Daemon.#open(options, null);
    } catch (error) {
      if (!(error instanceof UnusableStateError)) throw error;
      options.logger.error(
        { err: error.cause },
        'could not start with the state database; moving the file aside and restarting, so that this node can get a new copy from the cluster',
      );
      return await Daemon.#open(options, error.message);
    }
  }

  /**
   * `damage` says why the state is unusable. Unless it is null, the node sets its state file aside, and runs on an
   * empty one until it is repaired.
   */
  static async #open(given: DaemonOptions, damage: string | null): Promise<Daemon> {
    const options = {
      signal: new AbortController().signal,
      ...given,
      config: withLearnerId(given.config),
    };
    const { config, onFault } = options;
    // If these fields were ignored, the node would serve its ports without authentication.
    if ('manageToken' in config || 'clusterToken' in config)
      throw new TypeError('a NodeConfig has its tokens in the lists manageTokens and clusterTokens');
    refuseQuarantined(config.dataDir);
    const credentials = new ClusterCredentials(config);
    const ports = await NodePorts.open(config, credentials, onFault);
    let daemon: Daemon | null = null;
    try {
      await restoreIfAsked(config, options);
      const create = (isDiskFull: boolean) =>
        new Daemon(
          config,
          credentials,
          ports,
          createParts({ ...options, credentials, damage, isDiskFull }, ports),
        );
      daemon = await new ReserveFile(config.dataDir).waitFor(create, options);
      options.onCreated?.(daemon);
      await daemon.#start();
      if (options.waitsUntilServing !== false) await daemon.#serveIfAlone();
      return daemon;
    } catch (error) {
      await (daemon ? daemon.stop() : ports.close());
      throw error;
    }
  }

  private constructor(
    config: NodeConfig,
    credentials: ClusterCredentials,
    ports: NodePorts,
    parts: NodeParts,
  ) {
    this.#config = config;
    this.#credentials = credentials;
    this.#ports = ports;
    this.#parts = parts;
  }

  /** The port numbers in use. They differ from the settings where a setting has port 0. */
  get ports(): BoundPorts {
    return this.#ports.bound;
  }

  /** Resolves to true once the node has caught up and serves, or to false if it stops before that. */
  get serving(): Promise<boolean> {
    return this.#ports.http.accepting;
  }

  /** Waits until the node serves, unless it needs another node or an operator for that. */
  #serveIfAlone(): Promise<unknown> {
    const { node, self } = this.#parts;
    const { start } = this.#config;
    const isAlone = (): boolean => {
      if (self.founding !== null) return start.type !== 'initialCluster' || start.members.size === 1;
      const ids = voters(node.status().membership.membership);
      return ids.size === 1 && ids.has(node.id);
    };
    return new Promise((resolve) => {
      const check = (): void => {
        const { reason = 'catchingUp' } = servingOf(node.state);
        if (reason !== 'catchingUp' || node.state.waitsFor !== null || !isAlone()) resolve(false);
      };
      node.onState(check);
      check();
      void this.serving.then(resolve);
    });
  }

  /** Starts peers and the consensus loop first, and serves clients last. */
  async #start(): Promise<void> {
    const parts = this.#parts;
    const { tasks, store, reserve, node, clusterApi, transport } = parts;
    const { spareBytes, reserveBytes } = reserve.space;
    store.log.flagAsInUse();
    store.reserveLog(spareBytes - reserveBytes);
    if (parts.ownMembership === null) parts.place.start();
    transport.start();
    parts.dataChecks.start();
    node.start();
    parts.moved.start(parts);
    parts.diskWatch.start(tasks.untilDrain);
    parts.syncProbe.start(tasks.untilDrain);
    parts.slownessWatch.start(tasks.untilDrain);
    parts.deletedFiles.start(tasks.untilDrain);
    parts.clocks.start(tasks.untilDrain);
    parts.leaderCalls.leaseClock.start(tasks.untilDrain);
    store.startCheckpoints();
    startChecksumMigration(parts, tasks.untilDrain);
    parts.snapshots.start();
    parts.digests.start(tasks.untilNodeStops);
    parts.peerDisks.start(tasks.untilStoreCloses);
    startLearnerTicker(parts, tasks.untilCallsClose);
    parts.catchUpMark.follow(node, store, tasks.untilNodeStops);
    node.onState(({ caughtUp }, last) => {
      if (caughtUp && !last.caughtUp && this.#config.start.type !== 'invited') void this.#loadClusterApi();
    });
    this.#ports.serveCluster({
      handle: clusterApi.handle,
      handlePeer: (...upgrade) => transport.handleUpgrade(...upgrade),
    });
    await this.#serveHttp().catch((error: unknown) => {
      throw blamingState(error, store, this.#config);
    });
    parts.self.start();
  }

  /**
   * Loads the routes of the cluster port after a delay. Loading blocks the consensus thread, so the writes that have
   * waited for the start go first.
   */
  async #loadClusterApi(): Promise<void> {
    const { node, clusterApi } = this.#parts;
    await setTimeout(LOAD_DELAY_MS, undefined, { ref: false });
    if (!node.isStopped) await clusterApi.load();
  }

  #serveHttp(): Promise<void> {
    const { node, store, transport, router, metrics, snapshots, reserve, clusterApi, clocks } = this.#parts;
    const { dataChecks } = this.#parts;
    const config = this.#config;
    return this.#ports.http.serve({
      node,
      stateFile: store.stateFile,
      cluster: () => this.#parts.self.current.cluster,
      hasAppliedLog: () => store.state.applied.index >= store.log.lastLog.index,
      router,
      previews: this.#parts.previews,
      transport,
      awayMs: (member) => transport.awayMs(member) ?? this.#parts.learners.awayMs(member),
      now: () => clocks.now(),
      trace: metrics.writeTrace,
      metrics: async () => {
        const sample = takeSample({
          node,
          store,
          transport,
          conditions: this.#parts.conditions,
          config,
          disk: reserve.space,
        });
        dataChecks.sample(sample);
        clusterApi.sampleBudgets(sample, this.#ports.connections);
        sampleExpiries(sample, this.#credentials.tls);
        // These metrics are read from the state. If a damaged row makes that throw, the other metrics must still be
        // served, because they report the damage.
        await clusterApi.sampleExpiriesAndBackup(sample).catch((error: unknown) => {
          if (!isReadDamage(error)) node.fail(error);
          else if (!dataChecks.survives(error, 'other')) dataChecks.noteDoubt();
        });
        return metricsText(metrics, clusterApi.requests, sample);
      },
      clusterApi,
      survives: (error, file) => dataChecks.suspicion.take(error, file),
      onFailedRequest: () => dataChecks.noteDoubt(),
      onBehind: () => snapshots.readerBehind(),
      onReopened: () => snapshots.readerReopened(),
    });
  }

  /** Handles an uncaught exception. Returns false if the process must exit now; see `Suspicion`. */
  survives(error: unknown): boolean {
    return this.#parts.dataChecks.survives(error, 'other');
  }

  /** Applies the settings that can change while the node runs. */
  reload(settings: ReloadedConfig): void {
    this.#parts.clusterApi.reload(settings);
    this.#credentials.set(settings);
    this.#parts.transport.reviewLinks();
    this.#ports.reload(settings, this.#credentials);
  }

  /**
   * Resolves when all links use the reloaded tokens and certificates, or after two seconds. The next step of a rotation
   * then closes no link.
   */
  async linksRenewed(): Promise<void> {
    const deadline = performance.now() + RENEWAL_WAIT_MS;
    while (this.#parts.transport.hasOutdatedLinks() && performance.now() < deadline)
      await setTimeout(RENEWAL_CHECK_MS);
  }

  /**
   * Hands over leadership, then serves for the drain time, while `/ready` fails and clients are told to leave. Then
   * completes all open requests, long polls included, and closes the ports. The databases close last. Further calls
   * return the same promise.
   */
  stop(): Promise<void> {
    this.#stopped ??= this.#stop();
    return this.#stopped;
  }

  async #stop(): Promise<void> {
    const parts = this.#parts;
    const { tasks, node, transport, router, backups, digests } = parts;
    tasks.untilDrain.stop();
    this.#ports.drain();
    await parts.transferPolicy.leave();
    // Clients of a single node have no other node to go to.
    const { nodes } = node.status().membership.membership;
    if (nodes.size > 1) await setTimeout(this.#config.limits.drainMs);
    const graceTicks = Math.ceil(CALLS_GRACE_MS / this.#config.heartbeatIntervalMs);
    // Writes that arrive until the ports are closed are still executed. The condition of `until` never holds, so it
    // only sets a time limit.
    const httpClosed = this.#ports.http.stop();
    await Promise.race([httpClosed, node.until(() => false, graceTicks)]);
    tasks.untilCallsClose.stop();
    await parts.ownMembership?.leaveIfAsked();
    // New calls get a definite refusal from now on. Later they would be cut off, with an unknown outcome.
    router.close();
    backups.stop();
    const checksStopped = parts.dataChecks.stop();
    const clusterClosed = this.#ports.closeCluster(STOP_GRACE_MS);
    // Wait for the calls from clients of the cluster port, and for calls that other nodes have forwarded.
    await node.until(() => router.openCalls + node.inFlight === 0, graceTicks);
    // Calls that still have no quorum return an unknown outcome.
    node.stop();
    tasks.untilNodeStops.stop();
    // Tell the other nodes what this disk holds, so that they notice if the node restarts with less data.
    digests.report();
    // The cluster port can't close before the connections to peers are closed.
    await transport.stop();
    parts.peerLog.stop();
    await Promise.all([httpClosed, clusterClosed, checksStopped, parts.snapshots.stop()]);
    tasks.untilStoreCloses.stop();
    parts.peerDisks.save();
    parts.state.close();
    parts.store.close();
  }
}

/** Opens the data directory. Closes it again when a part can't be created. */
function createParts(
  options: DaemonOptions & {
    readonly credentials: ClusterCredentials;
    readonly damage: string | null;
    readonly isDiskFull: boolean;
  },
  { bound, http }: NodePorts,
): NodeParts {
  const { config, damage, isDiskFull, logger } = options;
  const store = Store.open(config.dataDir, {
    cacheBytes: cacheSizes(config.limits.cacheBytes).writerBytes,
    repairs: config.autoRepair !== false,
    mayLoseLog: config.start.type === 'invited',
    isDiskFull,
  });
  if (isDiskFull)
    logger.warn(
      'starting on a full disk, so other programs, such as sqlite3, cannot read the state database until you free up space and restart this node',
    );
  const advertise = config.advertiseCluster ?? localAddress({ ...config.listenCluster, port: bound.cluster });
  try {
    // With `lasting: false`, the next start tries this state again. The cause may be a bug that an upgrade fixes.
    if (damage !== null) store.setStateAside(damage, { lasting: false });
    const { memberCalls, loadMeter } = http;
    return new NodeParts({ ...options, store, advertise, memberCalls, loadMeter });
  } catch (error) {
    const blamed = blamingState(error, store, config);
    store.close();
    throw blamed;
  }
}

/**
 * Turns a startup error into an UnusableStateError, if a damaged state may have caused it and the node can repair
 * itself. `Daemon.start` then tries again without that state. Returns any other error unchanged.
 */
function blamingState(error: unknown, store: Store, { autoRepair }: NodeConfig): unknown {
  const canSetAside = autoRepair !== false && store.canRepair && store.damage === null;
  return canSetAside && !(error instanceof IdentityError) && mayComeFrom(store.stateFile, error)
    ? new UnusableStateError('the node could not start with the data in its state database', { cause: error })
    : error;
}
