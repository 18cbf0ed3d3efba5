import type { WireReader } from '@metad/kv-store/internal';

/** The delays that would slow down commits if this node were the leader, in whole milliseconds. */
export interface Delays {
  /** One fsync of its log. */
  readonly disk: number;
  /** The round trip to a quorum of the voters. 0 on a learner. */
  readonly network: number;
  /** The pauses of its consensus thread: their length, multiplied by their share of the time. */
  readonly process: number;
}

/** What a voter says about its own speed in each pong. */
export interface SpeedReport {
  readonly delays: Delays;
  readonly isSlow: boolean;
  /** False while the voter could not do a leader's work, for example with a full disk or a damaged state. */
  readonly canLead: boolean;
  /** The setting `leader_priority`. */
  readonly priority: number;
  /** Whether the rate limit would keep the voter from passing the leadership on. */
  readonly isRateLimited: boolean;
}

export function writeSpeedReport({
  delays,
  isSlow,
  canLead,
  priority,
  isRateLimited,
}: SpeedReport): unknown[] {
  return [delays.disk, delays.network, delays.process, isSlow, canLead, priority, isRateLimited];
}

export function readSpeedReport(reader: WireReader): SpeedReport {
  reader.tuple(7);
  const delays = { disk: reader.integer(), network: reader.integer(), process: reader.integer() };
  return {
    delays,
    isSlow: reader.boolean(),
    canLead: reader.boolean(),
    priority: reader.integer(),
    isRateLimited: reader.boolean(),
  };
}
