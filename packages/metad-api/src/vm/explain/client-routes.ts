import { createRoute } from '@hono/zod-openapi';
import type { Leaf } from '@metad/kv-store';
import { canonicalPath, networkNameOf, type StateView } from '@metad/kv-store/internal';
import { PROFILE_KEY, type Tenants } from '@metad/kv-store/internal/vm';
import { assert, unreachable } from '@metad/raft-core';
import { z } from 'zod';
import type { ExplainedBranch, ExplainedLeaf, Explanation, Refusal } from '../../client/documents.ts';
import { clientInAnySpelling } from '../../core/http/client-name.ts';
import { type Checked, NOT_FOUND, ok, STATUS_OF } from '../../core/http/problem.ts';
import { findPathProblem } from '../../core/http/target.ts';
import {
  answerDocument,
  contentOf,
  documentResponses,
  LIMIT,
  pageSize,
  READ_QUERY,
} from '../../core/manage/base/common.ts';
import { type Document, fileDocument, record } from '../../core/render/document.ts';
import type { ReadResult } from '../../core/render/read-result.ts';
import { addRoute } from '../../core/routing/add-route.ts';
import type { WideShapeOf } from '../../core/routing/client-types.ts';
import type { PortApp } from '../../core/routing/context.ts';
import { respond } from '../../core/routing/respond.ts';
import { needs, queryOf, REST, response, type ShapeOf } from '../../core/routing/schemas.ts';
import type { Steps } from '../../core/steps.ts';
import { BY_FALLBACK } from '../../core/view/access.ts';
import { bootAt } from '../../core/view/cloud-init.ts';
import type { Entitlement } from '../../core/view/entitlements.ts';
import { BY_TENANT } from '../../core/view/fence.ts';
import { LeafReader, METADATA_LIMITS } from '../../core/view/leaf-reader.ts';
import { FAVICON } from '../../core/view/mapping.ts';
import { readMetadata } from '../../core/view/metadata-read.ts';
import { BOOT_VIEWS, findBootFile, profileFilesOf } from '../boot-files/boot-files.ts';
import { EXPOSED_PATHS } from '../exposures/exposure-routes.ts';
import { entitlementIn } from '../exposures/tenant-fence.ts';
import { HOST } from '../hosts/routes/host-documents.ts';
import { documentOf } from '../records/tree-document.ts';
import { explainMissingBoot } from '../request-log/reasons.ts';
import type { SessionRouteParts } from '../sessions/session-parts.ts';
import { type Branch, explain, type LeafVisibility } from './explanation.ts';
import { findRefusals } from './refusals.ts';

const MAX_LISTED_BYTES = 4 * 1024 * 1024;

/** The client's response when a path has more content than the metadata API sends. */
const TOO_LARGE = record({ status: 413, document: null, truncated: false });

const EXPECTED_ADDRESS = 'expected an IP address, or ADDRESS@NETWORK';
const ADDRESS = z
  .string(EXPECTED_ADDRESS)
  .refine((text) => clientInAnySpelling(text.trim()) !== null, EXPECTED_ADDRESS)
  .describe('An IPv4 or IPv6 address, with @NETWORK outside the default network');
const CLIENT_QUERY = z.object({ ip: ADDRESS, ...READ_QUERY });

// `LEAF` and `BRANCH` allow further fields: the OpenAPI document leaves out those that `Omit` names.
const LEAF = z.looseObject({
  path: z.string(),
  data: z.string(),
  visible: z.boolean(),
  shadowedBy: z.string().optional(),
} satisfies ShapeOf<Omit<ExplainedLeaf, 'rule' | 'target' | 'reason'>>);
const BRANCH = z.looseObject({
  path: z.string(),
  data: z.string(),
  layer: z.int().optional(),
  leaves: z.array(LEAF),
} satisfies ShapeOf<Omit<ExplainedBranch, 'key' | 'target'>>);
const EXPLANATION = z
  .object({
    version: z.int(),
    ip: z.string(),
    host: z.string().nullable(),
    network: z.string(),
    range: z.string().nullable(),
    tenant: z.string().optional(),
    exposed: EXPOSED_PATHS.optional(),
    bootFiles: z.array(z.string()).optional(),
    profileFiles: HOST.shape.profileFiles,
    path: z.string(),
    rules: z.int().nullable(),
    mapping: z.int().nullable(),
    branches: z.array(BRANCH),
    truncated: z.boolean(),
    refusals: z
      .array(
        z.object({
          cause: z.string(),
          status: z.int(),
          certain: z.boolean(),
          reason: z.string(),
        } satisfies WideShapeOf<Refusal>),
      )
      .describe(
        'The reasons for which the metadata port may refuse the client. `answer` is the response if none of them applies',
      ),
    answer: z.object({ status: z.int(), document: z.unknown(), truncated: z.boolean() } satisfies WideShapeOf<
      Explanation['answer']
    >),
  } satisfies WideShapeOf<Explanation>)
  .meta({ id: 'Explanation' });

interface ExplainRequest {
  readonly client: string;
  readonly path: string;
  readonly limit: number;
  readonly refusals: readonly Refusal[];
}

/** Routes that show operators what a client sees on the metadata port. */
export function clientRoutes(app: PortApp, parts: SessionRouteParts): void {
  explainRoute(app, parts);
  previewRoute(app, '/v1/preview', 'previewRoot', parts);
  previewRoute(app, `/v1/preview/${REST}`, 'preview', parts);
}

function explainRoute(app: PortApp, parts: SessionRouteParts): void {
  const { freshness, settings, scheduler } = parts;
  const route = createRoute({
    method: 'get',
    path: '/v1/explain',
    operationId: 'explain',
    tags: ['clients'],
    summary: 'Explain which content a client sees at a path of the metadata port, and why',
    ...needs(['read', 'rules']),
    request: {
      query: queryOf(CLIENT_QUERY.extend({ path: z.string().default('/'), limit: LIMIT.optional() })),
    },
    responses: documentResponses(
      'The branches of the data that the path refers to, and the rules that allow or forbid each value',
      EXPLANATION,
    ),
  });
  addRoute(app, route, async (c) => {
    const { http, search } = c.var;
    const query = c.req.valid('query');
    const path = canonicalPath(query.path.toWellFormed());
    const problem = findPathProblem(path, settings) ?? (await freshness.ensure(http, search, 'linearizable'));
    if (problem !== null) return respond(c, problem);
    const client = clientOf(query);
    const limit = pageSize(query.limit);
    const refusals = await findRefusals(client, parts);
    // The refusals are part of the key, because they can change without a new version.
    return answerDocument(
      c,
      scheduler,
      `explain ${client} ${limit} ${JSON.stringify(refusals)} ${path}`,
      (view) => report(view, parts.clients.of(client).entitlementIn(view), { client, path, limit, refusals }),
    );
  });
}

/** Responds exactly as the metadata port would respond to the client. */
function previewRoute(
  app: PortApp,
  path: string,
  operationId: string,
  { reader, freshness, clients }: SessionRouteParts,
): void {
  const route = createRoute({
    method: 'get',
    path,
    operationId,
    tags: ['clients'],
    summary: 'Read a path of the metadata port as a given client would see it',
    ...needs(['read', 'rules']),
    request: { query: queryOf(CLIENT_QUERY) },
    // Not tied: the response is a value or a tree of any shape, so the schema matches no type of the typed client.
    responses: { 200: response('The response that the client gets', contentOf(z.unknown())) },
  });
  addRoute(app, route, async (c) => {
    const { http, path, search, form } = c.var;
    const query = c.req.valid('query');
    const problem = await freshness.ensure(http, search, 'linearizable');
    if (problem !== null) return respond(c, problem);
    if (path === FAVICON) return respond(c, NOT_FOUND);
    return respond(c, await reader.read({ client: clients.of(clientOf(query)), path, form }, http));
  });
}

function clientOf({ ip }: z.output<typeof CLIENT_QUERY>): string {
  const client = clientInAnySpelling(ip.trim());
  assert(client !== null, 'the schema has checked the address');
  return client;
}

/** Builds the response of `/v1/explain`. */
function* report(
  view: StateView,
  stored: Entitlement,
  { client, path, limit, refusals }: ExplainRequest,
): Steps<Checked<Document>> {
  const entitlement = entitlementIn(view, stored);
  const listed = new LeafReader(view, { maxLeaves: limit, maxBytes: MAX_LISTED_BYTES });
  const readers = { reader: listed, searcher: new LeafReader(view, METADATA_LIMITS) };
  const { branches, truncated } = yield* explain(readers, entitlement, { path, maxBranches: limit });
  const answer = yield* preview(view, entitlement, { path, limit });
  const { range = null } = entitlement;
  const rules = range === null ? view.rules(client) : view.registry().range(range)?.rules;
  const boot = bootAt(entitlement, path);
  const host = view.registry().binding(client)?.host ?? null;
  const isKnown = host !== null || entitlement.access !== null;
  const isMissing = isKnown && answer instanceof Map && answer.get('status') === STATUS_OF.notFound;
  const [tenants, reader] = [view.registry().tenants(), range ?? view.registry().readerOf(client)];
  const [tenant, exposed] = [tenants.ofReader(reader), tenants.exposedTo(reader)];
  const document = record({
    version: view.version(),
    ip: client,
    host,
    network: networkNameOf(client),
    range,
    ...(tenant !== '' && { tenant }),
    ...(Object.keys(exposed).length > 0 && { exposed: record(exposed) }),
    ...(boot && {
      bootFiles: [...new Set(boot.files.map(({ name }) => name))],
      ...profileFilesOf(boot.files),
    }),
    path,
    rules: rules?.length ?? null,
    mapping: entitlement.mapping?.length ?? null,
    branches: branches.map((branch) => branchDocument(branch, entitlement, tenants)),
    truncated,
    refusals: [...refusals, ...(isMissing ? bootRefusal(view, host, entitlement, path) : [])].map((refusal) =>
      record({ ...refusal }),
    ),
    answer,
  });
  return ok(document);
}

/** Returns a refusal if a known client gets 404 because it has no boot files. It extends the reason in the request log. */
function bootRefusal(
  view: StateView,
  host: string | null,
  entitlement: Entitlement,
  path: string,
): Refusal[] {
  const missing = explainMissingBoot(entitlement, path);
  if (missing === null) return [];
  const registry = view.registry();
  const profiles = (host !== null && registry.host(host)?.profiles) || [];
  const served = registry.servedProfiles(host ?? '', profiles);
  const hidden = profiles.find((profile) => !served?.includes(profile));
  const reason =
    hidden === undefined
      ? missing
      : `${missing}; the profile ${JSON.stringify(hidden)} belongs to another tenant, and is not exposed to this host`;
  return [
    { cause: 'noBootFiles', status: STATUS_OF.notFound, certain: false, reason: `at this path: ${reason}` },
  ];
}

function* preview(
  view: StateView,
  entitlement: Entitlement,
  { path, limit }: Pick<ExplainRequest, 'path' | 'limit'>,
): Steps<Document> {
  if (path === FAVICON) return previewDocument({ type: 'missing' }, limit);
  const boot = bootAt(entitlement, path);
  if (boot !== null) {
    const file = findBootFile(view.registry(), boot, path);
    const bytes = file === null ? null : Buffer.from(file);
    return record({ status: bytes ? 200 : 404, document: bytes && fileDocument(bytes), truncated: false });
  }
  const reader = new LeafReader(view, METADATA_LIMITS);
  const found = yield* readMetadata(reader, entitlement, path, BOOT_VIEWS);
  return reader.isOverLimit ? TOO_LARGE : previewDocument(found, limit);
}

function branchDocument(
  { path, data, mapped, leaves }: Branch,
  entitlement: Entitlement,
  tenants: Tenants,
): Document {
  const mapping = mapped === null ? {} : { key: mapped.key, target: mapped.target };
  return record({
    path,
    data,
    ...mapping,
    ...(mapped !== null && mapped.targets.length > 1 ? { layer: mapped.layer } : {}),
    leaves: leaves.map((leaf) => leafDocument(leaf, entitlement, tenants)),
  });
}

function leafDocument(leaf: LeafVisibility, entitlement: Entitlement, tenants: Tenants): Document {
  const { path, data, visible, ruling } = leaf;
  if (ruling?.index === BY_TENANT) {
    const tenant = JSON.stringify(tenants.ofBranch(ruling.path));
    return record({
      path,
      data,
      visible,
      reason: `it belongs to the tenant ${tenant}, and is not exposed to this client`,
    });
  }
  return record({ path, data, visible, ...reason(leaf, entitlement) });
}

function reason(
  { ruling, isBehindSelf, shadowedBy }: LeafVisibility,
  entitlement: Entitlement,
): Record<string, Document> {
  if (shadowedBy !== undefined)
    return { shadowedBy, reason: 'the mapping merges several paths, and a later path overrides this value' };
  if (isBehindSelf) return { reason: "this client's mapping replaces /self" };
  if (ruling === null) {
    const { access, hasRules } = entitlement;
    if (access === null) return { reason: 'this client has neither rules nor a mapping' };
    return {
      reason: hasRules ? 'no rule allows it' : "it is outside the paths that the client's mapping points to",
    };
  }
  const { path, allows, index } = ruling;
  if (index === BY_FALLBACK) return { target: record({ key: PROFILE_KEY, path }) };
  if (entitlement.hasRules) return { rule: record({ path, mode: allows ? 1 : 0, index }) };
  return { target: record({ key: keyOfTarget(entitlement, index), path }) };
}

/** Returns the mapping key that has a target. `index` counts through the targets of all keys. */
function keyOfTarget({ mapping }: Entitlement, index: number): string {
  let count = 0;
  for (const { key, targets } of mapping ?? []) {
    count += targets.length;
    if (index < count) return key;
  }
  return '';
}

/** The client's response, from the same read as on the metadata port. A long tree is truncated. */
function previewDocument(found: ReadResult, limit: number): Document {
  switch (found.type) {
    case 'missing':
      return record({ status: 404, document: null, truncated: false });
    case 'leaf':
      return record({ status: 200, document: found.value, truncated: false });
    case 'tree': {
      const leaves = firstLeaves(found.leaves, limit);
      const emptyTrees = found.emptyTrees.slice(0, limit);
      const truncated = found.leaves.length > leaves.length || found.emptyTrees.length > emptyTrees.length;
      return record({ status: 200, document: documentOf({ type: 'tree', leaves, emptyTrees }), truncated });
    }
    default:
      return unreachable(found);
  }
}

/** Returns at most `limit` leaves, and stops after the leaf that exceeds `MAX_LISTED_BYTES`. */
function firstLeaves(leaves: readonly Leaf[], limit: number): readonly Leaf[] {
  let count = 0;
  let bytes = 0;
  for (const [, value] of leaves) {
    if (count >= limit || bytes >= MAX_LISTED_BYTES) break;
    count += 1;
    bytes += value.length;
  }
  return leaves.slice(0, count);
}
