import { encodeCommand, type NodeIdentity } from '@metad/kv-store';
import type { StateView } from '@metad/kv-store/internal';
import type { LogIndex, Message, NodeId } from '@metad/raft-core';
import { Admissions } from '../../../packages/cluster-api/src/invited-learners/admissions.ts';
import { CallRouter } from '../../../packages/cluster-api/src/node/calls/call-router.ts';
import { FeatureLevels } from '../../../packages/cluster-api/src/node/calls/feature-levels.ts';
import { LeaderCalls } from '../../../packages/cluster-api/src/node/calls/leader-calls.ts';
import { StateQuota } from '../../../packages/cluster-api/src/node/calls/state-quota.ts';
import { Node } from '../../../packages/cluster-api/src/node/consensus/node.ts';
import type { NodeOptions } from '../../../packages/cluster-api/src/node/consensus/node-options.ts';
import type { DiskSpace } from '../../../packages/cluster-api/src/node/disk/disk-reserve.ts';
import { DiskWatch, MemberDisks } from '../../../packages/cluster-api/src/node/disk/disk-watch.ts';
import { DataChecks } from '../../../packages/cluster-api/src/node/integrity/data-checks.ts';
import { TransferPolicy } from '../../../packages/cluster-api/src/node/leadership/transfer-policy.ts';
import { VoterConditions } from '../../../packages/cluster-api/src/node/leadership/voter-conditions.ts';
import { admitPeer } from '../../../packages/cluster-api/src/node/membership/admit-peer.ts';
import type { ConsensusMetrics } from '../../../packages/cluster-api/src/node/metrics/consensus-metrics.ts';
import { DelayMeter } from '../../../packages/cluster-api/src/node/slowness/delay-meter.ts';
import { SlownessWatch } from '../../../packages/cluster-api/src/node/slowness/slowness-watch.ts';
import { SnapshotBuilds } from '../../../packages/cluster-api/src/node/snapshots/builds.ts';
import { isSnapshotCheaper } from '../../../packages/cluster-api/src/node/snapshots/choice.ts';
import { LogCompaction } from '../../../packages/cluster-api/src/node/snapshots/log-compaction.ts';
import { SnapshotReceiving } from '../../../packages/cluster-api/src/node/snapshots/receiving.ts';
import { SnapshotSender } from '../../../packages/cluster-api/src/node/snapshots/sender.ts';
import { supportedLevels } from '../../../packages/cluster-api/src/peers/handshake/peer-identity.ts';
import { isSnapshotRequest } from '../../../packages/cluster-api/src/peers/wire/snapshot-frame.ts';
import { TaskGroup } from '../../../packages/cluster-api/src/process/task-group.ts';
import { TICK } from '../../../packages/raft-core/simulation/event-queue.ts';
import type { DiskHealth } from './disk.ts';
import type { VirtualHasher } from './hasher.ts';
import type { VirtualStore } from './store.ts';
import { type TransportOptions, VirtualTransport } from './transport.ts';
import type { VirtualProcess } from './virtual-process.ts';

export const MEMBERSHIP_TICKS = 40;
export const IDENTIFY_TICKS = 5;
const DIGEST_TICKS = 20;
const PLENTY_BYTES = 2 ** 30;

/** Takes any measurement, and does nothing. The real metrics watch the real process. */
const METER = new Proxy({}, { get: () => () => undefined });
const NO_METRICS = new Proxy({}, { get: () => METER }) as ConsensusMetrics;

/** A state without invited learners. */
const NO_SETTINGS: Pick<StateView, 'setting'> = { setting: () => undefined };

export interface PartsOptions {
  readonly runtime: VirtualProcess;
  readonly identity: NodeIdentity;
  readonly store: VirtualStore;
  readonly hasher: VirtualHasher;
  readonly health: DiskHealth;
  /** The setting `auto_repair`. */
  readonly isAutomatic: boolean;
  /** The setting `leader_priority`. */
  readonly priority: number;
  readonly logger: NodeOptions['logger'];
  readonly locate: TransportOptions['locate'];
  readonly onSend: (message: Message) => void;
  readonly onFault: (error: unknown) => void;
  /** Called with each error that the node may blame on its state. */
  readonly onError: (error: unknown) => void;
  readonly onHopeless: (reason: string) => void;
}

/**
 * The production code of a node, connected as by the daemon's `NodeParts`, `PeerGate` and `Snapshots`. Only the
 * runtime, the store and the transport are simulated. Left out: the APIs, invited learners, the rewrites of files, and
 * the comparisons of clocks, disks and digests, except for their versions.
 */
export class Parts {
  readonly transport: VirtualTransport;
  readonly node: Node;
  readonly conditions: VoterConditions;
  readonly transferPolicy: TransferPolicy;
  readonly slowness: SlownessWatch;
  readonly router: CallRouter;
  readonly dataChecks: DataChecks;
  readonly #options: PartsOptions & { readonly metrics: ConsensusMetrics; readonly tickMs: number };
  readonly #diskWatch: DiskWatch;
  readonly #sender: SnapshotSender;
  readonly #receiving: SnapshotReceiving;
  readonly #compaction: LogCompaction;
  readonly #leaderCalls: LeaderCalls;

  constructor(options: PartsOptions) {
    const { profile } = options.runtime.world;
    const { node: id, instance } = options.identity;
    this.#options = { ...options, metrics: NO_METRICS, tickMs: TICK };
    this.transport = this.#createTransport();
    this.#diskWatch = this.#createDiskWatch();
    const meter = new DelayMeter(options.runtime);
    const matched = (peer: NodeId) => node.status().peers.get(peer)?.matched;
    const prefersSnapshot = (last: LogIndex): boolean => isSnapshotCheaper(last, shared);
    const node: Node = new Node({
      ...this.#options,
      raft: { ...profile.raft, id, instance, random: options.runtime.random, prefersSnapshot },
      transport: this.transport,
      sendSnapshot: (message) => {
        if ((matched(message.to) ?? -1) >= options.store.log.compacted.index)
          options.runtime.met('snapshot instead of the log');
        this.#sender.send(message);
      },
      patienceTicks: profile.patienceTicks,
      lastStateTicks: 0,
      maxInflightProposals: profile.maxOpenCalls,
      disk: this.#diskWatch,
      meter,
      survives: (error, source) => {
        options.onError(error);
        return this.dataChecks.survives(error, source);
      },
    });
    this.node = node;
    const conditions = new VoterConditions({
      node,
      transport: this.transport,
      writableBytes: this.#diskWatch.disks.writableBytes,
      ownDisk: () => ({ hasFullDisk: this.#space.isShort, hasBrokenDisk: false }),
    });
    this.conditions = conditions;
    this.transferPolicy = new TransferPolicy({ ...options, node, conditions });
    this.slowness = this.#createSlownessWatch(meter);
    this.dataChecks = this.#createDataChecks();
    const shared = {
      ...this.#options,
      node,
      transport: this.transport,
      limits: profile.snapshots,
      status: () => node.status(),
      spareBytes: () => this.#space.spareBytes,
      onFault: (error: unknown) => node.fail(error),
    };
    this.#sender = new SnapshotSender({
      ...shared,
      builds: new SnapshotBuilds({ ...shared, onEnd: () => undefined }),
      confirm: () => this.dataChecks.confirm(),
      membership: () => node.status().membership.membership,
      compacted: () => options.store.log.compacted.index,
      matched,
      isOutdated: prefersSnapshot,
      report: (peer, result) => node.peerEvents.snapshot(peer, result),
    });
    this.#receiving = new SnapshotReceiving({
      ...shared,
      checks: this.dataChecks,
      install: (message) => node.installSnapshot(message),
    });
    this.#compaction = new LogCompaction({
      ...shared,
      settings: profile.compaction,
      neededForSnapshots: () => this.#sender.needed,
      compact: (upTo) => node.compactLog(upTo),
      isTight: () => this.#space.isTight,
    });
    this.#leaderCalls = this.#createLeaderCalls();
    this.router = new CallRouter({
      ...shared,
      leaderCalls: this.#leaderCalls,
      maxOpenCalls: profile.maxOpenCalls,
      maxOpenBytes: PLENTY_BYTES,
      leaderWaitMs: profile.patienceTicks * TICK,
      proposeTimeoutMs: profile.patienceTicks * TICK,
      membershipTimeoutMs: MEMBERSHIP_TICKS * TICK,
    });
  }

  start(): void {
    const tasks = new TaskGroup(this.#options.runtime);
    this.dataChecks.start();
    this.node.start();
    this.#diskWatch.start(tasks);
    this.slowness.start(tasks);
    if (this.#options.runtime.world.hasLeases) this.#leaderCalls.leaseClock.start(tasks);
    this.#compaction.start();
    this.#options.runtime.every(TICK, () => {
      if (this.node.state.damage === null) this.#compaction.tick();
    });
    const { runtime, store } = this.#options;
    if (!runtime.world.profile.flaws.includes('drift')) return;
    runtime.every(DIGEST_TICKS * TICK, () => {
      const { applied, version } = store.state;
      if (store.damage === null && !this.node.isStopped)
        this.transport.sendDigests([{ index: applied.index, digest: '0'.repeat(64), version }]);
    });
  }

  quarantine(reason: string): void {
    this.node.quarantine(reason);
    this.router.close();
    void this.dataChecks.stop();
    this.#compaction.stop();
    this.#sender.stop();
    void this.#receiving.stop();
  }

  get #space(): DiskSpace {
    const isShort = this.#options.health.space !== 'free';
    const bytes = isShort ? 0 : PLENTY_BYTES;
    return {
      freeBytes: bytes,
      reserveBytes: 0,
      writableBytes: bytes,
      spareBytes: bytes,
      isShort,
      isTight: isShort,
      isUsedUp: isShort,
    };
  }

  #createTransport(): VirtualTransport {
    const { runtime, identity, locate, onSend } = this.#options;
    const levels = supportedLevels(null);
    const run = String(runtime.random());
    return new VirtualTransport({
      process: runtime,
      self: identity.node,
      locate,
      onSend,
      speed: () => this.slowness,
      handlers: {
        identity: () => ({
          ...identity,
          run,
          levels,
          membership: this.node.status().committedMembership.logId,
        }),
        admit: (peer) => admitPeer(identity, peer, this.node.status()),
        receive: (messages, from) => {
          this.node.peerEvents.admitted(from.membership);
          return this.node.receive(messages);
        },
        call: (call) => this.#leaderCalls.executeForwarded(call).finally(() => this.node.sendCommitIndex()),
        snapshot: (frame, channel) =>
          isSnapshotRequest(frame)
            ? this.#receiving.receive(frame, channel)
            : this.#sender.receive(frame, channel),
        disk: (writableBytes, from) => this.#diskWatch.disks.note(from.node, writableBytes),
        digests: (marks, from) => this.dataChecks.drift.receive(marks, from.node),
        comparison: (frame, from) => this.dataChecks.receive(frame, from.node),
        notMember: (without) => this.node.peerEvents.notMember(without),
        unreachable: (peer) => this.node.peerEvents.unreachable(peer),
        // The daemon reports it only while the node reaches a quorum. More false alarms must do no harm either.
        down: (peer) => {
          if (this.node.state.leader === peer) runtime.met('leader reported down');
          this.node.peerEvents.down(peer);
        },
      },
    });
  }

  #createSlownessWatch(meter: DelayMeter): SlownessWatch {
    const { runtime, health } = this.#options;
    // Stands in for `SyncProbe`, which measures the disk while nothing is written.
    runtime.every(10 * TICK, () => {
      if (Number.isFinite(health.slownessMs)) runtime.after(health.slownessMs, meter.startSync());
    });
    const slowLeaderTransfers = { inc: () => runtime.met('slow leader transfers') };
    return new SlownessWatch({
      ...this.#options,
      node: this.node,
      conditions: this.conditions,
      transferPolicy: this.transferPolicy,
      meter,
      ping: (voter) =>
        this.transport.snapshotChannel(voter)?.write({ type: 'ping', sentAt: Math.floor(runtime.now()) }),
      isDiskShort: () => this.#space.isShort,
      avoidsSlowLeader: true,
      metrics: { slow: METER, delaySeconds: METER, slowLeaderTransfers } as ConsensusMetrics,
    });
  }

  #createDataChecks(): DataChecks {
    const { runtime } = this.#options;
    return new DataChecks({
      ...this.#options,
      node: this.node,
      transport: this.transport,
      snapshots: {
        send: (message, repair) => this.#sender.send(message, repair),
        isSending: (to) => this.#sender.isSending(to),
      },
      intervalMs: runtime.world.profile.compareIntervalMs,
      time: () => runtime.time(),
      onSetAside: () => undefined,
    });
  }

  #createDiskWatch(): DiskWatch {
    const self = this.#options.identity.node;
    const space = () => this.#space;
    return new DiskWatch({
      ...this.#options,
      self,
      reserve: {
        get space() {
          return space();
        },
        maintain: space,
        expect: () => false,
        spendOn: (action) => action(),
        spendOnLater: (action) => action(),
      },
      disks: new MemberDisks({
        self,
        membership: () => this.node.status().membership.membership,
        isLinked: (peer) => this.transport.linkedPeer(peer) !== null,
      }),
      send: (writableBytes) => this.transport.sendWritableBytes(writableBytes),
      mayTakeOver: (to) => this.node.state.leader === self && this.transferPolicy.accepts(to, 'fullDisk'),
      handOver: (to) => this.transferPolicy.transfer(to),
    });
  }

  #createLeaderCalls(): LeaderCalls {
    const { runtime, store, identity, logger } = this.#options;
    const { node, transport } = this;
    const now = () => runtime.time();
    const currentLevel = () => store.state.featureLevel;
    const levels = new FeatureLevels({
      node,
      currentLevel,
      own: supportedLevels(null),
      levelsOf: (peer) => transport.linkedPeer(peer)?.levels ?? null,
      logger,
    });
    const requiredLevel = () => levels.required;
    const admissions = new Admissions({
      node,
      state: {
        read: (reader) => reader(NO_SETTINGS as StateView),
        membership: () => store.state.membership,
        applied: () => store.state.applied,
        now,
        execute: (call) => this.router.execute(call),
      },
      requiredLevel,
      patienceTicks: MEMBERSHIP_TICKS,
      logger,
    });
    return new LeaderCalls({
      runtime,
      node,
      transport,
      now,
      currentLevel,
      requiredLevel,
      admissions,
      transferPolicy: this.transferPolicy,
      voterListKeeper: { announcing: (_added, change) => change() },
      clusterId: () => identity.cluster,
      quota: new StateQuota({ runtime, maxBytes: PLENTY_BYTES, usedBytes: () => store.state.bytes }),
      maxEntryBytes: 2 ** 21,
      // Some writes are large, and some fill the backlog only together.
      rowsOf: (command) => [1, 1, 1, 1, 1000, 9000, Infinity][encodeCommand(command).byteLength % 7] ?? 1,
      nextLeaseStepMs: () => store.state.nextLeaseStepMs,
      proposeTimeoutMs: runtime.world.profile.patienceTicks * TICK,
      maxUndoBytes: 0,
      votersShortOfSpace: (bytes) => this.#diskWatch.disks.neededVotersShortOfSpace(bytes),
      identifyTimeoutMs: IDENTIFY_TICKS * TICK,
      membershipPatienceTicks: MEMBERSHIP_TICKS,
    });
  }
}
