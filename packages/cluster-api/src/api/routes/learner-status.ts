import { type Membership, type NodeId, voters } from '@metad/raft-core';
import { z } from 'zod';
import { printable } from '../../peers/handshake/handshake.ts';
import type { Status } from './member-statuses.ts';

const COUNT = z.int().min(0);
const TEXT = z.string().transform((text) => printable(text).slice(0, 200));

/** What an invited learner may say about itself. Nothing here decides about another node. */
const TOLD = z.object({
  current_term: COUNT,
  current_leader: COUNT.nullable(),
  last_log_index: COUNT,
  last_applied: z.object({ index: COUNT }).nullable(),
  version: COUNT,
  release: z.string().regex(/^[\w.+-]{1,40}$/),
  links: z.record(z.string(), z.boolean()),
  feature_level: COUNT,
  max_feature_level: COUNT,
  disk_free_bytes: z.number().nullable(),
  disk_short: z.boolean(),
  erased_version: COUNT,
  cleared_version: COUNT,
  rewrite: TEXT.nullable(),
  stuck_threads: z.array(TEXT).max(4),
  dropped_log_lines: COUNT,
  stale: z.boolean(),
  sync_fault: TEXT.nullable(),
  clock_skew_ms: z.number().nullable(),
  expiries: z
    .array(z.object({ kind: z.enum(['certificate', 'authority']), name: TEXT, left_ms: z.number() }))
    .max(40)
    .default([]),
});

interface Asker {
  /** The learner. */
  readonly id: NodeId;
  /** The status of the voter that has asked. */
  readonly own: Status;
  readonly membership: Membership;
}

/** Makes a member's status of the answer of an invited learner. Returns null if that is malformed. */
export function readLearnerStatus(text: string, { id, own, membership }: Asker): Status | null {
  const told = TOLD.safeParse(parse(text)).data;
  if (told === undefined) return null;
  const byVoter = <T>(value: (voter: NodeId) => T) =>
    Object.fromEntries([...voters(membership)].map((voter) => [voter, value(voter)]));
  return {
    ...told,
    id,
    state: 'Learner',
    cluster: own.cluster ?? null,
    erased_version: Math.min(told.erased_version, Number(own.erased_version)),
    links: byVoter((voter) => told.links[voter] === true),
    // Without the learners. Otherwise the list of all statuses would grow with the square of their number.
    membership_config: {
      membership: {
        configs: membership.configs,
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

function parse(text: string): unknown {
  try {
    return JSON.parse(text)?.Ok;
  } catch {
    return null;
  }
}
