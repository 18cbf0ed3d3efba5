import { z } from 'zod';
import type { AccessEffect, ValueList } from '../../../client/dry-runs.ts';
import type { Reach } from '../../../client/vm/delivery.ts';
import type { ShapeOf } from '../../../core/routing/schemas.ts';

const REACH = z.object({
  hosts: z.int(),
  addresses: z.int(),
  ranges: z.int(),
  exact: z.boolean(),
  refused: z
    .int()
    .describe(
      'The number of guests that sent a request in the last 24 hours, and that would be refused after the write',
    ),
  refusedExact: z.boolean().describe('False if the request logs are incomplete, so `refused` may be too low'),
} satisfies ShapeOf<Reach>);
const VALUES = z.object({
  count: z.int(),
  paths: z.array(z.string()).describe('The paths of the first 50 values'),
  exact: z.boolean().describe('False if the node has not checked all values, so `count` may be too low'),
} satisfies ShapeOf<ValueList>);
const NAME = z.string().nullable();
const EFFECT = z.object({
  host: NAME,
  address: NAME,
  range: NAME,
  gains: VALUES,
  losses: VALUES,
} satisfies ShapeOf<AccessEffect>);

/** Describes the reach in the response of a preview. */
export const REACH_FIELDS = {
  reach: REACH.optional().describe(
    'How many hosts, addresses and ranges the write affects. Present with `reach=true`, if the caller may read hosts and rules',
  ),
  effects: z
    .array(EFFECT)
    .optional()
    .describe('With `reach`: the existing values that each client would gain or lose access to'),
  effectsTruncated: z
    .boolean()
    .optional()
    .describe('Whether `effects` is incomplete, because too many mappings and rules change'),
  emptyTargets: z
    .array(z.string())
    .optional()
    .describe('With `reach`: up to 20 paths that mappings would newly point to, but that have no data'),
};
