import { createRoute } from '@hono/zod-openapi';
import { needs, type PortApp, respond } from '@metad/metad-api';
import {
  addRoute,
  FEW_VALUES,
  jsonBody,
  response,
  type SchemaOf,
  type ShapeOf,
} from '@metad/metad-api/internal';
import { z } from 'zod';
import type { ClientArguments, ClientResult } from '../routes/client-types.ts';
import { operatorRoutes, type RunTask, statusRoute } from '../routes/operator-routes.ts';
import { BACKUP_RECORD, MEMBER_STATUS, NODE_STATUS } from '../routes/status-schema.ts';

const PREFIX = '/v1/cluster';

/** The client splits this list into its first status, `asked`, and the `others`. */
const MEMBERS = z.array(MEMBER_STATUS) satisfies SchemaOf<ClientResult<'members'>['others']>;

const BACKUP_STATUS = z.object({
  ...NODE_STATUS.pick({ cluster: true, last_backup: true }).shape,
  now: z.iso.datetime().nullable().describe("The cluster's time. Null: this node does not know it yet"),
} satisfies ShapeOf<ClientResult<'lastBackup'>>);

const NEW_BACKUP = z.strictObject(BACKUP_RECORD.shape satisfies ShapeOf<ClientArguments<'recordBackup'>[0]>);

/**
 * Routes of the cluster port that the manage port has too, so that operators need one address and one credential. The
 * declarations are the same. The consensus thread does the work.
 */
export function clusterRoutes(app: PortApp, run: RunTask): void {
  statusRoute(app, `${PREFIX}/status`, run);
  // Only operators need this: a program that watches the cluster asks each node for its own status.
  const route = createRoute({
    method: 'get',
    path: `${PREFIX}/members`,
    operationId: 'getMembers',
    tags: ['members'],
    summary: 'Show the status of this node, then of each member that answers it',
    ...needs(['metrics']),
    responses: {
      200: response('The status of each, as in /v1/cluster/status', {
        'application/json': z.object({ Ok: MEMBERS }),
      }),
    },
  });
  addRoute(app, route, async (c) => respond(c, await run({ type: 'members' })));
  app.route(PREFIX, operatorRoutes(run));
  lastBackupRoutes(app, run);
}

function lastBackupRoutes(app: PortApp, run: RunTask): void {
  const common = { path: `${PREFIX}/last-backup`, tags: ['node'] };
  const read = createRoute({
    ...common,
    method: 'get',
    operationId: 'getLastBackup',
    summary: 'Show the id of the cluster, its time and its last recorded backup, as this node knows them',
    ...needs(['backup', 'metrics']),
    responses: {
      200: response('Two fields of the status, and the time', {
        'application/json': z.object({ Ok: BACKUP_STATUS }),
      }),
    },
  });
  addRoute(app, read, async (c) => respond(c, await run({ type: 'lastBackup' })));
  const record = createRoute({
    ...common,
    method: 'post',
    operationId: 'recordBackup',
    summary: 'Record that a backup is safely stored. It makes no version, and needs feature level 5',
    ...needs(['backup']),
    request: { body: jsonBody(NEW_BACKUP) },
    'x-max-body-values': FEW_VALUES,
    responses: { 200: response('Recorded', { 'application/json': z.object({ Ok: z.null() }) }) },
  });
  addRoute(app, record, async (c) =>
    respond(c, await run({ type: 'recordBackup', record: c.req.valid('json') })),
  );
}
