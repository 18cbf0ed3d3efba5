import { createRoute } from '@hono/zod-openapi';
import { isHeld, LEASE_STEPS, type StateView, type StoredLease } from '@metad/kv-store/internal';
import { z } from 'zod';
import type { Lease } from '../../client/held-lease.ts';
import type { LeasedValue, LeaseStatus } from '../../client/managed-leases.ts';
import { allows } from '../../core/credentials/credential.ts';
import { NO_STORE } from '../../core/http/headers.ts';
import { ok } from '../../core/http/problem.ts';
import {
  cursorOf,
  documentAnswer,
  documentResponses,
  LIMIT,
  type ManageParts,
  pageSchema,
  pageSize,
  READ_QUERY,
} from '../../core/manage/base/common.ts';
import { findReadLack } from '../../core/manage/base/permissions.ts';
import { readCursor } from '../../core/manage/read/tree-reads.ts';
import { formatLeaseId } from '../../core/manage/write/lease-headers.ts';
import { documentOf } from '../../core/render/document.ts';
import { clusterTimeOf } from '../../core/replica.ts';
import { addRoute } from '../../core/routing/add-route.ts';
import type { PortApp, PortContext, Result } from '../../core/routing/context.ts';
import { respond } from '../../core/routing/respond.ts';
import { needs, queryOf, REST, type ShapeOf } from '../../core/routing/schemas.ts';

/** A page of leases ends early when it lists this many waiters and values. */
const MAX_PAGE_NAMES = 5000;

export const LEASE_FIELDS = {
  name: z.string(),
  id: z.string().describe('The value for the headers X-Metad-If-Lease and X-Metad-Lease'),
  token: z.int().describe('The fencing token, which is higher for each acquisition'),
  holder: z.string(),
  ttl: z.number(),
} satisfies ShapeOf<Lease>;
const LEASE = z
  .object({
    ...LEASE_FIELDS,
    remaining: z.number().describe('About how many seconds the lease lasts without another renewal'),
    waiters: z.array(z.string()).describe('The holder names of the waiting clients, the next one first'),
    values: z.array(z.string()).describe("The paths of the lease's values that the sender may read"),
  } satisfies ShapeOf<Required<LeaseStatus>>)
  .meta({ id: 'Lease' });
const VALUE = z.object({
  path: z.string(),
  lease: z.string().nullable().describe('The name of the lease, or null if the sender may not read it'),
} satisfies ShapeOf<LeasedValue>);
const QUERY = z.object({ limit: LIMIT.optional(), cursor: z.string().optional(), ...READ_QUERY });

const LIST = createRoute({
  method: 'get',
  path: `/v1/leases/${REST}`,
  operationId: 'listLeasesAt',
  tags: ['leases'],
  summary: 'List the leases at and below a path, with their holders, waiters and values',
  ...needs(['read'], { byPath: true }),
  request: { query: queryOf(QUERY) },
  responses: documentResponses('A page of leases', pageSchema('leases', LEASE)),
});
const LIST_ALL = createRoute({
  ...LIST,
  path: '/v1/leases',
  operationId: 'listLeases',
  summary: 'List all leases',
});
const VALUES = createRoute({
  ...LIST,
  path: `/v1/leased/${REST}`,
  operationId: 'listLeasedValuesAt',
  summary: 'List the values at and below a path that belong to a lease',
  responses: documentResponses('A page of paths with their leases', pageSchema('values', VALUE)),
});
const ALL_VALUES = createRoute({
  ...VALUES,
  path: '/v1/leased',
  operationId: 'listLeasedValues',
  summary: 'List all values that belong to a lease',
});

interface PageRequest {
  readonly path: string;
  readonly after: string | null;
  readonly limit: number;
  readonly mayRead: (path: string) => boolean;
}

type ReadPage = (view: StateView, request: PageRequest) => object;

export function leaseListRoutes(app: PortApp, parts: ManageParts): void {
  const readLeases: ReadPage = (view, request) => leasePage(view, request, clusterTimeOf(parts.replica));
  for (const route of [LIST_ALL, LIST])
    addRoute(app, route, async (c) => respond(c, await list(c, c.req.valid('query'), readLeases, parts)));
  for (const route of [ALL_VALUES, VALUES])
    addRoute(app, route, async (c) => respond(c, await list(c, c.req.valid('query'), valuePage, parts)));
}

export function describeLease(lease: StoredLease): Lease {
  const { name, token, holder, ttlMs } = lease;
  return { name, id: formatLeaseId(lease), token, holder, ttl: ttlMs / 1000 };
}

async function list(
  c: PortContext,
  query: z.output<typeof QUERY>,
  readPage: ReadPage,
  parts: ManageParts,
): Promise<Result> {
  const { http, search, identity, path, form } = c.var;
  const after = query.cursor === undefined ? ok(null) : readCursor(query.cursor, path);
  if (after.type === 'problem') return after.problem;
  const problem =
    findReadLack(identity, 'data', path) ?? (await parts.freshness.ensure(http, search, 'linearizable'));
  if (problem !== null) return problem;
  const mayRead = (other: string) => allows(identity, 'read', other);
  const request = { path, after: after.value, limit: pageSize(query.limit), mayRead };
  return parts.feed.read((view, version) =>
    documentAnswer(documentOf(readPage(view, request)), form, { version, headers: NO_STORE }),
  );
}

function leasePage(view: StateView, { path, after, limit, mayRead }: PageRequest, now: number) {
  const rows = view.leases();
  const { clock } = rows;
  const leases: LeaseStatus[] = [];
  let names = 0;
  for (const [i, lease] of rows.page(path, after, limit).entries()) {
    if (isHeld(lease, clock)) {
      const waiters = rows.queueOf(lease.name).map(({ holder }) => holder);
      const values = rows.valuesOf(lease.token);
      names += waiters.length + values.length;
      const remaining = remainingMs(lease, clock, now) / 1000;
      leases.push({ ...describeLease(lease), remaining, waiters, values: values.filter(mayRead) });
    }
    if (i === limit - 1 || names >= MAX_PAGE_NAMES) return { leases, cursor: cursorOf(lease.name) };
  }
  return { leases, cursor: null };
}

/** The stored clock is up to one step behind. Within that step, the wall clock gives a better estimate. */
function remainingMs(
  { endsAt, ttlMs, renewedAt = Infinity }: StoredLease,
  clock: number,
  now: number,
): number {
  const atMost = Math.min(endsAt - clock, ttlMs);
  const atLeast = Math.max(atMost - ttlMs / LEASE_STEPS, 0);
  return Math.round(Math.min(Math.max(renewedAt + ttlMs - now, atLeast), atMost));
}

function valuePage(view: StateView, { path, after, limit, mayRead }: PageRequest) {
  const owned = view.leases().ownedPage(path, after, limit);
  const names = view.leases().namesOf(owned.map(([, token]) => token));
  const values = owned.map(([at, token]): LeasedValue => {
    const name = names.get(token);
    return { path: at, lease: name !== undefined && mayRead(name) ? name : null };
  });
  const last = values[limit - 1];
  return { values, cursor: last === undefined ? null : cursorOf(last.path) };
}
