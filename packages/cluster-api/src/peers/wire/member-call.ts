import type { Codec } from './codec.ts';

/**
 * A kind of request that a node's HTTP thread sends to the HTTP thread of another member. The request crosses this node's
 * thread channel, the link, and the member's thread channel. member-call-table.ts lists the kinds.
 */
export interface MemberCall<Request, Outcome> {
  readonly request: Codec<Request>;
  readonly outcome: Codec<Outcome>;
  /** How long the link waits for the outcome. */
  readonly timeoutMs: number;
  /** Creates the outcome of a call that gets no response. */
  readonly unanswered: (reason: string) => Outcome;
  /**
   * Whether a link carries at most `maxCallsPerLink` such calls in each direction. Further calls fail at once, and so
   * does a call that finds the send queue full.
   */
  readonly isLimited: boolean;
  /** Whether an outcome is so large that it must not delay heartbeats. */
  readonly isBulk?: (outcome: Outcome) => boolean;
  /** Adds to an outcome how long the member has had no link with this node. */
  readonly withAbsence?: (outcome: Outcome, awayMs: number) => Outcome;
}
