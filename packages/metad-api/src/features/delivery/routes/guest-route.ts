import { createRoute } from '@hono/zod-openapi';
import { z } from 'zod';
import { CLAIM_STEPS } from '../../../client/claim.ts';
import type { GuestCounts, NetworkGuests, StateTally } from '../../../client/delivery-guests.ts';
import { ok } from '../../../core/http/problem.ts';
import { documentContent, FORMAT_QUERY } from '../../../core/manage/base/common.ts';
import { addRoute } from '../../../core/routing/add-route.ts';
import type { PortApp } from '../../../core/routing/context.ts';
import { needs, queryOf, response, type ShapeOf } from '../../../core/routing/schemas.ts';
import { CAUSES, respondWith, UNRESPONSIVE_NODES } from '../../peer-queries/delivery-answer.ts';
import type { DeliveryParts } from '../delivery-parts.ts';

const TALLY = z.object({
  served: z.int(),
  refused: z.int(),
  silent: z.int(),
  failed: z.int(),
} satisfies ShapeOf<StateTally>);

const STEP_COUNT = z.object({ step: z.enum(CLAIM_STEPS), count: z.int() } satisfies ShapeOf<
  Required<NetworkGuests>['steps'][number]
>);

const GUESTS = z
  .object({
    networks: z.array(
      z.object({
        network: z.string(),
        served: z.int().describe('Served guests: hosts, and addresses without a host'),
        refused: z.int().describe('Refused guests'),
        causes: CAUSES,
        lockedOut: z
          .boolean()
          .describe('Whether so many guests are refused that `metadctl check health` shows a warning'),
        failed: z
          .int()
          .describe('The number of guests, in any state, that report that they could not apply a change'),
        steps: z
          .array(STEP_COUNT)
          .describe('The number of guests that failed at each step of applying a change, highest first'),
        hosts: TALLY.describe('The number of guests in each state, for guests that are registered as hosts'),
        addressesWithoutHost: TALLY.describe(
          'The number of guests in each state, for guests that are not registered as hosts. A guest without recent requests is included only if it has reported a failure',
        ),
      } satisfies ShapeOf<Required<NetworkGuests>>),
    ),
    truncated: z.boolean().describe('Whether there are more than 1000 networks'),
    silent: UNRESPONSIVE_NODES,
  } satisfies ShapeOf<GuestCounts>)
  .meta({ id: 'GuestCounts' });

/**
 * Adds `/v1/guests`, which counts the guests by their state. It needs no quorum, and shows no more than
 * `/metrics` does.
 */
export function guestRoute(app: PortApp, { feed, guestCounter }: DeliveryParts): void {
  const route = createRoute({
    method: 'get',
    path: '/v1/guests',
    operationId: 'countGuests',
    tags: ['clients'],
    summary:
      'Count the served, refused, silent (no recent request) and failed guests of each network, on all nodes',
    ...needs(['read', 'rules', 'metrics']),
    request: { query: queryOf(z.object(FORMAT_QUERY)) },
    responses: {
      200: response(
        'The numbers of served, refused, silent (no recent request) and failed guests in each network. Networks with the most refused guests come first',
        documentContent(GUESTS),
      ),
    },
  });
  addRoute(app, route, async (c) => {
    const body = await guestCounter.countGuests();
    return respondWith(c, ok({ body, version: feed.version }));
  });
}
