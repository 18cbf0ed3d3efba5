import { CONSISTENCY, type Result, type Route, route } from '@metad/metad-api';
import { FEW_VALUES } from '@metad/metad-api/internal';
import { type NodeId, nodeId } from '@metad/raft-core';
import { z } from 'zod';
import { readNodeAddress } from '../../base/config/address.ts';
import type { Call } from '../../peers/wire/call.ts';
import { MEMBERSHIP_CHANGED, SNAPSHOT } from './openraft-json.ts';

/** A request of an operator. Only the consensus thread can carry it out. */
export type NodeTask =
  | { readonly type: 'status' }
  /** Asks for the status of this node and of all members that answer it. */
  | { readonly type: 'members' }
  /** Sends a call to the leader. */
  | { readonly type: 'call'; readonly call: Call }
  | { readonly type: 'moved'; readonly addresses: readonly (readonly [NodeId, string])[] }
  | { readonly type: 'found'; readonly without: readonly NodeId[] }
  | { readonly type: 'snapshot' }
  | { readonly type: 'backup'; readonly consistency: 'local' | 'linearizable' };

/** Carries out a task. The signal of a long one is aborted when its client has disconnected. */
export type RunTask = (task: NodeTask, signal?: AbortSignal) => Promise<Result>;

const NODE_ID = z
  .int('a node id is a positive integer')
  .min(1, 'a node id is a positive integer')
  .transform(nodeId);
const ADDRESS = z
  .string()
  .refine((text) => readNodeAddress(text) !== null, 'an address is HOST:PORT, one that other nodes can reach')
  .meta({ pattern: '^[A-Za-z][A-Za-z0-9]{0,60}:[1-9][0-9]{0,3}$' });
export const LEARNER = z.union(
  [
    z.tuple([NODE_ID, ADDRESS]),
    z.object({ node_id: NODE_ID, addr: ADDRESS }).transform(({ node_id, addr }) => [node_id, addr] as const),
  ],
  'expected [ID, "HOST:PORT"]',
);
const VOTERS = z.array(NODE_ID, 'expected a list of node ids: [1, 2, 3]').meta({ minItems: 1 });

const MOVED_FORM = 'expected a list of [ID, "HOST:PORT"]';
const MOVED = z.array(LEARNER, MOVED_FORM).min(1, MOVED_FORM);
const WITHOUT = z.preprocess(
  (text) => (typeof text === 'string' ? text.split(',').map(Number) : text),
  z.array(NODE_ID, 'expected node ids: 3,4').optional(),
);
const ACCEPTED = { 'application/json': z.object({ Ok: z.null() }) };

export const BACKUP_TYPE = 'application/vnd.sqlite3';

/** Routes with which operators manage the cluster and its nodes. The cluster and the manage port have them. */
export function operatorRoutes(run: RunTask): Route[] {
  return [
    callRoute(
      '/add-learner',
      'Add a node that receives the log but does not vote',
      LEARNER,
      run,
      ([node, addr]) => ({ type: 'addLearner', node, addr }),
    ),
    callRoute('/remove-learner', 'Remove a node that does not vote', NODE_ID, run, (node) => ({
      type: 'removeLearner',
      node,
    })),
    callRoute('/change-membership', 'Set the nodes that vote', VOTERS, run, (voters) => ({
      type: 'changeMembership',
      voters,
    })),
    callRoute(
      '/transfer-leader',
      'Make another node the leader',
      z.union([NODE_ID, z.null()], 'expected a node id or null'),
      run,
      (to) => ({ type: 'transferLeader', to }),
    ),
    // This works without a leader: when all nodes have new addresses, there can't be one.
    route({
      method: 'POST',
      path: '/moved',
      tag: 'members',
      summary: 'Tell this node new addresses of members. The leader records them, as soon as there is one',
      scope: 'membership',
      body: MOVED,
      maxBodyValues: FEW_VALUES,
      answers: { 200: { description: 'Accepted', content: ACCEPTED } },
      handle: ({ body }) => run({ type: 'moved', addresses: body }),
    }),
    route({
      method: 'POST',
      path: '/found',
      tag: 'members',
      summary: 'Let the members in initial_cluster found their cluster. Leave out the members in "without"',
      scope: 'membership',
      query: z.object({ without: WITHOUT }),
      answers: {
        200: { description: 'Allowed. They found it as soon as all of them answer', content: ACCEPTED },
      },
      handle: ({ query }) => run({ type: 'found', without: query.without ?? [] }),
    }),
    route({
      method: 'POST',
      path: '/snapshot',
      tag: 'node',
      summary: 'Take a snapshot of the state of this node',
      scope: 'membership',
      answers: {
        200: {
          description: 'The position and size of the snapshot',
          content: { 'application/json': SNAPSHOT },
        },
      },
      handle: () => run({ type: 'snapshot' }),
    }),
    route({
      method: 'GET',
      path: '/backup',
      tag: 'node',
      summary:
        'Download a backup. With consistency=local, the state of this node as it is, which needs no quorum',
      scope: 'backup',
      query: z.object({ consistency: CONSISTENCY.default('linearizable') }),
      answers: {
        200: { description: 'A backup for metadctl restore', content: { [BACKUP_TYPE]: z.string() } },
      },
      async handle({ http, query }) {
        // Without a body there is no need to copy the state.
        if (http.method === 'HEAD')
          return { status: 200, contentType: BACKUP_TYPE, body: '', length: 0, version: null, headers: {} };
        const client = new AbortController();
        const unsubscribe = http.onGone(() => client.abort());
        return run({ type: 'backup', consistency: query.consistency }, client.signal).finally(unsubscribe);
      },
    }),
  ];
}

/** Shows the status of a node. The cluster port has it as `/metrics`. */
export function statusRoute(path: string, run: RunTask): Route {
  return route({
    method: 'GET',
    path,
    tag: 'node',
    summary: 'Show the status of this node and its view of the cluster, in the form of openraft',
    scope: 'metrics',
    answers: {
      200: {
        description: 'Metrics',
        content: { 'application/json': z.object({ Ok: z.looseObject({}) }).loose() },
      },
    },
    handle: () => run({ type: 'status' }),
  });
}

function callRoute<Body extends z.ZodType>(
  path: string,
  summary: string,
  body: Body,
  run: RunTask,
  toCall: (body: z.output<Body>) => Call,
): Route {
  return route({
    method: 'POST',
    path,
    tag: 'members',
    summary,
    scope: 'membership',
    body,
    maxBodyValues: FEW_VALUES,
    isBodyOptional: body.safeParse(null).success,
    answers: MEMBERSHIP_CHANGED,
    handle: (request) => run({ type: 'call', call: toCall(request.body) }),
  });
}
