import { createRoute } from '@hono/zod-openapi';
import { MAX_LEASE_MS, type StoredLease } from '@metad/kv-store/internal';
import { z } from 'zod';
import type { AcquireBody, AcquiredBody, Lease } from '../../client/managed-leases.ts';
import { isAuthor } from '../../core/credentials/author.ts';
import { answerOf } from '../../core/http/answer.ts';
import { NO_STORE } from '../../core/http/headers.ts';
import { ok } from '../../core/http/problem.ts';
import {
  cursorOf,
  documentAnswer,
  documentResponses,
  FORMAT_QUERY,
  LIMIT,
  type ManageParts,
  pageSchema,
  pageSize,
  READ_QUERY,
} from '../../core/manage/base/common.ts';
import { findReadLack } from '../../core/manage/base/permissions.ts';
import { readCursor } from '../../core/manage/read/tree-reads.ts';
import { refuseConditions } from '../../core/manage/write/conditions.ts';
import { leaseLost } from '../../core/manage/write/conflicts.ts';
import { findLeaseProblem, formatLeaseId } from '../../core/manage/write/lease-headers.ts';
import { propose, WRITE_HEADERS, WRITE_REQUEST, WRITE_RESPONSES } from '../../core/manage/write/write.ts';
import { documentOf } from '../../core/render/document.ts';
import { renderConfirmation } from '../../core/render/render.ts';
import { addRoute } from '../../core/routing/add-route.ts';
import type { PortApp, PortContext, Result } from '../../core/routing/context.ts';
import { respond } from '../../core/routing/respond.ts';
import { jsonBody, needs, queryOf, REST, type ShapeOf, wholeNumber } from '../../core/routing/schemas.ts';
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
const LEASE = z
  .object({
    name: z.string(),
    id: z.string().describe('The value for the headers X-Metad-If-Lease and X-Metad-Lease'),
    token: z.int().describe('The fencing token, which is higher for each acquisition'),
    holder: z.string(),
    ttl: z.number(),
  } satisfies ShapeOf<Lease>)
  .meta({ id: 'Lease' });
const ACQUIRED = z.object({
  ...LEASE.shape,
  validFor: z.number().describe('The lease lasts at least this many seconds after the request was sent'),
} satisfies ShapeOf<AcquiredBody>);
const PAGE = pageSchema('leases', LEASE);
const LIST_QUERY = z.object({ limit: LIMIT.optional(), cursor: z.string().optional(), ...READ_QUERY });
const TOKEN = wholeNumber({ min: 1, max: Number.MAX_SAFE_INTEGER }, 'expected the token of the lease');
const TOKEN_QUERY = queryOf(z.object({ token: TOKEN, ...FORMAT_QUERY }));

const LIST = createRoute({
  method: 'get',
  path: `/v1/leases/${REST}`,
  operationId: 'listLeasesAt',
  tags: ['leases'],
  summary: 'List the leases at and below a path, with their holders',
  ...needs(['read'], { byPath: true }),
  request: { query: queryOf(LIST_QUERY) },
  responses: documentResponses('A page of leases', PAGE),
});
const LIST_ALL = createRoute({
  ...LIST,
  path: '/v1/leases',
  operationId: 'listLeases',
  summary: 'List all leases',
});
const RENEW = createRoute({
  ...LIST,
  method: 'put',
  operationId: 'renewLease',
  summary: 'Renew a lease for its whole duration',
  ...needs(['write'], { byPath: true }),
  request: { query: TOKEN_QUERY },
  responses: WRITE_RESPONSES,
});
const RELEASE = createRoute({
  ...RENEW,
  method: 'delete',
  operationId: 'releaseLease',
  summary: 'Release a lease, and delete its values',
  middleware: refuseConditions,
  request: { query: TOKEN_QUERY, headers: WRITE_HEADERS },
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
  for (const route of [LIST_ALL, LIST])
    addRoute(app, route, async (c) => respond(c, await list(c, c.req.valid('query'), parts)));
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
      const problem = await renew({ name, token: c.req.valid('query').token });
      const form = c.get('form');
      // The renewal has served as a read barrier, so this node now knows whether the credential is revoked.
      const refusal = c.get('findWithdrawal')() ?? problem;
      return refusal ?? answerOf({ form, body: renderConfirmation(form), version: parts.feed.version });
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
      return problem;
    }
    const id = { name, token: 'version' in result ? (result.version ?? 0) : 0 };
    // An earlier attempt of this request has acquired the lease, so a part of the duration is over.
    const problem = 'Idempotency-Replayed' in result.headers ? await renew(id) : null;
    const lease = feed.read((view) => view.leases().held(id));
    if (problem !== null || lease === undefined) return problem ?? leaseLost(name);
    const body: AcquiredBody = { ...describe(lease), validFor: (waitedMs + lease.ttlMs) / 1000 };
    return documentAnswer(documentOf(body), c.get('form'), { version: feed.version });
  }
}

async function list(c: PortContext, query: z.output<typeof LIST_QUERY>, parts: ManageParts): Promise<Result> {
  const { http, search, identity, path, form } = c.var;
  const after = query.cursor === undefined ? ok(null) : readCursor(query.cursor, path);
  if (after.type === 'problem') return after.problem;
  const problem =
    findReadLack(identity, 'data', path) ?? (await parts.freshness.ensure(http, search, 'linearizable'));
  if (problem !== null) return problem;
  return parts.feed.read((view, version) => {
    const limit = pageSize(query.limit);
    const page = view.leases().page(path, after.value, limit);
    const { clock } = view.leases();
    const leases = page.filter(({ endsAt }) => endsAt > clock).map(describe);
    const last = page[limit - 1];
    const document = documentOf({ leases, cursor: last === undefined ? null : cursorOf(last.name) });
    return documentAnswer(document, form, { version, headers: NO_STORE });
  });
}

function describe(lease: StoredLease): Lease {
  const { name, token, holder, ttlMs } = lease;
  return { name, id: formatLeaseId(lease), token, holder, ttl: ttlMs / 1000 };
}
