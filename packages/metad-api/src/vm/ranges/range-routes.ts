import { createRoute } from '@hono/zod-openapi';
import type { ContentCommand } from '@metad/kv-store';
import { type Grant, networkNameOf, type StateView } from '@metad/kv-store/internal';
import { z } from 'zod';
import type { ManagedRange, RangeSettings } from '../../client/vm/managed-networks.ts';
import { tagHeaders } from '../../core/http/headers.ts';
import { badRequest, type Checked, ok, refuse } from '../../core/http/problem.ts';
import { canonicalRange, readRange } from '../../core/http/range.ts';
import {
  answerDocument,
  cursorOf,
  documentAnswer,
  documentForm,
  documentResponses,
  LIMIT,
  type ManageParts,
  nameIn,
  pageSchema,
  pageSize,
  READ_QUERY,
  WRITE_QUERY,
} from '../../core/manage/base/common.ts';
import { NETWORK } from '../../core/manage/commands/named-network.ts';
import type { LeafLimits } from '../../core/manage/commands/tree-commands.ts';
import { WriteSize } from '../../core/manage/commands/write-size.ts';
import { catchUpWithTags, findUnchanged } from '../../core/manage/read/conditional-read.ts';
import { CONDITIONAL_HEADERS, conditionsAt } from '../../core/manage/write/conditions.ts';
import { WRITE_RESPONSES, write } from '../../core/manage/write/write.ts';
import { type Document, record } from '../../core/render/document.ts';
import { addRoute } from '../../core/routing/add-route.ts';
import type { Untyped, WideShapeOf } from '../../core/routing/client-types.ts';
import type { PortApp, PortContext, RequestVariables, Result } from '../../core/routing/context.ts';
import { checkDocument } from '../../core/routing/invalid.ts';
import type { JsonValue } from '../../core/routing/json-body.ts';
import { respond } from '../../core/routing/respond.ts';
import { jsonBody, jsonDescribedBy, needs, queryOf, response } from '../../core/routing/schemas.ts';
import { inTurns } from '../../core/scheduler.ts';
import { MAX_STEP_LEAVES, QUERY_COST, StepMeter, type Steps } from '../../core/steps.ts';
import { GRANT, readGrantMapping, readGrantRules } from '../records/grant-body.ts';
import { grantDocument } from '../records/grant-document.ts';
import { addReadRoute, ensureReadable, findOtherName } from '../records/record-requests.ts';

/**
 * The maximum length of a range's grant as JSON. The grant is stored as one record, and is parsed in one step. A page
 * ends when it reaches this length, too.
 */
const MAX_CHARACTERS = 256 * 1024;
const MAX_ITEMS = 1000;
/** The client sends `RangeSettings`. The name is allowed too, so that a range that was read can be written back. */
type RangeBody = RangeSettings & Partial<Pick<ManagedRange, 'range'>>;

const UNCHECKED_JSON = z.custom<JsonValue>().default(null);
const BODY = z.strictObject(
  { range: z.string().optional(), mapping: UNCHECKED_JSON, rules: UNCHECKED_JSON } satisfies WideShapeOf<
    Untyped<RangeBody, 'mapping' | 'rules'>
  >,
  { error: ({ code }) => (code === 'invalid_type' ? 'expected an object with "mapping"' : undefined) },
);
const RANGE = z
  .object({ range: z.string(), ...GRANT } satisfies WideShapeOf<ManagedRange>)
  .meta({ id: 'Range' });
const PAGE = pageSchema('ranges', RANGE).meta({ id: 'RangePage' });
const CURSOR = z
  .string()
  .refine((cursor) => canonicalRange(nameIn(cursor)) !== null, 'expected the cursor of a page of ranges');
const LIST_QUERY = z.object({
  network: NETWORK.describe('List only the ranges of this network'),
  limit: LIMIT.optional(),
  cursor: CURSOR.optional(),
  ...READ_QUERY,
});

const LIST = createRoute({
  method: 'get',
  path: '/v1/ranges',
  operationId: 'listRanges',
  tags: ['ranges'],
  summary: 'List ranges, in byte order of their names',
  ...needs(['read', 'rules']),
  request: { query: queryOf(LIST_QUERY) },
  responses: documentResponses('A page of ranges', PAGE),
});
const READ = createRoute({
  ...LIST,
  path: '/v1/ranges/:name{[^]+}',
  operationId: 'getRange',
  summary: 'Read a range, such as 10.0.8.0/24 or 10.0.8.0/24@red',
  request: { query: queryOf(z.object(READ_QUERY)) },
  responses: {
    ...documentResponses('The range', RANGE),
    304: response('Unchanged since the version in If-None-Match'),
  },
});
const DELETE = createRoute({
  ...READ,
  method: 'delete',
  operationId: 'deleteRange',
  summary: 'Remove a range',
  ...needs(['rules']),
  request: { query: WRITE_QUERY, headers: CONDITIONAL_HEADERS },
  responses: WRITE_RESPONSES,
});
const SET = createRoute({
  ...DELETE,
  method: 'put',
  operationId: 'putRange',
  summary:
    'Set the mapping and the rules of a range. They apply to each address in the range that has none of its own',
  request: {
    ...DELETE.request,
    body: jsonBody(
      jsonDescribedBy(
        z.strictObject({ range: z.string(), ...GRANT } satisfies WideShapeOf<RangeBody>).partial(),
      ),
    ),
  },
});

/** `/v1/ranges`. */
export function rangeRoutes(app: PortApp, parts: ManageParts): void {
  addReadRoute(app, LIST, parts, (c) => {
    const query = c.req.valid('query');
    return answerDocument(c, parts.scheduler, `ranges ${JSON.stringify(query)}`, (view) =>
      listRanges(view, query),
    );
  });
  addRoute(app, READ, async (c) => respond(c, await showRange(c.var, parts)));
  const change = async (c: PortContext, headers: z.output<typeof CONDITIONAL_HEADERS>, value?: JsonValue) => {
    const { settings } = parts;
    const operation = await inTurns(
      rangeOperation(c.var.path.slice(1), value, settings, new WriteSize(settings)),
    );
    if (operation.type === 'problem') return respond(c, operation.problem);
    const conditions = conditionsAt(headers, { tree: 'range', path: `/${operation.value.name}` });
    if (conditions.type === 'problem') return respond(c, conditions.problem);
    return write(c, { operations: [operation.value], preconditions: conditions.value }, parts);
  };
  addRoute(app, SET, (c) => change(c, c.req.valid('header'), c.req.valid('json') ?? null));
  addRoute(app, DELETE, (c) => change(c, c.req.valid('header')));
}

/**
 * Returns the command that sets a range to `{mapping, rules}`, or removes it if there is no value. `name` need not be
 * canonical.
 */
export function* rangeOperation(
  name: string,
  value: JsonValue | undefined,
  limits: LeafLimits,
  size: WriteSize,
): Steps<Checked<Extract<ContentCommand, { type: 'setRange' }>>> {
  const range = readRange(name);
  if (range.type === 'problem') return range;
  const grant = value === undefined ? ok(null) : yield* readGrant(range.value, value, limits, size);
  return grant.type === 'ok' ? ok({ type: 'setRange', name: range.value, grant: grant.value }) : grant;
}

function* readGrant(
  name: string,
  value: JsonValue,
  limits: LeafLimits,
  size: WriteSize,
): Steps<Checked<Grant>> {
  const body = checkDocument(value, BODY);
  if (body.type === 'problem') return body;
  const { range } = body.value;
  const nameMismatch = findOtherName('range', range && (canonicalRange(range) ?? range), name);
  if (nameMismatch !== null) return refuse(nameMismatch);
  const hasOnlyRules = body.value.mapping === null && body.value.rules !== null;
  const mapping = yield* readGrantMapping(hasOnlyRules ? {} : body.value.mapping, limits, size);
  if (mapping.type === 'problem') return mapping;
  const rules = yield* readGrantRules(body.value.rules, limits, size);
  if (rules.type === 'problem') return rules;
  const grant = { mapping: mapping.value, rules: rules.value };
  const items = grant.mapping.length + (grant.rules?.length ?? 0);
  if (items <= MAX_ITEMS && JSON.stringify(grant).length <= MAX_CHARACTERS) return ok(grant);
  const most = `${MAX_ITEMS} mapping keys and rules, with ${MAX_CHARACTERS} characters in all`;
  return refuse(badRequest(`a range can have at most ${most}`));
}

async function showRange(request: RequestVariables, parts: ManageParts): Promise<Result> {
  const [{ http, search, path, form }, { feed }] = [request, parts];
  const range = readRange(path.slice(1));
  if (range.type === 'problem') return range.problem;
  const problem = await ensureReadable(request, parts);
  if (problem !== null) return problem;
  const name = range.value;
  const { format } = documentForm(form);
  const lag = await catchUpWithTags(http, { query: search, format }, parts);
  if (lag !== null) return lag;
  return feed.read((view, version): Result => {
    const row = view.registry().row('range', name);
    if (row === undefined) return { reason: 'notFound', message: `there is no range ${name}` };
    return (
      findUnchanged(http, feed, { version, format, concerns: (change) => change.version <= row.version }) ??
      documentAnswer(rangeDocument(name, row.value), form, { version, headers: tagHeaders(version, format) })
    );
  });
}

function* listRanges(
  view: StateView,
  { network, cursor, limit }: z.output<typeof LIST_QUERY>,
): Steps<Checked<Document>> {
  const meter = new StepMeter();
  const ranges: Document[] = [];
  let characters = 0;
  let after = nameIn(cursor ?? '');
  for (;;) {
    const names = view.registry().names('range', { after, limit: MAX_STEP_LEAVES });
    for (const name of names.filter((one) => network === undefined || networkNameOf(one) === network)) {
      if (ranges.length >= pageSize(limit) || characters >= MAX_CHARACTERS)
        return ok(record({ ranges, cursor: cursorOf(after) }));
      const stored = view.registry().row('range', name)?.value ?? '';
      ranges.push(rangeDocument(name, stored));
      characters += stored.length;
      after = name;
      if (meter.shouldYieldAfter(QUERY_COST, stored.length)) yield;
    }
    if (names.length < MAX_STEP_LEAVES) return ok(record({ ranges, cursor: null }));
    after = names.at(-1) ?? after;
    yield;
  }
}

function rangeDocument(range: string, stored: string): Document {
  return record({ range, ...grantDocument(JSON.parse(stored)) });
}
