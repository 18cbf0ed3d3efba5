import { createRoute } from '@hono/zod-openapi';
import { version as versionOf } from '@metad/kv-store';
import { canonicalPath, isAtOrBelow, REVIEWED_UNDO_LEVEL, ROOT } from '@metad/kv-store/internal';
import { z } from 'zod';
import type { Diff, HistoryEntry, HistoryPage, UndoBody } from '../../../client/documents.ts';
import { badRequest } from '../../../core/http/problem.ts';
import { findPathProblem } from '../../../core/http/target.ts';
import {
  answerDocument,
  documentResponses,
  LIMIT,
  type ManageParts,
  pageSize,
  READ_QUERY,
  VERSION,
} from '../../../core/manage/base/common.ts';
import { findReadLack } from '../../../core/manage/base/permissions.ts';
import type { TreeKinds } from '../../../core/manage/commands/tree-commands.ts';
import { WRITE_REQUEST, WRITE_RESPONSES, write } from '../../../core/manage/write/write.ts';
import { addRoute } from '../../../core/routing/add-route.ts';
import type { WideShapeOf } from '../../../core/routing/client-types.ts';
import type { PortApp } from '../../../core/routing/context.ts';
import { FEW_VALUES } from '../../../core/routing/json-shape.ts';
import { respond } from '../../../core/routing/respond.ts';
import { jsonBody, needs, queryOf, REST, type ShapeOf, SWITCH } from '../../../core/routing/schemas.ts';
import { CHANGE } from '../changes.ts';
import { readDiff, readDiffCursor } from '../diff.ts';
import type { HistoryIndexes } from '../history-index.ts';
import { readHistoryPage } from '../history-page.ts';
import type { HistoryRecords } from '../history-records.ts';
import { findHistoryLack, HISTORY_TREES, readScope } from '../history-scope.ts';
import type { Previews } from '../preview.ts';

export interface HistoryParts extends ManageParts {
  readonly historyIndexes: HistoryIndexes;
  readonly historyRecords: HistoryRecords;
  readonly previews: Previews;
}

export const MAX_LIMIT = 1000;
const MAX_AUTHOR_CHARACTERS = 1024;

const TREE = z
  .enum(HISTORY_TREES, 'expected "data", "mapping", "rule", "host", "range", "network" or "profile"')
  .optional();
export const PARTIAL = SWITCH.describe(
  'List the changes that the credential may read, even if it may not read the whole path',
);
export const QUERY = z.object({ limit: LIMIT.optional(), tree: TREE, ...READ_QUERY });
const AUTHOR = z
  .string()
  .max(MAX_AUTHOR_CHARACTERS, `expected at most ${MAX_AUTHOR_CHARACTERS} characters`)
  .optional()
  .describe('List only the versions whose author contains this text, ignoring case');
const OWNERS = SWITCH.describe('Include the names of the hosts whose mappings or rules have changed');
const HISTORY_QUERY = QUERY.extend({
  before: VERSION.optional(),
  partial: PARTIAL,
  author: AUTHOR,
  owners: OWNERS,
});
const DIFF_QUERY = QUERY.extend({
  from: VERSION,
  to: VERSION.optional(),
  path: z.string().default('/'),
  cursor: z.string().optional().describe('The cursor that the previous page returned'),
});

export const entrySchema = (records: HistoryRecords) =>
  z
    .object({
      version: z.int(),
      time: z.iso.datetime(),
      author: z.string(),
      undo: z.boolean(),
      undid: z
        .int()
        .optional()
        .describe('The version that this one has undone. Only the last 1000 undos have it'),
      changed: z.array(CHANGE).nullable(),
      trimmed: z
        .boolean()
        .optional()
        .describe('Whether `changed` is null because the version is older than the history'),
      records: records.schema,
      erased: z
        .array(
          z.object({
            kind: z.enum(['data', 'file']),
            path: z.string(),
            after: z.unknown().optional(),
          } satisfies WideShapeOf<NonNullable<HistoryEntry['erased']>[number]>),
        )
        .optional()
        .describe('Further changes, whose old values were erased'),
      within: z
        .array(
          z.object({ kind: z.enum(['data', 'mapping']), path: z.string() } satisfies ShapeOf<
            NonNullable<HistoryEntry['within']>[number]
          >),
        )
        .optional(),
      owners: z
        .record(z.string(), z.string())
        .optional()
        .describe(
          'For each address in `changed`, the host that has had the address from this version until now',
        ),
    } satisfies WideShapeOf<HistoryEntry>)
    .meta({ id: 'HistoryEntry' });
const historySchema = (records: HistoryRecords) =>
  z.object({
    from: z.int(),
    changes: z.array(entrySchema(records)),
    next: z.int().nullable(),
  } satisfies WideShapeOf<HistoryPage>);
const diffSchema = (records: HistoryRecords) =>
  z.object({
    from: z.int(),
    to: z.int(),
    changes: z.array(CHANGE),
    records: records.schema,
    truncated: z.boolean(),
    cursor: z.string().nullable().describe('The cursor for the next page; null on the last page'),
  } satisfies WideShapeOf<Diff>);

/** Routes that list, compare and undo earlier versions. */
export function historyRoutes(app: PortApp, treeKinds: TreeKinds, parts: HistoryParts): void {
  const page = historySchema(parts.historyRecords);
  historyRoute(app, ['/v1/history', 'getHistoryRoot', page], treeKinds, parts);
  historyRoute(app, [`/v1/history/${REST}`, 'getHistory', page], treeKinds, parts);
  diffRoute(app, treeKinds, parts);
  undoRoute(app, parts);
}

function historyRoute(
  app: PortApp,
  [routePath, operationId, page]: readonly [string, string, z.ZodType],
  treeKinds: TreeKinds,
  { freshness, scheduler, historyIndexes, historyRecords: records }: HistoryParts,
): void {
  const route = createRoute({
    method: 'get',
    path: routePath,
    operationId,
    tags: ['history'],
    summary: 'List changes with their authors and times, newest first',
    ...needs(['read', 'rules'], { byPath: true }),
    request: { query: queryOf(HISTORY_QUERY) },
    responses: documentResponses('A page of the history', page),
  });
  addRoute(app, route, async (c) => {
    const { http, identity, path, search } = c.var;
    const query = c.req.valid('query');
    const asked = { identity, tree: query.tree, path };
    const lack = findHistoryLack(asked);
    if (lack !== null && query.partial !== 'true') return respond(c, lack);
    const scope = readScope(asked, treeKinds, records);
    if (scope.type === 'problem') return respond(c, scope.problem);
    // A sender that may not read mappings may read only some paths of the data. See `branches` in `history-page.ts`.
    const isLimitedToPaths = findReadLack(identity, 'mapping', ROOT) !== null;
    const readable =
      lack === null ? [path] : (identity.scopes.read ?? []).filter((one) => isAtOrBelow(one, path));
    const [branches, name] = isLimitedToPaths ? [readable, identity.name] : [null, null];
    const problem = await freshness.ensure(http, search, 'linearizable');
    if (problem !== null) return respond(c, problem);
    const before = query.before === undefined ? null : versionOf(query.before);
    const limit = pageSize(query.limit);
    const author = query.author?.toLowerCase() ?? '';
    const namesOwners = query.owners === 'true';
    const key = `history ${JSON.stringify([name, author, namesOwners])} ${before} ${limit} ${scope.value.key}`;
    return answerDocument(c, scheduler, key, (view) =>
      readHistoryPage(
        view,
        { scope: scope.value, records, before, limit, branches, name, author, namesOwners },
        historyIndexes,
      ),
    );
  });
}

function diffRoute(
  app: PortApp,
  treeKinds: TreeKinds,
  { freshness, settings, scheduler, historyIndexes, historyRecords: records }: HistoryParts,
): void {
  const route = createRoute({
    method: 'get',
    path: '/v1/diff',
    operationId: 'diff',
    tags: ['history'],
    summary: 'Compare two versions',
    ...needs(['read', 'rules'], { byPath: true }),
    request: { query: queryOf(DIFF_QUERY) },
    responses: documentResponses('Paths that differ', diffSchema(records)),
  });
  addRoute(app, route, async (c) => {
    const { http, identity, search } = c.var;
    const query = c.req.valid('query');
    const path = canonicalPath(query.path.toWellFormed());
    const asked = { identity, tree: query.tree, path };
    const lack = findHistoryLack(asked);
    if (lack !== null) return respond(c, lack);
    const excess = findPathProblem(path, settings);
    if (excess !== null) return respond(c, excess);
    const scope = readScope(asked, treeKinds, records);
    if (scope.type === 'problem') return respond(c, scope.problem);
    const from = versionOf(query.from);
    const page = readDiffCursor(query);
    if (page.type === 'problem') return respond(c, page.problem);
    const { to, after } = page.value;
    if (to !== null && to < from)
      return respond(c, badRequest(`to: version ${to} is older than "from" (${from})`));
    const problem =
      (await freshness.ensure(http, search, 'linearizable')) ??
      (await freshness.ensureVersion(to ?? from, http, query.consistency ?? 'linearizable'));
    if (problem !== null) return respond(c, problem);
    const limit = pageSize(query.limit ?? MAX_LIMIT);
    const key = `diff ${from} ${to} ${query.cursor} ${limit} ${scope.value.key}`;
    return answerDocument(c, scheduler, key, (view) =>
      readDiff(view, { scope: scope.value, records, from, to, after, limit }, historyIndexes),
    );
  });
}

const UNDO = z.strictObject(
  {
    version: z.int().positive(),
    overwrite: z.boolean().default(false),
    expose: z.boolean().default(false),
    reviewedAt: z
      .int()
      .positive()
      .optional()
      .describe('Limits `overwrite` to the changes up to this version, such as that of a preview'),
  } satisfies ShapeOf<UndoBody>,
  { error: ({ code }) => (code === 'invalid_type' ? 'expected {"version": VERSION}' : undefined) },
);

/** `/v1/undo`: restores the content that a version replaced. This creates a new version, which can be undone too. */
function undoRoute(app: PortApp, parts: HistoryParts): void {
  const route = createRoute({
    method: 'post',
    path: '/v1/undo',
    operationId: 'undo',
    tags: ['history'],
    summary: 'Undo a version: restore the content that it removed or replaced',
    ...needs(['write', 'rules'], { byPath: true }),
    request: { ...WRITE_REQUEST, body: jsonBody(UNDO) },
    'x-max-body-values': FEW_VALUES,
    responses: WRITE_RESPONSES,
  });
  const preview = parts.previews.routeOf(route, { path: '/v1/undo-preview', operationId: 'previewUndo' });
  for (const one of [route, preview]) {
    addRoute(app, one, async (c) => {
      const body = c.req.valid('json');
      const undo = {
        type: 'undo',
        version: versionOf(body.version),
        overwrites: body.overwrite,
        exposes: body.expose,
        ...(body.reviewedAt !== undefined && { reviewedAt: versionOf(body.reviewedAt) }),
      } as const;
      if (undo.reviewedAt && parts.feed.read((view) => view.featureLevel()) < REVIEWED_UNDO_LEVEL)
        return respond(c, {
          reason: 'conflict',
          message: '"reviewedAt" needs feature level 11; finish the upgrade of all nodes',
        });
      return write(c, { operations: [undo], isPreview: one === preview }, parts);
    });
  }
}
