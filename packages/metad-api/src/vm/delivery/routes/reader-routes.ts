import { createRoute } from '@hono/zod-openapi';
import { z } from 'zod';
import type { Reader } from '../../../client/vm/delivery.ts';
import { ok } from '../../../core/http/problem.ts';
import {
  cursorOf,
  documentResponses,
  LIMIT,
  nameIn,
  pageSchema,
  pageSize,
  READ_QUERY,
} from '../../../core/manage/base/common.ts';
import type { PortApp } from '../../../core/routing/context.ts';
import { needs, queryOf, REST, type ShapeOf } from '../../../core/routing/schemas.ts';
import { respondWith } from '../../peer-queries/delivery-answer.ts';
import { addReadRoute } from '../../records/record-requests.ts';
import type { DeliveryParts } from '../delivery-parts.ts';
import { findReaders, READER_KINDS, type ReaderCursor } from '../readers/readers.ts';

const QUERY = z.object({
  limit: LIMIT.optional(),
  cursor: z
    .string()
    .refine((cursor) => readCursor(cursor) !== null, 'expected the cursor of a page')
    .optional(),
  ...READ_QUERY,
});

const READER = z
  .object({
    host: z.string().nullable(),
    address: z
      .string()
      .nullable()
      .describe(
        'The address that can read the path. Null for a range, and for a host that will be able to read the path once it gets an address',
      ),
    range: z.string().nullable(),
    value: z
      .string()
      .nullable()
      .describe('The path of one value that the reader can see. Null if the reader sees only boot files'),
    keys: z
      .array(z.string())
      .describe(
        'Where the requested data appears for this reader (a host, address or range): up to 16 keys of its /self mapping',
      ),
    rule: z
      .string()
      .nullable()
      .describe('The path of the rule that allows `value`. Null if the reader has no rules'),
    bootFiles: z.array(z.string()).describe("The reader's boot files at or below the path"),
  } satisfies ShapeOf<Reader>)
  .meta({ id: 'Reader' });
const READER_PAGE = pageSchema('readers', READER).meta({ id: 'ReaderPage' });

/** Adds `/v1/readers`, which lists the hosts, addresses and ranges that can see a path of the data. */
export function readerRoutes(app: PortApp, parts: DeliveryParts): void {
  for (const [below, name] of [
    ['', 'Root'],
    [`/${REST}`, ''],
  ]) {
    const route = createRoute({
      method: 'get',
      path: `/v1/readers${below}`,
      operationId: `listReaders${name}`,
      tags: ['clients'],
      summary: 'List the hosts, addresses and ranges that can see anything at or below a path of the data',
      ...needs(['read', 'rules']),
      request: { query: queryOf(QUERY) },
      responses: documentResponses(
        'A page of readers: first the addresses of hosts, then hosts that are missing an address, then other addresses, then ranges',
        READER_PAGE,
      ),
    });
    addReadRoute(app, route, parts, async (c) => {
      const { cursor, limit } = c.req.valid('query');
      const after = cursor === undefined ? null : readCursor(cursor);
      const page = { path: c.var.path, after, limit: pageSize(limit) };
      const result = await parts.scans.run(c.var.http, function* (scan) {
        const { readers, last } = yield* findReaders(scan, page);
        const body = { readers, cursor: last && cursorOf(`${last.kind} ${last.name}`) };
        return ok({ body, version: scan.version });
      });
      return respondWith(c, result);
    });
  }
}

function readCursor(cursor: string): ReaderCursor | null {
  const [kindText, name] = nameIn(cursor).split(' ');
  const kind = READER_KINDS.find((one) => one === kindText);
  return kind === undefined || name === undefined ? null : { kind, name };
}
