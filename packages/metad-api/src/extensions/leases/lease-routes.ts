import { createRoute } from '@hono/zod-openapi';
import { MAX_LEASE_MS } from '@metad/kv-store/internal';
import { z } from 'zod';
import type { AcquireBody, AcquiredBody } from '../../client/managed-leases.ts';
import { authorOf, isAuthor } from '../../core/credentials/author.ts';
import { answerOf } from '../../core/http/answer.ts';
import {
  contentOf,
  documentAnswer,
  documentResponses,
  FORMAT_QUERY,
  type ManageParts,
} from '../../core/manage/base/common.ts';
import { refuseConditions } from '../../core/manage/write/conditions.ts';
import { leaseHeld, leaseLost } from '../../core/manage/write/conflicts.ts';
import { findLeaseProblem } from '../../core/manage/write/lease-headers.ts';
import { propose, WRITE_HEADERS, WRITE_REQUEST, WRITE_RESPONSES } from '../../core/manage/write/write.ts';
import { documentOf, record } from '../../core/render/document.ts';
import { renderConfirmation, renderDocument } from '../../core/render/render.ts';
import { addRoute } from '../../core/routing/add-route.ts';
import type { PortApp, PortContext, Result } from '../../core/routing/context.ts';
import { respond } from '../../core/routing/respond.ts';
import {
  jsonBody,
  needs,
  queryOf,
  REST,
  response,
  type ShapeOf,
  wholeNumber,
} from '../../core/routing/schemas.ts';
import { describeLease, LEASE_FIELDS, leaseListRoutes } from './lease-lists.ts';
import type { LeaseWaits } from './lease-waits.ts';
import { batchRenewals, type Renew } from './renewals.ts';

export interface LeaseParts extends ManageParts {
  readonly leaseWaits: LeaseWaits;
}

const MAX_WAIT_SECONDS = 60;

function seconds(min: number, max: number) {
  const expected = `expected a number of seconds from ${min} to ${max}`;
  return z.number(expected).min(min, expected).max(max, expected);
}

const BODY = z.strictObject({
  ttl: seconds(1, MAX_LEASE_MS / 1000).describe('How many seconds the lease lasts without a renewal'),
  holder: z
    .string()
    .refine((text) => text.isWellFormed() && isAuthor(text), 'expected 1 to 128 printable characters')
    .optional()
    .describe('The name that readers of the lease see. Default: the author of the request'),
  wait: seconds(0, MAX_WAIT_SECONDS)
    .optional()
    .describe('How many seconds to wait while somebody else holds the lease'),
} satisfies ShapeOf<AcquireBody>);
const VALID_FOR = z
  .number()
  .describe('The lease lasts at least this many seconds after the request was sent');
const ACQUIRED = z.object({ ...LEASE_FIELDS, validFor: VALID_FOR } satisfies ShapeOf<AcquiredBody>);
const RENEWED = z.object({ code: z.literal(200), type: z.literal('OK'), validFor: VALID_FOR });
const TOKEN = wholeNumber({ min: 1, max: Number.MAX_SAFE_INTEGER }, 'expected the token of the lease');
const TOKEN_QUERY = queryOf(z.object({ token: TOKEN, ...FORMAT_QUERY }));

const RENEW = createRoute({
  method: 'put',
  path: `/v1/leases/${REST}`,
  operationId: 'renewLease',
  tags: ['leases'],
  summary: 'Renew a lease for its whole duration',
  ...needs(['write'], { byPath: true }),
  request: { query: TOKEN_QUERY },
  responses: { 200: response('The lease was renewed', contentOf(RENEWED)) },
});
const RELEASE = createRoute({
  ...RENEW,
  method: 'delete',
  operationId: 'releaseLease',
  summary: 'Release a lease, and delete its values',
  middleware: refuseConditions,
  request: { query: TOKEN_QUERY, headers: WRITE_HEADERS },
  responses: WRITE_RESPONSES,
});
const ACQUIRE = createRoute({
  ...RENEW,
  method: 'post',
  operationId: 'acquireLease',
  summary: 'Acquire a lease, or wait until it is free',
  middleware: refuseConditions,
  request: { ...WRITE_REQUEST, body: jsonBody(BODY) },
  responses: documentResponses('The sender holds the lease', ACQUIRED),
});

/** `/v1/leases`. The name of a lease is a path, to which scopes apply as they do to the data. */
export function leaseRoutes(app: PortApp, parts: LeaseParts): void {
  const renew = batchRenewals(parts);
  const ifAllowed = async (c: PortContext, act: (name: string) => Promise<Result>) =>
    respond(c, findLeaseProblem(c.get('path'), c.get('identity')) ?? (await act(c.get('path'))));
  leaseListRoutes(app, parts);
  addRoute(app, ACQUIRE, (c) =>
    ifAllowed(c, (name) => acquire(c, { ...c.req.valid('json'), name }, renew, parts)),
  );
  addRoute(app, RELEASE, (c) =>
    ifAllowed(c, (name) => {
      const { token } = c.req.valid('query');
      const released = propose(c, { operations: [{ type: 'releaseLease', name, token }] }, parts);
      parts.leaseWaits.expectRelease(name);
      return released;
    }),
  );
  addRoute(app, RENEW, (c) =>
    ifAllowed(c, async (name) => {
      const renewed = await renew({ name, token: c.req.valid('query').token });
      // The renewal has served as a read barrier, so this node now knows whether the credential is revoked.
      const refusal = c.get('findWithdrawal')();
      if (refusal !== null) return refusal;
      if ('reason' in renewed) return renewed;
      const form = c.get('form');
      const body =
        form.format === 'text'
          ? renderConfirmation(form)
          : renderDocument(record({ code: 200, type: 'OK', validFor: renewed.ttlMs / 1000 }), form);
      return answerOf({ form, body, version: parts.feed.version });
    }),
  );
}

async function acquire(
  c: PortContext,
  { name, ttl, holder = '', wait = 0 }: z.output<typeof BODY> & { readonly name: string },
  renew: Renew,
  parts: LeaseParts,
): Promise<Result> {
  const { clock, feed, leaseWaits } = parts;
  const command = { type: 'acquireLease', name, ttlMs: Math.ceil(ttl * 1000), holder } as const;
  const arrivedAt = clock.now();
  for (;;) {
    const waitedMs = Math.floor(clock.now() - arrivedAt);
    const result = await propose(c, { operations: [command] }, parts);
    if ('reason' in result) {
      const leftMs = arrivedAt + wait * 1000 - clock.now();
      const mayWait = result.details?.remedy === 'waitForLease' && leftMs > 0;
      const problem = mayWait ? await leaseWaits.untilFree(name, leftMs, c.get('http')) : result;
      if (problem === null) continue;
      if (problem.details?.remedy !== 'waitForLease') return problem;
      const sender = holder || authorOf(c.var, c.req.valid('header' as never)['x-metad-author']);
      return feed.read((view) => view.leases().find(name))?.holder === sender
        ? leaseHeld(name, sender)
        : problem;
    }
    const id = { name, token: 'version' in result ? (result.version ?? 0) : 0 };
    // An earlier attempt of this request has acquired the lease, so a part of the duration is over.
    const lease =
      'Idempotency-Replayed' in result.headers
        ? await renew(id)
        : (feed.read((view) => view.leases().held(id)) ?? leaseLost(name));
    if ('reason' in lease) return lease;
    const body: AcquiredBody = { ...describeLease(lease), validFor: (waitedMs + lease.ttlMs) / 1000 };
    return documentAnswer(documentOf(body), c.get('form'), { version: feed.version });
  }
}
