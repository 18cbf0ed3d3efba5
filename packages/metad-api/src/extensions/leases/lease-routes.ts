import { createRoute } from '@hono/zod-openapi';
import { MAX_LEASE_MS } from '@metad/kv-store/internal';
import { z } from 'zod';
import type { AcquireBody, AcquiredBody } from '../../client/managed-leases.ts';
import { authorOf, isAuthor } from '../../core/credentials/author.ts';
import { allows } from '../../core/credentials/credential.ts';
import { answerOf } from '../../core/http/answer.ts';
import { badRequest } from '../../core/http/problem.ts';
import {
  contentOf,
  documentResponses,
  FORMAT_QUERY,
  type ManageParts,
} from '../../core/manage/base/common.ts';
import { findLeaseProblem } from '../../core/manage/write/lease-headers.ts';
import { propose, WRITE_HEADERS, WRITE_REQUEST, WRITE_RESPONSES } from '../../core/manage/write/write.ts';
import { record } from '../../core/render/document.ts';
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
import { acquire, waiterIdOf } from './acquisition.ts';
import { LEASE_FIELDS, leaseListRoutes } from './lease-lists.ts';
import type { LeaseWaits } from './lease-waits.ts';
import { batchRenewals } from './renewals.ts';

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
const WAITER = WRITE_HEADERS.shape['idempotency-key'].describe(
  'The Idempotency-Key of the acquisition to withdraw',
);
const RELEASE_QUERY = queryOf(z.object({ token: TOKEN.optional(), waiter: WAITER, ...FORMAT_QUERY }));
const ACQUIRE_HEADERS = WRITE_HEADERS.extend({
  'x-metad-queue': z
    .enum(['stay'], 'expected "stay"')
    .optional()
    .describe('After a 409, keep the place in the queue for another request with the same Idempotency-Key'),
});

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
  summary: 'Release a lease and delete its values, or stop waiting for it',
  request: { query: RELEASE_QUERY, headers: WRITE_HEADERS },
  responses: WRITE_RESPONSES,
});
const ACQUIRE = createRoute({
  ...RENEW,
  method: 'post',
  operationId: 'acquireLease',
  summary: 'Acquire a lease, or wait until it is free',
  request: { ...WRITE_REQUEST, headers: ACQUIRE_HEADERS, body: jsonBody(BODY) },
  responses: documentResponses('The sender holds the lease', ACQUIRED),
});

/** `/v1/leases`. The name of a lease is a path, to which scopes apply as they do to the data. */
export function leaseRoutes(app: PortApp, parts: LeaseParts): void {
  const renew = batchRenewals(parts);
  const ifAllowed = async (c: PortContext, act: (name: string) => Promise<Result>) =>
    respond(c, findLeaseProblem(c.get('path'), c.get('identity')) ?? (await act(c.get('path'))));
  leaseListRoutes(app, parts);
  const acquisitionParts = { ...parts, renew };
  addRoute(app, ACQUIRE, (c) =>
    ifAllowed(c, async (name) => {
      const { ttl, holder = '', wait = 0 } = c.req.valid('json');
      const {
        'idempotency-key': key,
        'x-metad-author': asserted,
        'x-metad-queue': queue,
      } = c.req.valid('header');
      const stays = queue === 'stay';
      if (stays && key === undefined)
        return badRequest('X-Metad-Queue needs an Idempotency-Key, which identifies the waiter');
      const [ttlMs, waitMs, author] = [Math.ceil(ttl * 1000), wait * 1000, authorOf(c.var, asserted)];
      return await acquire(c, { name, ttlMs, holder, author, waitMs, key, stays }, acquisitionParts);
    }),
  );
  addRoute(app, RELEASE, (c) =>
    ifAllowed(c, async (name) => {
      const { token, waiter } = c.req.valid('query');
      // A lagging node might not know of values of the lease that the sender may not delete.
      const lag = allows(c.get('identity'), 'write') ? null : await parts.freshness.passBarrier();
      if (lag !== null) return lag;
      if (waiter !== undefined && token === undefined) {
        const id = waiterIdOf(c.get('identity'), waiter);
        return await propose(
          c,
          { operations: [{ type: 'withdrawFromLease', name, waiter: id, via: '' }] },
          parts,
        );
      }
      if (token === undefined || waiter !== undefined)
        return badRequest('specify either "token" to release the lease, or "waiter" to stop waiting for it');
      parts.leaseWaits.expectRelease(name);
      return await propose(c, { operations: [{ type: 'releaseLease', name, token }] }, parts);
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
