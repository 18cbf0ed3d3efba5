import type { LogStore } from '@metad/kv-store';
import { type PeerDisk, unlessFull } from '@metad/kv-store/internal';
import {
  type DiskMark,
  hasForgotten,
  type Membership,
  type Message,
  markCommitted,
  markDisk,
  markMessage,
  NO_MARK,
  type NodeId,
} from '@metad/raft-core';
import type { PeerIdentity } from '../../peers/handshake/peer-identity.ts';
import type { PeerTransport } from '../../peers/transport.ts';
import type { DigestMark } from '../../peers/wire/frame.ts';
import type { TaskGroup } from '../../process/task-group.ts';

// A disk mark (`DiskMark`) is a lower bound for what a node has on its disk: a term and log indexes, taken from the
// node's own messages. An instance is the random id of a data directory.

/**
 * How often the peers' marks are saved. A killed process loses at most the marks of this interval. A power failure also
 * loses everything since the last sync of the log.
 */
const SAVE_INTERVAL_MS = 100;

type Peer = Pick<PeerIdentity, 'node' | 'instance'>;
type Outgoing = Pick<PeerTransport, 'setPeers' | 'send' | 'sendDigests'>;

export interface RememberedDisksOptions {
  /** The log as it was found at the start of this process. */
  readonly log: Pick<LogStore, 'hardState' | 'lastLog' | 'peerDisks' | 'savePeerDisks'>;
  readonly membership: () => Membership;
  /** Called when the log can't be written. */
  readonly onFault: (error: unknown) => void;
}

/**
 * Remembers how much each peer has had on its disk, and tells the peer when they connect. This is how a node learns
 * that its own disk was rolled back, for example by a restored VM snapshot. It then goes into quarantine; no node ever
 * quarantines another.
 */
export class RememberedDisks {
  readonly #options: RememberedDisksOptions;
  readonly #disks: Map<NodeId, PeerDisk>;
  readonly #markAtStart: DiskMark;
  /**
   * What this node must have on its disk: what it found on the disk at its start, and what it has reported to others
   * since.
   */
  #ownMark: DiskMark;
  #isSaved = true;

  constructor(options: RememberedDisksOptions) {
    this.#options = options;
    this.#disks = new Map(options.log.peerDisks());
    this.#markAtStart = markDisk(options.log);
    this.#ownMark = this.#markAtStart;
  }

  start(tasks: TaskGroup): void {
    tasks.every(SAVE_INTERVAL_MS, () => {
      try {
        this.save();
      } catch (error) {
        this.#options.onFault(error);
      }
    });
  }

  of(node: NodeId): PeerDisk | undefined {
    return this.#disks.get(node);
  }

  /** Returns a transport that also notes what this node reports about its disk. */
  wrapTransport(transport: Outgoing): Outgoing {
    return {
      setPeers: (...peers) => transport.setPeers(...peers),
      send: (messages) => {
        this.#ownMark = messages.reduce(markMessage, this.#ownMark);
        transport.send(messages);
      },
      sendDigests: (marks) => {
        this.#ownMark = marks.reduce(markApplied, this.#ownMark);
        transport.sendDigests(marks);
      },
    };
  }

  /** Notes what a peer's messages say about its disk. */
  receive(messages: readonly Message[], from: Peer): void {
    this.#remember(from, (mark) => messages.reduce(markMessage, mark));
  }

  receiveDigests(marks: readonly DigestMark[], from: Peer): void {
    this.#remember(from, (mark) => marks.reduce(markApplied, mark));
  }

  /**
   * Compares this node's disk with what a peer remembers of it. Returns a description of what is missing, or null.
   */
  describeLoss(
    { node, remembers }: Pick<PeerIdentity, 'node' | 'remembers'>,
    instance: string,
  ): string | null {
    if (remembers?.instance !== instance) return null;
    const { mark } = remembers;
    if (!hasForgotten(this.#ownMark, mark)) return null;
    return (
      'its disk was rolled back, for example to an old VM snapshot or copy: at startup it had entry ' +
      `${this.#markAtStart.matched} and was in term ${this.#markAtStart.term}, but node ${node} remembers that it had reached entry ` +
      `${Math.max(mark.matched, mark.committed)} and term ${mark.term}`
    );
  }

  #remember({ node, instance }: Peer, add: (mark: DiskMark) => DiskMark): void {
    const known = this.#disks.get(node);
    const before = known?.instance === instance ? known.mark : NO_MARK;
    const mark = add(before);
    if (mark === before) return;
    this.#disks.set(node, { instance, mark });
    this.#isSaved = false;
  }

  /**
   * Saves the marks of members, and drops all others. A node that is added again starts with the leader's data, so its
   * old mark does not apply. Throws a StoreError.
   */
  save(): void {
    if (this.#isSaved) return;
    const { nodes } = this.#options.membership();
    for (const node of this.#disks.keys()) if (!nodes.has(node)) this.#disks.delete(node);
    // If the disk is full, the next interval tries again.
    unlessFull(() => {
      this.#options.log.savePeerDisks(this.#disks);
      this.#isSaved = true;
    }, undefined);
  }
}

/** Applied entries are committed and on disk. */
function markApplied(mark: DiskMark, { index }: DigestMark): DiskMark {
  return markCommitted(mark, index);
}
