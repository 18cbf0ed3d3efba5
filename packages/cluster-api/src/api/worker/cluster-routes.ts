import { createRoute } from '@hono/zod-openapi';
import type { PlaceOfBackup } from '@metad/metad-api/client';
import {
  addRoute,
  FEW_VALUES,
  jsonBody,
  needs,
  type PortApp,
  queryOf,
  requestKeyOf,
  respond,
  response,
  type SchemaOf,
  type ShapeOf,
  WRITE_HEADERS,
} from '@metad/metad-api/internal';
import { z } from 'zod';
import type { ClientArguments, ClientResult } from '../routes/client-types.ts';
import { operatorRoutes, type RunTask, statusRoute } from '../routes/operator-routes.ts';
import {
  BACKUP_PLACE,
  BACKUP_RECORD,
  MEMBER_STATUS,
  NODE_STATUS,
  PLACE_NAME,
} from '../routes/status-schema.ts';

const PREFIX = '/v1/cluster';

/** The client splits this list into its first status, `asked`, and the `others`. */
const MEMBERS = z.array(MEMBER_STATUS) satisfies SchemaOf<ClientResult<'members'>['others']>;

const BACKUP_STATUS = z.object({
  ...NODE_STATUS.pick({ cluster: true, last_backup: true, backup_places: true }).shape,
  now: z.iso
    .datetime()
    .nullable()
    .describe(
      "The time that the nodes share, which follows the median of the voters' clocks. Null: this node does not know it yet",
    ),
  disputed: z
    .literal(true)
    .describe(
      'Present while members have different data and neither a quorum nor an operator has determined which copy is correct',
    )
    .optional(),
} satisfies ShapeOf<ClientResult<'lastBackup'>>);

const PLACE = z.strictObject({
  name: PLACE_NAME,
  scheduled: z
    .boolean()
    .describe(
      'Whether backups to this place (folder or bucket prefix) are scheduled. If false, the place is monitored for overdue backups only after its second backup',
    ),
  checked: BACKUP_PLACE.shape.checked,
} satisfies ShapeOf<PlaceOfBackup>);

/** The records of all places must fit into the status that one member reads from another. */
const MAX_PLACED_LOCATION_BYTES = 2048;

const NEW_BACKUP = z
  .strictObject({
    ...BACKUP_RECORD.shape,
    place: PLACE.optional().describe(
      'The name of the folder or bucket prefix that contains the backup. If set, the backup is also recorded as the latest one there',
    ),
  } satisfies ShapeOf<ClientArguments<'recordBackup'>[0]>)
  .refine(
    ({ place, location }) =>
      !place || Buffer.byteLength(JSON.stringify(location)) <= MAX_PLACED_LOCATION_BYTES,
    {
      path: ['location'],
      message: `expected at most ${MAX_PLACED_LOCATION_BYTES} bytes as JSON when the "place" field is set`,
    },
  );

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
    summary: 'Show the status of this node, followed by the status of each reachable member',
    ...needs(['metrics']),
    responses: {
      200: response('The status of each member, in the format of /v1/cluster/status', {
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
  const headers = WRITE_HEADERS.pick({ 'idempotency-key': true });
  const read = createRoute({
    ...common,
    method: 'get',
    operationId: 'getLastBackup',
    summary: 'Show the id of the cluster, its time and its last recorded backups, as this node knows them',
    ...needs(['backup', 'metrics']),
    responses: {
      200: response('The id of the cluster, its last recorded backups and its current time', {
        'application/json': z.object({ Ok: BACKUP_STATUS }),
      }),
    },
  });
  addRoute(app, read, async (c) => respond(c, await run({ type: 'lastBackup' })));
  const record = createRoute({
    ...common,
    method: 'post',
    operationId: 'recordBackup',
    summary: 'Record that a backup is safely stored. Does not create a data version',
    ...needs(['backup']),
    request: { headers, body: jsonBody(NEW_BACKUP) },
    'x-max-body-values': FEW_VALUES,
    responses: { 200: response('Recorded', { 'application/json': z.object({ Ok: z.null() }) }) },
  });
  addRoute(app, record, async (c) => {
    const { place, ...backup } = c.req.valid('json');
    const requestKey = requestKeyOf(c, [backup, place]);
    return respond(c, await run({ type: 'recordBackup', record: backup, place, requestKey }));
  });
  const retire = createRoute({
    ...common,
    method: 'delete',
    path: `${PREFIX}/backup-places`,
    operationId: 'retireBackupPlace',
    summary:
      'Stop monitoring a place (folder or bucket prefix) for overdue backups. Does not create a data version',
    // The scope `backup` is not enough, because retiring a place silences its alert.
    ...needs(['admin']),
    request: { headers, query: queryOf(z.object({ name: PLACE_NAME })) },
    responses: { 200: response('Retired', { 'application/json': z.object({ Ok: z.null() }) }) },
  });
  addRoute(app, retire, async (c) => {
    const { name } = c.req.valid('query');
    return respond(c, await run({ type: 'retireBackupPlace', name, requestKey: requestKeyOf(c, name) }));
  });
}
