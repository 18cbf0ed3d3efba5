import { createRoute } from '@hono/zod-openapi';
import { z } from 'zod';
import { type Answer, answerOf } from '../../http/answer.ts';
import { PLAIN_TEXT } from '../../render/error-answer.ts';
import type { Replica } from '../../replica.ts';
import { addRoute } from '../../routing/add-route.ts';
import type { PortApp } from '../../routing/context.ts';
import { respond } from '../../routing/respond.ts';
import { needs, queryOf, response, wholeNumber } from '../../routing/schemas.ts';
import { LACKS_ROWS, servingOf } from '../../serving.ts';
import type { ManageParts } from '../base/common.ts';

export type MetricsPage = () => Promise<{ readonly contentType: string; readonly body: string }>;

/** Creates a JSON response. Unlike `c.json`, it also sets `Content-Length` in the response to a HEAD request. */
const jsonAnswer = (document: object, status = 200): Answer =>
  answerOf({
    status,
    form: { format: 'json', pretty: false },
    body: JSON.stringify(document),
    version: null,
  });

export const UP = jsonAnswer({ status: 'up' });
const READY = jsonAnswer({ status: 'ready' });
const CURRENT = jsonAnswer({ status: 'current' });
// Not tied: the typed client has no types for `/health`, `/ready` and `/current`, which are for load balancers.
const REASONS = z.object({ status: z.literal('notReady'), reasons: z.array(z.string()) });

const CURRENT_QUERY = z.object({
  max_delay_ms: wholeNumber(
    { min: 1, max: 60_000 },
    'expected a whole number of milliseconds from 1 to 60000',
  )
    .optional()
    .describe(
      'Also respond with 503 while the node needs more than this many milliseconds for a read barrier (confirming with the leader that it is up to date)',
    ),
});

export function nodeRoutes(app: PortApp, parts: ManageParts, metrics: MetricsPage | undefined): void {
  addRoute(app, HEALTH, (c) => respond(c, UP));
  const route = createRoute({
    method: 'get',
    path: '/ready',
    operationId: 'getReady',
    tags: ['node'],
    summary: 'Whether the node can serve requests',
    security: [],
    responses: {
      200: response('The node is ready', { 'application/json': z.object({ status: z.literal('ready') }) }),
      503: response('The node is not ready. The body lists the reasons', { 'application/json': REASONS }),
    },
  });
  addRoute(app, route, (c) => {
    const reasons = reasonsAgainst(parts.replica);
    // Any other reason says more.
    if (reasons.length === 0 && parts.staleGuard.isRefusing)
      reasons.push('this node is stale, and refuses the guests that it knows only by their address');
    return respond(c, reasons.length === 0 ? READY : jsonAnswer({ status: 'notReady', reasons }, 503));
  });
  currentRoute(app, parts);
  if (metrics !== undefined) metricsRoute(app, metrics);
}

/**
 * `/current`: whether the node is not stale. A node is stale if it has not passed a read barrier recently, and so may
 * miss writes. Unlike `/ready`, this route succeeds during an election, and fails on a lagging node even if
 * `servesStale` is set.
 */
function currentRoute(app: PortApp, { replica, freshness }: ManageParts): void {
  const route = createRoute({
    method: 'get',
    path: '/current',
    operationId: 'getCurrent',
    tags: ['node'],
    summary: 'Whether the node serves up-to-date metadata',
    security: [],
    request: { query: queryOf(CURRENT_QUERY) },
    responses: {
      200: response('The node is up to date', {
        'application/json': z.object({ status: z.literal('current') }),
      }),
      503: response(
        'The node is stale, is stopping, or needs more than `max_delay_ms` to confirm that it is up to date. The body lists the reasons',
        {
          'application/json': REASONS.extend({ status: z.literal('notCurrent') }),
        },
      ),
    },
  });
  addRoute(app, route, (c) => {
    const { isStale, isStopping, barrierMs = 0 } = freshness;
    const isSlow = barrierMs > (c.req.valid('query').max_delay_ms ?? Number.POSITIVE_INFINITY);
    if (!isStale && !isStopping && !isSlow && !replica.status().lacksRows) return respond(c, CURRENT);
    const reasons = [
      ...(isStale ? ['this node is stale'] : []),
      ...(isSlow
        ? [`this node is slow: it needs ${barrierMs} ms to confirm that its data is up to date`]
        : []),
      ...reasonsAgainst(replica),
    ];
    return respond(c, jsonAnswer({ status: 'notCurrent', reasons }, 503));
  });
}

/** `GET /health`, which the manage and the cluster port both have. */
export const HEALTH = createRoute({
  method: 'get',
  path: '/health',
  operationId: 'getHealth',
  tags: ['node'],
  summary: 'Whether the process is running',
  security: [],
  responses: {
    200: response('The process is running', { 'application/json': z.object({ status: z.literal('up') }) }),
  },
});

/** Returns the reasons why the node is not ready. The list is empty if the node is ready. */
function reasonsAgainst(replica: Replica): string[] {
  const status = replica.status();
  const { hasLeader, isStopping, isStuck } = status;
  const obstacle = status.lackOfRoom ?? status.stateLock;
  const serving = servingOf(status);
  return [
    ...(isStopping ? ['this node is stopping'] : []),
    ...(isStuck ? ['the consensus thread is stuck'] : []),
    ...(serving.state === 'unavailable' && serving.detail ? [serving.detail] : []),
    ...(status.lacksRows ? [LACKS_ROWS] : []),
    ...(obstacle ? [`this node is falling behind: ${obstacle}`] : []),
    ...(hasLeader ? [] : ['no leader is known']),
    ...(serving.state === 'caughtUp' ? [] : ['this node has not caught up']),
  ];
}

function metricsRoute(app: PortApp, metrics: MetricsPage): void {
  const route = createRoute({
    method: 'get',
    path: '/metrics',
    operationId: 'getMetrics',
    tags: ['node'],
    summary: 'Metrics in the text format of Prometheus',
    ...needs(['metrics']),
    responses: { 200: response('Metrics', { 'text/plain': z.string() }) },
  });
  addRoute(app, route, async (c) => {
    const { contentType, body } = await metrics();
    return respond(c, { ...answerOf({ form: PLAIN_TEXT, body, version: null }), contentType });
  });
}
