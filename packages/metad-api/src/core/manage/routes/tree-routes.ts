import { isDeepStrictEqual } from 'node:util';
import { createRoute } from '@hono/zod-openapi';
import type { ContentCommand } from '@metad/kv-store';
import { joinPath, ROOT, segmentsOf } from '@metad/kv-store/internal';
import { z } from 'zod';
import { badRequest, type Checked, ok, type Problem } from '../../http/problem.ts';
import { findNameProblem } from '../../http/target.ts';
import { quote } from '../../render/quote.ts';
import { addRoute } from '../../routing/add-route.ts';
import type { PortApp, PortContext } from '../../routing/context.ts';
import { shapeLimits } from '../../routing/json-shape.ts';
import { respond } from '../../routing/respond.ts';
import { jsonBody, jsonDescribedBy, NAMES, needs, queryOf, REST, response } from '../../routing/schemas.ts';
import { inTurns } from '../../scheduler.ts';
import type { Steps } from '../../steps.ts';
import { contentOf, FORMAT_QUERY, type ManageParts } from '../base/common.ts';
import { mappingTree } from '../commands/mapping-tree.ts';
import { NETWORK_QUERY, readNetwork } from '../commands/named-network.ts';
import { deleteFromTree, type TreeKind, writeTree } from '../commands/tree-commands.ts';
import { WriteSize } from '../commands/write-size.ts';
import { readTree, TREE_QUERY } from '../read/tree-reads.ts';
import { CONDITIONAL_HEADERS, readConditions } from '../write/conditions.ts';
import { WRITE_RESPONSES, write } from '../write/write.ts';

const DELETE_QUERY = z.object({ subs: NAMES.optional(), ...FORMAT_QUERY });
/** The parameters that only one tree has. */
const QUERY_BY_TREE: Record<TreeKind['tree'], Record<never, never>> = { data: {}, mapping: NETWORK_QUERY };
// Not tied: the response is a value, a tree of any shape or a `LeafPage`, so the schema is any JSON value, and not a
// type of the typed client.
const READ_CONTENT = contentOf(z.unknown());

type Headers = z.output<typeof CONDITIONAL_HEADERS>;

/** Schemas that only describe the bodies of a tree in the OpenAPI document. `TreeKind` validates the bodies. */
interface TreeDocuments {
  readonly root: z.ZodType;
  readonly below: z.ZodType;
}

/** A mapping gives a client access to data, so changing a mapping requires the scope `rules` instead of `write`. */
const NEEDED = {
  data: { reading: needs(['read'], { byPath: true }), writing: needs(['write'], { byPath: true }) },
  mapping: { reading: needs(['read', 'rules']), writing: needs(['rules']) },
};

const WRITES = [
  { method: 'post', how: 'replace', summary: 'Replace the content of a path' },
  { method: 'put', how: 'merge', summary: 'Merge a document into a path. A list replaces the old list' },
] as const;

/** One route path of a tree: its root, or all paths below the root. */
interface TreeRoute {
  readonly kind: TreeKind;
  readonly path: string;
  /** The suffix of the operation ids. */
  readonly name: string;
  readonly document: z.ZodType;
}

export function treeRoutes(app: PortApp, kind: TreeKind, documents: TreeDocuments, parts: ManageParts): void {
  const name = kind.tree === 'data' ? 'Data' : 'Mapping';
  for (const target of [
    { kind, path: `/v1/${kind.tree}`, name: `${name}Root`, document: documents.root },
    { kind, path: `/v1/${kind.tree}/${REST}`, name, document: documents.below },
  ]) {
    readRoute(app, target, parts);
    writeRoutes(app, target, parts);
  }
}

function readRoute(app: PortApp, { kind, path, name }: TreeRoute, parts: ManageParts): void {
  const route = createRoute({
    method: 'get',
    path,
    operationId: `get${name}`,
    tags: [kind.tree],
    summary: 'Read a path, at the current or an earlier version, as a whole or in pages',
    ...NEEDED[kind.tree].reading,
    request: { query: queryOf(TREE_QUERY.extend(QUERY_BY_TREE[kind.tree])) },
    // `wait` is not in the schema of the query. If it were, other routes would refuse it instead of ignoring it, as
    // `middleware/target.ts` refuses a parameter that only another route has. Any value is allowed.
    parameters: [
      {
        name: 'wait',
        in: 'query',
        description:
          'If true, wait up to a few seconds for a change after the version in If-None-Match (long poll)',
        schema: { type: 'boolean' },
      },
    ],
    responses: {
      200: response('All values at and below the path, or a page of them', READ_CONTENT),
      304: response(
        'Unchanged since the version in If-None-Match. With wait=true, the node first waits a few seconds for a change',
      ),
    },
  });
  addRoute(app, route, async (c) => {
    const asked = kindFor(c, kind, parts);
    if (asked.type === 'problem') return respond(c, asked.problem);
    return respond(c, await readTree(asked.value, { ...c.var, query: c.req.valid('query') }, parts));
  });
}

/** Returns the tree for this request. The tree of mappings depends on the network that the request specifies. */
function kindFor(c: PortContext, kind: TreeKind, { settings }: ManageParts): Checked<TreeKind> {
  if (kind.tree === 'data') return ok(kind);
  const { path, search } = c.var;
  const clients = path === ROOT ? search?.getAll('subs').join().split(',') : segmentsOf(path).slice(0, 1);
  const network = readNetwork(c, clients);
  return network.type === 'ok' ? ok(mappingTree(settings, network.value)) : network;
}

function writeRoutes(app: PortApp, { kind, path, name, document }: TreeRoute, parts: ManageParts): void {
  const common = { path, tags: [kind.tree], ...NEEDED[kind.tree].writing, responses: WRITE_RESPONSES };
  const change = async (
    c: PortContext,
    headers: Headers,
    planning: (asked: TreeKind, size: WriteSize) => Steps<Checked<ContentCommand | ContentCommand[]>>,
  ): Promise<Response> => {
    const asked = kindFor(c, kind, parts);
    if (asked.type === 'problem') return respond(c, asked.problem);
    const conditions = readConditions(headers, asked.value, c.get('path'));
    if (conditions.type === 'problem') return respond(c, conditions.problem);
    const operation = await inTurns(planning(asked.value, new WriteSize(parts.settings)));
    if (operation.type === 'problem') return respond(c, operation.problem);
    const plan = { operations: [operation.value].flat(), preconditions: conditions.value };
    return write(c, plan, parts);
  };
  for (const { method, how, summary } of WRITES) {
    const route = createRoute({
      ...common,
      method,
      operationId: `${how}${name}`,
      summary,
      request: {
        query: queryOf(z.object({ ...FORMAT_QUERY, ...QUERY_BY_TREE[kind.tree] })),
        headers: CONDITIONAL_HEADERS,
        body: jsonBody(jsonDescribedBy(document)),
      },
      'x-max-body-values': shapeLimits(parts.settings).maxItems,
    });
    addRoute(app, route, (c) => {
      const written = { path: c.get('path'), document: c.req.valid('json') };
      const clears = how === 'replace' && written.path === ROOT && isDeepStrictEqual(written.document, {});
      const needsName = clears || Array.isArray(written.document);
      const missing = needsName ? findNameProblem(c.get('http').target, path, false) : null;
      if (missing !== null) return respond(c, missing);
      return change(c, c.req.valid('header'), (asked, size) => writeTree(asked, how, written, size));
    });
  }
  const route = createRoute({
    ...common,
    method: 'delete',
    operationId: `delete${name}`,
    summary: 'Remove a path, or some of its children',
    request: { query: queryOf(DELETE_QUERY.extend(QUERY_BY_TREE[kind.tree])), headers: CONDITIONAL_HEADERS },
  });
  addRoute(app, route, async (c) => {
    const ambiguity = await findAmbiguousSubs(c, kind, parts);
    if (ambiguity !== null) return respond(c, ambiguity);
    const deleted = { path: c.get('path'), names: c.req.valid('query').subs ?? null };
    if (deleted.names?.some((name) => name.includes('/')))
      return respond(c, badRequest('subs: expected names of children, not paths'));
    return change(c, c.req.valid('header'), (asked, size) => deleteFromTree(asked, deleted, size));
  });
}

/** Refuses `subs=web,db` if a child is named `web,db`, because the request may mean that child. */
async function findAmbiguousSubs(
  c: PortContext,
  kind: TreeKind,
  parts: ManageParts,
): Promise<Problem | null> {
  const lists =
    c.var.search?.getAll('subs').filter((text) => text.includes(',') && !text.includes('/')) ?? [];
  const asked = kindFor(c, kind, parts);
  const parent = lists.length > 0 && asked.type === 'ok' ? asked.value.locate(c.var.path) : null;
  if (parent === null) return null;
  const lag = await parts.freshness.passBarrier();
  if (lag !== null) return lag;
  const first = { after: null, limit: 1 };
  const child = parts.feed.read((view) =>
    lists.find((name) => view.leavesPage(kind.tree, joinPath(parent, `/${name}`), first).length > 0),
  );
  if (child === undefined) return null;
  return badRequest(
    `subs: ${quote(child)} is both a list and the name of a child; to remove that child, put its name in the path; to remove several children, repeat the parameter, as in subs=a&subs=b`,
  );
}
