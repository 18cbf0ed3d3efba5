import type { Version } from '@metad/kv-store';
import { z } from 'zod';
import { CLAIM_STEPS, type Claim } from '../../client/claim.ts';
import type { UnresponsiveNode } from '../../client/vm/delivery.ts';
import { type NetworkGuests, REFUSAL_CAUSES } from '../../client/vm/delivery-guests.ts';
import type { Checked } from '../../core/http/problem.ts';
import { documentAnswer } from '../../core/manage/base/common.ts';
import { documentOf } from '../../core/render/document.ts';
import type { PortContext } from '../../core/routing/context.ts';
import { respond } from '../../core/routing/respond.ts';
import type { SchemaOf, ShapeOf } from '../../core/routing/schemas.ts';

// The schemas and the code that the routes in routes/delivery/ share for their responses.

export const UNRESPONSIVE_NODES = z
  .array(
    z.object({
      node: z.int(),
      reason: z.string(),
      awaySince: z.iso.datetime().optional(),
    } satisfies ShapeOf<UnresponsiveNode>),
  )
  .describe('The cluster members that did not respond to the query');

/** A guest's statement that it has applied the response of a version, or has failed to at some step. */
export const CLAIM = z.union([
  z.object({ applied: z.int() }),
  z.object({ failed: z.int(), step: z.enum(CLAIM_STEPS) }),
]) satisfies SchemaOf<Claim>;

/** The number of refused guests for each cause. */
export const CAUSES = z
  .array(
    z.object({ cause: z.enum(REFUSAL_CAUSES), count: z.int() } satisfies ShapeOf<
      NetworkGuests['causes'][number]
    >),
  )
  .describe('The causes of refusals, most common first');

/** A document, and the version of the state from which it was built. */
export interface VersionedBody {
  readonly body: object;
  readonly version: Version;
}

/**
 * Responds with a document that must not be cached, or with a problem. A sender that has lost its rights meanwhile is
 * refused.
 */
export function respondWith(c: PortContext, result: Checked<VersionedBody>): Response {
  if (result.type === 'problem') return respond(c, result.problem);
  const { body, version } = result.value;
  const headers = { 'Cache-Control': 'no-store' };
  return respond(
    c,
    c.var.findWithdrawal() ?? documentAnswer(documentOf(body), c.var.form, { version, headers }),
  );
}
