import { addAbortListener } from 'node:events';
import { createRoute } from '@hono/zod-openapi';
import { type Version, version as versionOf } from '@metad/kv-store';
import { canonicalPath, type StateView } from '@metad/kv-store/internal';
import { z } from 'zod';
import type { ChangePage } from '../../../client/documents.ts';
import type { Answer } from '../../../core/http/answer.ts';
import type { Requester } from '../../../core/http/api-request.ts';
import { findPathProblem } from '../../../core/http/target.ts';
import { documentAnswer, documentResponses, VERSION } from '../../../core/manage/base/common.ts';
import type { TreeKinds } from '../../../core/manage/commands/tree-commands.ts';
import type { ScheduledRead } from '../../../core/read/read-scheduler.ts';
import { record } from '../../../core/render/document.ts';
import { formKeyOf } from '../../../core/render/render.ts';
import { addRoute } from '../../../core/routing/add-route.ts';
import type { WideShapeOf } from '../../../core/routing/client-types.ts';
import type { PortApp, RequestVariables, Result } from '../../../core/routing/context.ts';
import { respond } from '../../../core/routing/respond.ts';
import { needs, queryOf } from '../../../core/routing/schemas.ts';
import { type ChangeQuery, readChangePage } from '../change-page.ts';
import { CHANGE } from '../changes.ts';
import type { HistoryRecords } from '../history-records.ts';
import { findHistoryLack, readScope } from '../history-scope.ts';
import type { HistoryWaits } from '../history-waits.ts';
import { entrySchema, type HistoryParts, MAX_LIMIT, PARTIAL, QUERY } from './history-routes.ts';
import { readWaitMs, waitParameters } from './wait-parameters.ts';

type Parts = HistoryParts & { readonly historyWaits: HistoryWaits };

const CHANGES_QUERY = QUERY.extend({
  from: VERSION.optional().describe('List the versions after this one. Default: the current version'),
  path: z.string().default('/'),
  partial: PARTIAL,
});
const pageSchema = (records: HistoryRecords) =>
  z.object({
    changes: z.array(z.object({ ...entrySchema(records).shape, changed: z.array(CHANGE) })),
    next: z
      .int()
      .describe(
        'The value of "from" for the next request. It also advances past versions without matching changes',
      ),
  } satisfies WideShapeOf<ChangePage>);

/** `/v1/changes`: the changes after a version, for programs that follow the state. */
export function changesRoute(app: PortApp, treeKinds: TreeKinds, parts: Parts): void {
  const records = parts.historyRecords;
  const route = createRoute({
    method: 'get',
    path: '/v1/changes',
    operationId: 'getChanges',
    tags: ['history'],
    summary: 'List or wait for the changes after a version, oldest first',
    ...needs(['read', 'rules'], { byPath: true }),
    request: { query: queryOf(CHANGES_QUERY) },
    parameters: waitParameters('Wait for a change'),
    responses: documentResponses(
      'A page of changes. After status 410, get the current version, read the data again, and continue from that version',
      pageSchema(records),
    ),
  });
  addRoute(app, route, async (c) => {
    const { http, identity, search } = c.var;
    const { freshness, feed, settings } = parts;
    const query = c.req.valid('query');
    const asked = { identity, tree: query.tree, path: canonicalPath(query.path.toWellFormed()) };
    const refusal =
      (query.partial === 'true' ? null : findHistoryLack(asked)) ?? findPathProblem(asked.path, settings);
    if (refusal !== null) return respond(c, refusal);
    const scope = readScope(asked, treeKinds, records);
    if (scope.type === 'problem') return respond(c, scope.problem);
    const waitMs = readWaitMs(search, settings);
    if (waitMs.type === 'problem') return respond(c, waitMs.problem);
    // Only a read barrier tells a node that lags from a cluster that does not have the version.
    const problem =
      (await freshness.ensure(http, search, 'linearizable')) ??
      ((query.from ?? 0) > feed.version ? await freshness.passBarrier() : null);
    if (problem !== null) return respond(c, problem);
    const [from, limit] = [
      versionOf(query.from ?? feed.version),
      Math.min(query.limit ?? MAX_LIMIT, MAX_LIMIT),
    ];
    return respond(c, await poll(c.var, { scope: scope.value, records, from, limit }, waitMs.value, parts));
  });
}

/** The `next` of each response without changes. Concurrent requests may share a response. */
const emptyPages = new WeakMap<Answer, Version>();

/** Reads pages until one has changes, or the time is up. */
async function poll(
  request: RequestVariables,
  query: ChangeQuery,
  waitMs: number,
  parts: Parts,
): Promise<Result> {
  const { clock, freshness, historyWaits } = parts;
  // The middleware responds to a request whose credential is revoked. Its wait must end then, as after a disconnect.
  const done = new AbortController();
  const unsubscribe = request.http.onGone(() => done.abort());
  request.http.onDone(() => {
    unsubscribe();
    done.abort();
  });
  const requester: Requester = {
    claimant: request.http.claimant,
    onGone(listener) {
      const listening = addAbortListener(done.signal, listener);
      return () => listening[Symbol.dispose]();
    },
  };
  const endsAt = clock.now() + waitMs;
  for (let answer = await readPage(request, query, parts); ;) {
    const [from, timeoutMs] = [emptyPages.get(answer), endsAt - clock.now()];
    if (from === undefined || timeoutMs <= 0) return answer;
    const held = await historyWaits.hold({ requester, scope: query.scope, from, timeoutMs });
    if (held.type === 'problem') return held.problem;
    const problem = freshness.findProblem();
    if (problem !== null) return problem;
    answer = await readPage(request, { ...query, from: held.value }, parts);
  }
}

function readPage(
  { form, http }: RequestVariables,
  query: ChangeQuery,
  { scheduler, historyIndexes }: Parts,
): Answer | Promise<Answer> {
  const ask = (view: StateView, version: Version): ScheduledRead => ({
    key: `${formKeyOf(form)} changes ${query.from} ${query.limit} ${query.scope.key}`,
    form,
    version,
    *read() {
      const page = yield* readChangePage(view, query, historyIndexes);
      if (page.type === 'problem') return page;
      const answer = documentAnswer(record(page.value), form, { version });
      if (page.value.changes.length === 0) emptyPages.set(answer, page.value.next);
      return { type: 'made', answer };
    },
  });
  return scheduler.run(ask, form, http);
}
