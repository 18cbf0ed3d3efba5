import { createRoute } from '@hono/zod-openapi';
import type { StateView } from '@metad/kv-store';
import { ERASES_HIDDEN_LEVEL, HOSTS_LEVEL } from '@metad/kv-store/internal';
import { z } from 'zod';
import type { EraseBody } from '../../../client/documents.ts';
import type { ErasePreview } from '../../../client/manage-client.ts';
import { type Checked, ok, type Problem } from '../../../core/http/problem.ts';
import { readPath } from '../../../core/http/target.ts';
import {
  answerDocument,
  documentContent,
  type ManageParts,
  WRITE_QUERY,
} from '../../../core/manage/base/common.ts';
import { findLevelProblem } from '../../../core/manage/base/feature-level.ts';
import { refuseConditions } from '../../../core/manage/write/conditions.ts';
import { WRITE_HEADERS, WRITE_RESPONSES, write } from '../../../core/manage/write/write.ts';
import { type Document, record } from '../../../core/render/document.ts';
import { addRoute } from '../../../core/routing/add-route.ts';
import type { PortApp } from '../../../core/routing/context.ts';
import { FEW_VALUES } from '../../../core/routing/json-shape.ts';
import { respond } from '../../../core/routing/respond.ts';
import { jsonBody, needs, response, type ShapeOf } from '../../../core/routing/schemas.ts';
import { inTurns, type Steps } from '../../../core/steps.ts';

// An empty path would be the root, and an unset shell variable would erase everything.
const BODY = z.strictObject({
  path: z
    .string('expected a path, such as "/nodes/web-1"')
    .startsWith('/', 'expected a path that starts with "/"')
    .describe(
      'A path in the data. For a boot file, use /nodes/HOST/cloud-init/FILE or /profiles/NAME/cloud-init/FILE',
    ),
} satisfies ShapeOf<EraseBody>);

const ERASE = createRoute({
  method: 'post',
  path: '/v1/erase',
  operationId: 'erase',
  tags: ['history'],
  summary:
    'Permanently remove the old values at and below a path from the history. Each node then rewrites its database files',
  ...needs(['admin']),
  middleware: refuseConditions,
  request: { query: WRITE_QUERY, headers: WRITE_HEADERS, body: jsonBody(BODY) },
  'x-max-body-values': FEW_VALUES,
  responses: WRITE_RESPONSES,
});
const PREVIEW = createRoute({
  ...ERASE,
  path: '/v1/erase-preview',
  operationId: 'previewErase',
  summary: 'Count what an erase would remove',
  request: { query: WRITE_QUERY, body: jsonBody(BODY) },
  responses: {
    200: response(
      'A summary of the old and current values at and below the path',
      documentContent(
        z
          .object({
            path: z.string(),
            versions: z.int().describe('The number of versions with old values at or below the path'),
            present: z
              .boolean()
              .describe('Whether the path has current values. An erase does not remove them'),
            hidden: z
              .object({
                count: z.int(),
                erased: z
                  .boolean()
                  .describe(
                    `Whether an erase removes the hidden values (such as /a while /a/b exists). False below feature level ${ERASES_HIDDEN_LEVEL}`,
                  ),
              } satisfies ShapeOf<NonNullable<ErasePreview['hidden']>>)
              .optional()
              .describe(
                'The hidden values, if there are any. A value such as /a is hidden while a value such as /a/b exists',
              ),
          } satisfies ShapeOf<ErasePreview>)
          .meta({ id: 'ErasePreview' }),
      ),
    ),
  },
});

const TOO_LOW: Problem = {
  reason: 'conflict',
  message: `an erase needs feature level ${HOSTS_LEVEL}: upgrade all nodes, and see metadctl status`,
};

const HIDDEN_STAY = `hidden values at or below the path (such as /a while /a/b exists) cannot be erased until feature level ${ERASES_HIDDEN_LEVEL}; GET /v1/hidden/PATH lists them`;

/**
 * `/v1/erase`: removes old values from the history and from what is kept for undo. From `ERASES_HIDDEN_LEVEL` on, it
 * also removes hidden values, such as the value of `/a` while `/a/b` exists.
 */
export function eraseRoutes(app: PortApp, parts: ManageParts): void {
  for (const route of [ERASE, PREVIEW]) {
    addRoute(app, route, async (c) => {
      const read = readPath(c.req.valid('json').path, parts.settings);
      if (read.type === 'problem') return respond(c, read.problem);
      const problem = (await parts.freshness.passBarrier()) ?? (parts.feed.read(findLevelProblem) && TOO_LOW);
      if (problem !== null) return respond(c, problem);
      const path = read.value;
      if (route !== ERASE)
        return answerDocument(c, parts.scheduler, `erasable ${path}`, (view) => readPreview(view, path));
      const readPage: HiddenPages = (after) => parts.feed.read((view) => view.hiddenPage(path, after));
      const hiddenLeft = parts.feed.read(erasesHidden) ? 0 : (await inTurns(countHidden(readPage))).count;
      return write(
        c,
        { operations: [{ type: 'erase', path }], warnings: hiddenLeft > 0 ? [HIDDEN_STAY] : [] },
        parts,
      );
    });
  }
}

function* readPreview(view: StateView, path: string): Steps<Checked<Document>> {
  const { inHistory, inKept, isPresent } = yield* view.erasable(path);
  const { count } = yield* countHidden((after) => view.hiddenPage(path, after));
  const hidden = count === 0 ? {} : { hidden: record({ count, erased: erasesHidden(view) }) };
  return ok(
    record({ path, versions: new Set([...inHistory, ...inKept]).size, present: isPresent, ...hidden }),
  );
}

function erasesHidden(view: StateView): boolean {
  return view.featureLevel() >= ERASES_HIDDEN_LEVEL;
}

type HiddenPages = (after: string | null) => ReturnType<StateView['hiddenPage']>;

function* countHidden(readPage: HiddenPages): Steps<{ readonly count: number }> {
  let count = 0;
  for (let page = readPage(null); ; page = readPage(page.last)) {
    count += page.paths.length;
    if (page.last === null) return { count };
    yield;
  }
}
