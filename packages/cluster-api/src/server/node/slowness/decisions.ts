import type { NodeId } from '@metad/raft-core';
import type { Delays, SpeedReport } from '../../peers/wire/speed-report.ts';

// Pure functions that decide whether a node is slow, and whether a slow leader transfers the leadership. They only affect
// which node leads, so a wrong measurement cannot harm safety.

export const CAUSES = ['disk', 'network', 'process'] as const satisfies readonly (keyof Delays)[];

/** A node becomes slow if its total delay exceeds that of the fastest other voter by both of these margins. */
const SLOW: Margin = { factor: 4, extraMs: 50 };
/** A slow node recovers only below lower margins, so that a node near the limit does not flap. */
const STILL_SLOW: Margin = { factor: 2, extraMs: 25 };
/** The verdict changes after this many checks in a row that contradict it. */
const CONFIRMING_CHECKS = 7;
/** Round trips up to this time are normal between sites. They move the leadership, but are not reported as a fault. */
const MAX_NORMAL_ROUND_TRIP_MS = 350;

/** A new leader first has to catch up, which may distort its measurements. */
const MIN_LEADING_MS = 5_000;
/** The pause after a node has attempted a transfer. It doubles with each attempt. */
const FIRST_PAUSE_MS = 30_000;
const MAX_PAUSE_MS = 8 * 60_000;

interface Margin {
  readonly factor: number;
  readonly extraMs: number;
}

export interface Verdict {
  readonly isSlow: boolean;
  readonly contradictingChecks: number;
}

export const NOT_SLOW: Verdict = { isSlow: false, contradictingChecks: 0 };

/** The delay in which a slow node differs most from a faster voter. */
export interface Slowness {
  readonly cause: keyof Delays;
  readonly delayMs: number;
  readonly fastestMs: number;
}

export interface VoterReport extends SpeedReport {
  readonly node: NodeId;
}

export interface TransferAttempt {
  readonly at: number;
  readonly pauseMs: number;
}

export interface LeaderSituation {
  readonly now: number;
  readonly leadingSince: number;
  readonly lastAttempt: TransferAttempt | null;
  readonly own: SpeedReport;
  /** The other voters that keep up with the log. */
  readonly voters: readonly VoterReport[];
}

export function totalMs({ disk, network, process }: Delays): number {
  return disk + network + process;
}

export function fastestOf(voters: readonly VoterReport[]): VoterReport | undefined {
  return voters.toSorted((a, b) => totalMs(a.delays) - totalMs(b.delays))[0];
}

/** Returns the verdict after one more check. Without another voter to compare with, a node is not slow. */
export function nextVerdict(last: Verdict, own: Delays, fastest: Delays | undefined): Verdict {
  const seemsSlow = fastest !== undefined && exceeds(own, fastest, last.isSlow ? STILL_SLOW : SLOW);
  const contradictingChecks = last.contradictingChecks + 1;
  if (seemsSlow === last.isSlow || contradictingChecks >= CONFIRMING_CHECKS)
    return { isSlow: seemsSlow, contradictingChecks: 0 };
  return { isSlow: last.isSlow, contradictingChecks };
}

export function explain(own: Delays, fastest: Delays): Slowness {
  const excessMs = (cause: keyof Delays) => own[cause] - fastest[cause];
  const cause = CAUSES.reduce((worst, next) => (excessMs(next) > excessMs(worst) ? next : worst));
  return { cause, delayMs: own[cause], fastestMs: fastest[cause] };
}

export function isOnlyDistant({ cause, delayMs }: Slowness): boolean {
  return cause === 'network' && delayMs <= MAX_NORMAL_ROUND_TRIP_MS;
}

/** Returns the slow nodes. The result is empty if no healthy voter could succeed the leader, because delays would be in vain. */
export function nodesToAvoid(voters: readonly VoterReport[], leader: NodeId | null): ReadonlySet<NodeId> {
  const hasSuccessor = voters.some(({ node, canLead, isSlow }) => node !== leader && canLead && !isSlow);
  return new Set(voters.filter(({ isSlow }) => isSlow && hasSuccessor).map(({ node }) => node));
}

/** Returns the voter to which the leader should transfer the leadership now, or null. */
export function decideTransfer({
  now,
  leadingSince,
  lastAttempt,
  own,
  voters,
}: LeaderSituation): { readonly to: VoterReport; readonly attempt: TransferAttempt } | null {
  if (!own.isSlow || now - leadingSince < MIN_LEADING_MS) return null;
  if (lastAttempt !== null && now - lastAttempt.at < lastAttempt.pauseMs) return null;
  const to = fastestOf(voters.filter(({ canLead, isSlow }) => canLead && !isSlow));
  if (to === undefined || !exceeds(own.delays, to.delays, SLOW)) return null;
  const isRepeated = lastAttempt !== null && now - lastAttempt.at < 2 * MAX_PAUSE_MS;
  const pauseMs = isRepeated ? Math.min(2 * lastAttempt.pauseMs, MAX_PAUSE_MS) : FIRST_PAUSE_MS;
  return { to, attempt: { at: now, pauseMs } };
}

function exceeds(own: Delays, other: Delays, { factor, extraMs }: Margin): boolean {
  return totalMs(own) >= Math.max(factor * totalMs(other), totalMs(other) + extraMs);
}
