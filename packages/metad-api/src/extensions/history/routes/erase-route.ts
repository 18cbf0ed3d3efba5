import { createRoute } from '@hono/zod-openapi';
import type { StateView } from '@metad/kv-store/internal';
import { z } from 'zod';
import type { EraseBody } from '../../../client/documents.ts';
import type { ErasePreview } from '../../../client/manage-client.ts';
import { type Checked, ok } from '../../../core/http/problem.ts';
import { readPath } from '../../../core/http/target.ts';
import {
  answerDocument,
  documentResponses,
  type ManageParts,
  WRITE_QUERY,
} from '../../../core/manage/base/common.ts';
import { WRITE_REQUEST, WRITE_RESPONSES, write } from '../../../core/manage/write/write.ts';
import { type Document, record } from '../../../core/render/document.ts';
import { addRoute } from '../../../core/routing/add-route.ts';
import type { PortApp } from '../../../core/routing/context.ts';
import { FEW_VALUES } from '../../../core/routing/json-shape.ts';
import { respond } from '../../../core/routing/respond.ts';
import { jsonBody, needs, type ShapeOf } from '../../../core/routing/schemas.ts';
import type { Steps } from '../../../core/steps.ts';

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
  request: { ...WRITE_REQUEST, body: jsonBody(BODY) },
  'x-max-body-values': FEW_VALUES,
  responses: WRITE_RESPONSES,
});
const PREVIEW = createRoute({
  ...ERASE,
  path: '/v1/erase-preview',
  operationId: 'previewErase',
  summary: 'Count what an erase would remove',
  request: { query: WRITE_QUERY, body: jsonBody(BODY) },
  responses: documentResponses(
    'A summary of the old and current values at and below the path',
    z
      .object({
        path: z.string(),
        versions: z.int().describe('The number of versions with old values at or below the path'),
        present: z.boolean().describe('Whether the path has current values. An erase does not remove them'),
        hidden: z
          .object({
            count: z.int(),
            erased: z.boolean().describe('Always true: an erase removes the hidden values'),
          } satisfies ShapeOf<NonNullable<ErasePreview['hidden']>>)
          .optional()
          .describe(
            'The hidden values, if there are any. A value such as /a is hidden while a value such as /a/b exists',
          ),
      } satisfies ShapeOf<ErasePreview>)
      .meta({ id: 'ErasePreview' }),
  ),
});

/**
 * `/v1/erase`: removes old values from the history and from what is kept for undo. It also removes
 * hidden values, such as the value of `/a` while `/a/b` exists.
 */
export function eraseRoutes(app: PortApp, parts: ManageParts): void {
  for (const route of [ERASE, PREVIEW]) {
    addRoute(app, route, async (c) => {
      const read = readPath(c.req.valid('json').path, parts.settings);
      if (read.type === 'problem') return respond(c, read.problem);
      const problem = await parts.freshness.passBarrier();
      if (problem !== null) return respond(c, problem);
      const path = read.value;
      if (route !== ERASE)
        return answerDocument(c, parts.scheduler, `erasable ${path}`, (view) => readPreview(view, path));
      return write(c, { operations: [{ type: 'erase', path }] }, parts);
    });
  }
}

function* readPreview(view: StateView, path: string): Steps<Checked<Document>> {
  const { inHistory, inKept, isPresent } = yield* view.erasable(path);
  const count = yield* countHidden(view, path);
  const hidden = count === 0 ? {} : { hidden: record({ count, erased: true }) };
  return ok(
    record({ path, versions: new Set([...inHistory, ...inKept]).size, present: isPresent, ...hidden }),
  );
}

function* countHidden(view: StateView, path: string): Steps<number> {
  let count = 0;
  for (let page = view.hiddenPage(path, null); ; page = view.hiddenPage(path, page.last)) {
    count += page.paths.length;
    if (page.last === null) return count;
    yield;
  }
}
