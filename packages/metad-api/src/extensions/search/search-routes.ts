import { createRoute } from '@hono/zod-openapi';
import { parentOf, type StateView } from '@metad/kv-store/internal';
import { z } from 'zod';
import type { HiddenPage, MatchPage, NamePage } from '../../client/documents.ts';
import { type Checked, ok } from '../../core/http/problem.ts';
import {
  answerDocument,
  cursorOf,
  documentResponses,
  LIMIT,
  type ManageParts,
  READ_QUERY,
} from '../../core/manage/base/common.ts';
import { findReadLack } from '../../core/manage/base/permissions.ts';
import { readCursor } from '../../core/manage/read/tree-reads.ts';
import { type Document, record } from '../../core/render/document.ts';
import { addRoute } from '../../core/routing/add-route.ts';
import type { PortApp, PortContext } from '../../core/routing/context.ts';
import { respond } from '../../core/routing/respond.ts';
import { needs, queryOf, REST, type ShapeOf } from '../../core/routing/schemas.ts';
import { QUERY_COST, StepMeter, type Steps } from '../../core/steps.ts';
import { withHidden } from '../../core/view/leaf-reader.ts';
import { type PageRequest, readHidden, readNames, search } from './data-search.ts';

const MAX_PAGE_ITEMS = 1000;
const MAX_TEXT_CHARACTERS = 1024;

const EXPECTED_TEXT = `expected a text of 1 to ${MAX_TEXT_CHARACTERS} characters`;
const TEXT = z.string(EXPECTED_TEXT).max(MAX_TEXT_CHARACTERS, EXPECTED_TEXT);
const PAGE_QUERY = z.object({ limit: LIMIT.optional(), cursor: z.string().optional(), ...READ_QUERY });
const NAMES_QUERY = PAGE_QUERY.extend({
  prefix: TEXT.optional().describe('List only the names that start with this text'),
});
const SEARCH_QUERY = PAGE_QUERY.extend({ text: TEXT.describe('The text to find, ignoring case') });

const CURSOR = z
  .string()
  .nullable()
  .describe(
    'The cursor for the next page; null on the last page. A page may be empty even if more pages follow',
  );
const NAME_PAGE = z
  .object({
    names: z
      .array(z.string())
      .describe("The names of the path's children. A name ends with a slash if it has children of its own"),
    cursor: CURSOR,
  } satisfies ShapeOf<NamePage>)
  .meta({ id: 'NamePage' });
const MATCH_PAGE = z
  .object({
    matches: z
      .record(z.string(), z.string())
      .describe('Values by path. The path of a branch ends with a slash, and its value is empty'),
    hidden: z
      .array(z.string())
      .optional()
      .describe(
        'The paths of the matches that are hidden values (such as /a while /a/b exists), if there are any',
      ),
    cursor: CURSOR,
  } satisfies ShapeOf<MatchPage>)
  .meta({ id: 'MatchPage' });
const HIDDEN_PAGE = z
  .object({
    values: z
      .record(z.string(), z.string().nullable())
      .describe(
        'The hidden values (such as /a while /a/b exists), by path. The first page also lists those above the requested path, as null if the caller may not read them',
      ),
    cursor: CURSOR,
  } satisfies ShapeOf<HiddenPage>)
  .meta({ id: 'HiddenPage' });

/**
 * `/v1/names`, `/v1/search` and `/v1/hidden`: look into large data without downloading them. A hidden value is one that
 * ordinary reads don't show because there are values below it, such as `/a` while `/a/b` exists.
 */
export function searchRoutes(app: PortApp, parts: ManageParts): void {
  for (const [pathSuffix, idSuffix] of [
    ['', 'Root'],
    [`/${REST}`, ''],
  ]) {
    const common = { method: 'get' as const, tags: ['data'], ...needs(['read'], { byPath: true }) };
    const names = createRoute({
      ...common,
      path: `/v1/names${pathSuffix}`,
      operationId: `listNames${idSuffix}`,
      summary: 'List the names directly below a path of the data',
      request: { query: queryOf(NAMES_QUERY) },
      responses: documentResponses(
        'A page of names. It is empty if the path does not exist, or holds a single value',
        NAME_PAGE,
      ),
    });
    addRoute(app, names, (c) => {
      const { prefix = '', ...query } = c.req.valid('query');
      return answerPage(c, { key: `names ${prefix}`, query }, parts, function* (view, page) {
        const { items, last } = yield* readNames(view, page, prefix);
        return ok(record({ names: items, cursor: last && cursorOf(last) }));
      });
    });
    const find = createRoute({
      ...common,
      path: `/v1/search${pathSuffix}`,
      operationId: `search${idSuffix}`,
      summary: 'Find a text in the names and values at and below a path of the data',
      request: { query: queryOf(SEARCH_QUERY) },
      responses: documentResponses('A page of matches', MATCH_PAGE),
    });
    addRoute(app, find, (c) => {
      const { text, ...query } = c.req.valid('query');
      return answerPage(c, { key: `search ${text}`, query }, parts, function* (view, page) {
        const { items, last } = yield* search(withHidden(view), page, text);
        const hidden = yield* hiddenAmong(
          view,
          items.map(([path]) => path),
        );
        const marks = hidden.length === 0 ? {} : { hidden };
        return ok(record({ matches: new Map(items), ...marks, cursor: last && cursorOf(last) }));
      });
    });
    const listHidden = createRoute({
      ...common,
      path: `/v1/hidden${pathSuffix}`,
      operationId: `listHidden${idSuffix}`,
      summary:
        'List the hidden values above, at and below a path. A value such as /a is hidden while a value such as /a/b exists',
      request: { query: queryOf(PAGE_QUERY) },
      responses: documentResponses('A page of hidden values', HIDDEN_PAGE),
    });
    addRoute(app, listHidden, (c) => answerHidden(c, c.req.valid('query'), parts));
  }
}

/**
 * Serves `/v1/hidden`. The first page also lists the hidden values above the path, because a deletion by the sender could
 * make them visible again. It has their content only if the sender may read them.
 */
function answerHidden(
  c: PortContext,
  query: z.output<typeof PAGE_QUERY>,
  parts: ManageParts,
): Promise<Response> {
  const above: string[] = [];
  for (let up = parentOf(c.var.path); up !== null; up = parentOf(up)) above.unshift(up);
  const readable = above.filter((path) => findReadLack(c.var.identity, 'data', path) === null);
  // Requests with equal keys share the response, so the key says how many of the paths above are readable.
  return answerPage(c, { key: `hidden ${readable.length}`, query }, parts, function* (view, page) {
    const hiddenAbove = (yield* hiddenAmong(view, page.after === null ? above : [])).map(
      (path) => [path, readable.includes(path) ? (view.value('data', path) ?? null) : null] as const,
    );
    const { items, last } = yield* readHidden(view, page);
    return ok(record({ values: new Map([...hiddenAbove, ...items]), cursor: last && cursorOf(last) }));
  });
}

function* hiddenAmong(view: StateView, paths: readonly string[]): Steps<string[]> {
  const meter = new StepMeter();
  const hidden: string[] = [];
  for (const path of paths) {
    if (view.isHidden('data', path)) hidden.push(path);
    if (meter.shouldYieldAfter(QUERY_COST)) yield;
  }
  return hidden;
}

async function answerPage(
  c: PortContext,
  { key, query }: { readonly key: string; readonly query: z.output<typeof PAGE_QUERY> },
  { freshness, scheduler }: ManageParts,
  read: (view: StateView, page: PageRequest) => Steps<Checked<Document>>,
): Promise<Response> {
  const { http, identity, path, search: parameters } = c.var;
  const lack = findReadLack(identity, 'data', path);
  if (lack !== null) return respond(c, lack);
  const after = query.cursor === undefined ? ok(null) : readCursor(query.cursor, path);
  if (after.type === 'problem') return respond(c, after.problem);
  const problem = await freshness.ensure(http, parameters, 'linearizable');
  if (problem !== null) return respond(c, problem);
  const page = { path, after: after.value, limit: Math.min(query.limit ?? MAX_PAGE_ITEMS, MAX_PAGE_ITEMS) };
  return answerDocument(c, scheduler, JSON.stringify([key, page]), (view) => read(view, page));
}
