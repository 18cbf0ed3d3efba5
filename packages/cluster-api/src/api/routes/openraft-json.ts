import type { NodeIdentity, SnapshotManifest } from '@metad/kv-store';
import {
  type Answer,
  answerOf,
  headersOf,
  type Problem,
  type ProblemForm,
  STATUS_OF,
} from '@metad/metad-api';
import { response } from '@metad/metad-api/internal';
import {
  type LogId,
  type Membership,
  type NodeId,
  type RaftStatus,
  type Role,
  unreachable,
} from '@metad/raft-core';
import { z } from 'zod';
import type { Exposure } from '../../base/config/exposures.ts';
import { PACKAGE_VERSION } from '../../base/process/program.ts';
import { type QuorumContact, wallClockNanos } from '../../node/consensus/members.ts';
import type { DiskRoom } from '../../node/disk/disk-reserve.ts';
import type { CallOutcome } from '../../peers/wire/call.ts';

/** JSON with integers of any size: times in nanoseconds are too large for a double. */
export type BigJson =
  null | boolean | number | bigint | string | readonly BigJson[] | { readonly [name: string]: BigJson };

/** Like JSON.stringify, but a bigint becomes a plain JSON integer with every digit. */
export function stringifyBigJson(value: BigJson): string {
  if (typeof value === 'bigint') return value.toString();
  if (value === null || typeof value !== 'object') return JSON.stringify(value);
  if (Array.isArray(value)) return `[${value.map(stringifyBigJson).join(',')}]`;
  const members = Object.entries(value).map(
    ([name, member]) => `${JSON.stringify(name)}:${stringifyBigJson(member)}`,
  );
  return `{${members.join(',')}}`;
}

export const JSON_FORM: Parameters<typeof answerOf>[0]['form'] = { format: 'json', pretty: false };

export function jsonAnswer(
  document: BigJson,
  more: Partial<Pick<Answer, 'status' | 'version' | 'headers'>> = {},
): Answer {
  return answerOf({ form: JSON_FORM, body: stringifyBigJson(document), version: null, ...more });
}

/** The answer to a successful cluster call, in the form of openraft. */
export function callAnswer({ logId, membership }: Extract<CallOutcome, { type: 'done' }>): Answer {
  const shown = { log_id: logIdJson(logId), data: { value: null }, membership: membershipJson(membership) };
  return jsonAnswer({ Ok: shown });
}

const LOG_ID = z.object({ leader_id: z.object({ term: z.int(), node_id: z.int() }), index: z.int() });
const MEMBERSHIP = z.object({
  configs: z.array(z.array(z.int())),
  nodes: z.record(z.string(), z.object({ addr: z.string() })),
});
const CHANGED = z.object({ log_id: LOG_ID, data: z.object({ value: z.null() }), membership: MEMBERSHIP });

export const MEMBERSHIP_CHANGED = {
  200: response('Done, with the new membership', { 'application/json': z.object({ Ok: CHANGED }) }),
};

export const SNAPSHOT = z.object({
  Ok: z.object({ log_id: LOG_ID, version: z.int(), bytes: z.int() }),
});

export const WRITE_PATH = '/write';

/** Routes that answer errors in the form of openraft. */
const CALLS: ReadonlySet<string> = new Set([
  '/add-learner',
  '/remove-learner',
  '/change-membership',
  '/transfer-leader',
  '/join',
  '/snapshot',
]);

/**
 * The errors of the cluster port: `"Err"` for a write, `{"Err":{"APIError":…}}` for a cluster call, and `{"err":…}` for all
 * other requests. Except for cluster calls, the message is also in a header.
 */
export function clusterProblems(addressOf: (node: number) => string | null): ProblemForm {
  return {
    render(problem, { basePath }) {
      const { reason, message } = problem;
      const status = STATUS_OF[reason];
      const error = CALLS.has(basePath) ? apiError(problem, addressOf) : null;
      if (error !== null)
        return jsonAnswer({ Err: { APIError: error } }, { status, headers: headersOf(problem) });
      // A header must be one line of ASCII, but a message may quote a client.
      const headers = { ...headersOf(problem), 'X-Metad-Error': message.replace(/[^\x20-\x7e]/g, '?') };
      return jsonAnswer(basePath === WRITE_PATH ? 'Err' : { err: { code: status, message } }, {
        status,
        headers,
      });
    },
    contentAt: (basePath) => ({ 'application/json': basePath === WRITE_PATH ? z.literal('Err') : PROBLEM }),
  };
}

const PROBLEM = z.union([
  z.object({ err: z.object({ code: z.int(), message: z.string() }) }),
  z.object({ Err: z.object({ APIError: z.looseObject({}) }) }),
]);

/** Returns null for problems that have no equivalent in openraft. */
function apiError(
  { reason, message, details = {} }: Problem,
  addressOf: (node: number) => string | null,
): BigJson {
  switch (reason) {
    case 'badRequest':
    case 'tooLarge':
      return { BadRequest: { message } };
    case 'noLeader': {
      const { leader = null } = details;
      const addr = typeof leader === 'number' ? addressOf(leader) : null;
      return {
        ForwardToLeader: { leader_id: leader, leader_node: addr === null ? null : { addr }, message },
      };
    }
    case 'inProgress':
      return {
        ChangeMembershipError: { InProgress: { membership_log_id: details.change ?? null, message } },
      };
    case 'emptyMembership':
      return { ChangeMembershipError: { EmptyMembership: { message } } };
    case 'learnerNotFound':
      return { ChangeMembershipError: { LearnerNotFound: { node_id: details.node ?? null, message } } };
    case 'conflict':
      return { ChangeMembershipError: { Conflict: { message } } };
    case 'unreachable':
      return { Unreachable: { message } };
    case 'unknownOutcome':
      return { Unknown: { message } };
    case 'noRoom':
      return { Storage: { message } };
    case 'overloaded':
    case 'stateFull':
    case 'stopping':
    case 'unavailable':
      return { Unavailable: { message } };
    default:
      return null;
  }
}

/**
 * The answer to `GET /metrics`: the fields of openraft's RaftMetrics, then our own. Only the leader knows the heartbeats and
 * the replication.
 */
export function metricsAnswer(options: {
  readonly status: RaftStatus;
  readonly identity: Pick<NodeIdentity, 'cluster' | 'instance'>;
  readonly applied: LogId;
  /** The last entry of the newest snapshot taken here. */
  readonly snapshot: LogId | null;
  readonly logIdOf: (index: RaftStatus['committed']) => LogId | undefined;
  readonly contact: QuorumContact;
  /** Whether this node knows that it was removed. */
  readonly isRemoved: boolean;
  /** Whether this node is connected to each other member. */
  readonly links: ReadonlyMap<NodeId, boolean>;
  /** See faultTolerance. */
  readonly faultTolerance: number;
  /** Why this node has no cluster yet. */
  readonly waitsFor: string | null;
  /** A quarantined node has no role, whatever `status` says. */
  readonly isQuarantined: boolean;
  /** The present level of the cluster, and the highest one that this node allows. */
  readonly featureLevel: { readonly present: number; readonly max: number };
  readonly disk: Pick<DiskRoom, 'freeBytes' | 'isShort'>;
  /** How many bytes of writes fit on each node's disk, as last reported. */
  readonly writableBytes: ReadonlyMap<NodeId, number>;
  /** The version of the state. */
  readonly version: number;
  /** The last erase in the state, the last one that has left the files, and what a rewrite of them does. */
  readonly erasure?: { readonly erased: number; readonly cleared: number; readonly progress: string | null };
  readonly stuckThreads: readonly string[];
  readonly droppedLogLines: number;
  readonly exposures: readonly Exposure[];
  /** More fields, for `metadctl check health`. */
  readonly health?: { readonly [name: string]: BigJson };
}): BigJson {
  const { status, applied, contact, isQuarantined } = options;
  const { membership } = status.membership;
  const leads = status.role === 'leader' && !isQuarantined;
  const acked = leads ? contact.lastQuorumAcked(status.id, membership) : null;
  const heartbeat = leads ? nodesJson(contact.heartbeats(status.id, membership), (nanos) => nanos) : null;
  const matched = new Map(
    [...status.peers].map(([node, peer]) => [node, options.logIdOf(peer.matched) ?? null]),
  );
  const replication = leads ? nodesJson(matched, (logId) => logId && logIdJson(logId)) : null;
  const metrics = {
    running_state: { Ok: null },
    id: status.id,
    current_term: status.term,
    vote: voteJson(status),
    last_log_index: status.lastLog.index,
    last_applied: optionalLogIdJson(applied),
    snapshot: options.snapshot && optionalLogIdJson(options.snapshot),
    purged: optionalLogIdJson(status.compacted),
    state: isQuarantined ? 'Shutdown' : stateName(status.role),
    current_leader: isQuarantined ? null : status.leader,
    millis_since_quorum_ack: acked === null ? null : Number((wallClockNanos() - acked) / 1_000_000n),
    last_quorum_acked: acked,
    membership_config: {
      log_id: optionalLogIdJson(status.membership.logId),
      membership: membershipJson(membership),
    },
    cluster: options.identity.cluster,
    instance: options.identity.instance,
    instances: nodesJson(membership.nodes, ({ instance }) => instance ?? null),
    links: nodesJson(options.links, (isLinked) => isLinked),
    fault_tolerance: options.faultTolerance,
    removed: options.isRemoved,
    waits_for: options.waitsFor,
    feature_level: options.featureLevel.present,
    max_feature_level: options.featureLevel.max,
    disk_free_bytes: options.disk.freeBytes,
    disk_short: options.disk.isShort,
    writable_bytes: nodesJson(options.writableBytes, (bytes) => bytes),
    version: options.version,
    erased_version: options.erasure?.erased ?? 0,
    cleared_version: options.erasure?.cleared ?? 0,
    rewrite: options.erasure?.progress ?? null,
    release: PACKAGE_VERSION,
    stuck_threads: options.stuckThreads,
    dropped_log_lines: options.droppedLogLines,
    exposures: options.exposures.map(({ fault, remedy }) => ({ fault, remedy })),
    ...options.health,
  };
  return { Ok: { ...metrics, heartbeat, replication }, heartbeat, replication };
}

/** The answer to `POST /snapshot`. */
export function snapshotAnswer({ meta, version, bytes }: SnapshotManifest): Answer {
  return jsonAnswer({ Ok: { log_id: logIdJson(meta.last), version, bytes } });
}

function voteJson({ term, leader, votedFor }: RaftStatus): BigJson {
  return { leader_id: { term, node_id: leader ?? votedFor }, committed: leader !== null };
}

function logIdJson({ term, leader, index }: LogId): BigJson {
  return { leader_id: { term, node_id: leader }, index };
}

function optionalLogIdJson(logId: LogId): BigJson {
  return logId.index === 0 ? null : logIdJson(logId);
}

function membershipJson({ configs, nodes }: Membership): BigJson {
  return {
    configs: configs.map((config) => [...config]),
    nodes: nodesJson(nodes, ({ addr }) => ({ addr })),
  };
}

function nodesJson<T>(nodes: ReadonlyMap<NodeId, T>, json: (value: T) => BigJson): BigJson {
  return Object.fromEntries([...nodes].map(([node, value]) => [node, json(value)]));
}

function stateName(role: Role): string {
  switch (role) {
    case 'leader':
      return 'Leader';
    case 'follower':
      return 'Follower';
    case 'learner':
      return 'Learner';
    case 'preCandidate':
    case 'candidate':
      return 'Candidate';
    default:
      return unreachable(role);
  }
}
