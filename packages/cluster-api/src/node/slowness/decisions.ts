import type { NodeId } from '@metad/raft-core';
import type { Delays, SpeedReport } from '../../peers/wire/speed-report.ts';
import type { Probation } from '../leadership/probation.ts';
import type { TransferPolicy } from '../leadership/transfer-policy.ts';

// Pure functions that decide whether a node is slow, and whether the leader transfers the leadership. They only affect
// which node leads, so a wrong measurement cannot harm safety.

export const CAUSES = ['disk', 'network', 'process'] as const satisfies readonly (keyof Delays)[];

/** A node becomes slow if its delay exceeds that of another voter by both of these margins. */
const SLOW: Margin = { factor: 4, extraMs: 50 };
/** A slow node recovers only below lower margins, so that a node near the limit does not flap. */
const STILL_SLOW: Margin = { factor: 2, extraMs: 25 };
/** The verdict changes after this many checks in a row that contradict it. */
const CONFIRMING_CHECKS = 7;
/** Round trips up to this time are normal between sites. They are not reported as a fault, and a priority overrides them. */
const MAX_NORMAL_ROUND_TRIP_MS = 350;

/** A new leader first has to catch up, which may distort its measurements. */
const MIN_LEADING_MS = 5_000;
/** The pause after a node has attempted a transfer. It doubles with each attempt of a slow leader. */
const FIRST_PAUSE_MS = 30_000;
const MAX_PAUSE_MS = 8 * 60_000;
/** The pause after a transfer to a preferred voter need not grow, because that voter's probation does. */
const PRIORITY_PAUSE_MS = FIRST_PAUSE_MS / 2;

interface Margin {
  readonly factor: number;
  readonly extraMs: number;
}

export interface Verdict {
  readonly isSlow: boolean;
  readonly contradictingChecks: number;
  /** The number of checks in a row, up to the latest, in which the node seemed slow. */
  readonly slowChecks: number;
}

export const NOT_SLOW: Verdict = { isSlow: false, contradictingChecks: 0, slowChecks: 0 };

/** The delay in which a slow node differs most from a faster voter. */
export interface Slowness {
  readonly cause: keyof Delays;
  readonly delayMs: number;
  readonly fastestMs: number;
}

type Speed = Omit<SpeedReport, 'condition'>;

export interface VoterReport extends Speed {
  readonly node: NodeId;
  /** See `Probation`. */
  readonly hasPassedProbation: boolean;
}

type Contender = Pick<SpeedReport, 'delays' | 'priority'>;

export interface TransferAttempt {
  readonly at: number;
  readonly pauseMs: number;
}

export interface LeaderSituation {
  readonly now: number;
  readonly leadingSince: number;
  readonly lastAttempt: TransferAttempt | null;
  /** The setting `avoid_slow_leader`. */
  readonly avoidsSlowLeader: boolean;
  readonly own: Speed;
  /** See `Verdict.slowChecks`. */
  readonly slowChecks: number;
  readonly voters: readonly VoterReport[];
  readonly policy: Pick<TransferPolicy, 'accepts'> & { readonly probation: Pick<Probation, 'failuresOf'> };
}

export interface TransferDecision {
  readonly to: VoterReport;
  readonly reason: 'slowness' | 'priority';
  readonly attempt: TransferAttempt;
}

export function totalMs({ disk, network, process }: Delays): number {
  return disk + network + process;
}

/** Returns the verdict after one more check. Without another voter to compare with, a node is not slow. */
export function nextVerdict(last: Verdict, own: Contender, voters: readonly Contender[]): Verdict {
  const seemsSlow = voters.some((voter) => isSlower(own, voter, last.isSlow ? STILL_SLOW : SLOW));
  const contradictingChecks = last.contradictingChecks + 1;
  const slowChecks = seemsSlow ? last.slowChecks + 1 : 0;
  if (seemsSlow === last.isSlow || contradictingChecks >= CONFIRMING_CHECKS)
    return { isSlow: seemsSlow, contradictingChecks: 0, slowChecks };
  return { isSlow: last.isSlow, contradictingChecks, slowChecks };
}

export function explain(own: Delays, fastest: Delays): Slowness {
  // A normal distance must not hide a slow machine, even if the distance is the larger delay.
  const ignoresDistance =
    own.network <= MAX_NORMAL_ROUND_TRIP_MS && exceeds(machineMs(own), machineMs(fastest), SLOW);
  const causes = CAUSES.filter((cause) => cause !== 'network' || !ignoresDistance);
  const excessMs = (cause: keyof Delays) => own[cause] - fastest[cause];
  const cause = causes.reduce((worst, next) => (excessMs(next) > excessMs(worst) ? next : worst));
  return { cause, delayMs: own[cause], fastestMs: fastest[cause] };
}

/** Returns what the operator is told about a slow node, or null if the node is only far from the other voters. */
export function faultOf(own: Contender, voters: readonly Contender[]): Slowness | null {
  const reasons = voters
    .filter((voter) => isSlower(own, voter, STILL_SLOW))
    .sort(fastestFirst)
    .map((voter) => explain(own.delays, voter.delays));
  return (
    reasons.find(({ cause, delayMs }) => cause !== 'network' || delayMs > MAX_NORMAL_ROUND_TRIP_MS) ?? null
  );
}

/**
 * Returns the slow nodes. The result is empty if no healthy voter could succeed the leader, because delaying their
 * campaigns would then be pointless.
 */
export function nodesToAvoid(
  voters: readonly Omit<VoterReport, 'hasPassedProbation'>[],
  leader: NodeId | null,
): ReadonlySet<NodeId> {
  const hasSuccessor = voters.some((voter) => voter.node !== leader && isHealthy(voter));
  return new Set(voters.filter(({ isSlow }) => isSlow && hasSuccessor).map(({ node }) => node));
}

/** Returns the voters that a leader passes over when it stops, because a healthy voter has a higher priority. */
export function outrankedVoters(voters: readonly VoterReport[]): NodeId[] {
  const highest = Math.max(...voters.filter(isHealthy).map(effectivePriority));
  return voters.filter((voter) => effectivePriority(voter) < highest).map(({ node }) => node);
}

/** Decides on a transfer for slowness or priority. Returns null if the leader should keep the leadership for now. */
export function decideTransfer(situation: LeaderSituation): TransferDecision | null {
  const { now, leadingSince, lastAttempt, avoidsSlowLeader, own, slowChecks, voters, policy } = situation;
  if (now - leadingSince < MIN_LEADING_MS || isRateLimited(lastAttempt, now)) return null;
  const candidates = voters
    .filter(isHealthy)
    .sort(
      (a, b) =>
        effectivePriority(b) - effectivePriority(a) ||
        policy.probation.failuresOf(a.node) - policy.probation.failuresOf(b.node) ||
        fastestFirst(a, b),
    );
  // The verdict outlasts a fault by several checks. One more slow check in that time proves nothing, because the other
  // voters may have slowed down too, and their reports are older than the leader's own measurement.
  const isStillSlow = own.isSlow && slowChecks >= CONFIRMING_CHECKS;
  const faster =
    avoidsSlowLeader && isStillSlow
      ? candidates.find((voter) => isSlower(own, voter, SLOW) && policy.accepts(voter.node, 'slowness'))
      : undefined;
  if (faster !== undefined) {
    const isRepeated = lastAttempt !== null && now - lastAttempt.at < 2 * MAX_PAUSE_MS;
    const pauseMs = isRepeated ? Math.min(2 * lastAttempt.pauseMs, MAX_PAUSE_MS) : FIRST_PAUSE_MS;
    return { to: faster, reason: 'slowness', attempt: { at: now, pauseMs } };
  }
  const preferred = candidates.find(
    (voter) =>
      voter.priority > own.priority &&
      !voter.isRateLimited &&
      !isSlower(voter, own, SLOW) &&
      policy.accepts(voter.node, 'priority'),
  );
  return preferred
    ? { to: preferred, reason: 'priority', attempt: { at: now, pauseMs: PRIORITY_PAUSE_MS } }
    : null;
}

export function isRateLimited(lastAttempt: TransferAttempt | null, now: number): boolean {
  return lastAttempt !== null && now - lastAttempt.at < lastAttempt.pauseMs;
}

export function isHealthy({ canLead, isSlow }: Speed): boolean {
  return canLead && !isSlow;
}

/** A voter's priority applies only if the voter is reliable, and could hand the leadership back if it became slow. */
function effectivePriority(voter: VoterReport): number {
  return voter.hasPassedProbation && !voter.isRateLimited ? voter.priority : 0;
}

/**
 * Whether `own` is slower than `other` by the margin. A normal network round trip is ignored for a node with a higher
 * priority, but disk and process delays never are. Only the node with the larger total delay can be slower.
 */
function isSlower(own: Contender, other: Contender, margin: Margin): boolean {
  if (totalMs(own.delays) <= totalMs(other.delays)) return false;
  if (exceeds(machineMs(own.delays), machineMs(other.delays), margin)) return true;
  const isExcused = own.priority > other.priority && own.delays.network <= MAX_NORMAL_ROUND_TRIP_MS;
  return !isExcused && exceeds(totalMs(own.delays), totalMs(other.delays), margin);
}

function machineMs({ disk, process }: Delays): number {
  return disk + process;
}

function fastestFirst(a: Contender, b: Contender): number {
  return totalMs(a.delays) - totalMs(b.delays);
}

function exceeds(ownMs: number, otherMs: number, { factor, extraMs }: Margin): boolean {
  return ownMs >= Math.max(factor * otherMs, otherMs + extraMs);
}
