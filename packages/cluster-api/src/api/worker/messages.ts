import type { PreviewOptions } from '@metad/kv-store/internal';
import type { BarrierOutcome, PreviewOutcome, ProposeOutcome, ReplicaStatus } from '@metad/metad-api';
import type { Result } from '@metad/metad-api/internal';
import type { NodeConfig } from '../../config/node-config.ts';
import {
  type CallKind,
  MEMBER_CALLS,
  type OutcomeOf,
  type RequestOf,
} from '../../peers/wire/member-call-table.ts';
import type { InvitationTask } from '../routes/invitation-tasks.ts';
import type { DebugTask, NodeTask } from '../routes/operator-routes.ts';
import type { PackedBatch, PackedProposals } from './packing.ts';
import type { CallMessage } from './thread-calls.ts';

// The messages on the channel between the consensus thread (`HttpThreadHandle`) and the HTTP thread (`ChannelReplica`).

/** The start data of the HTTP thread. With it the thread can open its ports, but not serve yet. */
export interface HttpThreadData {
  readonly config: NodeConfig;
  /** See AppliedVersion. */
  readonly appliedVersion: SharedArrayBuffer;
  /** See LoadMeter. */
  readonly load: SharedArrayBuffer;
}

/** Consensus thread → HTTP thread: begin to serve. This is the first message, except for a possible `stop`. */
export interface ServeMessage {
  readonly type: 'serve';
  /** The database of the state. The HTTP thread opens its own connection. */
  readonly stateFile: string;
  readonly status: ReplicaStatus;
  /** Whether the node had a state when it started. */
  readonly isRestart: boolean;
}

/** Each thread answers a `ping` of the other with a `pong`. See ThreadWatch. */
type Liveness = { readonly type: 'ping' } | { readonly type: 'pong' };

/** The calls of the HTTP thread to the consensus thread. In the other direction, the only calls are `MemberCallHandlers`. */
export type ConsensusCalls = SentMemberCalls & {
  /** A dry run of a write. */
  readonly preview: (request: { command: Uint8Array; options: PreviewOptions }) => Promise<PreviewOutcome>;
  /** A read barrier. `clockOffsetMs` is how far the cluster's time is ahead of `sharedMonotonicMs`, if that is known. */
  readonly barrier: (request: null) => Promise<{ outcome: BarrierOutcome; clockOffsetMs: number | null }>;
  /** See `Replica.releaseBarrier`. */
  readonly releaseBarrier: (request: null) => Promise<BarrierOutcome>;
  /** The metrics of the consensus thread, in the text format of Prometheus. */
  readonly metrics: (request: null) => Promise<string>;
  /** An operator's request from the manage port. An error means that it failed because of a bug or a fault. */
  readonly task: (
    task: NodeTask | InvitationTask | DebugTask,
    signal?: AbortSignal,
  ) => Promise<Result | Error>;
};

/** Each function sends a member call to the member `to`. */
export type SentMemberCalls = {
  readonly [Kind in CallKind]: (call: { to: number; request: RequestOf<Kind> }) => Promise<OutcomeOf<Kind>>;
};

/** The limit of a member call between the threads. It is longer than that of the link, whose failure is more precise. */
export function limitOf<Kind extends CallKind>(kind: Kind) {
  const { timeoutMs, unanswered } = MEMBER_CALLS[kind];
  return { ms: 2 * timeoutMs, unanswered };
}

/** HTTP thread → consensus thread. */
export type ToConsensus =
  | Liveness
  | CallMessage
  | {
      readonly type: 'propose';
      readonly proposals: PackedProposals;
      /** Milliseconds since 1970. */
      readonly postedAt: number;
    }
  /** The HTTP thread has opened the new state file, after a snapshot or a rewrite has replaced the old one. */
  | { readonly type: 'reopened' }
  /** Both ports are open. They refuse clients until the thread serves. */
  | { readonly type: 'listening'; readonly ports: HttpPorts }
  /** Both ports now serve requests. */
  | { readonly type: 'serving' }
  /** The metadata ports accept connections for the first time. */
  | { readonly type: 'accepting' }
  /** A port can't be opened. The process must exit with this message. */
  | { readonly type: 'notListening'; readonly message: string }
  /** A bug, or an error of the database. The process must exit with this message. */
  | { readonly type: 'fault'; readonly message: string }
  /**
   * An error that damage in this state file may have caused. The thread keeps running, and keeps serving if it had
   * started to.
   */
  | { readonly type: 'suspect'; readonly file: string; readonly message: string; readonly isCorrupt: boolean }
  /** A read has failed because this state file is damaged. The thread has logged the error, and keeps serving. */
  | { readonly type: 'readDamage'; readonly file: string; readonly message: string }
  /** A request has failed with an unexpected error, which the thread has logged. */
  | { readonly type: 'requestFailed' };

/** The port numbers in use. They differ from the settings where a setting has port 0. */
export interface HttpPorts {
  readonly metadata: number;
  readonly manage: number;
}

/**
 * Consensus thread → HTTP thread. Messages arrive in order, so a batch arrives before the outcomes and barriers that
 * depend on it. A client that is told `applied` can therefore read its write.
 */
export type ToHttp =
  | Liveness
  | CallMessage
  | { readonly type: 'applied'; readonly batch: PackedBatch }
  | { readonly type: 'status'; readonly status: ReplicaStatus }
  /** Outcomes of proposals. `batch` has the changes that were applied before. */
  | ({ readonly type: 'outcomes'; readonly batch: PackedBatch | null } & PackedOutcomes)
  /** The node will stop soon: close each connection after its next response. */
  | { readonly type: 'drain' }
  | ({ readonly type: 'reload' } & ReloadedSettings)
  | { readonly type: 'stop' };

/** The settings that can change while a node runs. */
export type ReloadedSettings = Pick<NodeConfig, 'logLevel' | 'manageTokens' | 'neutronSecrets' | 'tls'>;

export interface PackedOutcomes {
  /** Pairs of id and version, in a flat list: writes that were applied for the first time. These are nearly all writes. */
  readonly applied: readonly number[];
  readonly others: readonly { readonly id: number; readonly outcome: ProposeOutcome }[];
}

/** A monotonic clock that is the same in all threads. Unlike the wall clock, nobody can set it. */
export function sharedMonotonicMs(): number {
  return Number(process.hrtime.bigint() / 1_000_000n);
}
