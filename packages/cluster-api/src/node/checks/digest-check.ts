import type { AppliedBatch } from '@metad/kv-store';
import type { LogIndex, Membership, NodeId } from '@metad/raft-core';
import type { Logger } from 'pino';
import type { DigestMark } from '../../peers/wire/frame.ts';
import type { TaskGroup } from '../../process/task-group.ts';

/**
 * A mark is a log index that is a multiple of this number. Applied batches end at each mark, so that every node has a
 * digest at that index.
 */
export const MARK_INTERVAL_ENTRIES = 4096;
/** How often nodes report their digests. This finds differences while nobody writes. */
const REPORT_INTERVAL_MS = 2_000;
/** Maximum number of indexes whose digests are kept, for this node and its peers. */
const MAX_REMEMBERED_INDEXES = 256;

export interface DigestCheckOptions {
  readonly self: NodeId;
  readonly membership: () => Membership;
  /** The last applied index and its digest. */
  readonly current: () => DigestMark;
  /** Sends digests to every peer. They may be lost. */
  readonly send: (marks: readonly DigestMark[]) => void;
  readonly onMismatch: (peer: NodeId) => void;
  /** Called once, when this node differs from a quorum. The node must then stop participating in the cluster. */
  readonly onDiverged: (reason: string) => void;
  readonly logger: Logger;
}

/**
 * Finds nodes that have applied different entries, which must never happen. A digest is a hash of all applied entries.
 * Nodes report their digests at the same indexes, and each node decides only about itself. A node that differs from a
 * digest on which a quorum of the voters agrees goes into quarantine, even if it is the leader. Without such a quorum
 * nobody knows which node is right. Then each node logs the difference, and an operator must decide.
 */
export class DigestCheck {
  readonly #options: DigestCheckOptions;
  readonly #ownDigests = new Map<LogIndex, string>();
  readonly #peerDigests = new Map<LogIndex, Map<NodeId, string>>();
  /** The peers that differ, and the index where that was last found. */
  readonly #differingPeers = new Map<NodeId, LogIndex>();
  #lastMark: DigestMark | null = null;
  #hasDiverged = false;

  constructor(options: DigestCheckOptions) {
    this.#options = options;
  }

  start(tasks: TaskGroup): void {
    tasks.every(REPORT_INTERVAL_MS, () => this.report());
  }

  /**
   * Sends the digest at the last mark, for peers that were away, and the newest digest, for a cluster without writes.
   */
  report(): void {
    const now = this.#options.current();
    if (now.index === 0) return;
    this.#rememberOwn(now);
    this.#options.send(this.#lastMark === null ? [now] : [this.#lastMark, now]);
    this.#compare(now.index);
  }

  applied({ applied: { index }, stateFile }: Pick<AppliedBatch, 'applied' | 'stateFile'>): void {
    // A snapshot has replaced the state, so the earlier digests don't apply any more.
    if (stateFile !== undefined) {
      this.#ownDigests.clear();
      this.#lastMark = null;
    }
    const isMark = index % MARK_INTERVAL_ENTRIES === 0;
    if (!isMark && !this.#peerDigests.has(index)) return;
    const now = this.#options.current();
    this.#rememberOwn(now);
    if (isMark) {
      this.#lastMark = now;
      this.#options.send([now]);
    }
    this.#compare(index);
  }

  receive(marks: readonly DigestMark[], from: NodeId): void {
    for (const { index, digest } of marks) {
      const reports = this.#peerDigests.get(index) ?? new Map<NodeId, string>();
      reports.set(from, digest);
      remember(this.#peerDigests, index, reports);
      this.#compare(index);
    }
  }

  #rememberOwn({ index, digest }: DigestMark): void {
    remember(this.#ownDigests, index, digest);
  }

  #compare(index: LogIndex): void {
    const own = this.#ownDigests.get(index);
    const reports = this.#peerDigests.get(index);
    if (own === undefined || reports === undefined || this.#hasDiverged) return;
    for (const [peer, digest] of reports) {
      if (digest === own) this.#differingPeers.delete(peer);
      else this.#reportDifference(peer, { index, own, digest });
    }
    const theirs = [...new Set(reports.values())].find(
      (digest) => digest !== own && this.#isHeldByQuorum(digest, reports),
    );
    if (theirs === undefined) return;
    this.#hasDiverged = true;
    const holders = [...reports].filter(([, digest]) => digest === theirs).map(([peer]) => peer);
    this.#options.onDiverged(
      `this node has applied different log entries up to index ${index} than ${holders.map((peer) => `node ${peer}`).join(' and ')}: ` +
        `its digest is ${own}, and theirs is ${theirs}`,
    );
  }

  /** Logs a difference once while it lasts, and counts it once for each index. */
  #reportDifference(peer: NodeId, found: { index: LogIndex; own: string; digest: string }): void {
    const { index, own, digest: theirs } = found;
    const last = this.#differingPeers.get(peer);
    if (last === index) return;
    this.#differingPeers.set(peer, index);
    this.#options.onMismatch(peer);
    if (last !== undefined) return;
    const message = `node ${peer} has applied different log entries than this node: the node that differs from the majority will quarantine itself. If neither node is quarantined, compare the data of both with a backup, and replace the node whose data is wrong`;
    this.#options.logger.error({ peer, index, own, theirs }, message);
  }

  /**
   * Whether a majority of each voter set (there are two during a joint change) has reported the digest. Learners don't
   * count.
   */
  #isHeldByQuorum(digest: string, reports: ReadonlyMap<NodeId, string>): boolean {
    const { self, membership } = this.#options;
    const { configs } = membership();
    const holds = (node: NodeId) => node !== self && reports.get(node) === digest;
    return configs.length > 0 && configs.every((config) => 2 * config.filter(holds).length > config.length);
  }
}

/** Adds a value as the newest, and removes the oldest one beyond the limit. */
function remember<T>(map: Map<LogIndex, T>, index: LogIndex, value: T): void {
  map.delete(index);
  map.set(index, value);
  const [oldest] = map.keys();
  if (map.size > MAX_REMEMBERED_INDEXES && oldest !== undefined) map.delete(oldest);
}

/** Splits entries so that each part but the last ends at a mark. */
export function* partsUpToMarks<T extends { readonly index: LogIndex }>(
  entries: readonly T[],
): Generator<readonly T[], void> {
  let start = 0;
  while (start < entries.length) {
    const first = entries[start]?.index ?? 0;
    const length = MARK_INTERVAL_ENTRIES - ((first - 1) % MARK_INTERVAL_ENTRIES);
    yield entries.slice(start, start + length);
    start += length;
  }
}
