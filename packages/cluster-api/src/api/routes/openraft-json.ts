import type { SnapshotManifest } from '@metad/kv-store';
import {
  type Answer,
  answerOf,
  headersOf,
  type Problem,
  type ProblemForm,
  response,
  type ShapeOf,
  STATUS_OF,
} from '@metad/metad-api/internal';
import type { LogId, Membership, NodeId } from '@metad/raft-core';
import { z } from 'zod';
import type { CallOutcome } from '../../peers/wire/call.ts';
import type { ClientResult } from './client-types.ts';
import { LOG_ID, MEMBERSHIP, type NodeStatus, type STATUS_ANSWER } from './status-schema.ts';

// The JSON of the cluster port. Its responses and errors have the form of openraft, a Raft library for Rust: `{"Ok":…}`
// and `{"Err":…}`, as Rust serializes a `Result`.

/** Node.js implements `JSON.rawJSON`, but TypeScript's library does not declare it. */
const { rawJSON } = JSON as JSON & { rawJSON(text: string): unknown };

/** Like JSON.stringify, but a bigint becomes an integer with every digit: times in nanoseconds are too large for a double. */
export function stringifyBigJson(document: unknown): string {
  return JSON.stringify(document, (_, value) => (typeof value === 'bigint' ? rawJSON(String(value)) : value));
}

const JSON_FORM: Parameters<typeof answerOf>[0]['form'] = { format: 'json', pretty: false };

export function jsonAnswer(
  document: unknown,
  more: Partial<Pick<Answer, 'status' | 'version' | 'headers'>> = {},
): Answer {
  return answerOf({ form: JSON_FORM, body: stringifyBigJson(document), version: null, ...more });
}

/** The response to a successful cluster call, in the form of openraft. */
export function callAnswer({ logId, membership }: Extract<CallOutcome, { type: 'done' }>): Answer {
  const shown = { log_id: logIdJson(logId), data: { value: null }, membership: membershipJson(membership) };
  return jsonAnswer({ Ok: shown });
}

const CHANGED = z.object({ log_id: LOG_ID, data: z.object({ value: z.null() }), membership: MEMBERSHIP });

export const MEMBERSHIP_CHANGED = {
  200: response('Done, with the new membership', { 'application/json': z.object({ Ok: CHANGED }) }),
};

export const SNAPSHOT = z.object({
  Ok: z.object({
    log_id: LOG_ID,
    version: z.int(),
    bytes: z.int(),
  } satisfies ShapeOf<ClientResult<'takeSnapshot'>>),
});

export const WRITE_PATH = '/write';

/** The routes that return errors in openraft's format. */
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
): object | null {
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
    case 'preconditionFailed':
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

/** The response to `GET /metrics`. */
export function statusAnswer(status: NodeStatus): z.input<typeof STATUS_ANSWER> {
  return { Ok: status, heartbeat: status.heartbeat, replication: status.replication };
}

/** The response to `POST /snapshot`. */
export function snapshotAnswer({ meta, version, bytes }: SnapshotManifest): Answer {
  return jsonAnswer({ Ok: { log_id: logIdJson(meta.last), version, bytes } });
}

export function logIdJson({ term, leader, index }: LogId): z.input<typeof LOG_ID> {
  return { leader_id: { term, node_id: leader }, index };
}

export function membershipJson({ configs, nodes }: Membership): z.input<typeof MEMBERSHIP> {
  return {
    configs: configs.map((config) => [...config]),
    nodes: nodesJson(nodes, ({ addr }) => ({ addr })),
  };
}

export function nodesJson<T, Json>(
  nodes: ReadonlyMap<NodeId, T>,
  json: (value: T) => Json,
): Record<string, Json> {
  return Object.fromEntries([...nodes].map(([node, value]) => [node, json(value)]));
}
