import { type Route, route } from '@metad/metad-api';
import { z } from 'zod';
import { operatorRoutes, type RunTask, statusRoute } from '../routes/operator-routes.ts';

const PREFIX = '/v1/cluster';

/**
 * Routes of the cluster port that the manage port has too, so that operators need one address and one credential. The
 * declarations are the same. The consensus thread does the work.
 */
export function clusterRoutes(run: RunTask): Route[] {
  return [
    statusRoute(`${PREFIX}/status`, run),
    membersRoute(run),
    ...operatorRoutes(run).map((route) => ({ ...route, path: PREFIX + route.path })),
  ];
}

/** Only operators need this: a program that watches the cluster asks each node for itself. */
function membersRoute(run: RunTask): Route {
  return route({
    method: 'GET',
    path: `${PREFIX}/members`,
    tag: 'members',
    summary: 'Show the status of this node, then of each member that answers it',
    scope: 'metrics',
    answers: {
      200: {
        description: 'The status of each, as in /v1/cluster/status',
        content: { 'application/json': z.object({ Ok: z.array(z.looseObject({ id: z.int() })) }) },
      },
    },
    handle: () => run({ type: 'members' }),
  });
}
