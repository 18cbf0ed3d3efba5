import type { LogStore, StateMachine, Store } from '@metad/kv-store';
import type { InstallSnapshot, LeaderNote, LogReader, RaftConfig, RaftPlace, Term } from '@metad/raft-core';
import type { Logger } from 'pino';
import type { PeerTransport } from '../../peers/transport.ts';
import type { Runtime } from '../../process/runtime.ts';
import type { DiskAccess } from '../disk/disk-watch.ts';
import type { ConsensusMetrics } from '../metrics/consensus-metrics.ts';

/** The part of a `Store` that the consensus loop uses. The simulation implements it in memory. */
export interface NodeStore extends Pick<Store, 'initialState' | 'write' | 'compact'> {
  readonly log: LogReader & Pick<LogStore, 'sync' | 'syncNow' | 'replace'>;
  readonly state: Pick<
    StateMachine,
    | 'applied'
    | 'version'
    | 'membership'
    | 'featureLevel'
    | 'isRestored'
    | 'hasRequest'
    | 'findRepeat'
    | 'applyUpToLarge'
    | 'applyLarge'
  > &
    Partial<Pick<StateMachine, 'writeLock'>>;
}

/** Writes and reads the notes that come with read indexes: see `Releases`. */
export interface ReleaseNotes {
  /** Returns the note for a read index that this node has confirmed as the leader of `term`, if it can give one. */
  noteFor(term: Term): LeaderNote | undefined;
  takeNote(note: LeaderNote): void;
}

export interface NodeOptions {
  readonly runtime: Runtime;
  readonly store: NodeStore;
  readonly raft: RaftConfig;
  readonly transport: Pick<PeerTransport, 'send' | 'setPeers'>;
  /** Starts to send a snapshot to a peer. `reports.snapshot` must be called once with the result, later. */
  readonly sendSnapshot: (message: InstallSnapshot) => void;
  readonly metrics: ConsensusMetrics;
  readonly logger: Logger;
  /** Length of one tick. Ticks that a stalled event loop misses are not made up for. */
  readonly tickMs: number;
  /** How long a write or a read may wait for a quorum, in ticks. */
  readonly patienceTicks: number;
  /** See {@link StateTrackerOptions.lastStateTicks}. */
  readonly lastStateTicks: number;
  /** Whether the stored state may be from before this node was added: see `CatchUpMark`. Default: it is not. */
  readonly mustCatchUp?: () => boolean;
  /** Whether this node must start no election, because it may be a copy: see `OwnPlace`. Default: it may start one. */
  readonly isHeld?: () => boolean;
  /** More calls than this are refused as `overloaded`. */
  readonly maxInflightProposals: number;
  /** Called after a broken invariant or a disk failure. The node has stopped, and the process must exit. */
  readonly onFault: (error: unknown) => void;
  /**
   * Handles an error that a damaged state may have caused. Returns true if the node should keep running. If the source
   * is `apply`, the handler has then set the state aside and called `Node.suspend`. By default, every error is fatal.
   */
  readonly survives?: (error: unknown, source: 'apply' | 'other') => boolean;
  /** Called at the start of each turn, whose `Ready` then includes what the function proposes. */
  readonly beforeTurn?: (place: RaftPlace) => void;
  /** Default: every barrier waits for all committed writes. */
  readonly releases?: ReleaseNotes;
  readonly disk: DiskAccess;
  /** See `DelayMeter`. Default: no delays are measured. */
  readonly meter?: { startSync(): () => void; readonly totalMs: number };
}
