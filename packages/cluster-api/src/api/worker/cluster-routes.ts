import { createRoute } from '@hono/zod-openapi';
import { needs, type PortApp, respond } from '@metad/metad-api';
import { addRoute, response } from '@metad/metad-api/internal';
import { z } from 'zod';
import { operatorRoutes, type RunTask, statusRoute } from '../routes/operator-routes.ts';
import { MEMBER_STATUS } from '../routes/status-schema.ts';

const PREFIX = '/v1/cluster';

/**
 * Routes of the cluster port that the manage port has too, so that operators need one address and one credential. The
 * declarations are the same. The consensus thread does the work.
 */
export function clusterRoutes(app: PortApp, run: RunTask): void {
  statusRoute(app, `${PREFIX}/status`, run);
  // Only operators need this: a program that watches the cluster asks each node for itself.
  const route = createRoute({
    method: 'get',
    path: `${PREFIX}/members`,
    operationId: 'getMembers',
    tags: ['members'],
    summary: 'Show the status of this node, then of each member that answers it',
    ...needs(['metrics']),
    responses: {
      200: response('The status of each, as in /v1/cluster/status', {
        'application/json': z.object({ Ok: z.array(MEMBER_STATUS) }),
      }),
    },
  });
  addRoute(app, route, async (c) => respond(c, await run({ type: 'members' })));
  app.route(PREFIX, operatorRoutes(run));
}
