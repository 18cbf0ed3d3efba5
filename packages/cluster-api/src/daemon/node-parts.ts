import { StateDatabase, type Store } from '@metad/kv-store';
import { LostCommitError, logIndex } from '@metad/raft-core';
import type { Logger } from 'pino';
import { Backups } from '../api/routes/backups.ts';
import { ClusterApi, type ClusterApiParts } from '../api/routes/cluster-api.ts';
import { type NodeConfig, raftConfig } from '../config/node-config.ts';
import { entryBytesLimit, MAX_FRAME_BYTES } from '../config/wire-limits.ts';
import type { KeyPair } from '../invitations/key-pair.ts';
import { InvitedLearners, openNodeKey } from '../invited-learners/invited-learners.ts';
import { LearnerMembership } from '../invited-learners/learner-membership.ts';
import type { ReplicatedState } from '../invited-learners/replicated-state.ts';
import { VoterLists } from '../invited-learners/voter-lists.ts';
import { CallRouter } from '../node/calls/call-router.ts';
import { FeatureLevels } from '../node/calls/feature-levels.ts';
import { LeaderCalls } from '../node/calls/leader-calls.ts';
import { MovedMembers } from '../node/calls/moved-members.ts';
import { Previews } from '../node/calls/previews.ts';
import { Releases } from '../node/calls/releases.ts';
import { StateQuota } from '../node/calls/state-quota.ts';
import { ClockCheck } from '../node/checks/clock-check.ts';
import { DigestCheck } from '../node/checks/digest-check.ts';
import { RememberedDisks } from '../node/checks/remembered-disks.ts';
import { Node } from '../node/consensus/node.ts';
import { VersionSkip } from '../node/consensus/version-skip.ts';
import { DiskReserve } from '../node/disk/disk-reserve.ts';
import { DiskWatch, MemberDisks } from '../node/disk/disk-watch.ts';
import { SyncProbe } from '../node/disk/sync-probe.ts';
import { DataChecks } from '../node/integrity/data-checks.ts';
import type { TransferPolicy } from '../node/leadership/transfer-policy.ts';
import type { VoterConditions } from '../node/leadership/voter-conditions.ts';
import { CatchUpMark } from '../node/membership/catch-up-mark.ts';
import { lostCommitMessage } from '../node/membership/data-directory.ts';
import { OwnIdentity } from '../node/membership/identity.ts';
import { OwnPlace } from '../node/membership/own-place.ts';
import { ConsensusMetrics } from '../node/metrics/consensus-metrics.ts';
import { DelayMeter } from '../node/slowness/delay-meter.ts';
import type { SlownessWatch } from '../node/slowness/slowness-watch.ts';
import { DeletedFiles } from '../node/snapshots/deleted-files.ts';
import { Snapshots } from '../node/snapshots/snapshots.ts';
import { PeerEventLog } from '../peers/events.ts';
import type { ClusterCredentials } from '../peers/handshake/cluster-credentials.ts';
import { type SupportedLevels, supportedLevels } from '../peers/handshake/peer-identity.ts';
import { createTcpTransport, type TcpTransport } from '../peers/tcp-transport.ts';
import type { MemberCallHandlers } from '../peers/wire/member-call-table.ts';
import { PACKAGE_VERSION } from '../process/program.ts';
import { SYSTEM_RUNTIME } from '../process/runtime.ts';
import { TaskGroup } from '../process/task-group.ts';
import { gatewayKeyLifetimes } from '../vm/gateways/key-lifetimes.ts';
import { GuestRights } from '../vm/guest-rights.ts';
import { readRanges } from '../vm/ranges.ts';
import { createLeadershipParts } from './leadership-parts.ts';
import { PeerGate } from './peer-gate.ts';
import { Quarantine } from './quarantine.ts';

const IDENTIFY_TIMEOUT_MS = 3_000;
const MEMBERSHIP_TIMEOUT_MS = 30_000;
const DEFAULT_COMPARE_INTERVAL_MS = 6 * 60 * 60_000;

export interface NodePartsOptions extends Pick<ClusterApiParts, 'loadMeter'> {
  readonly config: NodeConfig;
  readonly logger: Logger;
  /** The caller closes it, even if the constructor throws. */
  readonly store: Store;
  /** `HOST:PORT` at which the other nodes reach this one. */
  readonly advertise: string;
  readonly credentials: ClusterCredentials;
  readonly memberCalls: MemberCallHandlers;
  /** Called when the node cannot continue. The process must then end with this reason. */
  readonly onFault: (error: unknown) => void;
}

/** The parts of a node, connected to each other. The constructor starts none of them; see `Daemon`. */
export class NodeParts {
  /** The background tasks, grouped by the step of `Daemon.stop` that stops them. */
  readonly tasks = {
    untilDrain: new TaskGroup(SYSTEM_RUNTIME),
    untilCallsClose: new TaskGroup(SYSTEM_RUNTIME),
    /** A quarantine stops this group too. */
    untilNodeStops: new TaskGroup(SYSTEM_RUNTIME),
    untilStoreCloses: new TaskGroup(SYSTEM_RUNTIME),
  } as const;
  readonly store: Store;
  readonly self: OwnIdentity;
  readonly place: OwnPlace;
  readonly catchUpMark: CatchUpMark;
  readonly state: StateDatabase;
  /** The disk space that this node keeps free. */
  readonly reserve: DiskReserve;
  readonly backups: Backups;
  readonly metrics = new ConsensusMetrics(PACKAGE_VERSION);
  readonly peerLog: PeerEventLog;
  /** New addresses of members, which an operator has given and the membership does not contain yet. */
  readonly moved: MovedMembers;
  readonly transport: TcpTransport;
  readonly diskWatch: DiskWatch;
  readonly syncProbe: SyncProbe;
  readonly conditions: VoterConditions;
  readonly transferPolicy: TransferPolicy;
  readonly slownessWatch: SlownessWatch;
  readonly peerDisks: RememberedDisks;
  readonly node: Node;
  readonly learners: InvitedLearners;
  /** Null unless this node is an invited learner. */
  readonly ownMembership: LearnerMembership | null;
  readonly snapshots: Snapshots;
  readonly dataChecks: DataChecks;
  readonly digests: DigestCheck;
  readonly deletedFiles: DeletedFiles;
  readonly clocks: ClockCheck;
  readonly leaderCalls: LeaderCalls;
  readonly router: CallRouter;
  readonly previews: Previews;
  readonly clusterApi: ClusterApi;
  readonly quarantine: Quarantine;
  readonly #options: NodePartsOptions;
  readonly #delayMeter = new DelayMeter(SYSTEM_RUNTIME);
  readonly #gate: PeerGate;
  readonly #supportedLevels: SupportedLevels;
  /** The key by which invited learners know this node. Null on such a learner, or if a full disk kept it from being saved. */
  readonly #nodeKey: KeyPair | null;
  readonly #releases: Releases;
  readonly #voterLists: VoterLists;
  readonly #replicatedState: ReplicatedState;
  readonly #featureLevels: FeatureLevels;

  /**
   * Creates the parts in order of dependency. A part that needs a later one gets a function that returns it, or `this`.
   */
  constructor(options: NodePartsOptions) {
    const { config, logger, store } = options;
    this.#options = options;
    this.store = store;
    for (const table of store.log.resetTables)
      logger.error(
        `reset a damaged table of the Raft log: the table ${table} of log.db was damaged; check the disk and the memory of this machine`,
      );
    this.#supportedLevels = supportedLevels(config.maxFeatureLevel);
    this.self = new OwnIdentity({
      ...options,
      signal: this.tasks.untilDrain.signal,
      node: () => this.node,
      transport: () => this.transport,
    });
    this.place = new OwnPlace(this, { ...options, identity: () => this.#gate.identity() });
    this.catchUpMark = new CatchUpMark(config.dataDir, { hasCluster: this.self.current.cluster !== null });
    this.#nodeKey = config.start.type === 'invited' ? null : openNodeKey(config.dataDir);
    this.#gate = new PeerGate(this, {
      levels: this.#supportedLevels,
      key: this.#nodeKey,
      memberCalls: options.memberCalls,
    });
    this.quarantine = new Quarantine(this, options);
    this.state = StateDatabase.open(store.stateFile);
    this.#voterLists = new VoterLists(this.state, () => store.state.version);
    this.#replicatedState = {
      read: (reader) => this.state.read(reader),
      membership: () => store.state.membership,
      applied: () => store.state.applied,
      now: () => this.clocks.now() ?? Date.now(),
      execute: (call) => this.router.execute(call),
    };
    this.reserve = new DiskReserve({
      store,
      dataDir: config.dataDir,
      maxBytes: config.limits.diskReserveBytes,
    });
    this.backups = new Backups(
      store,
      config.dataDir,
      () => this.reserve.check().spareBytes,
      () => this.dataChecks.confirm(),
    );
    this.peerLog = new PeerEventLog(logger);
    this.moved = new MovedMembers(config.dataDir, logger);
    this.diskWatch = this.#createDiskWatch();
    this.syncProbe = new SyncProbe({
      dataDir: config.dataDir,
      lastIndex: () => store.log.lastLog.index,
      onSync: () => this.#delayMeter.startSync(),
      logger,
    });
    this.peerDisks = new RememberedDisks({
      log: store.log,
      membership: () => this.node.status().committedMembership.membership,
      onFault: (error) => this.node.fail(error),
    });
    this.#releases = new Releases({ runtime: SYSTEM_RUNTIME, state: this.state, store, readRanges });
    this.node = this.#createNode();
    const leadership = createLeadershipParts(this, this.#delayMeter, options);
    this.conditions = leadership.conditions;
    this.transferPolicy = leadership.transferPolicy;
    this.slownessWatch = leadership.slownessWatch;
    this.learners = this.#createLearners();
    this.ownMembership = this.#createOwnMembership();
    this.transport = this.ownMembership?.transport ?? this.#createTransport();
    this.dataChecks = this.#createDataChecks();
    this.snapshots = this.#createSnapshots();
    this.digests = this.#createDigestCheck();
    this.deletedFiles = new DeletedFiles({
      store,
      node: this.node,
      spareBytes: () => this.reserve.check().spareBytes,
      time: this.#replicatedState.now,
      logger,
    });
    this.clocks = this.#createClockCheck();
    this.#featureLevels = this.#createFeatureLevels();
    this.leaderCalls = this.#createLeaderCalls();
    this.router = this.#createRouter();
    this.previews = new Previews(store, this.leaderCalls);
    this.clusterApi = this.#createClusterApi();
  }

  #createTransport(): TcpTransport {
    return createTcpTransport({
      handlers: this.#gate.handlers(),
      token: this.#options.credentials.token,
      security: this.#options.credentials,
      limits: { maxFrameBytes: MAX_FRAME_BYTES },
      locate: (node, recorded) => this.moved.locate(node, recorded),
      learners: this.learners.links,
      onEvent: (event) => this.#gate.note(event),
    });
  }

  #createLearners(): InvitedLearners {
    const { config, logger, memberCalls } = this.#options;
    return new InvitedLearners({
      node: this.node,
      state: this.#replicatedState,
      voterLists: this.#voterLists,
      key: this.#nodeKey,
      identity: () => this.#gate.identity(),
      keyOf: (member) => this.transport.linkedPeer(member)?.key,
      requiredLevel: () => this.#featureLevels.required,
      membershipPatienceTicks: Math.ceil(MEMBERSHIP_TIMEOUT_MS / config.heartbeatIntervalMs),
      grantedTo: (learner) =>
        new GuestRights(learner, {
          node: this.node,
          state: this.#replicatedState,
          leaderCalls: this.leaderCalls,
          signToken: memberCalls.token,
          groupCall: memberCalls.group,
        }),
      speed: this.slownessWatch,
      snapshot: (frame, channel) => this.snapshots.receive(frame, channel),
      comparison: (frame, from) => this.dataChecks.receive(frame, from),
      onEvent: (event) => this.#gate.note(event),
      logger,
    });
  }

  #createOwnMembership(): LearnerMembership | null {
    const { config, logger } = this.#options;
    if (config.start.type !== 'invited') return null;
    return new LearnerMembership({
      start: config.start,
      dataDir: config.dataDir,
      mark: this.catchUpMark,
      placeFile: this.place.file,
      node: this.node,
      state: this.#replicatedState,
      voterLists: this.#voterLists,
      handlers: { ...this.#gate.handlers(), status: () => this.clusterApi.statusText() },
      clusterId: () => this.self.current.cluster,
      onEvent: (event) => this.#gate.note(event),
      logger,
    });
  }

  #createDiskWatch(): DiskWatch {
    const { config, logger } = this.#options;
    return new DiskWatch({
      self: config.id,
      reserve: this.reserve,
      disks: new MemberDisks({
        self: config.id,
        membership: () => this.node.status().membership.membership,
        isLinked: (peer) => this.transport.linkedPeer(peer) !== null,
      }),
      send: (writableBytes) => this.transport.sendWritableBytes(writableBytes),
      mayTakeOver: (to) =>
        this.node.state.leader === config.id && this.transferPolicy.accepts(to, 'fullDisk'),
      handOver: (to) => this.transferPolicy.transfer(to),
      onFault: (error) => this.node.fail(error),
      logger,
    });
  }

  #createNode(): Node {
    const { config, logger, onFault } = this.#options;
    const tickMs = config.heartbeatIntervalMs;
    const node = new Node({
      runtime: SYSTEM_RUNTIME,
      store: this.store,
      raft: raftConfig(config, this.self.current, (last) => this.snapshots.isCheaperThanLog(last)),
      transport: this.peerDisks.wrapTransport({
        setPeers: (...peers) => this.transport.setPeers(...peers),
        send: (messages) => this.transport.send(messages),
        sendDigests: (marks) => this.transport.sendDigests(marks),
      }),
      sendSnapshot: (message) => this.snapshots.send(message),
      metrics: this.metrics,
      logger,
      tickMs,
      patienceTicks: Math.ceil(config.limits.proposeTimeoutMs / tickMs),
      lastStateTicks: Math.ceil(config.limits.lastStateAfterMs / tickMs),
      mustCatchUp: () => this.catchUpMark.isSet,
      isHeld: () => this.place.isHeld,
      maxInflightProposals: config.limits.maxInflightProposals,
      onFault: (error) => {
        if (error instanceof LostCommitError)
          this.quarantine.enterSoon(lostCommitMessage(node.id, error.message));
        else onFault(this.deletedFiles.causeOf(error));
      },
      survives: (error, source) => this.dataChecks.survives(error, source),
      releases: this.#releases,
      disk: this.diskWatch,
      meter: this.#delayMeter,
      beforeTurn: (place) => skip.check(place),
    });
    const skip: VersionSkip = new VersionSkip({ node, store: this.store, now: this.#replicatedState.now });
    node.onTurn(() => skip.check(node.state));
    node.onApplied((batch) => {
      if (batch.stateFile !== undefined) this.#reopenState();
      this.#releases.noteBatch(batch);
    });
    return node;
  }

  #reopenState(): void {
    this.state.reopen(this.store.stateFile);
    this.#voterLists.forget();
  }

  #createDataChecks(): DataChecks {
    const { config, logger } = this.#options;
    return new DataChecks({
      runtime: SYSTEM_RUNTIME,
      node: this.node,
      store: this.store,
      transport: this.transport,
      snapshots: {
        send: (message, repair) => this.snapshots.send(message, repair),
        isSending: (to) => this.snapshots.isSending(to),
      },
      intervalMs: config.compareIntervalMs ?? DEFAULT_COMPARE_INTERVAL_MS,
      isAutomatic: config.autoRepair !== false,
      time: this.#replicatedState.now,
      // The HTTP thread keeps the damaged file: a request that it has admitted must not find an empty state.
      onSetAside: () => this.#reopenState(),
      disk: this.reserve,
      onHopeless: (reason) => this.quarantine.enterForWrongState(reason),
      metrics: this.metrics,
      logger,
    });
  }

  #createSnapshots(): Snapshots {
    const { config, logger } = this.#options;
    return new Snapshots({
      runtime: SYSTEM_RUNTIME,
      store: this.store,
      disk: this.reserve,
      node: this.node,
      transport: this.transport,
      checks: this.dataChecks,
      settings: config.snapshots,
      syncMs: () => this.#delayMeter.delays.disk,
      tickMs: config.heartbeatIntervalMs,
      logger,
      metrics: this.metrics,
    });
  }

  #createDigestCheck(): DigestCheck {
    const check = new DigestCheck({
      self: this.node.id,
      membership: () => this.node.status().committedMembership.membership,
      // A damaged node runs on an empty state until its repair, so it reports that it has applied no entry.
      current: () => ({
        index: this.store.damage === null ? this.store.state.applied.index : logIndex(0),
        digest: this.store.state.digest,
        version: this.store.state.version,
      }),
      send: (marks) => this.peerDisks.wrapTransport(this.transport).sendDigests(marks),
      onMismatch: (peer) => this.metrics.digestMismatches.inc({ peer: String(peer) }),
      onDiverged: (reason) => this.quarantine.enterForWrongState(reason),
      logger: this.#options.logger,
    });
    this.node.onApplied((batch) => check.applied(batch));
    return check;
  }

  #createClockCheck(): ClockCheck {
    return new ClockCheck({
      self: this.node.id,
      voters: () => this.node.status().membership.membership.configs.at(-1) ?? [],
      lastStamp: () => this.store.state.time,
      onSkew: (seconds) => this.metrics.clockSkewSeconds.set(seconds),
      logger: this.#options.logger,
    });
  }

  #createFeatureLevels(): FeatureLevels {
    return new FeatureLevels({
      node: this.node,
      currentLevel: () => this.store.state.featureLevel,
      own: this.#supportedLevels,
      levelsOf: (peer) => this.transport.linkedPeer(peer)?.levels ?? null,
      isAbsent: (peer) => this.learners.isAbsent(peer),
      logger: this.#options.logger,
    });
  }

  #createLeaderCalls(): LeaderCalls {
    const { config, store } = this.#options;
    return new LeaderCalls({
      runtime: SYSTEM_RUNTIME,
      currentLevel: () => store.state.featureLevel,
      rowsOf: (command) => store.state.rowsOf(command),
      nextLeaseStepMs: () => store.state.nextLeaseStepMs,
      proposeTimeoutMs: config.limits.proposeTimeoutMs,
      requiredLevel: () => this.#featureLevels.required,
      admissions: this.learners.admissions,
      voterListKeeper: this.learners.keeper,
      transferPolicy: this.transferPolicy,
      node: this.node,
      transport: this.transport,
      clusterId: () => this.self.current.cluster,
      maxEntryBytes: entryBytesLimit(config),
      quota: new StateQuota({
        runtime: SYSTEM_RUNTIME,
        maxBytes: config.limits.maxStateBytes,
        usedBytes: () => store.state.bytes,
      }),
      now: () => this.clocks.now(),
      maxUndoBytes: config.limits.maxUndoBytes,
      votersShortOfSpace: (bytes) => this.diskWatch.disks.neededVotersShortOfSpace(bytes),
      identifyTimeoutMs: IDENTIFY_TIMEOUT_MS,
      membershipPatienceTicks: Math.ceil(MEMBERSHIP_TIMEOUT_MS / config.heartbeatIntervalMs),
    });
  }

  #createRouter(): CallRouter {
    const { limits, heartbeatIntervalMs } = this.#options.config;
    return new CallRouter({
      handovers: { releases: this.#releases },
      runtime: SYSTEM_RUNTIME,
      node: this.node,
      leaderCalls: this.leaderCalls,
      transport: this.transport,
      metrics: this.metrics,
      tickMs: heartbeatIntervalMs,
      maxOpenCalls: limits.maxInflightProposals,
      maxOpenBytes: limits.maxUncommittedBytes,
      leaderWaitMs: limits.leaderWaitMs,
      proposeTimeoutMs: limits.proposeTimeoutMs,
      membershipTimeoutMs: MEMBERSHIP_TIMEOUT_MS,
    });
  }

  #createClusterApi(): ClusterApi {
    return new ClusterApi({
      ...this.#options,
      node: this.node,
      store: this.store,
      identity: () => this.#gate.identity(),
      router: this.router,
      trace: this.metrics.writeTrace,
      state: this.state,
      backups: this.backups,
      snapshots: this.snapshots,
      dataChecks: this.dataChecks,
      transport: this.transport,
      moved: this.moved,
      clusterToken: this.#options.credentials.token,
      allowFounding: (without) => this.self.allowFounding(without),
      now: () => this.clocks.now(),
      maxFeatureLevel: this.#supportedLevels.allowed,
      disk: this.reserve,
      memberDisks: this.diskWatch.disks,
      syncProbe: this.syncProbe,
      delayMeter: this.#delayMeter,
      slownessWatch: this.slownessWatch,
      pings: this.slownessWatch,
      conditions: this.conditions,
      transferPolicy: this.transferPolicy,
      strays: this.#gate.otherClusterNodes,
      learners: this.learners,
      otherCredentials: gatewayKeyLifetimes,
      replicated: this.#replicatedState,
      voterLists: this.#voterLists,
      updateVoterList: () => this.learners.keeper.update(),
      tickMs: this.#options.config.heartbeatIntervalMs,
      security: this.#options.credentials,
    });
  }
}
