import { createRoute } from '@hono/zod-openapi';
import { type Version, version as versionOf } from '@metad/kv-store';
import { z } from 'zod';
import type { AppliedState, RolloutHost, Rollout as RolloutResponse } from '../../../client/delivery.ts';
import { badOption, ok, type Problem, refuse } from '../../../core/http/problem.ts';
import {
  documentContent,
  ensureReadable,
  LIMIT,
  pageSize,
  READ_QUERY,
  VERSION,
} from '../../../core/manage/base/common.ts';
import { addRoute } from '../../../core/routing/add-route.ts';
import type { PortApp } from '../../../core/routing/context.ts';
import { respond } from '../../../core/routing/respond.ts';
import {
  needs,
  queryOf,
  response,
  type ShapeOf,
  SWITCH,
  wholeNumber,
} from '../../../core/routing/schemas.ts';
import { CLAIM, respondWith, UNRESPONSIVE_NODES } from '../../peer-queries/delivery-answer.ts';
import type { DeliveryParts } from '../delivery-parts.ts';
import { Rollout } from '../rollout/rollout.ts';
import { readVersionChange } from '../rollout/version-change.ts';
import type { Scan } from '../scan/scans.ts';

const MAX_ACTIVE_SECONDS = 365 * 86_400;

const STATE = z.enum(
  ['delivered', 'behind', 'idle', 'unknown', 'applied', 'failed'],
  'expected "delivered", "behind", "idle" or "unknown"; with applied=true also "applied" or "failed"',
);

/**
 * The states that keep a rollout from being complete. `bySends` applies normally. `byClaims` applies with
 * `applied=true`, where each guest must claim (say in a later request) that it has applied the version.
 */
const BLOCKING_STATES: Readonly<Record<'bySends' | 'byClaims', readonly AppliedState[]>> = {
  bySends: ['behind', 'unknown'],
  byClaims: ['failed', 'delivered', 'behind', 'unknown'],
};

const QUERY = z.object({
  state: z
    .preprocess((text) => (typeof text === 'string' ? text.split(',') : text), z.array(STATE))
    .meta({ param: { style: 'form', explode: false } })
    .optional()
    .describe(
      'Lists only the hosts in these states. Default: behind,unknown; with `applied` also failed,delivered',
    ),
  applied: SWITCH.describe('Requires the hosts to report that they have applied the version'),
  active: wholeNumber({ min: 1, max: MAX_ACTIVE_SECONDS }, `expected 1 to ${MAX_ACTIVE_SECONDS} seconds`)
    .optional()
    .describe(
      'Considers only requests that are open, or at most this many seconds old. A node that restarted or became unreachable before that period does not cause the state `unknown` for any host',
    ),
  pause: wholeNumber({ min: 1, max: MAX_ACTIVE_SECONDS }, `expected 1 to ${MAX_ACTIVE_SECONDS} seconds`)
    .optional()
    .describe(
      'The longest interval between two requests of a running guest, in seconds. After a node restarts or becomes unreachable, an address range is `unknown` only for this long',
    ),
  limit: LIMIT.optional(),
  ...READ_QUERY,
});

const HOST = z
  .object({
    state: STATE,
    host: z.string().nullable(),
    address: z
      .string()
      .nullable()
      .describe(
        'The address of the guest. Null for a whole range, and for a host that has no address and has sent no request',
      ),
    range: z.string().nullable(),
    node: z
      .int()
      .nullable()
      .describe(
        'The node that served the request that determines `state`. `path`, `version`, `time` and `waiting` describe the same request',
      ),
    path: z.string().nullable(),
    version: z.int().nullable().describe('The last version that was sent for this path'),
    time: z.iso.datetime().nullable(),
    waiting: z.boolean(),
    reason: z
      .string()
      .nullable()
      .describe("Why the state is `unknown`, or why the host's last request was refused"),
    supersededBy: z
      .int()
      .nullable()
      .describe('The later version that replaced the change before this host received it'),
    claim: CLAIM.nullable()
      .optional()
      .describe(
        "Only with `applied`: the guest's latest report of an applied or failed version for this path",
      ),
    failingSince: z
      .int()
      .nullable()
      .optional()
      .describe('Only with `applied`: the earlier version since which a failed host has been failing'),
    lockedOut: z
      .boolean()
      .optional()
      .describe('Only with `applied`: whether a failed host has lost its access to the metadata'),
  } satisfies ShapeOf<RolloutHost<AppliedState>>)
  .meta({ id: 'RolloutHost' });
const ROLLOUT = z
  .object({
    version: z.int(),
    complete: z
      .boolean()
      .describe(
        'True if no host is `behind` or `unknown`. With `applied`, no host may be `failed` or `delivered` either',
      ),
    exact: z
      .boolean()
      .describe('False if the history does not record what this version, or a later version, changed'),
    unkept: z.int().nullable().describe('If `exact` is false: the version whose changes are not recorded'),
    supersededBy: z
      .int()
      .nullable()
      .describe(
        'A later version that has replaced a change before a host received it. The rollout can then never complete',
      ),
    counts: z.object({
      delivered: z.int(),
      behind: z.int(),
      idle: z.int(),
      unknown: z.int(),
      applied: z
        .int()
        .optional()
        .describe(
          'The number of hosts that have applied the version. This count and `failed` are present only with applied=true',
        ),
      failed: z.int().optional(),
    } satisfies ShapeOf<RolloutResponse['counts']>),
    failingBefore: z
      .int()
      .optional()
      .describe('Only with `applied`: how many of the failed hosts were failing before this version'),
    hosts: z.array(HOST),
    truncated: z.boolean(),
    silent: UNRESPONSIVE_NODES,
  } satisfies ShapeOf<RolloutResponse<AppliedState>>)
  .meta({ id: 'Rollout' });

/** Adds `/v1/rollout/:version`, which tells which hosts were sent the changes of a version, or have applied them. */
export function rolloutRoute(app: PortApp, parts: DeliveryParts): void {
  const route = createRoute({
    method: 'get',
    path: '/v1/rollout/:version',
    operationId: 'getRollout',
    tags: ['clients'],
    summary:
      'Show the rollout of a version: which affected hosts were sent its changes, or have applied them',
    ...needs(['read', 'rules']),
    request: { params: z.object({ version: VERSION }), query: queryOf(QUERY) },
    responses: { 200: response('The hosts in each state', documentContent(ROLLOUT)) },
  });
  addRoute(app, route, async (c) => {
    const version = versionOf(c.req.valid('param').version);
    const byClaims = c.req.valid('query').applied === 'true';
    const blockingStates = byClaims ? BLOCKING_STATES.byClaims : BLOCKING_STATES.bySends;
    const { state: states = blockingStates, active, pause, limit } = c.req.valid('query');
    const stateThatNeedsClaims = states.find((state) => state === 'applied' || state === 'failed');
    if (stateThatNeedsClaims && !byClaims)
      return respond(c, badOption('state', `"${stateThatNeedsClaims}" needs applied=true`));
    const problem = await ensureReadable(c.var, parts);
    if (problem !== null) return respond(c, problem);
    const activeSince = active === undefined ? 0 : Date.now() - active * 1000;
    const pauseMs = pause === undefined ? null : pause * 1000;
    const options = { states, byClaims, activeSince, pauseMs, limit: pageSize(limit) };
    const clusterRequests = parts.deliveryTracker.clusterRequests();
    const result = await parts.scans.run(c.var.http, function* (scan) {
      const missing = findMissing(scan, version);
      if (missing !== null) return refuse(missing);
      const change = yield* readVersionChange(scan, version);
      const rollout = new Rollout(change, clusterRequests, options);
      const { counts, failingBefore, hosts, supersededBy } = yield* rollout.run();
      const complete = blockingStates.every((state) => counts[state] === 0);
      const { applied: _, failed: __, ...countsWithoutClaims } = counts;
      const truncated = [...new Set(states)].reduce((sum, state) => sum + counts[state], 0) > hosts.length;
      const silent = clusterRequests.unresponsiveNodes();
      const { unkept } = change.past.timeline;
      const body = {
        version,
        complete,
        exact: unkept === null,
        unkept,
        supersededBy,
        counts: byClaims ? counts : countsWithoutClaims,
        ...(byClaims && { failingBefore }),
        hosts,
        truncated,
        silent,
      };
      return ok({ body, version: scan.version });
    });
    return respondWith(c, result);
  });
}

/** Returns a problem if the version does not exist yet, or has left the history. */
function findMissing({ view, version: newest }: Scan, version: Version): Problem | null {
  if (version > newest)
    return { reason: 'noLongerKept', message: `there is no version ${version} yet: the newest is ${newest}` };
  if (view.effects().author(version) !== undefined) return null;
  return {
    reason: 'noLongerKept',
    message: `the history has no version ${version}, so its changes are not known`,
  };
}
