import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { StateDatabase, Store } from '@metad/kv-store';
import { DEFAULT_RAFT_LIMITS, type Membership, type Message, type NodeId, nodeId } from '@metad/raft-core';
import { pino } from 'pino';
import type { SnapshotSettings } from '../../src/config/node-config.ts';
import { Releases } from '../../src/node/calls/releases.ts';
import { Node } from '../../src/node/consensus/node.ts';
import { ConsensusMetrics } from '../../src/node/metrics/consensus-metrics.ts';
import type { SnapshotLimits } from '../../src/node/snapshots/limits.ts';
import { Snapshots, type SnapshotsOptions } from '../../src/node/snapshots/snapshots.ts';
import type { SnapshotFrame } from '../../src/peers/wire/snapshot-frame.ts';
import { SYSTEM_RUNTIME } from '../../src/process/runtime.ts';
import { readRanges } from '../../src/vm/ranges.ts';
import { SnapshotNetwork } from './snapshot-network.ts';

function diskWith(spareBytes: () => number): SnapshotsOptions['disk'] {
  const levels = { writableBytes: 2 ** 40, isShort: false, isTight: false, isUsedUp: false };
  const check = () => ({ freeBytes: spareBytes(), reserveBytes: 0, spareBytes: spareBytes(), ...levels });
  return { check, space: check() };
}

export interface Member {
  readonly id: NodeId;
  readonly store: Store;
  readonly node: Node;
  readonly snapshots: Snapshots;
  readonly faults: unknown[];
  /** Only with the option `tracksReleases`. */
  readonly releases?: Releases;
}

export interface NodeClusterOptions {
  readonly settings?: SnapshotSettings;
  readonly tracksReleases?: boolean;
  readonly limits?: Partial<SnapshotLimits>;
  /** Free space on a node's disk for snapshots. Default: unlimited. */
  readonly spareBytes?: (node: NodeId) => number;
  /** Default: 0, no limit. */
  /** Whether the disk of a node has free space for entries. */
  readonly admitEntries?: (node: NodeId) => boolean;
  /** Default: 0, never. */
  readonly lastStateTicks?: number;
  /** Default: 500, ten seconds. */
  readonly patienceTicks?: number;
  /** Whether the network loses a message. */
  readonly loses?: (message: Message) => boolean;
  /** Returns the frame that arrives, or null if it is lost. */
  readonly tamper?: (
    frame: SnapshotFrame,
    way: { readonly from: NodeId; readonly to: NodeId },
  ) => SnapshotFrame | null;
}

/** Limits that are never reached, so that the log is not compacted. */
const LONG_LOG: SnapshotSettings = { logBytes: 2 ** 30, logEntries: 1_000_000, keepEntries: 1000 };

/**
 * Several nodes in one process, with the real loop and the real store. The network delivers in order unless a link is
 * cut. Ticks are short, so that elections take milliseconds.
 */
export class NodeCluster {
  readonly #dir = mkdtempSync(join(tmpdir(), 'metad-node-'));
  readonly #members = new Map<NodeId, Member>();
  readonly #cut = new Set<NodeId>();
  readonly #readers: StateDatabase[] = [];
  #hasSettled = false;
  readonly #size: number;
  readonly #options: NodeClusterOptions;
  /** The connections for snapshots. */
  readonly wires: SnapshotNetwork;

  constructor(size: number, options: NodeClusterOptions = {}) {
    this.#size = size;
    this.#options = options;
    this.wires = new SnapshotNetwork({
      deliver: (frame, to, channel) => this.#members.get(to)?.snapshots.receive(frame, channel),
      tamper: options.tamper ?? ((frame) => frame),
    });
    for (let id = 1; id <= size; id += 1) this.start(nodeId(id));
  }

  get members(): Member[] {
    return [...this.#members.values()];
  }

  member(id: number): Member {
    const member = this.#members.get(nodeId(id));
    if (!member) throw new Error(`node ${id} does not run`);
    return member;
  }

  /** Starts a node on its existing data directory. */
  start(id: NodeId): Member {
    const store = Store.open(join(this.#dir, String(id)));
    if (store.log.lastLog.index === 0) {
      store.bootstrap(this.#membership(), { node: id, instance: `instance-${id}`, cluster: 'test' });
    }
    const faults: unknown[] = [];
    const metrics = new ConsensusMetrics('test');
    const logger = pino({ level: 'silent' });
    const state = this.#options.tracksReleases ? StateDatabase.open(store.stateFile) : undefined;
    if (state) this.#readers.push(state);
    const releases = state && new Releases({ runtime: SYSTEM_RUNTIME, state, store, readRanges });
    const node: Node = new Node({
      ...(releases && { releases }),
      runtime: SYSTEM_RUNTIME,
      store,
      raft: {
        ...DEFAULT_RAFT_LIMITS,
        id,
        electionTimeoutTicks: 20,
        heartbeatTicks: 1,
        ranksSuccessors: true,
        random: Math.random,
      },
      transport: { send: (messages) => this.#deliver(messages), setPeers: () => undefined },
      sendSnapshot: (message) => snapshots.send(message),
      metrics,
      logger,
      tickMs: 20,
      patienceTicks: this.#options.patienceTicks ?? 500,
      lastStateTicks: this.#options.lastStateTicks ?? 0,
      maxInflightProposals: 1000,
      onFault: (error) => faults.push(error),
      disk: {
        admits: () => this.#options.admitEntries?.(id) ?? true,
        spendReserveOn: (action) => action(),
        spendReserveLater: (action) => action(),
      },
    });
    const snapshots = new Snapshots({
      runtime: SYSTEM_RUNTIME,
      store,
      disk: diskWith(() => this.#options.spareBytes?.(id) ?? 2 ** 40),
      node,
      transport: { snapshotChannel: (to) => this.#channel(id, to) },
      settings: this.#options.settings ?? LONG_LOG,
      limits: { retryMs: 20, maxRetryMs: 20, compresses: false, ...this.#options.limits },
      tickMs: 20,
      logger,
      metrics,
    });
    node.onApplied((batch) => releases?.noteBatch(batch));
    const member = { id, store, node, snapshots, faults, ...(releases && { releases }) };
    this.#members.set(id, member);
    node.start();
    snapshots.start();
    return member;
  }

  async stop(id: NodeId): Promise<void> {
    const { node, store, snapshots } = this.member(id);
    node.stop();
    this.#members.delete(id);
    this.wires.cut(id);
    await snapshots.stop();
    store.close();
  }

  cut(id: NodeId): void {
    this.#cut.add(id);
    this.wires.cut(id);
  }

  heal(): void {
    this.#cut.clear();
  }

  /** Waits for a leader among the nodes that are not isolated. */
  async leader(): Promise<Member> {
    for (;;) {
      const leader = this.members.find(({ id, node }) => !this.#cut.has(id) && node.state.role === 'leader');
      if (leader && this.#isSettled(leader)) return leader;
      await new Promise((resolve) => setTimeout(resolve, 5));
    }
  }

  async close(): Promise<void> {
    for (const { id } of this.members) await this.stop(id);
    for (const reader of this.#readers) reader.close();
    rmSync(this.#dir, { recursive: true });
  }

  /** At the start the voters campaign in turns, so the first leader may be replaced until all follow it. */
  #isSettled(leader: Member): boolean {
    this.#hasSettled ||= this.members.every(
      ({ id, node: { state } }) =>
        this.#cut.has(id) || (state.leader === leader.id && state.term === leader.node.state.term),
    );
    return this.#hasSettled;
  }

  #channel(from: NodeId, to: NodeId) {
    const isOpen = !this.#cut.has(from) && !this.#cut.has(to) && this.#members.has(to);
    return isOpen ? this.wires.channel(from, to) : null;
  }

  #membership(): Membership {
    const ids = Array.from({ length: this.#size }, (_, i) => nodeId(i + 1));
    return { configs: [ids], nodes: new Map(ids.map((id) => [id, { addr: `127.0.0.1:${21000 + id}` }])) };
  }

  #deliver(messages: readonly Message[]): void {
    for (const message of messages) {
      if (this.#cut.has(message.from) || this.#cut.has(message.to) || this.#options.loses?.(message))
        continue;
      setImmediate(() => this.#members.get(message.to)?.node.receive([message]));
    }
  }
}
