import type { LogId, Message, NodeId, NodeRecord } from '@metad/raft-core';
import type { LinkDirection } from './events.ts';
import type { Admission, PeerIdentity } from './handshake/peer-identity.ts';
import type { Call, CallOutcome } from './wire/call.ts';
import type { ComparisonFrame } from './wire/comparison-frame.ts';
import type { DigestMark } from './wire/frame.ts';
import type { MemberCallHandlers } from './wire/member-call-table.ts';
import type { SnapshotFrame } from './wire/snapshot-frame.ts';
import type { SpeedReport } from './wire/speed-report.ts';

// The interfaces between a node and its peer connections. A link is an open, authenticated connection with one peer. It
// carries frames: Raft messages, calls that expect a response, snapshots, digests and pings. A digest is a hash of all
// entries that a node has applied; nodes compare them to find diverged data.
//
// invited-learners/links/voter-links.ts implements the transport of an invited learner. tcp-transport.ts implements that
// of all other nodes, the trusted ones.

export interface PeerHandlers {
  /**
   * Returns the identity of this node. For the peer `to` it includes what this node remembers of that peer's disk.
   */
  identity(to?: NodeId): PeerIdentity;
  /**
   * Accepts or refuses a peer that has proved the cluster token, before any frame is read. Both ends of a connection do
   * this. With `dialled`, the peer responded at the address of that member, so its identity is certain.
   */
  admit(peer: PeerIdentity, direction: LinkDirection): Admission;
  /**
   * Handles messages in the order in which the peer sent them, except that appends may be overtaken by other messages.
   * Returns why a correct node can't have sent one of them, which closes the link, or null.
   */
  receive(messages: readonly Message[], from: PeerIdentity): string | null;
  /** Executes a call that another node has forwarded. `signal` cancels a membership change. Never rejects. */
  call(call: Call, from: PeerIdentity, signal?: AbortSignal): Promise<CallOutcome>;
  /** A member call of a kind that has no handler gets no response. */
  readonly memberCalls?: Partial<MemberCallHandlers>;
  /** Returns this node's status as JSON. Only an invited learner has this handler. Never rejects. Default: no response. */
  status?(): Promise<string>;
  /** Handles a frame of a snapshot transfer. Responses go through `channel`. */
  snapshot(frame: SnapshotFrame, channel: SnapshotChannel): void;
  digests(marks: readonly DigestMark[], from: PeerIdentity): void;
  /** Handles a frame of a consistency check, or of a repair. */
  comparison?(frame: ComparisonFrame, from: PeerIdentity): void;
  /** Handles a reading of a peer's clock. One arrives when a connection opens, and one after each ping. */
  clock(reading: ClockReading, from: PeerIdentity): void;
  /** Handles a peer's report of its free disk space, as the bytes of writes that still fit. */
  disk(writableBytes: number, from: PeerIdentity): void;
  readonly speed?: SpeedHandlers;
  /** A member has refused this node, because the committed membership at `without` does not contain it. */
  notMember(without: LogId): void;
  /** A node of another cluster has responded at the address of this member. */
  otherCluster?(peer: NodeId): void;
  /** A member has refused this node, because it has a link with another process of this node at `addr`. */
  movedTo?(addr: string): void;
  /** A connection broke or could not be opened, or messages were dropped. The peer may have missed some. */
  unreachable(peer: NodeId): void;
  /** No link with the peer is left, and a dial has failed. Its process has probably ended. */
  down?(peer: NodeId): void;
}

/** The callbacks by which a node compares its speed with that of the voters. */
export interface SpeedHandlers {
  /** Returns this node's report for a pong, if it has one. */
  report(): SpeedReport | undefined;
  /** Handles the response to a ping that was sent at `sentAt` of this node's monotonic clock. */
  pong(from: NodeId, sentAt: number, report: SpeedReport | undefined): void;
  /** Bulk data fills a link of this node, which makes its round trips longer. */
  backlog(): void;
}

export type IdentifyOutcome =
  | { readonly type: 'identified'; readonly identity: PeerIdentity }
  | { readonly type: 'failed'; readonly reason: string };

/** Carries messages between nodes. Messages may be lost, which Raft allows. */
export interface PeerTransport {
  /**
   * Sets the nodes to stay connected with, and the log id of the membership that lists them. This node itself is
   * ignored. Links to other nodes are closed.
   */
  setPeers(peers: ReadonlyMap<NodeId, NodeRecord>, membership: LogId): void;
  /** Queues each message for its `to`. Drops messages without an open link, or with a full queue. */
  send(messages: readonly Message[]): void;
  /** Sends digests to every peer. They may be lost, like messages. */
  sendDigests(marks: readonly DigestMark[]): void;
  /** Sends a frame of a consistency check or a repair to one peer. It may be lost, like messages. */
  sendComparison(to: NodeId, frame: ComparisonFrame): void;
  /** Sends to every peer how many bytes of writes fit on this node's disk. It may be lost, like messages. */
  sendWritableBytes(bytes: number): void;
  /**
   * Sends a call to one peer. The outcome is `refused` if the call was never sent. It is `unknown` if the call was
   * sent, and the link breaks or the time limit passes before the response.
   */
  call(to: NodeId, call: Call, timeoutMs: number, signal?: AbortSignal): Promise<CallOutcome>;
  /** Returns the identity that a connected peer presented when the link was opened. null: it is not connected. */
  linkedPeer(node: NodeId): PeerIdentity | null;
  /** Returns the channel for sending a snapshot to a peer. null: it is not connected. */
  snapshotChannel(to: NodeId): SnapshotChannel | null;
  /** Asks the node at an address for its identity. The node need not be a member. */
  identify(addr: string, timeoutMs: number): Promise<IdentifyOutcome>;
  /** Closes all connections. Open calls end as `unknown`. `reason` is the response to peers that try to connect later. */
  stop(reason?: string): Promise<void>;
}

/** An open connection, for sending and receiving snapshots. */
export interface SnapshotChannel {
  readonly peer: PeerIdentity;
  /** Aborted when the connection is closed. The last frames may be lost. */
  readonly closed: AbortSignal;
  /** Does nothing if the connection is closing. */
  send(frame: SnapshotFrame): void;
  /**
   * Resolves once the connection has little queued data, or is closed. A sender waits for this before each chunk, so
   * that other bulk frames do not queue behind a snapshot.
   */
  quiet(): Promise<void>;
  /** Closes the connection, because the peer violates the protocol. */
  destroy(reason: string): void;
}

/** One reading of a node's wall clock. All values are in milliseconds. */
export interface ClockReading {
  /** The time that the clock showed, since 1970. */
  readonly time: number;
  /** The clock was read between these two moments of this node's monotonic clock. */
  readonly askedAt: number;
  readonly answeredAt: number;
}
