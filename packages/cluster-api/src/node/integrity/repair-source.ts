import type { StateMachine } from '@metad/kv-store';
import { type NodeId, term } from '@metad/raft-core';
import type { ComparisonFrame } from '../../peers/wire/comparison-frame.ts';
import type { Node } from '../consensus/node.ts';
import type { Snapshots } from '../snapshots/snapshots.ts';
import { type Comparisons, DISPUTE_ADVICE } from './comparisons.ts';
import type { ComparisonPeers } from './peers.ts';
import type { Round } from './round.ts';

/**
 * The pause after an attempt doubles up to a limit, because each attempt can make all nodes run a consistency check,
 * and an invited learner can request repairs as often as it likes.
 */
const FIRST_PAUSE_MS = 2000;
const MAX_PAUSE_MS = 20_000;
/** How long a repair can rely on a consistency check that has confirmed this node's rows. */
const CONFIRMED_MS = 20_000;
/**
 * Like `CONFIRMED_MS`, for a consistency check in which an operator has said which rows are correct. It is longer,
 * because another consistency check might find no majority.
 */
const TRUSTED_MS = 5 * 60_000;

export interface RepairSourceOptions {
  readonly node: Pick<Node, 'id' | 'state'>;
  readonly store: { readonly state: Pick<StateMachine, 'applied' | 'membership'> };
  readonly comparisons: Pick<Comparisons, 'confirm' | 'decided' | 'last'>;
  readonly peers: Pick<ComparisonPeers, 'send'>;
  readonly snapshots: Pick<Snapshots, 'send' | 'isSending'>;
  readonly now: () => number;
}

type Request = Extract<ComparisonFrame, { type: 'repair' }>;

interface Attempt {
  /** When the attempt ended. Infinite while the attempt waits for its consistency check. */
  readonly at: number;
  readonly pauseMs: number;
  readonly round: Round | null;
}

/** The leader's side of a repair: confirms its own rows, and sends them as a snapshot. See `Repair`. */
export class RepairSource {
  readonly #options: RepairSourceOptions;
  /** The last attempt for each peer. */
  readonly #attempts = new Map<NodeId, Attempt>();

  constructor(options: RepairSourceOptions) {
    this.#options = options;
  }

  receive(request: Request, from: NodeId): void {
    const { node, store, snapshots, now } = this.#options;
    const canSend = node.state.role === 'leader' && node.state.damage === null;
    if (!canSend || store.state.applied.index < request.atLeast || snapshots.isSending(from)) return;
    const known = this.#recentlyConfirmed();
    for (const [peer, { at }] of this.#attempts)
      if (now() - at > 3 * MAX_PAUSE_MS) this.#attempts.delete(peer);
    const last = this.#attempts.get(from);
    // A confirmation that has come since the last attempt ends the pause.
    const hasNews = known !== null && known !== last?.round;
    if (last !== undefined && now() < last.at + (hasNews ? 0 : last.pauseMs)) return;
    const pauseMs = last === undefined ? FIRST_PAUSE_MS : Math.min(2 * last.pauseMs, MAX_PAUSE_MS);
    this.#attempts.set(from, { at: Number.POSITIVE_INFINITY, pauseMs, round: known });
    void this.#attempt(request, from).then((round) =>
      this.#attempts.set(from, { at: now(), pauseMs, round }),
    );
  }

  #recentlyConfirmed(): Round | null {
    const { node, comparisons, now } = this.#options;
    const round = comparisons.decided;
    if (round === null) return null;
    const ageMs = now() - round.start.startedAt;
    if (round.start.trusted !== null) return ageMs < TRUSTED_MS ? round : null;
    const isDisputedSince = comparisons.last?.nodes[node.id]?.verdict === 'disputed';
    return ageMs < CONFIRMED_MS && !isDisputedSince ? round : null;
  }

  async #attempt(request: Request, to: NodeId): Promise<Round | null> {
    const round = this.#recentlyConfirmed() ?? (await this.#options.comparisons.confirm());
    this.#answer(request, to, round);
    return round;
  }

  #answer({ atLeast, release }: Request, to: NodeId, round: Round | null): void {
    const { node, store, peers, snapshots } = this.#options;
    if (node.state.role !== 'leader' || node.state.damage !== null) return;
    const reason = findObstacle(round, node.id, release);
    if (round === null || reason !== null) {
      peers.send(to, { type: 'repairWaits', reason: reason ?? NO_QUORUM });
      return;
    }
    const { applied: last, membership } = store.state;
    const snapshot = { last, membership: membership.membership, membershipLogId: membership.logId };
    // The message's `round` is Raft's heartbeat round, not a consistency check. With 0, the peer's response confirms no
    // read.
    const message = {
      type: 'installSnapshot',
      from: node.id,
      to,
      term: term(node.state.term),
      snapshot,
      round: 0,
    } as const;
    snapshots.send(message, {
      atLeast,
      confirmedBy: round.verdict.agreeing,
      onFailure: () => peers.send(to, { type: 'repairWaits', reason: NO_SNAPSHOT }),
    });
  }
}

const NO_SNAPSHOT = 'the leader could not send a snapshot: see its log';
const NO_QUORUM = `too few voters can confirm the data of the leader: ${DISPUTE_ADVICE}`;

function findObstacle(round: Round | null, leader: NodeId, release: string): string | null {
  const verdict = round?.verdict.nodes.get(leader);
  if (verdict === 'disputed')
    return `the data of the other voters also differs, so no copy is known to be correct: ${DISPUTE_ADVICE}`;
  if (round === null || verdict !== 'agrees') return NO_QUORUM;
  const isMixed = round.start.trusted === null && round.releases.some((other) => other !== release);
  return isMixed ? 'the nodes run different releases: finish the upgrade' : null;
}
