import { createRoute } from '@hono/zod-openapi';
import { z } from 'zod';
import type { GuestCounts, NetworkGuests } from '../../../client/delivery-guests.ts';
import { ok } from '../../../http/problem.ts';
import { addRoute } from '../../../routing/add-route.ts';
import type { PortApp } from '../../../routing/context.ts';
import { needs, queryOf, response, type ShapeOf } from '../../../routing/schemas.ts';
import { documentContent, FORMAT_QUERY, type ManageParts } from '../../base/common.ts';
import { CAUSES, respondWith, UNRESPONSIVE_NODES } from '../../base/delivery-answer.ts';

const GUESTS = z
  .object({
    networks: z.array(
      z.object({
        network: z.string(),
        served: z.int().describe('Registered addresses that were served in the last 10 minutes'),
        refused: z.int().describe('Those that were served earlier, and are refused now'),
        causes: CAUSES,
        lockedOut: z.boolean().describe('Whether so many are refused that `metadctl check health` warns'),
      } satisfies ShapeOf<NetworkGuests>),
    ),
    truncated: z.boolean().describe('Whether there are more than 1000 networks'),
    silent: UNRESPONSIVE_NODES,
  } satisfies ShapeOf<GuestCounts>)
  .meta({ id: 'GuestCounts' });

/**
 * Adds `/v1/guests`, which counts the served and the refused guests. It needs no quorum, and shows no more than
 * `/metrics` does.
 */
export function guestRoute(app: PortApp, { feed, deliveryTracker }: ManageParts): void {
  const route = createRoute({
    method: 'get',
    path: '/v1/guests',
    operationId: 'countGuests',
    tags: ['clients'],
    summary: 'Count the served and the refused guests of each network, on all nodes',
    ...needs(['read', 'rules', 'metrics']),
    request: { query: queryOf(z.object(FORMAT_QUERY)) },
    responses: { 200: response('The networks with the most refused guests first', documentContent(GUESTS)) },
  });
  addRoute(app, route, async (c) => {
    const body = await deliveryTracker.countGuests();
    return respondWith(c, ok({ body, version: feed.version }));
  });
}
