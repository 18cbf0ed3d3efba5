import { createRoute } from '@hono/zod-openapi';
import type { Replica } from '@metad/metad-api';
import type { Invitation, InvitationTerms, NewInvitation } from '@metad/metad-api/client';
import {
  addRoute,
  authorOf,
  FEW_VALUES,
  jsonBody,
  needs,
  type PortApp,
  type RequestVariables,
  type Result,
  readDuration,
  readExpiry,
  requestKeyOf,
  respond,
  response,
  type ShapeOf,
  unavailable,
  WRITE_HEADERS,
} from '@metad/metad-api/internal';
import { z } from 'zod';
import type { InvitationTask } from '../routes/invitation-tasks.ts';

const PATH = '/v1/cluster/invitations';
const MAX_USES = 1_000_000;

const USES = `expected a number from 1 to ${MAX_USES}, or null`;
const EXPIRES = 'expected a duration such as "1h" or "90d", a date such as "2027-01-31", or null';
const SPAN = 'expected a duration such as "10m" or "1d", or null';
const TERMS = z.strictObject({
  uses: z
    .int(USES)
    .min(1, USES)
    .max(MAX_USES, USES)
    .nullable()
    .default(1)
    .describe('How many learners may join'),
  expires: z
    .string(EXPIRES)
    .refine((text) => !Number.isNaN(readExpiry(text, 0)), EXPIRES)
    .nullable()
    .default('1h'),
  removeAfter: z
    .string(SPAN)
    .refine((text) => readDuration(text) > 0, { error: SPAN, abort: true })
    .refine((text) => readDuration(text) % 1000 === 0, 'expected a duration in whole seconds')
    .nullable()
    .default('1d')
    .describe('How long a learner may be disconnected before it is removed'),
  reports: z
    .boolean()
    .default(false)
    .describe(
      'Whether learners that join with this invitation may forward the SSH host keys and passwords that guests report',
    ),
  tokens: z
    .boolean()
    .default(false)
    .describe('Whether learners that join with this invitation may forward requests for identity tokens'),
} satisfies ShapeOf<InvitationTerms>);

const INVITATION = z
  .object({
    id: z.string(),
    state: z.enum(['valid', 'used', 'expired', 'revoked']),
    author: z.string(),
    created: z.iso.datetime(),
    expires: z.iso.datetime().nullable(),
    uses: z.int().nullable(),
    used: z.int(),
    removeAfterSeconds: z.int().nullable(),
    reports: z.boolean(),
    tokens: z.boolean(),
    learners: z.array(z.int()),
  } satisfies ShapeOf<Invitation>)
  .meta({ id: 'Invitation' });

const NEW_INVITATION = INVITATION.extend({
  invitation: z.string(),
  addresses: z.array(z.string()),
} satisfies ShapeOf<Omit<NewInvitation, keyof Invitation>>);

const ID = z.object({
  id: z.string().regex(/^[\da-f]{12}$/, 'expected the 12 hex digits of an invitation id'),
});

const okWith = (description: string, schema: z.ZodType) => ({
  200: response(description, { 'application/json': z.object({ Ok: schema }) }),
});

/** `/v1/cluster/invitations`. The consensus thread does the work, in routes/invitation-tasks.ts. */
export function invitationRoutes(
  app: PortApp,
  replica: Pick<Replica, 'readBarrier'> & { runTask(task: InvitationTask): Promise<Result> },
): void {
  /**
   * Runs a task after a read barrier. An invitation outlasts the credential that created it, so this node must first
   * learn whether that credential was revoked. `findWithdrawal` checks that.
   */
  const run = async ({ findWithdrawal }: RequestVariables, task: InvitationTask): Promise<Result> => {
    const barrier = await replica.readBarrier();
    if (barrier.type === 'unavailable') return unavailable(barrier.message);
    return findWithdrawal() ?? (await replica.runTask(task));
  };
  const common = { path: PATH, tags: ['members'], ...needs(['admin']) };
  const list = createRoute({
    ...common,
    method: 'get',
    operationId: 'listInvitations',
    summary: 'List the invitations for learners, without their secrets',
    responses: okWith('The invitations, oldest first', z.array(INVITATION)),
  });
  addRoute(app, list, async (c) => respond(c, await run(c.var, { type: 'invitations', action: 'list' })));
  const headers = WRITE_HEADERS.pick({ 'idempotency-key': true, 'x-metad-author': true });
  const make = createRoute({
    ...common,
    method: 'post',
    operationId: 'createInvitation',
    summary: 'Create an invitation: a secret with which new nodes can join the cluster as learners',
    request: { headers, body: jsonBody(TERMS) },
    'x-max-body-values': FEW_VALUES,
    responses: okWith('The invitation. Its secret is never shown again', NEW_INVITATION),
  });
  addRoute(app, make, async (c) => {
    const { removeAfter, ...given } = c.req.valid('json');
    const terms = { ...given, removeAfterMs: removeAfter === null ? null : readDuration(removeAfter) };
    const author = authorOf(c.var, c.req.valid('header')['x-metad-author']);
    const requestKey = requestKeyOf(c, terms);
    return respond(c, await run(c.var, { type: 'invitations', action: 'make', terms, author, requestKey }));
  });
  const revoke = createRoute({
    ...common,
    method: 'delete',
    path: `${PATH}/:id`,
    operationId: 'revokeInvitation',
    summary: 'Revoke an invitation. Learners that have already joined with it remain members',
    request: { headers, params: ID },
    responses: okWith('The revoked invitation', INVITATION),
  });
  addRoute(app, revoke, async (c) => {
    const author = authorOf(c.var, c.req.valid('header')['x-metad-author']);
    const { id } = c.req.valid('param');
    const requestKey = requestKeyOf(c, id);
    return respond(c, await run(c.var, { type: 'invitations', action: 'revoke', id, author, requestKey }));
  });
}
