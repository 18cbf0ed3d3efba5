import type { Entry } from './entry.ts';
import type { LogIndex, NodeId, Term } from './ids.ts';
import type { ConfirmedRead, Message, ReadId, SnapshotMeta } from './message.ts';

/**
 * The state that a node must not lose in a crash. `committed` may be outdated: it only speeds up recovery.
 */
export interface HardState {
  readonly term: Term;
  readonly votedFor: NodeId | null;
  readonly committed: LogIndex;
}

export const INITIAL_HARD_STATE: HardState = { term: 0 as Term, votedFor: null, committed: 0 as LogIndex };

export type Role = 'learner' | 'follower' | 'preCandidate' | 'candidate' | 'leader';

/**
 * The work for the driver. It must be done in this order:
 *
 *     send(ready.early)                  a leader's entries may leave before its own sync (thesis §10.2.1)
 *     write(ready), start the sync       snapshot, then entries, then hard state; one sync for all
 *     apply(onDiskBefore(ready))         during the sync; inputs may arrive meanwhile
 *     record ready.reads, droppedReads   a read is served once its index is applied
 *     wait for the sync
 *     send(ready.messages)               votes and acknowledgements need the sync (thesis §3.8)
 *     apply(the rest of ready.committed)
 *     raft.advance(ready)
 *
 * An entry that takes long to apply need not delay the rest: see `Raft.advance`.
 */
export interface Ready {
  /** Messages that promise nothing about this node's disk. They may be sent at once. */
  readonly early: readonly Message[];
  /** Install this first. It replaces the state machine and the whole log. */
  readonly snapshot: SnapshotMeta | null;
  /** Append these. They replace all log entries at or after the index of the first one. */
  readonly entries: readonly Entry[];
  /** Save this unless it is null. */
  readonly hardState: HardState | null;
  /**
   * Whether the write must be synced before `messages` are sent. True if term, vote, entries or snapshot
   * changed.
   */
  readonly mustSync: boolean;
  /** Send these only after everything above is on disk. */
  readonly messages: readonly Message[];
  /** Apply these in order. They are committed and, after the write above, on this node's disk. */
  readonly committed: readonly Entry[];
  readonly reads: readonly ConfirmedRead[];
  /**
   * Reads that got no read index: there is no leader, the leader changed or did not respond, or `maxPendingReads` was
   * reached. They may be requested again.
   */
  readonly droppedReads: readonly ReadId[];
}

/** The committed entries that were on disk before this Ready's write. */
export function onDiskBefore({ snapshot, entries, committed }: Ready): readonly Entry[] {
  if (snapshot !== null) return [];
  const [first] = entries;
  if (first === undefined) return committed;
  const written = committed.findIndex(({ index }) => index >= first.index);
  return written === -1 ? committed : committed.slice(0, written);
}
