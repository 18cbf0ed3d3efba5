import { createRoute } from '@hono/zod-openapi';
import { ROOT } from '@metad/kv-store/internal';
import { z } from 'zod';
import { CLAIM_STEPS } from '../../../client/claim.ts';
import type { GuestCounts, NetworkGuests, StateTally } from '../../../client/vm/delivery-guests.ts';
import { ok } from '../../../core/http/problem.ts';
import { documentResponses, FORMAT_QUERY } from '../../../core/manage/base/common.ts';
import { findReadLack } from '../../../core/manage/base/permissions.ts';
import { addRoute } from '../../../core/routing/add-route.ts';
import type { PortApp } from '../../../core/routing/context.ts';
import { needs, queryOf, type ShapeOf } from '../../../core/routing/schemas.ts';
import { stepwise } from '../../../core/scheduler.ts';
import { CAUSES, respondWith, UNRESPONSIVE_NODES } from '../../peer-queries/delivery-answer.ts';
import type { DeliveryParts } from '../delivery-parts.ts';
import { SharedResult } from '../states/shared-result.ts';
import { findMisspelledRules } from '../states/stored-rules.ts';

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
    misspelledRules: z
      .array(z.string())
      .optional()
      .describe(
        'Describes up to 10 stored rules that a write would refuse as misspelled. Absent if there are none, or if the caller may not read rules',
      ),
  } satisfies ShapeOf<GuestCounts>)
  .meta({ id: 'GuestCounts' });

/**
 * Adds `/v1/guests`, which counts the guests by their state. It needs no quorum. A sender that may not read rules
 * sees no more than in `/metrics`.
 */
export function guestRoute(app: PortApp, { feed, guestCounter, clock }: DeliveryParts): void {
  const route = createRoute({
    method: 'get',
    path: '/v1/guests',
    operationId: 'countGuests',
    tags: ['clients'],
    summary:
      'Count the served, refused, silent (no recent request) and failed guests of each network, on all nodes',
    ...needs(['read', 'rules', 'metrics']),
    request: { query: queryOf(z.object(FORMAT_QUERY)) },
    responses: documentResponses(
      'The numbers of served, refused, silent (no recent request) and failed guests in each network. Networks with the most refused guests come first',
      GUESTS,
    ),
  });
  const storedRules = new SharedResult(() => stepwise(findMisspelledRules(feed)), clock);
  addRoute(app, route, async (c) => {
    const misspelledRules =
      findReadLack(c.var.identity, 'rule', ROOT) === null ? await storedRules.fresh() : [];
    const body = {
      ...(await guestCounter.countGuests()),
      ...(misspelledRules.length > 0 && { misspelledRules }),
    };
    return respondWith(c, ok({ body, version: feed.version }));
  });
}
