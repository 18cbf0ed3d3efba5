import type { AppliedBatch, StateSource, Version, WriteCommand, WriteResult } from '@metad/kv-store';
import type { Preview, PreviewOptions } from '@metad/kv-store/internal';
import type { Problem } from './http/problem.ts';

/**
 * How long after requesting a successful barrier a node may serve guests that it knows only by their address. A
 * write that gives an address to a new owner waits this long for an unresponsive node, so all nodes need the same value.
 */
export const BARRIER_LEASE_MS = 5000;

/**
 * The replicated state, as this package needs it. `cluster-api` implements it with a channel to the consensus thread.
 * Tests implement it with a store in the same process.
 */
export interface Replica {
  /** The state that this node has applied. Each call of `read` is one consistent transaction. */
  readonly state: StateSource;
  /** Replicates one write. Works on any node. After the outcome `applied`, `state` includes the write. */
  propose(write: WriteCommand): Promise<ProposeOutcome>;
  /** Applies a write to this node's state, and rolls it back. Without this method, previews are not available. */
  preview?(write: WriteCommand, options?: PreviewOptions): Promise<PreviewOutcome>;
  /** Resolves when `state` includes everything that any node had committed before the call. */
  readBarrier(): Promise<BarrierOutcome>;
  /**
   * Like `readBarrier`, but waits only for the writes that have taken an address from its owner. Without this method, a
   * node that lags refuses the guests that it knows only by their address.
   */
  releaseBarrier?(): Promise<BarrierOutcome>;
  /** Whether `state` has every committed write even without a barrier, as on a sole voter. Default: false. */
  hasAllWrites?(): boolean;
  /** A lower bound of the version that a read sees now. It may be ahead of the changes that subscribers have received. */
  version(): Version;
  /** Calls `listener` for each applied batch, in log order, until the returned function is called. */
  subscribe(listener: (batch: AppliedBatch) => void): () => void;
  status(): ReplicaStatus;
  /** The cluster's time in milliseconds since 1970, as of the last read barrier. Default: this node's clock. */
  clusterTime?(): number;
  /**
   * Sends a peer query ("survey") to another member, which responds from its request log with
   * `MetadApps.observations.answer`. Never rejects. Without this method, no other member can be queried.
   */
  survey?(node: number, question: string): Promise<PeerQueryOutcome>;
}

/** The outcome of a peer query: see `Replica.survey`. */
export type PeerQueryOutcome =
  | { readonly type: 'answered'; readonly text: string }
  /**
   * The member is unreachable or did not respond. `reason` explains why, and is shown to operators after a colon.
   * `awayMs` is the minimum time for which the member has been disconnected from this node.
   */
  | { readonly type: 'silent'; readonly reason: string; readonly awayMs?: number };

export function clusterTimeOf(replica: Replica): number {
  return replica.clusterTime?.() ?? Date.now();
}

export type ProposeOutcome =
  /**
   * Committed, and applied on this node. `version` is the version that the write created. If the write was `repeated`
   * with the same idempotency key, this is the version that the first attempt created.
   */
  | {
      readonly type: 'applied';
      readonly version: Version;
      readonly repeated: boolean;
      /** The write can't be undone, because the removed data were too large to keep. */
      readonly isFinal?: true;
      /** The write has changed nothing, so `version` is that of an earlier write. */
      readonly isUnchanged?: true;
    }
  /** Committed, and refused by the state machine. `version` is that of the state. */
  | Exclude<WriteResult, { type: 'applied' | 'repeated' }>
  /** Not applied, and never will be. The write can safely be sent again. */
  | ({ readonly type: 'refused' } & Problem)
  /** The write may have been applied, or may be applied later. */
  | { readonly type: 'unknown'; readonly message: string };

export type PreviewOutcome =
  | ({ readonly type: 'previewed' } & Preview)
  /** The leader would refuse the write, or this node can't preview it now. */
  | ({ readonly type: 'refused' } & Problem);

export type BarrierOutcome =
  | { readonly type: 'ready' }
  /** No quorum responded in time, or this node can't catch up. */
  | { readonly type: 'unavailable'; readonly message: string };

export interface ReplicaStatus {
  /** Whether this node has applied everything that was committed when it first found a leader after its start. */
  readonly caughtUp: boolean;
  /**
   * Whether clients may read the last known state although `caughtUp` is false. This helps guests to boot when no
   * leader was found for a long time. Default: false.
   */
  readonly showsLastState?: boolean;
  /**
   * Whether this node will stop soon. It still serves requests, but clients should go to another node. Default: false.
   */
  readonly isStopping?: boolean;
  /** Whether the consensus thread is unresponsive. Local reads still work, but may be stale. Default: false. */
  readonly isStuck?: boolean;
  /** Whether this node votes, as far as it knows. Default: false. */
  readonly isVoter?: boolean;
  readonly hasLeader: boolean;
  /** The id of the leader, as far as this node knows. Without `id`, this node leads whenever `hasLeader` is true. */
  readonly leader?: number | null;
  /** Why this node is no longer a member of its cluster, and what to do. Null or absent if it is a member. */
  readonly removal?: string | null;
  /** Why this node cannot bootstrap its cluster yet, or is held as a possible copy, and what to do. */
  readonly waitsFor?: string | null;
  /**
   * Describes the lack of free disk space that keeps this node from applying changes. Null or absent if there is none.
   */
  readonly lackOfRoom?: string | null;
  /** Describes another process's lock that keeps this node from applying changes. Null or absent if there is none. */
  readonly stateLock?: string | null;
  /** Why this node considers its state damaged, and is waiting for a repair. Null or absent if the state is intact. */
  readonly damage?: string | null;
  /** Whether rows of the state are lost or hidden. The node then refuses guests, whose rules may be missing. */
  readonly lacksRows?: boolean;
  /** Why this running node must not serve requests. Null or absent if it may. */
  readonly quarantine?: string | null;
  /** The DNS names in the addresses of the members, in lower case. */
  readonly memberHosts?: readonly string[];
  /** The id of this node. If absent, this node is treated as the only member. */
  readonly id?: number;
  /** The ids of all members. If absent, this node is treated as the only member. */
  readonly members?: readonly number[];
  /**
   * The trusted members: all but the invited learners, voters first. `index` is the log index of the committed
   * membership that lists them.
   */
  readonly trusted?: {
    readonly cluster: string;
    readonly index: number;
    readonly members: readonly number[];
  };
}

/** Whether a member is an invited learner, and so is not trusted. Default: this node. */
export function isInvited({ id, trusted }: ReplicaStatus, node = id): boolean {
  return node !== undefined && trusted !== undefined && !trusted.members.includes(node);
}
