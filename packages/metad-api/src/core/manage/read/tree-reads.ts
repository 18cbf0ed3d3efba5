import { type Leaf, type TreeName, type Version, version as versionOf } from '@metad/kv-store';
import {
  canonicalPath,
  coveringNetworkOf,
  hasLayers,
  isAtOrBelow,
  networkAt,
  ROOT,
  type StateView,
  segmentsOf,
  targetsOf,
} from '@metad/kv-store/internal';
import { z } from 'zod';
import type { Answer } from '../../http/answer.ts';
import { tagHeaders } from '../../http/headers.ts';
import type { Form } from '../../http/negotiate.ts';
import {
  badRequest,
  type Checked,
  NOT_FOUND,
  ok,
  type Problem,
  refuse,
  tooLarge,
} from '../../http/problem.ts';
import { isWait } from '../../http/query-options.ts';
import type { ScheduledRead, TreeReadOutcome } from '../../read/read-scheduler.ts';
import { type Document, record } from '../../render/document.ts';
import { resultOfLeaves } from '../../render/read-result.ts';
import { formKeyOf } from '../../render/render.ts';
import type { RequestVariables, Result } from '../../routing/context.ts';
import { SWITCH } from '../../routing/schemas.ts';
import type { Steps } from '../../steps.ts';
import {
  type Branch,
  describeLimits,
  LeafReader,
  type ReadLimits,
  withHidden,
} from '../../view/leaf-reader.ts';
import type { NamedChange } from '../../wait/change-window.ts';
import {
  cursorOf,
  documentAnswer,
  documentForm,
  LIMIT,
  type ManageParts,
  nameIn,
  READ_QUERY,
  VERSION,
} from '../base/common.ts';
import { findReadLack } from '../base/permissions.ts';
import type { TreeKind } from '../commands/tree-commands.ts';
import { catchUpWithTags, findUnchanged, waitForChange } from './conditional-read.ts';
import { showLayers } from './mapping-answer.ts';

const MAX_PAGE_LEAVES = 1000;
const MAX_PAGE_BYTES = 4 * 1024 * 1024;

export const TREE_QUERY = z.object({
  version: VERSION.optional(),
  limit: LIMIT.optional(),
  cursor: z.string().optional(),
  hidden: SWITCH.describe(
    'Return pages that also include hidden values, as /v1/changes does. A value is hidden while its path has children',
  ),
  ...READ_QUERY,
});

type ReadRequest = RequestVariables & { readonly query: z.output<typeof TREE_QUERY> };

interface Page {
  readonly limit: number;
  /** The last path of the previous page. Null for the first page. */
  readonly after: string | null;
  readonly includesHidden: boolean;
}

interface ReadOptions {
  /** Null: the whole branch at once. */
  readonly page: Page | null;
  /** Null: the current version. */
  readonly at: Version | null;
}

/**
 * Responds to GET requests for `/v1/data` and `/v1/mapping`: with a whole branch, a page of its leaves, or the branch
 * at an earlier version. Each page shows one version, but two pages may show different versions.
 */
export async function readTree(kind: TreeKind, request: ReadRequest, parts: ManageParts): Promise<Result> {
  const { http, identity, path, query, search, form } = request;
  const { feed, freshness, settings, scheduler } = parts;
  const lack = findReadLack(identity, kind.tree, path);
  if (lack !== null) return lack;
  const stored = kind.locate(path);
  const asked = readOptions(query, path === ROOT ? ROOT : (stored ?? path));
  if (asked.type === 'problem') return asked.problem;
  const problem = await freshness.ensure(http, search, 'linearizable');
  if (problem !== null) return problem;
  const { page, at } = asked.value;
  // A mirror needs every client that /v1/changes reports. Both routes require the same scopes.
  const hasAllClients = page?.includesHidden === true && !search?.has('network');
  const selection = stored === null ? null : select(kind.tree, path, stored, hasAllClients);
  if (at !== null && selection !== null) return readPast(selection, at, request, parts);
  const { format } = page === null ? form : documentForm(form);
  const lag = await catchUpWithTags(http, { query: search, format }, parts);
  if (lag !== null) return lag;
  if (selection === null) return NOT_FOUND;
  const { concerns } = selection;
  // The notifications behind ETags and long polls omit changes of hidden values.
  const isConditional = !page?.includesHidden;
  if (isConditional && search !== null && isWait(search))
    await waitForChange(http, { format, concerns }, parts);
  const unchanged = (version: Version) =>
    isConditional ? findUnchanged(http, feed, { version, format, concerns }) : null;
  const ask = (view: StateView, version: Version): ScheduledRead => ({
    key: `${formKeyOf(form)} ${JSON.stringify(page)} ${selection.key}`,
    form,
    version,
    read: () =>
      page === null
        ? readWhole(view, selection, wholeTreeLimits(settings), form)
        : readPage(view, selection, page, form),
    unchanged: () => unchanged(version),
  });
  return unlessUnchanged(await scheduler.run(ask, form, http), unchanged);
}

/** Responds with the content at an earlier version. */
async function readPast(
  selection: Selection,
  version: Version,
  { http, query, form }: ReadRequest,
  parts: ManageParts,
): Promise<Result> {
  const { feed, freshness, settings, scheduler, readPastTree } = parts;
  if (readPastTree === undefined) return badRequest('this node does not serve earlier versions');
  const problem = await freshness.ensureVersion(version, http, query.consistency ?? 'linearizable');
  if (problem !== null) return problem;
  const ask = (view: StateView, now: Version): ScheduledRead => ({
    key: `${formKeyOf(form)} ${version} ${selection.key}`,
    form,
    version,
    *read() {
      const leaves = yield* readPastTree(view, { ...selection, version }, wholeTreeLimits(settings));
      if (leaves.type === 'problem') return { ...leaves, version: now };
      return yield* show(selection, leaves.value, form, version);
    },
  });
  const read = { version, format: form.format, concerns: selection.concerns };
  return unlessUnchanged(await scheduler.run(ask, form, http), () => findUnchanged(http, feed, read));
}

/**
 * Replaces a successful response by 304 if the client already has it. This is checked after the read: only a path with
 * content can be unchanged, and clients that share the response may have sent different ETags.
 */
function unlessUnchanged(answer: Answer, unchanged: (version: Version) => Answer | null): Answer {
  return (answer.status === 200 && answer.version !== null ? unchanged(answer.version) : null) ?? answer;
}

/** The leaves that a request selects. */
interface Selection extends Branch {
  /** Identifies the selection, so that equal requests can share one response. */
  readonly key: string;
  /** Whether a change may affect these leaves. */
  readonly concerns: (change: NamedChange) => boolean;
}

/**
 * Selects the leaves at a path. The root of the mappings stands for the IP addresses of one network, as it does in a
 * write. The clients of all networks are stored together, so MAC addresses and other networks are filtered out,
 * unless `hasAllClients` is set.
 */
function select(tree: TreeName, path: string, stored: string, hasAllClients: boolean): Selection {
  const key = `${tree} ${stored}`;
  if (tree === 'data' || path !== ROOT)
    return { tree, path: stored, takes: null, key, concerns: (change) => concernsTree(change, tree, stored) };
  if (hasAllClients)
    return { tree, path, takes: null, key: `${tree} all`, concerns: ({ type }) => type === tree };
  const network = networkAt(stored);
  const isInNetwork = (client: string): boolean => coveringNetworkOf(client) === network;
  return {
    tree,
    path,
    takes: (leaf) => isInNetwork(leaf.slice(1, leaf.indexOf('/', 1))),
    key,
    concerns: (change) => change.type === 'mapping' && change.hosts.some(isInNetwork),
  };
}

function* readWhole(view: StateView, branch: Branch, limits: ReadLimits, form: Form): Steps<TreeReadOutcome> {
  const reader = new LeafReader(view, limits);
  const leaves = yield* reader.read({ ...branch, as: '' });
  return reader.isOverLimit ? refuse(moreThan(limits)) : yield* show(branch, leaves, form, view.version());
}

function* show(
  { tree, path }: Branch,
  leaves: readonly Leaf[],
  form: Form,
  version: Version,
): Steps<TreeReadOutcome> {
  const reading = readingOf(path, leaves);
  return tree === 'data' ? reading : yield* showLayers(reading, form, version);
}

function* readPage(
  view: StateView,
  branch: Branch,
  { limit, after, includesHidden }: Page,
  form: Form,
): Steps<TreeReadOutcome> {
  const reader = new LeafReader(includesHidden ? withHidden(view) : view, {
    maxLeaves: limit,
    maxBytes: MAX_PAGE_BYTES,
  });
  const leaves = yield* reader.read({ ...branch, as: null, after });
  const last = leaves.at(-1);
  if (last === undefined && after === null && branch.path !== ROOT) return refuse(NOT_FOUND);
  // Released clients refuse a whole page if one of its leaves is not a string. So a mapping target that is a list of
  // layers stays JSON text in `leaves`, and is repeated as a list in `layers`.
  const layered = branch.tree === 'mapping' ? leaves.filter(([, value]) => hasLayers(value)) : [];
  const layers = new Map(layered.map(([path, value]) => [path, targetsOf(value)]));
  const leased = branch.tree === 'data' ? view.leases().ownedAmong(leaves.map(([path]) => path)) : [];
  const document = record({
    leaves: new Map<string, Document>(leaves),
    ...(leased.length > 0 && { leased }),
    ...(layers.size === 0 ? {} : { layers }),
    ...(includesHidden && { includesHidden }),
    cursor: reader.isOverLimit && last !== undefined ? cursorOf(last[0]) : null,
  });
  const version = view.version();
  const headers = tagHeaders(version, documentForm(form).format);
  return { type: 'made', answer: documentAnswer(document, form, { version, headers }) };
}

function readOptions(
  { limit, cursor, version, hidden }: ReadRequest['query'],
  path: string,
): Checked<ReadOptions> {
  const after = cursor === undefined ? ok(null) : readCursor(cursor, path);
  if (after.type === 'problem') return after;
  const includesHidden = hidden === 'true';
  if (limit === undefined && after.value === null && !includesHidden) {
    return ok({ page: null, at: version === undefined ? null : versionOf(version) });
  }
  if (version !== undefined)
    return refuse(
      badRequest(
        '"version" can\'t be combined with "limit", "cursor" or "hidden"; an earlier version is not available in pages, so read its branches separately',
      ),
    );
  return ok({
    page: { limit: Math.min(limit ?? MAX_PAGE_LEAVES, MAX_PAGE_LEAVES), after: after.value, includesHidden },
    at: null,
  });
}

/** Returns the path in a cursor, which must be at or below the listed path. */
export function readCursor(cursor: string, path: string): Checked<string> {
  const after = nameIn(cursor);
  const isValidCursor =
    cursorOf(after) === cursor && canonicalPath(after) === after && isAtOrBelow(after, path);
  return isValidCursor
    ? ok(after)
    : refuse(
        badRequest(
          `cursor: ${JSON.stringify(cursor)} does not come from a page of ${path}; pass the cursor that the previous page returned`,
        ),
      );
}

const MAX_TREE_BYTES = 64 * 1024 * 1024;

/** The limits of a response with a whole branch: as many leaves as one write may have, and 64 MiB. */
export function wholeTreeLimits({ maxLeaves }: { readonly maxLeaves: number }): ReadLimits {
  return { maxLeaves, maxBytes: MAX_TREE_BYTES };
}

function moreThan(limits: ReadLimits): Problem {
  const most = describeLimits(limits);
  return tooLarge(
    `the response exceeds ${most}; read it in pages, with limit=1000 and the cursor of each page`,
  );
}

/** An empty root is an empty tree. Every other path without leaves is missing. */
function readingOf(path: string, leaves: readonly Leaf[]): TreeReadOutcome {
  if (path === ROOT) return { type: 'tree', leaves, emptyTrees: [] };
  const found = resultOfLeaves(leaves, '');
  return found.type === 'missing' ? refuse(NOT_FOUND) : found;
}

function concernsTree(change: NamedChange, tree: TreeName, path: string): boolean {
  if (change.type !== tree) return false;
  if (change.type === 'data') return change.paths.some((changed) => isAtOrBelow(changed, path));
  return change.hosts.includes(segmentsOf(path)[0] ?? '');
}
