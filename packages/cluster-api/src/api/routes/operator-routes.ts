import { createRoute, OpenAPIHono } from '@hono/zod-openapi';
import type { BackupRecord, PlaceOfBackup } from '@metad/metad-api/client';
import {
  addRoute,
  CONSISTENCY,
  FEW_VALUES,
  jsonBody,
  needs,
  type PortApp,
  queryOf,
  type Result,
  respond,
  response,
  type SchemaOf,
  type ShapeOf,
} from '@metad/metad-api/internal';
import { type NodeId, nodeId } from '@metad/raft-core';
import { z } from 'zod';
import type { Call, ChangeBasis, MemberChange } from '../../peers/wire/call.ts';
import { readNodeAddress } from '../../user-input/address.ts';
import type { ClientArguments, ClientResult } from './client-types.ts';
import { COMPARISON } from './comparison-schema.ts';
import { MEMBERSHIP_CHANGED, SNAPSHOT } from './openraft-json.ts';
import { STATUS_ANSWER } from './status-schema.ts';
import { whileConnected } from './while-connected.ts';

/** A request of an operator. Only the consensus thread can carry it out. */
export type NodeTask =
  | { readonly type: 'status' }
  /** Requests the status of this node and of all reachable members. */
  | { readonly type: 'members' }
  /** Sends a call to the leader: a membership change or a transfer of the leadership. */
  | { readonly type: 'call'; readonly call: Call }
  /** Tells this node the new addresses of members. */
  | {
      readonly type: 'moved';
      readonly addresses: readonly (readonly [NodeId, string])[];
      readonly basedOn?: ChangeBasis;
    }
  /** Allows the empty nodes to bootstrap a cluster, leaving out the nodes in `without`. */
  | { readonly type: 'found'; readonly without: readonly NodeId[] }
  | { readonly type: 'snapshot' }
  /** Rewrites the database files without their free pages. */
  | { readonly type: 'shrink' }
  /** Runs a consistency check on all nodes. */
  | { readonly type: 'compare'; readonly trusted: NodeId | null }
  | { readonly type: 'lastBackup' }
  | {
      readonly type: 'recordBackup';
      readonly record: BackupRecord;
      readonly place?: PlaceOfBackup | undefined;
      readonly requestKey: string;
    }
  | { readonly type: 'retireBackupPlace'; readonly name: string; readonly requestKey: string }
  | { readonly type: 'backup'; readonly consistency: 'local' | 'linearizable' };

/** Requests the settings and the diagnostics of the consensus thread, for a support bundle. */
export interface DebugTask {
  readonly type: 'debug';
  readonly durationMs: number;
}

/** Carries out a task. The signal of a long task is aborted when its client has disconnected. */
export type RunTask = (task: NodeTask, signal?: AbortSignal) => Promise<Result>;

const NODE_ID = z
  .int('a node id must be a positive integer')
  .min(1, 'a node id must be a positive integer')
  .transform(nodeId);
const ADDRESS = z
  .string()
  .refine(
    (text) => readNodeAddress(text) !== null,
    'an address must be a HOST:PORT that other nodes can reach',
  )
  .describe('HOST:PORT');

/** The client's body of `/add-learner`: `[ID, "HOST:PORT"]`. */
type AddedLearner = [ClientArguments<'addLearner'>[0], ClientArguments<'addLearner'>[1]];
/** The client's body of `/moved` is a list of these: the entries of its map. */
type MovedMember = ClientArguments<'moveMembers'>[0] extends Iterable<infer Entry> ? Entry : never;

export const LEARNER = z.union(
  [
    z.tuple([NODE_ID, ADDRESS] satisfies ShapeOf<AddedLearner> & ShapeOf<MovedMember>),
    z.object({ node_id: NODE_ID, addr: ADDRESS }).transform(({ node_id, addr }) => [node_id, addr] as const),
  ],
  'expected [ID, "HOST:PORT"]',
);
const VOTERS = z
  .array(NODE_ID, 'expected a list of node ids: [1, 2, 3]')
  .meta({ minItems: 1 }) satisfies SchemaOf<ClientArguments<'setVoters'>[0]>;

const CONDITION_FORM = /^\d{1,15}-\d{1,15}$/;
const CONDITION = z.object({
  'x-metad-if-membership': z
    .string()
    .regex(CONDITION_FORM, 'expected TERM-INDEX, such as 3-1042')
    .optional()
    .describe(
      '`current_term` and `membership_config.log_id.index` of the status on which the change is based, as TERM-INDEX. The change is refused with 412 if the members or the leader have changed since',
    ),
});

function conditionOf({ 'x-metad-if-membership': text }: z.output<typeof CONDITION>): {
  basedOn?: ChangeBasis;
} {
  const [term, index] = text?.split('-').map(Number) ?? [];
  return term === undefined || index === undefined ? {} : { basedOn: { term, index } };
}

const MOVED_FORM = 'expected a list of [ID, "HOST:PORT"]';
const MOVED = z.array(LEARNER, MOVED_FORM).min(1, MOVED_FORM) satisfies SchemaOf<MovedMember[]>;
const WITHOUT = z.preprocess(
  (text) => (typeof text === 'string' ? text.split(',').map(Number) : text),
  z.array(NODE_ID, 'expected node ids: 3,4').optional(),
);
// Not tied: no type of the client checks this body (see client-types.ts), because the client sends `without` in the
// query.
const FOUNDING = z
  .strictObject({ without: z.array(NODE_ID).optional() }, 'expected {} or {"without": [3, 4]}')
  .nullable();
const ACCEPTED = { 'application/json': z.object({ Ok: z.null() }) };
const FILE_SIZES = z.object({ bytes_before: z.int(), bytes: z.int() } satisfies ShapeOf<
  ClientResult<'shrink'>
>);

export const BACKUP_TYPE = 'application/vnd.sqlite3';

/** The routes with which operators manage the cluster and its nodes. Both the cluster and manage ports serve them. */
export function operatorRoutes(run: RunTask): PortApp {
  const app: PortApp = new OpenAPIHono();
  callRoutes(app, run);
  foundingRoutes(app, run);
  copyRoutes(app, run);
  compareRoute(app, run);
  return app;
}

function callRoutes(app: PortApp, run: RunTask): void {
  const add = <Body extends z.ZodType>(
    path: string,
    summary: string,
    body: Body,
    toCall: (body: z.output<Body>) => MemberChange,
  ): void => {
    const route = createRoute({
      method: 'post',
      path,
      operationId: path.slice(1).replace(/-(.)/, (_, letter: string) => letter.toUpperCase()),
      tags: ['members'],
      summary,
      ...needs(['membership']),
      request: {
        headers: CONDITION,
        body: jsonBody<z.ZodType<MemberChange>>(body.transform(toCall), {
          required: !body.safeParse(null).success,
        }),
      },
      'x-max-body-values': FEW_VALUES,
      responses: MEMBERSHIP_CHANGED,
    });
    addRoute(app, route, async (c) => {
      const call = { ...c.req.valid('json'), ...conditionOf(c.req.valid('header')) };
      return respond(c, await whileConnected(c, (signal) => run({ type: 'call', call }, signal)));
    });
  };
  add('/add-learner', 'Add a node that receives the log but does not vote', LEARNER, ([node, addr]) => ({
    type: 'addLearner',
    node,
    addr,
  }));
  const learner = NODE_ID satisfies SchemaOf<ClientArguments<'removeLearner'>[0]>;
  add('/remove-learner', 'Remove a node that does not vote', learner, (node) => ({
    type: 'removeLearner',
    node,
  }));
  add('/change-membership', 'Set the nodes that vote', VOTERS, (voters) => ({
    type: 'changeMembership',
    voters,
  }));
  const successor = z.union([NODE_ID, z.null()], 'expected a node id or null').meta({
    type: 'integer',
    description:
      'The id of the new leader. If the body is missing or null, the current leader chooses its successor',
  }) satisfies SchemaOf<ClientArguments<'transferLeader'>[0]>;
  add('/transfer-leader', 'Make another node the leader', successor, (to) => ({
    type: 'transferLeader',
    to,
  }));
}

function foundingRoutes(app: PortApp, run: RunTask): void {
  // This route works without a leader, because no leader can be elected when all nodes have new addresses.
  const moved = createRoute({
    method: 'post',
    path: '/moved',
    operationId: 'moveMembers',
    tags: ['members'],
    summary:
      'Give this node the new addresses of members. They are saved in the membership as soon as the cluster has a leader',
    ...needs(['membership']),
    request: { headers: CONDITION, body: jsonBody(MOVED) },
    'x-max-body-values': FEW_VALUES,
    responses: { 200: response('Accepted', ACCEPTED) },
  });
  addRoute(app, moved, async (c) => {
    const task = {
      type: 'moved',
      addresses: c.req.valid('json'),
      ...conditionOf(c.req.valid('header')),
    } as const;
    return respond(c, await whileConnected(c, () => run(task)));
  });
  const found = createRoute({
    method: 'post',
    path: '/found',
    operationId: 'found',
    tags: ['members'],
    summary:
      'Allow the members in initial_cluster to bootstrap their cluster. ?without=3,4 excludes nodes 3 and 4',
    ...needs(['membership']),
    request: {
      query: queryOf(z.object({ without: WITHOUT })),
      body: jsonBody(FOUNDING, { required: false }),
    },
    'x-max-body-values': FEW_VALUES,
    responses: {
      200: response(
        'Bootstrap is allowed, and starts as soon as all included members are reachable',
        ACCEPTED,
      ),
    },
  });
  addRoute(app, found, async (c) => {
    const without = [c.req.valid('query'), c.req.valid('json')].flatMap((given) => given?.without ?? []);
    return respond(c, await run({ type: 'found', without }));
  });
}

/** Routes that copy the state: a snapshot, a rewrite of the files, and a backup. */
function copyRoutes(app: PortApp, run: RunTask): void {
  const snapshot = createRoute({
    method: 'post',
    path: '/snapshot',
    operationId: 'takeSnapshot',
    tags: ['node'],
    summary: 'Take a snapshot of the state of this node',
    ...needs(['membership']),
    responses: {
      200: response('The log position and size of the snapshot', { 'application/json': SNAPSHOT }),
    },
  });
  addRoute(app, snapshot, async (c) => respond(c, await run({ type: 'snapshot' })));
  const shrink = createRoute({
    ...snapshot,
    path: '/shrink',
    operationId: 'shrink',
    summary: 'Rewrite the database files of this node to return unused space to the file system',
    responses: {
      200: response('The total size of the state database and the Raft log, before and after the rewrite', {
        'application/json': z.object({ Ok: FILE_SIZES }),
      }),
    },
  });
  addRoute(app, shrink, async (c) => respond(c, await run({ type: 'shrink' })));
  const backup = createRoute({
    method: 'get',
    path: '/backup',
    operationId: 'getBackup',
    tags: ['node'],
    summary:
      'Download a backup. With consistency=local, no quorum is needed, but the backup may be missing recent writes',
    ...needs(['backup']),
    request: { query: queryOf(z.object({ consistency: CONSISTENCY.default('linearizable') })) },
    responses: {
      200: response('A backup for metadctl restore', {
        [BACKUP_TYPE]: z.string().meta({ format: 'binary' }),
      }),
    },
  });
  addRoute(app, backup, async (c) => {
    const { http } = c.var;
    const query = c.req.valid('query');
    // Without a body there is no need to copy the state. As a stream, the response has no Content-Length.
    if (http.method === 'HEAD')
      return respond(c, { headers: { 'Content-Type': BACKUP_TYPE }, stream: new Blob([]).stream() });
    const task = { type: 'backup', consistency: query.consistency } as const;
    return respond(c, await whileConnected(c, (signal) => run(task, signal)));
  });
}

function compareRoute(app: PortApp, run: RunTask): void {
  const body = z
    .strictObject(
      {
        trust: NODE_ID.optional().describe(
          'The voter whose data is declared correct. Every node with different data replaces its own copy',
        ),
      } satisfies ShapeOf<Pick<NonNullable<ClientArguments<'compare'>[0]>, 'trust'>>,
      'expected {} or {"trust": ID}',
    )
    .nullable();
  const route = createRoute({
    method: 'post',
    path: '/compare',
    operationId: 'compareRows',
    tags: ['members'],
    summary: 'Check that all nodes have the same data. Does not create a data version',
    ...needs(['membership']),
    request: { body: jsonBody(body, { required: false }) },
    'x-max-body-values': FEW_VALUES,
    responses: {
      200: response(
        'The result of the consistency check. A voter reports on all members, and a learner only on the voters',
        {
          'application/json': z.object({ Ok: COMPARISON }),
        },
      ),
    },
  });
  addRoute(app, route, async (c) =>
    respond(c, await run({ type: 'compare', trusted: c.req.valid('json')?.trust ?? null })),
  );
}

/** Adds the route with the status of a node: `/metrics` on the cluster port, `/v1/cluster/status` on the manage port. */
export function statusRoute(app: PortApp, path: string, run: RunTask): void {
  const route = createRoute({
    method: 'get',
    path,
    operationId: 'getStatus',
    tags: ['node'],
    summary:
      'Show the status of this node and its view of the cluster, in the JSON format of the openraft library',
    ...needs(['metrics']),
    responses: {
      200: response('Metrics', { 'application/json': STATUS_ANSWER }),
    },
  });
  addRoute(app, route, async (c) => respond(c, await run({ type: 'status' })));
}
