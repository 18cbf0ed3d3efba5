import type { Comparison } from '@metad/metad-api/client';
import { isVoter, type LogIndex, type Membership, type NodeId } from '@metad/raft-core';
import { ABSENT, CORRUPT, type RowReport } from '../../peers/wire/comparison-frame.ts';
import { decide, type Verdict } from './verdict.ts';

/** After its own report, a node waits for the others for this time, plus three times as long as its hashing took. */
const REPORT_WAIT_MS = 20_000;

export interface RoundStart {
  readonly self: NodeId;
  readonly index: LogIndex;
  readonly trusted: NodeId | null;
  readonly membership: Membership;
  /** When the consistency check began, by the cluster's time. */
  readonly time: number;
  /** The start time on the monotonic clock, which all other times in this file also use. */
  readonly startedAt: number;
}

/** One consistency check, with the reports that this node has received so far. */
export class Round {
  readonly start: RoundStart;
  readonly reports = new Map<NodeId, RowReport>();
  #verdict: Verdict | null = null;
  #deadline = Number.POSITIVE_INFINITY;

  constructor(start: RoundStart) {
    this.start = start;
  }

  /** This node's report; undefined while it is hashing. */
  get own(): RowReport | undefined {
    return this.reports.get(this.start.self);
  }

  get verdict(): Verdict {
    this.#verdict ??= decide({ ...this.start, reports: this.reports });
    return this.#verdict;
  }

  /** Whether it is known that this node's rows are correct, or that they are wrong. */
  get isDecided(): boolean {
    const own = this.verdict.nodes.get(this.start.self);
    return own === 'agrees' || own === 'outvoted';
  }

  /** Records the first report of each node. */
  add(from: NodeId, report: RowReport, now: number): void {
    if (report.index !== this.start.index || this.reports.has(from)) return;
    this.reports.set(from, report);
    this.#verdict = null;
    if (from === this.start.self) this.#deadline = now + REPORT_WAIT_MS + 3 * (now - this.start.startedAt);
  }

  /**
   * Whether this node has reported, and has the reports of all voters or members (`of`) that may still report. After
   * the deadline it waits for none of them.
   */
  isComplete(of: 'voters' | 'members', mayReport: (peer: NodeId) => boolean, now: number): boolean {
    if (this.own === undefined) return false;
    const { membership } = this.start;
    const isAwaited = (node: NodeId) =>
      !this.reports.has(node) && (of === 'members' || isVoter(membership, node)) && mayReport(node);
    return now >= this.#deadline || ![...membership.nodes.keys()].some(isAwaited);
  }

  /** Whether some voter has reported a hash, which means that its state has passed the integrity check. */
  get hasWholeVoter(): boolean {
    const { membership } = this.start;
    return [...this.reports].some(
      ([node, { hash }]) => isVoter(membership, node) && hash !== ABSENT && hash !== CORRUPT,
    );
  }

  /** The releases of the voters that have reported, the oldest first. */
  get releases(): string[] {
    const ofVoters = [...this.reports].filter(([node]) => isVoter(this.start.membership, node));
    const releases = new Set(ofVoters.map(([, { release }]) => release));
    return [...releases].sort((a, b) => a.localeCompare(b, 'en', { numeric: true }));
  }

  /** A member that has another data directory in `current` is shown as absent, because the checked rows are gone. */
  describe(current = this.start.membership): Comparison {
    const { index, time, trusted, membership } = this.start;
    const { result, nodes } = this.verdict;
    const described = [...nodes].map(([node, verdict]) => {
      const [checked, present] = [membership, current].map((one) => one.nodes.get(node)?.instance);
      if (checked && present && checked !== present)
        return [node, { verdict: 'absent', hash: null, unconfirmed_copy_of: null }];
      const { hash = ABSENT, copyOf = null } = this.reports.get(node) ?? {};
      return [
        node,
        { verdict, hash: hash === ABSENT || hash === CORRUPT ? null : hash, unconfirmed_copy_of: copyOf },
      ];
    });
    return {
      index,
      time: new Date(time).toISOString(),
      trusted,
      result,
      nodes: Object.fromEntries(described),
    };
  }
}

/** `node 1`, `nodes 1 and 2`, `nodes 1, 2 and 3`. */
export function nameNodes(nodes: readonly NodeId[]): string {
  return nodes.length === 1
    ? `node ${nodes[0]}`
    : `nodes ${nodes.slice(0, -1).join(', ')} and ${nodes.at(-1)}`;
}
