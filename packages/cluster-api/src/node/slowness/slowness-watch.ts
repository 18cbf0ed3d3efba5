import { majority, type NodeId, type RaftStatus } from '@metad/raft-core';
import type { Logger } from 'pino';
import type { SpeedHandlers } from '../../peers/transport.ts';
import type { SpeedReport } from '../../peers/wire/speed-report.ts';
import type { Runtime } from '../../process/runtime.ts';
import type { TaskGroup } from '../../process/task-group.ts';
import type { Node } from '../consensus/node.ts';
import type { TransferPolicy } from '../leadership/transfer-policy.ts';
import type { VoterConditions } from '../leadership/voter-conditions.ts';
import type { ConsensusMetrics } from '../metrics/consensus-metrics.ts';
import {
  CAUSES,
  decideTransfer,
  explain,
  faultOf,
  isHealthy,
  isRateLimited,
  NOT_SLOW,
  nextVerdict,
  nodesToAvoid,
  outrankedVoters,
  type Slowness,
  type TransferAttempt,
  type TransferDecision,
  type VoterReport,
} from './decisions.ts';
import { type DelayMeter, METER_TICK_MS } from './delay-meter.ts';

export interface SlownessWatchOptions {
  readonly runtime: Runtime;
  readonly node: Pick<Node, 'id' | 'state' | 'status' | 'isStopped' | 'peerEvents'>;
  readonly conditions: Pick<VoterConditions, 'notePong' | 'noteUnresponsive' | 'check'>;
  readonly transferPolicy: TransferPolicy;
  readonly meter: DelayMeter;
  readonly ping: (voter: NodeId) => void;
  readonly isDiskShort: () => boolean;
  /** The setting `avoid_slow_leader`. Without it, slowness is only reported. */
  readonly avoidsSlowLeader: boolean;
  /** The setting `leader_priority`. */
  readonly priority: number;
  readonly metrics: Pick<ConsensusMetrics, 'slow' | 'delaySeconds' | 'slowLeaderTransfers'>;
  readonly logger: Logger;
}

interface Pong {
  readonly receivedAt: number;
  readonly roundTripMs: number;
  /** The round trip before the current backlog. */
  readonly unloadedMs: number;
  /** The latest round trips, including this one. */
  readonly recentMs: readonly number[];
  readonly report: SpeedReport | undefined;
}

const CHECK_INTERVAL_MS = 500;
/** Longer than the links' own ping interval, because a learner sends no other pings. */
const MAX_PONG_AGE_MS = 3_000;
/**
 * While bulk data fills one of this node's links, its round trips may grow by this much without being held against it. A
 * leader sends more than a follower, so the next leader would have the same delay.
 */
const BACKLOG_ALLOWANCE_MS = 500;
/** A link is considered full for this long after the last sign of a backlog. */
const BACKLOG_MS = 1_000;
/** The status shows the shortest of this many round trips, so that a stall does not look like distance. */
const RECENT_PONGS = 5;
/** An fsync of this length is logged even if no voter is faster. */
const SLOW_FSYNC_MS = 500;

/**
 * Compares this node's delays with those that the voters report in their pongs. Each node decides only whether it is slow
 * itself. A slow node delays its campaigns. A leader transfers the leadership if it is slow, or if another voter has a higher priority.
 */
export class SlownessWatch implements SpeedHandlers {
  /** Why this node is slow, for the operator. Null if it is not slow, or is only far from the other voters. */
  slowness: Slowness | null = null;
  readonly #options: SlownessWatchOptions;
  readonly #pongs = new Map<NodeId, Pong>();
  #verdict = NOT_SLOW;
  #hasLoggedSlowFsync = false;
  #report: SpeedReport | undefined;
  #backlogAt = Number.NEGATIVE_INFINITY;
  #leadership = { term: 0, since: 0 };
  #lastAttempt: TransferAttempt | null = null;
  #lastLeader: NodeId | null = null;

  constructor(options: SlownessWatchOptions) {
    this.#options = options;
    this.#updateMetrics();
  }

  start(tasks: TaskGroup): void {
    const { meter, node } = this.#options;
    const stop = () => {
      ticker.cancel();
      this.#report = undefined;
    };
    const ticker = tasks.every(METER_TICK_MS, () => {
      meter.tick();
      if (node.isStopped) stop();
      else if (meter.msSinceSample > CHECK_INTERVAL_MS - METER_TICK_MS / 2) this.#check();
    });
    tasks.signal.addEventListener('abort', stop);
  }

  report(): SpeedReport | undefined {
    return this.#report;
  }

  /** The round trip to each other voter that responds, in whole milliseconds. */
  roundTripsMs(): Record<string, number> {
    const measured = [...this.#pongs].filter(([, { recentMs }]) => recentMs.length > 1);
    return Object.fromEntries(
      measured.map(([node, { recentMs }]) => [node, Math.floor(Math.min(...recentMs))]),
    );
  }

  ping(voter: NodeId): void {
    this.#options.ping(voter);
  }

  /** Whether a pong of this voter has arrived after this time of the runtime's clock. */
  hasResponded(voter: NodeId, since: number): boolean {
    return (this.#pongs.get(voter)?.receivedAt ?? since) > since;
  }

  pong(from: NodeId, sentAt: number, report: SpeedReport | undefined): void {
    const { runtime, meter } = this.#options;
    const measuredMs = meter.roundTripMs(sentAt);
    const hasBacklog = sentAt - this.#backlogAt < BACKLOG_MS;
    const unloadedMs = hasBacklog ? Math.min(this.#pongs.get(from)?.unloadedMs ?? 0, measuredMs) : measuredMs;
    const roundTripMs = Math.max(unloadedMs, measuredMs - BACKLOG_ALLOWANCE_MS);
    const recentMs = [...(this.#pongs.get(from)?.recentMs ?? []), measuredMs].slice(-RECENT_PONGS);
    const receivedAt = runtime.now();
    this.#pongs.set(from, { receivedAt, roundTripMs, unloadedMs, recentMs, report });
    this.#options.conditions.notePong(from, report?.condition);
    const { probation } = this.#options.transferPolicy;
    if (report && isHealthy(report)) probation.noteHealthy(from, receivedAt);
    else probation.noteFailure(from, receivedAt);
  }

  backlog(): void {
    this.#backlogAt = this.#options.runtime.now();
  }

  #check(): void {
    const { runtime, node, meter, ping, isDiskShort, avoidsSlowLeader, priority } = this.#options;
    const status = node.status();
    const voters = status.membership.membership.configs.at(-1) ?? [];
    const isVoter = voters.includes(node.id);
    if (isVoter) for (const voter of voters) if (voter !== node.id) ping(voter);
    const reports = this.#currentReports(voters);
    const networkMs = isVoter ? this.#quorumRoundTripMs(voters) : undefined;
    meter.sample(networkMs ?? (isVoter ? meter.delays.network : 0));
    // A voter that cannot lead may only seem fast because it writes nothing.
    this.#judge(reports.filter((voter) => voter.canLead));
    this.#logSlowFsync(meter.delays.disk);
    const canLead = node.state.caughtUp && !isDiskShort();
    const own = {
      delays: meter.delays,
      isSlow: this.#verdict.isSlow,
      canLead,
      priority,
      isRateLimited: isRateLimited(this.#lastAttempt, runtime.now()),
      condition: this.#options.conditions.check(status),
    };
    // A node that cannot reach a quorum sends no report, because it is neither a useful baseline nor a possible leader.
    this.#report = networkMs === undefined ? undefined : own;
    this.#lastLeader = status.leader ?? this.#lastLeader;
    // Even without the setting, a transfer that an operator or a shutdown starts should choose a healthy voter.
    const candidates = avoidsSlowLeader ? [...reports, { ...own, node: node.id }] : reports;
    const slow = nodesToAvoid(candidates, this.#lastLeader);
    const outranked = outrankedVoters(reports);
    const { transferPolicy } = this.#options;
    const preferences = [...reports, { node: node.id, priority }].map(
      ({ node: id, priority }) =>
        [id, { priority, isSlow: slow.has(id), isOutranked: outranked.includes(id) }] as const,
    );
    transferPolicy.observe(status.leader, new Map(preferences));
    // A removed or damaged leader hands over inside Raft, which avoids the other nodes in this set. They affect nothing
    // else, so priorities never delay an election.
    const leads = node.state.role === 'leader';
    const avoided = leads ? transferPolicy.inferiorTargets() : [...slow];
    node.peerEvents.slowNodes(new Set(slow.has(node.id) ? [node.id, ...avoided] : avoided));
    if (leads && status.transferTo === null) this.#considerTransfer(status, own, reports);
  }

  /** Discards old pongs and those of learners, and returns the reports in the remaining pongs. */
  #currentReports(voters: readonly NodeId[]): VoterReport[] {
    const now = this.#options.runtime.now();
    const { probation } = this.#options.transferPolicy;
    for (const [node, { receivedAt }] of this.#pongs) {
      if (now - receivedAt <= MAX_PONG_AGE_MS && voters.includes(node)) continue;
      this.#pongs.delete(node);
      this.#options.conditions.noteUnresponsive(node);
      probation.noteFailure(node, now);
    }
    return [...this.#pongs].flatMap(([node, { report }]) =>
      report ? [{ ...report, node, hasPassedProbation: probation.reasonOf(node, now) === null }] : [],
    );
  }

  /** Returns undefined if too few voters respond. The round trip of this voter to itself is 0. */
  #quorumRoundTripMs(voters: readonly NodeId[]): number | undefined {
    const roundTrips = [0, ...Array.from(this.#pongs.values(), ({ roundTripMs }) => roundTripMs)];
    return roundTrips.sort((a, b) => a - b)[majority(voters.length) - 1];
  }

  #judge(voters: readonly VoterReport[]): void {
    const { meter, priority, logger } = this.#options;
    const own = { delays: meter.delays, priority };
    const last = this.slowness;
    this.#verdict = nextVerdict(this.#verdict, own, voters);
    // While a recovery is being confirmed, the last explanation stays.
    if (this.#verdict.contradictingChecks === 0)
      this.slowness = this.#verdict.isSlow ? faultOf(own, voters) : null;
    if (last === null && this.slowness !== null)
      logger.warn(
        this.slowness,
        `this node is slow: ${describe(this.slowness)}; see docs/operations/slow-nodes.md`,
      );
    if (last !== null && this.slowness === null)
      logger.info('this node is no longer slow compared with the fastest voter');
    this.#updateMetrics();
  }

  #logSlowFsync(ms: number): void {
    if (ms < SLOW_FSYNC_MS / 2) this.#hasLoggedSlowFsync = false;
    if (ms < SLOW_FSYNC_MS || this.#hasLoggedSlowFsync) return;
    this.#hasLoggedSlowFsync = true;
    this.#options.logger.warn(
      `an fsync of the log takes ${ms} ms, which delays every write on this node; check its disk`,
    );
  }

  #considerTransfer({ term }: RaftStatus, own: SpeedReport, reports: readonly VoterReport[]): void {
    const { runtime, avoidsSlowLeader, transferPolicy } = this.#options;
    const now = runtime.now();
    if (term !== this.#leadership.term) this.#leadership = { term, since: now };
    const decision = decideTransfer({
      now,
      leadingSince: this.#leadership.since,
      lastAttempt: this.#lastAttempt,
      avoidsSlowLeader,
      own,
      slowChecks: this.#verdict.slowChecks,
      voters: reports,
      policy: transferPolicy,
    });
    if (decision === null) return;
    const { to, attempt } = decision;
    this.#lastAttempt = attempt;
    this.#announce(decision, own);
    void transferPolicy.transfer(to.node);
  }

  #announce({ to, reason }: TransferDecision, own: SpeedReport): void {
    const { metrics, logger } = this.#options;
    if (reason === 'priority') {
      logger.info(
        { to: to.node },
        `transferring the leadership to node ${to.node} because its leader_priority is higher: ${to.priority}, compared with ${own.priority} on this node`,
      );
      return;
    }
    const slowness = explain(own.delays, to.delays);
    metrics.slowLeaderTransfers.inc();
    logger.warn(
      { to: to.node, ...slowness },
      `transferring the leadership to node ${to.node} because this node is slow: ${describe(slowness)}`,
    );
  }

  #updateMetrics(): void {
    const { metrics, meter } = this.#options;
    for (const cause of CAUSES) {
      metrics.slow.set({ cause }, Number(this.slowness?.cause === cause));
      metrics.delaySeconds.set({ cause }, meter.delays[cause] / 1000);
    }
  }
}

function describe({ cause, delayMs, fastestMs }: Slowness): string {
  const measurement = {
    disk: `an fsync of its log takes ${delayMs} ms`,
    network: `its round trip to a quorum takes ${delayMs} ms`,
    process: `pauses of its process add ${delayMs} ms`,
  }[cause];
  return `${measurement}, compared with ${fastestMs} ms on the fastest voter`;
}
