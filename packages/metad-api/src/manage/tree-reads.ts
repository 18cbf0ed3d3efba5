import {
  canonicalPath,
  isAtOrBelow,
  type Leaf,
  ROOT,
  type StateView,
  segmentsOf,
  type TreeName,
  type Version,
  version as versionOf,
} from '@metad/kv-store';
import { z } from 'zod';
import type { Answer } from '../http/answer.ts';
import type { ApiRequest } from '../http/api-request.ts';
import { tagHeaders } from '../http/headers.ts';
import type { Form } from '../http/negotiate.ts';
import { badRequest, type Checked, NOT_FOUND, ok, type Problem, refuse, tooLarge } from '../http/problem.ts';
import { isWait } from '../http/query-options.ts';
import type { Reading, TreeQuestion } from '../read/tree-answers.ts';
import { type Document, record } from '../render/document.ts';
import { foundIn } from '../render/read-result.ts';
import { nameOf } from '../render/render.ts';
import type { RequestVariables, Result } from '../routes/context.ts';
import { finish } from '../steps.ts';
import { LeafReader, type ReadLimits } from '../view/leaf-reader.ts';
import type { NamedChange } from '../wait/change-window.ts';
import { documentAnswer, documentForm, LIMIT, type ManageParts, READ_QUERY, VERSION } from './common.ts';
import { catchUpWithTags, findUnchanged, waitForChange } from './conditional-read.ts';
import { describeLimits, readPastTree } from './history/past-tree.ts';
import { findReadLack } from './permissions.ts';
import type { TreeKind } from './tree-commands.ts';

/** Maximum and default number of leaves in a page. */
const MAX_PAGE_LEAVES = 1000;
const MAX_PAGE_BYTES = 4 * 1024 * 1024;

export const TREE_QUERY = z.object({
  version: VERSION.optional(),
  limit: LIMIT.optional(),
  cursor: z.string().optional(),
  ...READ_QUERY,
});

type ReadRequest = RequestVariables & { readonly query: z.output<typeof TREE_QUERY> };

interface Page {
  readonly limit: number;
  /** The last path of the previous page. Null for the first page. */
  readonly after: string | null;
}

interface Wanted {
  /** Null: the whole branch at once. */
  readonly page: Page | null;
  /** Null: the current version. */
  readonly at: Version | null;
}

/** Answers GET requests for `/v1/data` and `/v1/mapping`. */
export class TreeReads {
  readonly #kind: TreeKind;
  readonly #parts: ManageParts;

  constructor(kind: TreeKind, parts: ManageParts) {
    this.#kind = kind;
    this.#parts = parts;
  }

  async get(request: ReadRequest): Promise<Result> {
    const { http, identity, path, query, search, form } = request;
    const { feed, freshness, catchUp } = this.#parts;
    const lack = findReadLack(identity, this.#kind.tree, path);
    if (lack !== null) return lack;
    const stored = this.#kind.locate(path);
    const asked = readWanted(query, stored ?? path);
    if (asked.type === 'problem') return asked.problem;
    const problem = await freshness.ensure(http, search, 'linearizable');
    if (problem !== null) return problem;
    const { page, at } = asked.value;
    if (at !== null && stored !== null) return this.#past(stored, at, request);
    const { format } = page === null ? form : documentForm(form);
    await catchUpWithTags(http, { query: search, format }, catchUp);
    if (stored === null) return NOT_FOUND;
    if (search !== null && isWait(search))
      await waitForChange(http, { format, concerns: this.#concerns(stored) }, this.#parts);
    if (page === null) return this.#whole(stored, request);
    return feed.read((view, version) => this.#page(view, { path: stored, version }, page, request));
  }

  /** Answers with the content at an earlier version. */
  async #past(path: string, version: Version, { http, query, form }: ReadRequest): Promise<Result> {
    const { freshness, settings, trees } = this.#parts;
    const problem = await freshness.ensureVersion(version, http, query.consistency ?? 'linearizable');
    if (problem !== null) return problem;
    const { tree } = this.#kind;
    const limits = wholeTreeLimits(settings);
    const ask = (view: StateView, now: Version): TreeQuestion => ({
      key: `${tree} ${nameOf(form)} ${version} ${path}`,
      form,
      version,
      *read() {
        const leaves = yield* readPastTree(view, { tree, path, version }, limits);
        return leaves.type === 'problem' ? { ...leaves, version: now } : readingOf(path, leaves.value);
      },
    });
    const answer = await trees.answer(ask, form, http);
    // Only a path with content can be unchanged. This is checked after the read, as clients that share the answer may have
    // sent different ETags.
    const unchanged = answer.status === 200 ? this.#unchanged(http, form, { path, version }) : null;
    return unchanged ?? answer;
  }

  #whole(path: string, { http, form }: ReadRequest): Answer | Promise<Answer> {
    const { settings, trees } = this.#parts;
    const { tree } = this.#kind;
    const limits = wholeTreeLimits(settings);
    const ask = (view: StateView, version: Version): TreeQuestion => ({
      key: `${tree} ${nameOf(form)} ${path}`,
      form,
      version,
      *read() {
        const reader = new LeafReader(view, limits);
        const leaves = yield* reader.read({ tree, path, as: '', takes: null });
        return reader.isOver ? refuse(moreThan(limits)) : readingOf(path, leaves);
      },
      unchanged: () => this.#unchanged(http, form, { path, version }),
    });
    return trees.answer(ask, form, http);
  }

  #unchanged(http: ApiRequest, { format }: Form, { path, version }: Location): Answer | null {
    return findUnchanged(http, this.#parts.feed, { version, format, concerns: this.#concerns(path) });
  }

  #concerns(path: string): (change: NamedChange) => boolean {
    return (change) => concernsTree(change, this.#kind.tree, path);
  }

  #page(view: StateView, { path, version }: Location, { limit, after }: Page, request: ReadRequest): Result {
    const { http, form } = request;
    const { tree } = this.#kind;
    const limits: ReadLimits = { maxLeaves: limit, maxBytes: MAX_PAGE_BYTES };
    const reader = new LeafReader(view, limits);
    const leaves = finish(reader.read({ tree, path, as: null, takes: null, after }));
    const last = leaves.at(-1);
    if (last === undefined && after === null && path !== ROOT) return NOT_FOUND;
    const shown = documentForm(form);
    const unchanged = this.#unchanged(http, shown, { path, version });
    if (unchanged !== null) return unchanged;
    const cursor = reader.isOver && last !== undefined ? cursorOf(last[0]) : null;
    const document = record({ leaves: new Map<string, Document>(leaves), cursor });
    return documentAnswer(document, form, { version, headers: tagHeaders(version, shown.format) });
  }
}

interface Location {
  /** The stored path. */
  readonly path: string;
  readonly version: Version;
}

function readWanted({ limit, cursor, version }: ReadRequest['query'], path: string): Checked<Wanted> {
  const after = cursor === undefined ? ok(null) : readCursor(cursor, path);
  if (after.type === 'problem') return after;
  if (limit === undefined && after.value === null) {
    return ok({ page: null, at: version === undefined ? null : versionOf(version) });
  }
  if (version !== undefined)
    return refuse(badRequest('"version" can\'t be combined with "limit" or "cursor"; read smaller branches'));
  return ok({
    page: { limit: Math.min(limit ?? MAX_PAGE_LEAVES, MAX_PAGE_LEAVES), after: after.value },
    at: null,
  });
}

/** The cursor contains the last path of a page, so it stays valid on every node and after every change. */
function cursorOf(path: string): string {
  return Buffer.from(path).toString('base64url');
}

/** Returns the path in a cursor, which must be at or below the listed path. */
function readCursor(cursor: string, path: string): Checked<string> {
  const after = Buffer.from(cursor, 'base64url').toString();
  const isOurs = cursorOf(after) === cursor && canonicalPath(after) === after && isAtOrBelow(after, path);
  return isOurs
    ? ok(after)
    : refuse(badRequest(`cursor: ${JSON.stringify(cursor)} does not come from a page of ${path}`));
}

const MAX_TREE_BYTES = 64 * 1024 * 1024;

/** The limits of an answer with a whole branch: as many leaves as one write may have, and 64 MiB. */
export function wholeTreeLimits({ maxLeaves }: { readonly maxLeaves: number }): ReadLimits {
  return { maxLeaves, maxBytes: MAX_TREE_BYTES };
}

function moreThan(limits: ReadLimits): Problem {
  const most = describeLimits(limits);
  return tooLarge(
    `the answer exceeds ${most}; read it in pages, with limit=1000 and the cursor of each page`,
  );
}

/** An empty root is an empty tree. Every other path without leaves is missing. */
function readingOf(path: string, leaves: readonly Leaf[]): Reading {
  if (path === ROOT) return { type: 'tree', leaves, emptyTrees: [] };
  const found = foundIn(leaves, '');
  return found.type === 'missing' ? refuse(NOT_FOUND) : found;
}

function concernsTree(change: NamedChange, tree: TreeName, path: string): boolean {
  if (change.type !== tree) return false;
  if (change.type === 'data') return change.paths.some((changed) => isAtOrBelow(changed, path));
  const [host] = segmentsOf(path);
  return host === undefined || change.hosts.includes(host);
}
