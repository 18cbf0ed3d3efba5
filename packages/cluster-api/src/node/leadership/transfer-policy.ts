import type { NodeId, RaftStatus } from '@metad/raft-core';
import type { Logger } from 'pino';
import type { Runtime } from '../../process/runtime.ts';
import type { Node } from '../consensus/node.ts';
import { type Failure, MAX_PROBATION_MS, Probation } from './probation.ts';
import type { VoterConditions } from './voter-conditions.ts';
import { describeObstacle } from './write-quorum.ts';

export interface TransferPolicyOptions {
  readonly runtime: Pick<Runtime, 'now'>;
  readonly node: Pick<Node, 'id' | 'state' | 'status' | 'transferLeadership'>;
  readonly conditions: Pick<VoterConditions, 'obstacleOf' | 'stateFault' | 'misses'>;
  readonly logger: Logger;
}

/** `named`: an operator has specified the target. `requested`: an operator has left the choice to the leader. */
export type TransferReason = 'priority' | 'slowness' | 'fullDisk' | 'requested' | 'named' | 'shutdown';

/** The objections to a target, the most serious one first. */
const CAUSES = ['unable', 'unfit', 'cutsOff', 'failed', 'cutsOffInvited', 'unstable'] as const;
type Cause = (typeof CAUSES)[number];

interface Objection {
  readonly cause: Cause;
  readonly text: string;
}

/**
 * The most serious objection that each kind of transfer accepts if there is no better target. Invited learners are
 * untrusted, so they cannot keep the leadership on a node that has a fault.
 */
const TOLERATED: Readonly<Record<TransferReason, Cause | null>> = {
  priority: null,
  slowness: 'cutsOffInvited',
  fullDisk: 'cutsOffInvited',
  requested: 'failed',
  named: 'cutsOff',
  shutdown: 'unfit',
};

const FAILURES: Readonly<Record<Failure, string>> = {
  unhealthy: 'has not been healthy for long enough',
  lostLeadership: 'has lost the leadership early',
  failedTransfer: 'has failed to take over',
};

/** What the pongs say about a voter, or this node's own figures. */
export interface Preference {
  readonly priority: number;
  readonly isSlow: boolean;
  /** Whether a healthy voter has a higher priority. */
  readonly isOutranked: boolean;
}

/** Decides which voters may get the leadership, whatever the reason of the transfer is. */
export class TransferPolicy {
  readonly probation = new Probation();
  readonly #options: TransferPolicyOptions;
  /** The last logged objection to each voter. */
  readonly #logged = new Map<NodeId, string>();
  #preferences: ReadonlyMap<NodeId, Preference> = new Map();
  #leadership: { readonly leader: NodeId; readonly since: number } | null = null;

  constructor(options: TransferPolicyOptions) {
    this.#options = options;
  }

  /** Called regularly on every node, because any voter may be the next leader. */
  observe(leader: NodeId | null, preferences: ReadonlyMap<NodeId, Preference>): void {
    const now = this.#options.runtime.now();
    this.#preferences = preferences;
    const last = this.#leadership;
    if (leader === null || leader === last?.leader) return;
    this.#leadership = { leader, since: now };
    this.#logged.clear();
    // Making way for a voter with a higher priority is not a failure.
    if (last && now - last.since < MAX_PROBATION_MS && !this.#outranks(leader, last.leader))
      this.probation.noteFailure(last.leader, now, 'lostLeadership');
  }

  /** On the leader: returns why a transfer for this reason must skip the voter, or null. */
  findRefusal(voter: NodeId, reason: TransferReason): string | null {
    const objection = this.#findObjection(voter, this.#options.node.status());
    if (objection === null) return null;
    const tolerated = TOLERATED[reason];
    return tolerated !== null && gravityOf(objection.cause) <= gravityOf(tolerated) ? null : objection.text;
  }

  /** Like `findRefusal`, but logs each new refusal. */
  accepts(voter: NodeId, reason: TransferReason): boolean {
    const refusal = this.findRefusal(voter, reason);
    if (refusal === null) return true;
    if (this.#logged.get(voter) !== refusal)
      this.#options.logger.info(`not transferring the leadership to node ${voter}, because ${refusal}`);
    this.#logged.set(voter, refusal);
    return false;
  }

  /** On the leader: returns the other voters, the best target first. */
  ranking(): NodeId[] {
    const status = this.#options.node.status();
    const matched = (voter: NodeId) => status.peers.get(voter)?.matched ?? 0;
    const drawbacks = this.#drawbacks(status);
    const drawback = (voter: NodeId) => drawbacks.get(voter) ?? 0;
    return [...drawbacks.keys()].sort(
      (a, b) =>
        drawback(a) - drawback(b) ||
        matched(b) - matched(a) ||
        this.probation.failuresOf(a) - this.probation.failuresOf(b),
    );
  }

  /** On the leader: returns the voters that have a larger drawback than the best target. */
  inferiorTargets(): NodeId[] {
    const drawbacks = this.#drawbacks(this.#options.node.status());
    const least = Math.min(...drawbacks.values());
    return [...drawbacks].filter(([, drawback]) => drawback > least).map(([voter]) => voter);
  }

  /** On the leader: the voters that do not get the leadership despite a higher priority, for a lasting reason. */
  passedOver(status: RaftStatus): Record<string, 'cutsOff' | 'unstable'> {
    const preferred = [...this.#preferences.keys()].filter((voter) => this.#outranks(voter, status.id));
    return Object.fromEntries(
      (status.role === 'leader' ? preferred : []).flatMap((voter): [NodeId, 'cutsOff' | 'unstable'][] => {
        const cause = this.#findObjection(voter, status)?.cause;
        if (cause === 'cutsOff' || cause === 'cutsOffInvited') return [[voter, 'cutsOff']];
        const isOnProbation = cause === 'failed' || cause === 'unstable';
        return isOnProbation && this.probation.failuresOf(voter) > 1 ? [[voter, 'unstable']] : [];
      }),
    );
  }

  /** Starts the transfer synchronously, and puts the target on probation if the transfer fails. */
  async transfer(to: NodeId): ReturnType<Node['transferLeadership']> {
    const { runtime, node, logger } = this.#options;
    const objection = node.state.leader === node.id ? this.#findObjection(to, node.status()) : null;
    if (objection?.cause === 'cutsOff' || objection?.cause === 'cutsOffInvited')
      logger.warn(`transferring the leadership to node ${to}, although ${objection.text}`);
    const outcome = await node.transferLeadership(to);
    if (outcome !== 'timedOut') return outcome;
    this.probation.noteFailure(to, runtime.now(), 'failedTransfer');
    logger.warn(
      `node ${to} did not take over the leadership in time, so transfers will avoid it for ${this.probation.lengthOf(to) / 1000} s`,
    );
    return outcome;
  }

  /** Transfers the leadership before this node stops, if it is the leader. Tries at most two voters. */
  async leave(): Promise<void> {
    const { node } = this.#options;
    if (node.state.leader !== node.id) return;
    const choose = () => this.ranking().find((voter) => this.accepts(voter, 'shutdown'));
    const first = choose();
    // A new leader knows nothing about the voters yet, so Raft has to guess.
    await (first === undefined ? node.transferLeadership(null) : this.transfer(first));
    const second = node.state.leader === node.id ? choose() : undefined;
    if (second !== undefined && second !== first) await this.transfer(second);
  }

  /** Rates each other voter: a lower priority is better than a probation, and that is better than slowness. */
  #drawbacks(status: RaftStatus): Map<NodeId, number> {
    const others = (status.membership.membership.configs.at(-1) ?? []).filter((id) => id !== status.id);
    const drawbackOf = (voter: NodeId) => {
      const { isSlow, isOutranked } = this.#preferences.get(voter) ?? {};
      const gravity = gravityOf(this.#findObjection(voter, status)?.cause);
      return Math.max(gravity, isSlow ? gravityOf('unstable') + 0.5 : 0) + (isOutranked ? 0.25 : 0);
    };
    return new Map(others.map((voter) => [voter, drawbackOf(voter)]));
  }

  /** Returns the most serious objection. */
  #findObjection(voter: NodeId, status: RaftStatus): Objection | null {
    const { conditions, runtime } = this.#options;
    const obstacle = conditions.obstacleOf(voter, status);
    const fault = conditions.stateFault(voter);
    if (fault !== null) return { cause: 'unable', text: `node ${voter} has a ${fault} state` };
    // If the leader's disk is full too, the target is no worse.
    if (
      obstacle !== null &&
      !(obstacle === 'fullDisk' && conditions.obstacleOf(status.id, status) === obstacle)
    ) {
      const cause = obstacle === 'behind' || obstacle === 'fullDisk' ? 'unfit' : 'unable';
      return { cause, text: describeObstacle(voter, obstacle) };
    }
    const objections: Objection[] = [];
    for (const [id, { invitation }] of status.membership.membership.nodes)
      if (id !== status.id && status.peers.get(id)?.recentlyActive && conditions.misses(voter, id)) {
        const text = `node ${voter} has no contact with node ${id}, which would be cut off`;
        objections.push({ cause: invitation === undefined ? 'cutsOff' : 'cutsOffInvited', text });
      }
    const failure = this.probation.reasonOf(voter, runtime.now());
    if (failure !== null) {
      const text = `node ${voter} ${FAILURES[failure]}, and must wait for ${this.probation.lengthOf(voter) / 1000} s`;
      objections.push({ cause: failure === 'failedTransfer' ? 'failed' : 'unstable', text });
    }
    return objections.sort((a, b) => gravityOf(b.cause) - gravityOf(a.cause))[0] ?? null;
  }

  #outranks(voter: NodeId, other: NodeId): boolean {
    // A voter without a report has failed, so it has not made way for any other voter.
    const priority = this.#preferences.get(other)?.priority ?? Number.POSITIVE_INFINITY;
    return (this.#preferences.get(voter)?.priority ?? 0) > priority;
  }
}

/** 0 without an objection. */
function gravityOf(cause: Cause | undefined): number {
  return cause === undefined ? 0 : CAUSES.length - CAUSES.indexOf(cause);
}
