import { createRoute } from '@hono/zod-openapi';
import type { ContentCommand } from '@metad/kv-store';
import { canonicalPath, findNameFault, type StateView, TENANT_RULE_LEVEL } from '@metad/kv-store/internal';
import type { Exposure as StoredExposure } from '@metad/kv-store/internal/vm';
import { HOST_NAME } from '@metad/kv-store/internal/vm/host-model';
import { z } from 'zod';
import { type Exposure, type Leftover, NO_EXPOSURES_YET } from '../../client/vm/managed-exposures.ts';
import { clientInAnySpelling } from '../../core/http/client-name.ts';
import { badRequest, type Checked, ok, type Problem, refuse } from '../../core/http/problem.ts';
import { readRange } from '../../core/http/range.ts';
import { badPath } from '../../core/http/target.ts';
import {
  answerDocument,
  cursorOf,
  documentResponses,
  LIMIT,
  type ManageParts,
  nameIn,
  pageSchema,
  pageSize,
  READ_QUERY,
} from '../../core/manage/base/common.ts';
import { WRITE_REQUEST, WRITE_RESPONSES, write } from '../../core/manage/write/write.ts';
import { type Document, record } from '../../core/render/document.ts';
import { addRoute } from '../../core/routing/add-route.ts';
import type { WideShapeOf } from '../../core/routing/client-types.ts';
import type { PortApp, PortContext } from '../../core/routing/context.ts';
import { checkDocument } from '../../core/routing/invalid.ts';
import type { JsonValue } from '../../core/routing/json-body.ts';
import { respond } from '../../core/routing/respond.ts';
import { jsonBody, jsonDescribedBy, needs, queryOf } from '../../core/routing/schemas.ts';
import { QUERY_COST, StepMeter, type Steps } from '../../core/steps.ts';
import { addReadRoute } from '../records/record-requests.ts';

/** The most pairs of a path and a tenant that one write can expose to a reader. */
const MAX_PAIRS = 10_000;
const MAX_TENANT_LENGTH = 255;

export const EXPOSED_PATHS = z.record(z.string(), z.array(z.string()));
const TENANT = z.string().min(1).max(MAX_TENANT_LENGTH);
const BODY = z.strictObject({
  paths: z
    .record(z.string().startsWith('/'), z.array(TENANT.overwrite((text) => text.toWellFormed())))
    .refine(
      (paths) => Object.values(paths).flat().length <= MAX_PAIRS,
      `expected at most ${MAX_PAIRS} tenants in all`,
    )
    .describe(
      'The other tenants that the reader may see at each path of its grant. "*" stands for every tenant',
    ),
});
const EXPOSURE = z
  .object({
    reader: z.string(),
    paths: EXPOSED_PATHS,
    confirmed: z.boolean(),
  } satisfies WideShapeOf<Exposure>)
  .meta({ id: 'Exposure' });
const LEFTOVER = z
  .object({ path: z.string(), tenant: z.string(), owned: z.boolean() } satisfies WideShapeOf<Leftover>)
  .meta({ id: 'Leftover' });
const PAGE_QUERY = z.object({ limit: LIMIT.optional(), cursor: z.string().optional(), ...READ_QUERY });
const LIST_QUERY = z.object({
  reader: z.string().optional().describe('List only the exposure of this host, address or range'),
  ...PAGE_QUERY.shape,
});

const LIST = createRoute({
  method: 'get',
  path: '/v1/exposures',
  operationId: 'listExposures',
  tags: ['exposures'],
  summary: 'List the hosts, addresses and ranges that may see data of other tenants',
  ...needs(['read', 'rules']),
  request: { query: queryOf(LIST_QUERY) },
  responses: documentResponses(
    'A page of exposures',
    pageSchema('exposures', EXPOSURE).meta({ id: 'ExposurePage' }),
  ),
});
const LIST_LEFTOVERS = createRoute({
  ...LIST,
  path: '/v1/leftovers',
  operationId: 'listLeftovers',
  summary: 'List the hosts and the data that keep an earlier tenant',
  request: { query: queryOf(PAGE_QUERY) },
  responses: documentResponses(
    'A page of branches',
    pageSchema('leftovers', LEFTOVER).meta({ id: 'LeftoverPage' }),
  ),
});
const DELETE = createRoute({
  method: 'delete',
  path: '/v1/exposures/:name{[^]+}',
  operationId: 'deleteExposure',
  tags: ['exposures'],
  summary: 'Withdraw all data of other tenants from a host, an address or a range',
  ...needs(['rules']),
  request: WRITE_REQUEST,
  responses: WRITE_RESPONSES,
});
const SET = createRoute({
  ...DELETE,
  method: 'put',
  operationId: 'putExposure',
  summary: 'Replace and confirm what a host, an address or a range may see of other tenants',
  request: { ...WRITE_REQUEST, body: jsonBody(jsonDescribedBy(BODY)) },
});

/** An empty list would claim that no machine sees another tenant. Nodes of 0.11.0 respond with the same status. */
const NOT_STORED_YET: Problem = { reason: 'notFound', message: NO_EXPOSURES_YET };

/** `/v1/exposures` and `/v1/leftovers`. */
export function exposureRoutes(app: PortApp, parts: ManageParts): void {
  addReadRoute(app, LIST, parts, (c) => {
    if (parts.feed.read((view) => view.featureLevel()) < TENANT_RULE_LEVEL) return respond(c, NOT_STORED_YET);
    const query = c.req.valid('query');
    return answerDocument(c, parts.scheduler, `exposures ${JSON.stringify(query)}`, (view) =>
      list(view, query),
    );
  });
  addReadRoute(app, LIST_LEFTOVERS, parts, (c) => {
    const query = c.req.valid('query');
    return answerDocument(c, parts.scheduler, `leftovers ${JSON.stringify(query)}`, (view) =>
      listLeftovers(view, query),
    );
  });
  const change = (c: PortContext, value?: JsonValue) => {
    const operation = exposureOperation(c.var.path.slice(1), value);
    return operation.type === 'ok'
      ? write(c, { operations: [operation.value] }, parts)
      : respond(c, operation.problem);
  };
  addRoute(app, SET, (c) => change(c, c.req.valid('json') ?? null));
  addRoute(app, DELETE, (c) => change(c));
}

/** Returns the command that replaces the exposure of a reader, or withdraws it if there is no value. */
export function exposureOperation(name: string, value: JsonValue | undefined): Checked<ContentCommand> {
  const reader = readReader(name);
  if (reader.type === 'problem') return reader;
  const body = checkDocument(value === undefined ? { paths: {} } : value, BODY);
  if (body.type === 'problem') return body;
  for (const path of Object.keys(body.value.paths)) {
    const fault = findNameFault(path);
    if (fault !== null) return refuse(badPath(path, fault));
  }
  const exposed = Object.entries(body.value.paths).flatMap(([path, tenants]) =>
    tenants.map((tenant) => [canonicalPath(path.toWellFormed()), tenant] as const),
  );
  return ok({ type: 'setExposure', name: reader.value, exposed });
}

export function readReader(name: string): Checked<string> {
  if (name.includes('/')) return readRange(name);
  const reader = clientInAnySpelling(name) ?? (HOST_NAME.test(name) ? name : null);
  return reader === null
    ? refuse(badRequest(`expected a host, an address or a range, not ${JSON.stringify(name)}`))
    : ok(reader);
}

function* list(
  view: StateView,
  { reader, cursor, limit }: z.output<typeof LIST_QUERY>,
): Steps<Checked<Document>> {
  const [registry, meter] = [view.registry(), new StepMeter()];
  const only = reader === undefined ? null : readReader(reader);
  if (only?.type === 'problem') return only;
  const names = only
    ? [registry.readerOf(only.value)]
    : registry.names('exposure', { after: nameIn(cursor ?? ''), limit: pageSize(limit) });
  const exposures: Document[] = [];
  for (const name of names) {
    const text = registry.row('exposure', name)?.value;
    if (text === undefined) continue;
    const { paths, unconfirmed }: StoredExposure = JSON.parse(text);
    exposures.push(record({ reader: name, paths: record(paths), confirmed: !unconfirmed }));
    if (meter.shouldYieldAfter(QUERY_COST, text.length)) yield;
  }
  const last = only ? undefined : names[pageSize(limit) - 1];
  return ok(record({ exposures, cursor: last === undefined ? null : cursorOf(last) }));
}

function* listLeftovers(
  view: StateView,
  { cursor, limit }: z.output<typeof PAGE_QUERY>,
): Steps<Checked<Document>> {
  const [registry, meter] = [view.registry(), new StepMeter()];
  const paths = registry.names('tenant', { after: nameIn(cursor ?? ''), limit: pageSize(limit) });
  const leftovers: Document[] = [];
  for (const path of paths) {
    const tenants = registry.tenants();
    const owner = tenants.owner(path);
    const owned = owner !== null && owner.isRegistered !== false;
    leftovers.push(record({ path, tenant: tenants.ofBranch(path), owned }));
    if (meter.shouldYieldAfter(3 * QUERY_COST, path.length)) yield;
  }
  const last = paths[pageSize(limit) - 1];
  return ok(record({ leftovers, cursor: last === undefined ? null : cursorOf(last) }));
}
