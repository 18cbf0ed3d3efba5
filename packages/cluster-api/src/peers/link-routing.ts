import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import type { Message, NodeId } from '@metad/raft-core';
import type { PeerIdentity } from './handshake/peer-identity.ts';
import type { PeerLink } from './link.ts';
import type { SnapshotChannel } from './transport.ts';
import type { Call, CallOutcome } from './wire/call.ts';
import type { ComparisonFrame } from './wire/comparison-frame.ts';
import type { DigestMark } from './wire/frame.ts';
import { type CallKind, MEMBER_CALLS, type OutcomeOf, type RequestOf } from './wire/member-call-table.ts';

/** The transport's view of the links that invited learners open with this node. `LearnerLinks` implements it. */
export interface LearnerAcceptor {
  start(): void;
  stop(): void;
  /** Handles an Upgrade request of the cluster port. Returns false if it is not a learner's. Never throws. */
  take(request: IncomingMessage, socket: Duplex): boolean;
  linkTo(node: NodeId): PeerLink | null;
  /** Sends the learners this node's hashes of its applied log entries, which nodes compare to find diverged data. */
  sendDigests(marks: readonly DigestMark[]): void;
}

/**
 * The base class of both transports, that of a trusted node and that of an invited learner. It sends messages and calls
 * to a node over whichever link is open, and supplies the outcome if there is no link.
 */
export abstract class LinkRouting {
  protected abstract linkTo(node: NodeId): PeerLink | null;
  protected abstract dropped(node: NodeId): void;

  send(messages: readonly Message[]): void {
    for (const [to, batch] of Map.groupBy(messages, ({ to }) => to)) {
      // Undefined if there is no link, so that all messages are lost.
      const droppedCount = this.linkTo(to)?.sendMessages(batch);
      // A loss is reported later, because the caller is inside the consensus loop, and the report goes to that loop too.
      if (droppedCount !== 0) queueMicrotask(() => this.dropped(to));
    }
  }

  call(to: NodeId, call: Call, timeoutMs: number, signal?: AbortSignal): Promise<CallOutcome> {
    return (
      this.linkTo(to)?.call(call, timeoutMs, signal) ??
      Promise.resolve({
        type: 'refused',
        error: { type: 'noLink', message: `there is no connection to node ${to}` },
      })
    );
  }

  callMember<Kind extends CallKind>(
    to: NodeId,
    kind: Kind,
    request: RequestOf<Kind>,
  ): Promise<OutcomeOf<Kind>> {
    const { timeoutMs, unanswered } = MEMBER_CALLS[kind];
    return (
      this.linkTo(to)?.callMember(kind, request, timeoutMs) ??
      Promise.resolve(unanswered('there is no connection to that node'))
    );
  }

  sendComparison(to: NodeId, frame: ComparisonFrame): void {
    this.linkTo(to)?.sendComparison(frame);
  }

  ping(to: NodeId): void {
    this.linkTo(to)?.ping();
  }

  linkedPeer(node: NodeId): PeerIdentity | null {
    return this.linkTo(node)?.peer ?? null;
  }

  snapshotChannel(to: NodeId): SnapshotChannel | null {
    return this.linkTo(to)?.snapshots ?? null;
  }
}
