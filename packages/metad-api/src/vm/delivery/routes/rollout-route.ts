import { createRoute } from '@hono/zod-openapi';
import { type Version, version as versionOf } from '@metad/kv-store';
import { changedOnlyLeases } from '@metad/kv-store/internal';
import { z } from 'zod';
import type { AppliedState, RolloutHost, Rollout as RolloutResponse } from '../../../client/vm/delivery.ts';
import { badOption, badRequest, type Checked, ok, type Problem, refuse } from '../../../core/http/problem.ts';
import { documentResponses, LIMIT, pageSize, READ_QUERY, VERSION } from '../../../core/manage/base/common.ts';
import { addRoute } from '../../../core/routing/add-route.ts';
import type { PortApp, PortContext } from '../../../core/routing/context.ts';
import { respond } from '../../../core/routing/respond.ts';
import { needs, queryOf, REST, type ShapeOf, SWITCH, wholeNumber } from '../../../core/routing/schemas.ts';
import { readWaitMs, waitParameters } from '../../../extensions/history/routes/wait-parameters.ts';
import { findSkipped } from '../../../extensions/history/skipped-version.ts';
import { CLAIM, respondWith, UNRESPONSIVE_NODES } from '../../peer-queries/delivery-answer.ts';
import { ensureReadable } from '../../records/record-requests.ts';
import type { DeliveryParts } from '../delivery-parts.ts';
import type { ClusterRequests } from '../peer-queries/cluster-requests.ts';
import { Goal } from '../rollout/goal.ts';
import { Rollout, type RolloutOptions } from '../rollout/rollout.ts';
import type { Scan, Work } from '../scan/scans.ts';

const MAX_ACTIVE_SECONDS = 365 * 86_400;

const STATE = z.enum(
  ['delivered', 'behind', 'idle', 'unknown', 'absent', 'applied', 'failed'],
  'expected "delivered", "behind", "idle", "unknown" or "absent"; with applied=true also "applied" or "failed"',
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
      'Lists only the hosts in these states. Default: behind,unknown,absent; with `applied` also failed,delivered',
    ),
  applied: SWITCH.describe('Requires the hosts to report that they have applied the version'),
  active: wholeNumber({ min: 1, max: MAX_ACTIVE_SECONDS }, `expected 1 to ${MAX_ACTIVE_SECONDS} seconds`)
    .optional()
    .describe(
      'Considers only requests that are open, or at most this many seconds old. A node that restarted before that period does not cause the state `unknown` for any host',
    ),
  pause: wholeNumber({ min: 1, max: MAX_ACTIVE_SECONDS }, `expected 1 to ${MAX_ACTIVE_SECONDS} seconds`)
    .optional()
    .describe(
      'The longest interval between two requests of a running guest, in seconds. After a node restarts, an address range is `unknown` only for this long',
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
      absent: z
        .int()
        .optional()
        .describe(
          'The absent members of groups, for which the rollout does not wait. Omitted if there are none',
        ),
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

interface RolloutQuery extends z.output<typeof QUERY> {
  readonly version: number;
  /** Null for the changes of the version. */
  readonly path: string | null;
}

interface Report {
  readonly body: RolloutResponse<AppliedState>;
  readonly version: Version;
}

/** Adds `/v1/rollout/:version` and `/v1/delivery/PATH`, which tell which hosts were sent a version, or have applied it. */
export function rolloutRoute(app: PortApp, parts: DeliveryParts): void {
  const common = {
    method: 'get' as const,
    tags: ['clients'],
    ...needs(['read', 'rules']),
    parameters: waitParameters('Wait until the rollout is complete or superseded, or a host has failed'),
    responses: documentResponses('The hosts in each state', ROLLOUT),
  };
  const ofVersion = createRoute({
    ...common,
    path: '/v1/rollout/:version',
    operationId: 'getRollout',
    summary:
      'Show the rollout of a version: which affected hosts were sent its changes, or have applied them',
    request: { params: z.object({ version: VERSION }), query: queryOf(QUERY) },
  });
  addRoute(app, ofVersion, (c) =>
    serve(c, { ...c.req.valid('query'), ...c.req.valid('param'), path: null }, parts),
  );
  for (const below of ['', `/${REST}`]) {
    const ofPath = createRoute({
      ...common,
      path: `/v1/delivery${below}`,
      operationId: below ? 'getDelivery' : 'getDeliveryRoot',
      summary: 'Show which readers of a path were sent it at a version or later, or have applied it',
      request: { query: queryOf(QUERY.extend({ version: VERSION })) },
    });
    addRoute(app, ofPath, (c) => serve(c, { ...c.req.valid('query'), path: c.var.path }, parts));
  }
}

async function serve(c: PortContext, query: RolloutQuery, parts: DeliveryParts): Promise<Response> {
  const { http, search } = c.var;
  const byClaims = query.applied === 'true';
  const { active, pause, limit } = query;
  const states = query.state ?? [...BLOCKING_STATES[byClaims ? 'byClaims' : 'bySends'], 'absent' as const];
  const stateThatNeedsClaims = states.find((state) => state === 'applied' || state === 'failed');
  if (stateThatNeedsClaims && !byClaims)
    return respond(c, badOption('state', `"${stateThatNeedsClaims}" needs applied=true`));
  const waitMs = readWaitMs(search, parts.settings);
  if (waitMs.type === 'problem') return respond(c, waitMs.problem);
  // The start of the period is fixed, so that a guest that the change has broken does not become inactive during a wait.
  const [activeSince, startedAt] = [active === undefined ? 0 : Date.now() - active * 1000, parts.clock.now()];
  const problem = await ensureReadable(c.var, parts);
  if (problem !== null) return respond(c, problem);
  const options = {
    states,
    byClaims,
    activeSince,
    pauseMs: pause === undefined ? null : pause * 1000,
    limit: pageSize(limit),
  };
  const check = async (): Promise<Checked<Report>> => {
    const periodMs = active && active * 1000 + parts.clock.now() - startedAt;
    const findCutOff = periodMs ? await parts.gatewayWatch.findCutOff(periodMs) : () => null;
    const clusterRequests = parts.deliveryTracker.clusterRequests();
    const all = { ...options, findCutOff, groupNotes: parts.groupNotes() };
    return parts.scans.run(http, (scan) => report(scan, query, clusterRequests, all));
  };
  const isFinal = ({ body }: Report) => body.complete || Boolean(body.supersededBy || body.counts.failed);
  return respondWith(
    c,
    await (waitMs.value === 0 ? check() : parts.rolloutWaits.hold(http, waitMs.value, { check, isFinal })),
  );
}

function* report(
  scan: Scan,
  query: RolloutQuery,
  clusterRequests: ClusterRequests,
  options: RolloutOptions,
): Work<Checked<Report>> {
  const [version, { path }, { states, byClaims }] = [versionOf(query.version), query, options];
  const missing = findMissing(scan, query);
  if (missing !== null) return refuse(missing);
  const goal = yield* Goal.read(scan, version, path);
  const { counts, failingBefore, hosts, supersededBy } = yield* new Rollout(
    goal,
    clusterRequests,
    options,
  ).run();
  const hasHosts = Object.values(counts).some(Boolean);
  if (
    path !== null &&
    !hasHosts &&
    scan.view.leavesPage('data', path, { after: null, limit: 1 }).length === 0
  )
    return refuse(badRequest(`${path} has neither data nor readers; pass a data path without /self or *`));
  const { applied, failed, absent, ...bySends } = counts;
  const { unkept } = goal.timeline;
  const body = {
    version,
    complete: BLOCKING_STATES[byClaims ? 'byClaims' : 'bySends'].every((state) => counts[state] === 0),
    exact: unkept === null,
    unkept,
    supersededBy,
    counts: { ...(byClaims && { applied, failed }), ...bySends, ...(absent > 0 && { absent }) },
    ...(byClaims && { failingBefore }),
    hosts,
    truncated: [...new Set(states)].reduce((sum, state) => sum + counts[state], 0) > hosts.length,
    silent: clusterRequests.unresponsiveNodes(),
  };
  return ok({ body, version: scan.version });
}

/** Returns a problem if the version does not exist, or if its changes are needed and have left the history. */
function findMissing({ view, version: newest }: Scan, { version, path }: RolloutQuery): Problem | null {
  if (version > newest)
    return { reason: 'noLongerKept', message: `there is no version ${version} yet: the newest is ${newest}` };
  if (path !== null) return findSkipped(view, versionOf(version));
  if (view.versions().author(versionOf(version)) !== undefined) return null;
  if (changedOnlyLeases(view, versionOf(version))) return null;
  return {
    reason: 'noLongerKept',
    message: `the history has no version ${version}, so its changes are not known; specify the path that you wait for`,
  };
}
