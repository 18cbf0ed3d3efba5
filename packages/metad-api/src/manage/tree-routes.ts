import { z } from 'zod';
import type { JsonValue } from '../routes/json-body.ts';
import { shapeLimits } from '../routes/json-shape.ts';
import { jsonDescribedBy, NAMES } from '../routes/parameters.ts';
import { type Result, type Route, type RouteRequest, route } from '../routes/route.ts';
import { inTurns } from '../steps.ts';
import { contentOf, FORMAT_QUERY, type ManageParts, WRITE_QUERY } from './common.ts';
import { deleteFromTree, type TreeKind, writeTree } from './tree-commands.ts';
import { TREE_QUERY, TreeReads } from './tree-reads.ts';
import { CONDITIONAL_HEADERS, readConditions, WRITE_ANSWERS, write } from './write.ts';
import { WriteSize } from './write-size.ts';

const DELETE_QUERY = z.object({ subs: NAMES.optional(), ...FORMAT_QUERY });
const SHOWN = contentOf(z.unknown());

type Headers = z.output<typeof CONDITIONAL_HEADERS>;

/** Describe the documents of a tree in the OpenAPI document. `TreeKind` checks them. */
interface TreeDocuments {
  readonly root: z.ZodType;
  readonly below: z.ZodType;
}

/** A mapping opens data to a client. So changing it takes more than writing data. */
const NEEDED = {
  data: {
    reading: { scope: 'read', checksPaths: true },
    writing: { scope: 'write', checksPaths: true },
  },
  mapping: { reading: { scope: 'read', orScope: 'rules' }, writing: { scope: 'rules' } },
} as const;

/** The routes of `/v1/data` or `/v1/mapping`, and of all paths below. */
export function treeRoutes(kind: TreeKind, documents: TreeDocuments, parts: ManageParts): Route[] {
  const root = `/v1/${kind.tree}`;
  return [
    ...routesAt(root, kind, jsonDescribedBy(documents.root), parts),
    ...routesAt(`${root}/:path{[^]+}`, kind, jsonDescribedBy(documents.below), parts),
  ];
}

function routesAt(path: string, kind: TreeKind, body: z.ZodType<JsonValue>, parts: ManageParts): Route[] {
  const reads = new TreeReads(kind, parts);
  const common = { path, tag: kind.tree };
  const put = (how: 'merge' | 'replace') => {
    return async (request: RouteRequest<unknown, Headers, JsonValue>): Promise<Result> => {
      const conditions = readConditions(request.headers, kind, request.path);
      if (conditions.type === 'problem') return conditions.problem;
      const operation = await inTurns(
        writeTree(kind, how, { path: request.path, document: request.body }, new WriteSize(parts.settings)),
      );
      if (operation.type === 'problem') return operation.problem;
      return write({ operations: [operation.value], preconditions: conditions.value }, request, parts);
    };
  };
  const needed = NEEDED[kind.tree];
  const written = {
    ...common,
    ...needed.writing,
    query: WRITE_QUERY,
    headers: CONDITIONAL_HEADERS,
    body,
    maxBodyValues: shapeLimits(parts.settings).maxMembers,
    answers: WRITE_ANSWERS,
  };
  return [
    route({
      ...common,
      ...needed.reading,
      method: 'GET',
      summary: 'Read a path, at the current or an earlier version, as a whole or in pages',
      query: TREE_QUERY,
      answers: {
        200: { description: 'All leaves at and below the path, or a page of them', content: SHOWN },
        304: {
          description:
            'Unchanged since the version in If-None-Match. With wait=true, the node first waits some seconds for a change',
        },
      },
      handle: (request) => reads.get(request),
    }),
    route({ ...written, method: 'POST', summary: 'Replace the content of a path', handle: put('replace') }),
    route({ ...written, method: 'PUT', summary: 'Merge a document into a path', handle: put('merge') }),
    route({
      ...common,
      ...needed.writing,
      method: 'DELETE',
      summary: 'Remove a path, or some of its children',
      query: DELETE_QUERY,
      headers: CONDITIONAL_HEADERS,
      answers: WRITE_ANSWERS,
      async handle(request) {
        const conditions = readConditions(request.headers, kind, request.path);
        if (conditions.type === 'problem') return conditions.problem;
        const names = request.query.subs ?? null;
        const operation = await inTurns(
          deleteFromTree(kind, { path: request.path, names }, new WriteSize(parts.settings)),
        );
        if (operation.type === 'problem') return operation.problem;
        return write({ operations: [operation.value], preconditions: conditions.value }, request, parts);
      },
    }),
  ];
}
