import type { AppliedState, Rollout } from '@metad/metad-api/client';
import { InvalidArgumentError } from 'commander';

// The decision of `metadctl rollout`: whether a pipeline may go on.

/** The value of `--min-applied`. */
export type Minimum = { readonly hosts: number } | { readonly percent: number };

export interface GateFlags {
  readonly wait?: true;
  readonly timeout: number;
  readonly active?: number;
  readonly applied?: true;
  readonly min_applied?: Minimum;
  readonly ignore_failing?: true;
}

/**
 * `pending` is the outcome of a single check of a rollout that may still pass. With `--wait` the final outcome of such
 * a rollout is `timed out`.
 */
export type Outcome = 'passed' | 'failed' | 'timed out' | 'superseded' | 'pending';

/** A rollout with its decision, as `-o json` prints it. */
export interface GateResult extends Rollout<AppliedState> {
  readonly outcome: Outcome;
  /** Only with `--min-applied`: the number of hosts that must have applied the version. */
  readonly minApplied?: number;
}

const MAX_HOSTS = 1_000_000;

export function parseMinimum(text: string): Minimum {
  const [, digits, percentSign] = /^([1-9]\d{0,6})(%?)$/.exec(text) ?? [];
  const number = Number(digits);
  if (number <= (percentSign ? 100 : MAX_HOSTS)) return percentSign ? { percent: number } : { hosts: number };
  throw new InvalidArgumentError(`Expected 1 to ${MAX_HOSTS} hosts, or a whole percentage from 1% to 100%.`);
}

/** Decides on one look at a rollout. */
export function checkGate(rollout: Rollout<AppliedState>, flags: GateFlags): GateResult {
  const { counts, complete, supersededBy } = rollout;
  const { applied = 0, failed = 0, delivered, behind, unknown } = counts;
  const ignored = countIgnored(rollout, flags);
  const minApplied = flags.min_applied && hostsFor(flags.min_applied, countHosts(rollout, flags));
  const decided = (outcome: Outcome): GateResult => ({
    outcome,
    ...rollout,
    ...(minApplied && { minApplied }),
  });
  if (failed > ignored) return decided('failed');
  if (supersededBy) return decided('superseded');
  const isComplete = complete || (ignored > 0 && delivered + behind + unknown === 0);
  return decided(isComplete && applied >= (minApplied ?? 0) ? 'passed' : 'pending');
}

/** Counts the hosts that the version concerns, without those that `--ignore-failing` leaves out. */
export function countHosts(rollout: Rollout<AppliedState>, flags: GateFlags): number {
  const { applied = 0, failed = 0, delivered, behind, idle, unknown, absent = 0 } = rollout.counts;
  return applied + failed + delivered + behind + idle + unknown + absent - countIgnored(rollout, flags);
}

function countIgnored({ failingBefore = 0 }: Rollout<AppliedState>, flags: GateFlags): number {
  return flags.ignore_failing ? failingBefore : 0;
}

/** A percentage of no hosts is still one host: a write that concerns nobody, as to a mistyped role, must not pass. */
function hostsFor(minimum: Minimum, hosts: number): number {
  return 'hosts' in minimum ? minimum.hosts : Math.max(1, Math.ceil((minimum.percent * hosts) / 100));
}
