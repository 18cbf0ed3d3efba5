import { type Membership, type NodeId, voters } from '@metad/raft-core';
import { z } from 'zod';
import { printable } from '../../peers/handshake/handshake.ts';
import { unlessFailed } from '../../process/unless-failed.ts';
import { LAST_REPAIR } from './comparison-schema.ts';
import { EXPIRY, LOG_ID, type MemberStatus, NODE_STATUS, type NodeStatus } from './status-schema.ts';

const { shape } = NODE_STATUS;
const TEXT = z.string().transform((text) => printable(text).slice(0, 200));

/**
 * The fields that an invited learner may report about itself, with bounds on its texts. The learner is not trusted, so
 * other fields are dropped, and none of these fields is authoritative for another node.
 */
const REPORTED = z.object({
  current_term: shape.current_term,
  current_leader: shape.current_leader,
  last_log_index: shape.last_log_index,
  last_applied: LOG_ID.pick({ index: true }).nullable(),
  version: shape.version,
  release: shape.release.regex(/^[\w.+-]{1,40}$/),
  links: shape.links,
  feature_level: shape.feature_level,
  max_feature_level: shape.max_feature_level,
  disk_free_bytes: shape.disk_free_bytes,
  disk_short: shape.disk_short,
  erased_version: shape.erased_version,
  cleared_version: shape.cleared_version,
  old_data: z.array(TEXT).max(10).optional(),
  rewrite: TEXT.nullable(),
  stuck_threads: z.array(TEXT).max(4),
  overloaded: z.array(TEXT).max(4),
  // Release 0.11.0 does not report it.
  load: shape.load.optional(),
  dropped_log_lines: shape.dropped_log_lines,
  config_invalid: shape.config_invalid,
  stale: shape.stale,
  serving: shape.serving,
  sync_fault: TEXT.nullable(),
  state_locked: shape.state_locked,
  blocked_wal_bytes: shape.blocked_wal_bytes,
  delays_ms: shape.delays_ms,
  slow: shape.slow,
  round_trips_ms: shape.round_trips_ms,
  timeouts_ms: shape.timeouts_ms,
  guest_settings: shape.guest_settings
    .extend({ trusted_proxies: z.array(TEXT).max(1000) })
    .optional()
    .catch(undefined),
  clock_skew_ms: shape.clock_skew_ms,
  comparison_overdue: shape.comparison_overdue,
  damage: TEXT.nullable(),
  last_repair: LAST_REPAIR.extend({ reason: TEXT, kept_file: TEXT.nullable() }).nullable(),
  unconfirmed_copy_of: shape.unconfirmed_copy_of,
  expiries: z
    .array(EXPIRY.extend({ kind: EXPIRY.shape.kind.extract(['certificate', 'authority']), name: TEXT }))
    .max(40),
});

interface LearnerContext {
  readonly id: NodeId;
  readonly voterStatus: NodeStatus;
  readonly membership: Membership;
}

/** Converts the response of an invited learner to a member's status. Returns null if the response is malformed. */
export function readLearnerStatus(
  text: string,
  { id, voterStatus, membership }: LearnerContext,
): MemberStatus | null {
  const reported = REPORTED.safeParse(unlessFailed(() => JSON.parse(text).Ok)).data;
  if (reported === undefined) return null;
  const byVoter = <T>(value: (voter: NodeId) => T) =>
    Object.fromEntries([...voters(membership)].map((voter) => [voter, value(voter)]));
  return {
    ...reported,
    id,
    state: 'Learner',
    cluster: voterStatus.cluster,
    erased_version: Math.min(reported.erased_version, voterStatus.erased_version),
    links: byVoter((voter) => reported.links[voter] === true),
    round_trips_ms: byVoter((voter) => reported.round_trips_ms[voter] ?? null),
    // The learners are left out. Otherwise the list of all statuses would grow with the square of their number.
    membership_config: {
      membership: {
        configs: membership.configs.map((config) => [...config]),
        nodes: byVoter((voter) => ({ addr: membership.nodes.get(voter)?.addr ?? '' })),
      },
    },
    replication: null,
    writable_bytes: {},
    fault_tolerance: null,
    removed: false,
    waits_for: null,
  };
}
