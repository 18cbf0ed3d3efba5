import type { PreviewOptions } from '@metad/kv-store/internal';
import type { BarrierOutcome, PreviewOutcome, ProposeOutcome, ReplicaStatus } from '@metad/metad-api';
import type { Result } from '@metad/metad-api/internal';
import type { SigningRequest } from '@metad/metad-api/internal/vm';
import type { NodeConfig } from '../../config/node-config.ts';
import type { TokenOutcome } from '../../peers/wire/token-call.ts';
import type { InvitationTask } from '../routes/invitation-tasks.ts';
import type { DebugTask, NodeTask } from '../routes/operator-routes.ts';
import type { PackedBatch, PackedProposals } from './packing.ts';
import type { PeerQueryMessage } from './peer-query-channel.ts';

// The messages on the channel between the consensus thread (`HttpThreadHandle`) and the HTTP thread (`ChannelReplica`).

/** The start data of the HTTP thread. With it the thread can open its ports, but not serve yet. */
export interface HttpThreadData {
  readonly config: NodeConfig;
  /** See AppliedVersion. */
  readonly appliedVersion: SharedArrayBuffer;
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

/** The response to `forwardToken` and to `signToken`. */
type TokenDone = { readonly type: 'tokenDone'; readonly id: number; readonly outcome: TokenOutcome };

/** HTTP thread → consensus thread. The response to a request has the same `id`. */
export type ToConsensus =
  | Liveness
  | PeerQueryMessage
  | {
      readonly type: 'propose';
      readonly proposals: PackedProposals;
      /** Milliseconds since 1970. */
      readonly postedAt: number;
    }
  /** Asks for a dry run of a write. */
  | {
      readonly type: 'preview';
      readonly id: number;
      readonly command: Uint8Array;
      readonly options: PreviewOptions;
    }
  /** Asks for a read barrier. */
  | { readonly type: 'barrier'; readonly id: number }
  | { readonly type: 'metrics'; readonly id: number }
  /** A request of an operator that came through the manage port. */
  | { readonly type: 'task'; readonly id: number; readonly task: NodeTask | InvitationTask | DebugTask }
  | {
      readonly type: 'forwardToken';
      readonly id: number;
      readonly to: number;
      readonly request: SigningRequest;
    }
  | TokenDone
  /** The client of the task has disconnected. */
  | { readonly type: 'abortTask'; readonly id: number }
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
  | PeerQueryMessage
  | { readonly type: 'applied'; readonly batch: PackedBatch }
  | { readonly type: 'status'; readonly status: ReplicaStatus }
  /** Outcomes of proposals. `batch` has the changes that were applied before. */
  | ({ readonly type: 'outcomes'; readonly batch: PackedBatch | null } & PackedOutcomes)
  /** `clockOffsetMs`: how far the cluster's time is ahead of `sharedMonotonicMs`. */
  | {
      readonly type: 'barrier';
      readonly id: number;
      readonly outcome: BarrierOutcome;
      readonly clockOffsetMs?: number;
    }
  | { readonly type: 'previewed'; readonly id: number; readonly outcome: PreviewOutcome }
  /** Another node asks for an identity token. */
  | { readonly type: 'signToken'; readonly id: number; readonly request: SigningRequest }
  | TokenDone
  | { readonly type: 'metrics'; readonly id: number; readonly text: string }
  /** An error means that the task failed because of a bug or a fault. */
  | { readonly type: 'taskDone'; readonly id: number; readonly result: Result | Error }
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
