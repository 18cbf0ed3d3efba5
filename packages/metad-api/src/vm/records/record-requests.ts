import type { RouteConfig, RouteHandler } from '@hono/zod-openapi';
import type { Operations, Precondition } from '@metad/kv-store';
import { HOSTS_LEVEL, ROOT, type StateView } from '@metad/kv-store/internal';
import { z } from 'zod';
import { clientInAnySpelling } from '../../core/http/client-name.ts';
import { badRequest, type Checked, ok, type Problem, unavailable } from '../../core/http/problem.ts';
import type { ManageParts } from '../../core/manage/base/common.ts';
import { type CONDITIONAL_HEADERS, conditionsAt } from '../../core/manage/write/conditions.ts';
import { addRoute } from '../../core/routing/add-route.ts';
import type { PortApp, PortContext, PortEnv, RequestVariables } from '../../core/routing/context.ts';
import { respond } from '../../core/routing/respond.ts';

// The checks that the routes for hosts, profiles, ranges and networks share.

/** Like `addRoute`, and calls the handler only after `ensureReadable`. */
export function addReadRoute<Route extends RouteConfig>(
  app: PortApp,
  route: Route,
  parts: ManageParts,
  handler: RouteHandler<Route, PortEnv>,
): void {
  const handle = handler as unknown as (c: PortContext) => Response | Promise<Response>;
  addRoute<RouteConfig>(app, route, (async (c: PortContext) => {
    const problem = await ensureReadable(c.var, parts);
    return problem === null ? handle(c) : respond(c, problem);
  }) as never);
}

/** Returns a problem unless this node may serve a read of hosts, ranges or networks. */
export async function ensureReadable(
  { http, search }: RequestVariables,
  { freshness, feed }: ManageParts,
): Promise<Problem | null> {
  return (await freshness.ensure(http, search, 'linearizable')) ?? feed.read(findMissingHosts);
}

/**
 * A state that was stored by release 0.1.0 or 0.2.0 has mappings, but gets their hosts only when its feature level is
 * raised. Until then, a read must not report that there are no hosts.
 */
function findMissingHosts(view: StateView): Problem | null {
  if (view.featureLevel() >= HOSTS_LEVEL) return null;
  if (view.leavesPage('mapping', ROOT, { after: null, limit: 1 }).length === 0) return null;
  return unavailable('the stored mappings have not been converted to hosts yet; try again');
}

/**
 * Like `conditionsAt`, for a host or a profile. If the write changes the record's data, `If-Match` must hold for the
 * data too. Otherwise one of two parallel edits of the data would be lost, although both had the record's ETag.
 */
export function conditionsOfRecord(
  headers: z.output<typeof CONDITIONAL_HEADERS>,
  {
    tree,
    name,
    operations,
  }: { readonly tree: 'host' | 'profile'; readonly name: string; readonly operations: Operations },
): Checked<Precondition[]> {
  const conditions = conditionsAt(headers, { tree, path: `/${name}` });
  if (conditions.type === 'problem' || !operations.some((one) => 'tree' in one)) return conditions;
  const ofData = conditions.value.flatMap((one) =>
    one.type === 'unchangedSince' ? { ...one, tree: `${tree}Data` as const } : [],
  );
  return ok([...conditions.value, ...ofData]);
}

/**
 * Returns a problem if the body and the path specify different records, because the client has then mixed up two
 * records. An equal name is allowed, so that a record that was read can be written back.
 */
export function findOtherName(field: string, inBody: string | undefined, inPath: string): Problem | null {
  if (inBody === undefined || inBody === inPath) return null;
  const given = JSON.stringify(inBody.slice(0, 300));
  return badRequest(
    `"${field}" is ${given}, but the URL path specifies ${inPath}; omit this field from the body`,
  );
}

/** An IP address or a MAC address in a query, with or without its network. */
export const CLIENT_ADDRESS = z
  .string()
  .refine(
    (text) => clientInAnySpelling(text) !== null,
    'expected an address such as 10.0.0.5 or 10.0.0.5@red',
  );
