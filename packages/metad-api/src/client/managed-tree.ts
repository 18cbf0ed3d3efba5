import { toBase64 } from '#platform';
import type { MetadataState } from './answer.ts';
import type { CallOptions } from './call.ts';
import { check, checkOptions, checkWriteOptions, FLAG, FUNCTION, OBJECT, TEXTS, VERSION } from './checks.ts';
import {
  isHiddenPage,
  isLeafPage,
  isMatchPage,
  isNamePage,
  type JsonInput,
  type LeafPage,
} from './documents.ts';
import { nameList, type Query, targetOf, writtenPath } from './exchange.ts';
import { isString } from './guards.ts';
import {
  expectDocument,
  expectState,
  type ManageCalls,
  type ManageReadOptions,
  type WriteCondition,
  type WriteOptions,
  type WriteResult,
} from './manage-call.ts';
import { MetadError } from './metad-error.ts';
import { unsupported } from './releases.ts';
import { Matcher } from './search-match.ts';
import type { WatchOptions } from './watch.ts';

export interface TreeReadOptions extends ManageReadOptions {
  /** Reads the content at this earlier version. Fails with `gone` when the version is no longer in the history. */
  readonly atVersion?: number | undefined;
}

export interface TreeWriteOptions extends WriteOptions {
  /**
   * Makes the write conditional. Pass `{ version }` to require that the target has not changed since that version,
   * `present` to require that it exists, or `absent` to require that it does not. If the condition is false, the write
   * fails with `preconditionFailed`.
   */
  readonly onlyIf?: WriteCondition | undefined;
}

export interface TreeDeleteOptions extends TreeWriteOptions {
  /**
   * Deletes only the children with these names, instead of the whole path. A name must not contain a comma, because the
   * names are sent as a comma-separated list.
   */
  readonly subs?: readonly string[] | undefined;
}

export type SwapResult =
  | { readonly swapped: true; readonly version: number }
  /** The content has changed, so nothing was written. */
  | { readonly swapped: false; readonly version: number | null };

export interface LeavesOptions extends ManageReadOptions {
  /** Maximum number of values to fetch per request. The default is 1000, which is also the highest allowed value. */
  readonly pageSize?: number | undefined;
  /**
   * If true, also lists hidden values. A hidden value is a stored value that normal reads omit because its path also
   * has children, such as `/a` while `/a/b` exists. Use this option to initialize a copy that you update with
   * `manage.follow`, which also reports changes to hidden values.
   */
  readonly includeHidden?: boolean | undefined;
}

export interface FirstLeaves {
  readonly leaves: readonly (readonly [path: string, value: string])[];
  /** Whether these are all leaves at and below the path. */
  readonly isComplete: boolean;
  readonly version: number;
}

export interface FindOptions extends ManageReadOptions {
  /** Searches only at and below this path. Default: `/`. */
  readonly path?: string | undefined;
  /**
   * If a match is a hidden value, `find` calls this function with the path before it yields the match. A hidden value
   * is a stored value that normal reads omit because its path also has children, such as `/a` while `/a/b` exists.
   */
  readonly onHidden?: ((path: string) => void) | undefined;
}

/** Hidden values by their paths. A value is hidden while there are values below its path. It is null if the credential may not read it. */
export type HiddenValues = ReadonlyMap<string, string | null>;

const MAX_PAGE_LEAVES = 1000;
const MAX_SEARCH_CHARACTERS = 1024;
/** A node completes a long poll on the manage port within this time. */
const MAX_HOLD_SECONDS = 10;

/** Leaves are in byte order. This character follows every other one. */
const LAST_CHARACTER = '\u{10ffff}';

/** The data or the mappings: `manage.data`, `manage.mapping`. Each write is applied once or not at all. */
export class ManagedTree {
  readonly #calls: ManageCalls;
  readonly #prefix: string;
  readonly #network: string | undefined;

  constructor(calls: ManageCalls, name: 'data' | 'mapping', network?: string) {
    this.#network = network;
    this.#calls = calls;
    this.#prefix = `/v1/${name}`;
  }

  /** Reads a path and everything below it. */
  async get(path = '/', given: TreeReadOptions = {}): Promise<MetadataState> {
    const { consistency, atVersion, ...options } = checkOptions(given, { atVersion: VERSION });
    const target = this.#target(path, { consistency, version: atVersion });
    return expectState(await this.#calls.read(target, { ...options, isPast: atVersion !== undefined }));
  }

  /**
   * Yields the current content of a path, and then the new content whenever it changes, until you exit the loop. If a
   * node fails, the watch continues on another node. The watch may skip intermediate changes, but always yields the
   * latest content.
   */
  watch(
    path = '/',
    options: Pick<WatchOptions, 'signal' | 'since' | 'spareAfterMs' | 'onFailure'> = {},
  ): AsyncGenerator<MetadataState, void, undefined> {
    return this.#calls.watch(this.#prefix, path, options, {
      network: this.#network,
      waitSeconds: MAX_HOLD_SECONDS,
    });
  }

  /**
   * Yields a `[path, value]` pair for each value at and below a path, sorted by path. Use this method if the data is
   * too large for `get`. The client fetches the list page by page, so changes that happen during the iteration may or
   * may not be included. `onLeased` is called for each value that belongs to a lease, before that value is yielded.
   */
  async *leaves(
    path = '/',
    given: LeavesOptions & { readonly onLeased?: (path: string) => void } = {},
  ): AsyncGenerator<readonly [path: string, value: string], void, undefined> {
    const { query, options } = leafRequestOf(given);
    let cursor: string | null = null;
    do {
      const page = await this.#page(path, { ...query, cursor }, options);
      if (page === null) return;
      for (const leased of page.leased ?? []) given.onLeased?.(leased);
      yield* Object.entries(page.leaves);
      cursor = page.cursor;
    } while (cursor !== null);
  }

  /**
   * Returns the first page of the `[path, value]` pairs at and below a path, and the version at which the page was
   * read. To make a later write fail if the path has changed in the meantime, pass that version in the write's `onlyIf`
   * option. `onLeased` is called for each value of the page that belongs to a lease.
   */
  async firstLeaves(
    path = '/',
    given: LeavesOptions & { readonly onLeased?: (path: string) => void } = {},
  ): Promise<FirstLeaves> {
    const { query, options } = leafRequestOf(given);
    const { document, version } = await this.#calls.read(this.#target(path, query), options);
    if (document === null) return { leaves: [], isComplete: true, version };
    const { leaves, cursor, leased = [] } = expectLeafPage(document, query);
    for (const one of leased) given.onLeased?.(one);
    return { leaves: Object.entries(leaves), isComplete: cursor === null, version };
  }

  /**
   * Lists the names of a path's direct children, like a directory listing. A name ends with "/" if the child has
   * children of its own. With `prefix`, lists only the names that start with that text. The method skips the data below
   * the children, so it is fast even for a large tree.
   */
  async *names(
    path = '/',
    given: ManageReadOptions & { readonly prefix?: string } = {},
  ): AsyncGenerator<string, void, undefined> {
    const { prefix = '', ...options } = checkOptions(given);
    if (!this.#isData) return yield* this.#namesInLeaves(path, prefix, options);
    let cursor: string | null = null;
    do {
      const parameters = { prefix: prefix || undefined, cursor };
      const { document } = await this.#calls.get('/v1/names', path, parameters, options);
      const page = expectDocument(document, isNamePage, 'a page of names');
      yield* page.names;
      cursor = page.cursor;
    } while (cursor !== null);
  }

  /**
   * Searches the names and values at and below a path for `text`, ignoring case, and yields `[path, value]` pairs. If
   * the name of a branch (a path with children) matches, the branch is yielded once, with a trailing "/" and an empty
   * value. For `manage.data`, the node performs the search, and also finds values that normal reads omit because their
   * paths have children. For `manage.mapping`, the client downloads the mappings and searches them locally.
   */
  async *find(
    text: string,
    given: FindOptions = {},
  ): AsyncGenerator<readonly [path: string, value: string], void, undefined> {
    const { path = '/', onHidden, ...options } = checkOptions(given, { onHidden: FUNCTION });
    const matcher = new Matcher(check('the text', text, ['a string', isString]));
    // The node refuses an empty or a longer text.
    if (!this.#isData || text === '' || text.length > MAX_SEARCH_CHARACTERS) {
      for await (const [leaf, value] of this.leaves(path, options)) {
        const match = matcher.match(leaf, value);
        if (match !== null) yield match;
      }
      return;
    }
    let cursor: string | null = null;
    do {
      const { document } = await this.#calls.get('/v1/search', path, { text, cursor }, options);
      const page = expectDocument(document, isMatchPage, 'a page of matches');
      for (const hidden of page.hidden ?? []) onHidden?.(hidden);
      yield* Object.entries(page.matches).filter((match) => matcher.unlessRepeated(match) !== null);
      cursor = page.cursor;
    } while (cursor !== null);
  }

  /**
   * Returns the hidden values at a path, at its ancestors and below it. A hidden value is a stored value that normal
   * reads omit because its path also has children, such as `/a` while `/a/b` exists. Returns null if the credential
   * does not have the scope `read` for the path. `manage.mapping` does not support this method, and always returns
   * null.
   */
  async hidden(path = '/', options: ManageReadOptions = {}): Promise<HiddenValues | null> {
    checkOptions(options);
    if (!this.#isData) return null;
    const values = new Map<string, string | null>();
    let cursor: string | null = null;
    try {
      do {
        const { document } = await this.#calls.get('/v1/hidden', path, { cursor }, options);
        const page = expectDocument(document, isHiddenPage, 'a page of hidden values');
        for (const [found, value] of Object.entries(page.values)) values.set(found, value);
        cursor = page.cursor;
      } while (cursor !== null);
    } catch (error) {
      if (error instanceof MetadError && error.status === 403) return null;
      throw error;
    }
    return values;
  }

  /** Only the data have the routes for names, searches and hidden values. */
  get #isData(): boolean {
    return this.#prefix === '/v1/data';
  }

  /** Like `names`, from pages of leaves. */
  async *#namesInLeaves(
    path: string,
    prefix: string,
    { consistency, ...options }: ManageReadOptions,
  ): AsyncGenerator<string, void, undefined> {
    const start = `/${path}/`.replace(/\/+/g, '/');
    const first = `${start}${prefix}`;
    if (prefix !== '') {
      // A page begins after its cursor, so the loop below would miss a value whose name is exactly the prefix.
      const page = await this.#page(first, { consistency, limit: 1 }, options);
      if (page !== null && first in page.leaves) yield prefix;
    }
    let after = prefix === '' ? null : first;
    for (;;) {
      const cursor = after === null ? null : cursorAfter(after);
      const page = await this.#page(path, { consistency, limit: MAX_PAGE_LEAVES, cursor }, options);
      if (page === null) return;
      let last = '';
      for (const leaf of Object.keys(page.leaves)) {
        const [name = '', ...below] = leaf.slice(start.length).split('/');
        if (name === '' || !name.startsWith(prefix)) return;
        const shown = below.length === 0 ? name : `${name}/`;
        if (shown !== last) yield shown;
        last = shown;
      }
      if (page.cursor === null) return;
      after = `${start}${last}${last.endsWith('/') ? LAST_CHARACTER : ''}`;
    }
  }

  /**
   * Merges the JSON document `value` into the content at a path. Existing values that the document does not mention are
   * kept, except that an array in the data replaces the old list.
   */
  async merge(path: string, value: JsonInput, options: TreeWriteOptions = {}): Promise<WriteResult> {
    const target = this.#target(writtenPath(path, { mayEndInSlash: !Array.isArray(value) }));
    return this.#calls.writeIf({ method: 'PUT', target, body: value }, options);
  }

  /** Replaces everything at and below a path with the JSON document `value`. */
  async replace(path: string, value: JsonInput, options: TreeWriteOptions = {}): Promise<WriteResult> {
    refuseEmptyPath(path, 'replace');
    const target = this.#target(writtenPath(path));
    return this.#calls.writeIf({ method: 'POST', target, body: value }, options);
  }

  /** Deletes everything at and below a path. Succeeds if there is nothing to delete. */
  async delete(path: string, given: TreeDeleteOptions = {}): Promise<WriteResult> {
    const { subs, ...options } = checkOptions(given, { subs: TEXTS });
    if (subs === undefined) refuseEmptyPath(path, 'delete');
    // The final comma tells the list from a child whose name has commas.
    const list = subs && nameList(subs.length > 1 ? [...subs, ''] : subs);
    const target = this.#target(writtenPath(path), { subs: list });
    return this.#calls.writeIf({ method: 'DELETE', target }, options);
  }

  /**
   * Replaces the content of a path only if the path has not changed since you read it. Set `expected` to the version of
   * your read, or to `absent` if the read returned `found: false`. (Passing a version for a missing path fails with
   * `invalid`.) If the path has changed, the result has `swapped: false`; read the path again and retry. The call
   * rejects with `preconditionFailed` only when the outcome is unknown: you passed `absent` and the path exists, but an
   * earlier attempt of this call is delayed, and could still be applied if the path is deleted.
   */
  async compareAndSet(
    path: string,
    swap: { readonly expected: number | 'absent'; readonly value: JsonInput },
    options: WriteOptions = {},
  ): Promise<SwapResult> {
    const { expected, value } = check('the second argument', swap, OBJECT);
    if (expected !== 'absent') check('expected', expected, VERSION);
    const { ifLease, lease, ...others } = checkOptions(options);
    const onlyIf = expected === 'absent' ? expected : { version: expected };
    try {
      const { version } = await this.replace(path, value, {
        ...checkWriteOptions(others),
        ifLease,
        lease,
        onlyIf,
      });
      return { swapped: true, version };
    } catch (error) {
      const isDefinitelyNotSwapped =
        error instanceof MetadError && error.kind === 'preconditionFailed' && !error.mayHaveApplied;
      if (!isDefinitelyNotSwapped || error.details?.remedy === 'acquireLease') throw error;
      if (expected !== 'absent' && (await this.#isStillMissing(path, expected, options)))
        throw new MetadError(
          'invalid',
          `${path} did not exist at version ${expected}, so nothing was written; to create it, pass expected: 'absent'`,
        );
      return { swapped: false, version: error.version };
    }
  }

  /** Whether the path is missing both now and at `version`. False if that is unknown, for example without the scope `read`. */
  async #isStillMissing(path: string, version: number, options: CallOptions): Promise<boolean> {
    try {
      if ((await this.#page(path, { limit: 1 }, options)) !== null) return false;
      return !(await this.get(path, { ...options, atVersion: version })).found;
    } catch (error) {
      if (error instanceof MetadError) return false;
      throw error;
    }
  }

  async #page(path: string, query: Query, options: CallOptions): Promise<LeafPage | null> {
    const { document } = await this.#calls.read(this.#target(path, query), options);
    return document === null ? null : expectLeafPage(document, query);
  }

  #target(path: string, query: Query = {}): string {
    return targetOf(this.#prefix, path, { ...query, network: this.#network });
  }
}

/** An unset variable must not mean the whole tree. */
function refuseEmptyPath(path: string, action: string): void {
  if (path === '') throw new MetadError('invalid', `the path is empty; to ${action} everything, pass '/'`);
}

function leafRequestOf(given: LeavesOptions): { readonly query: Query; readonly options: CallOptions } {
  const options = checkOptions(given, { includeHidden: FLAG });
  const query = {
    consistency: options.consistency,
    limit: options.pageSize ?? MAX_PAGE_LEAVES,
    hidden: options.includeHidden ? 'true' : undefined,
  };
  return { query, options };
}

function expectLeafPage(document: unknown, query: Query): LeafPage {
  const page = expectDocument(document, isLeafPage, 'a page of a tree');
  if (query.hidden === undefined || page.includesHidden) return page;
  throw unsupported('the option includeHidden');
}

/** Returns the cursor of a page that ended with this path. */
function cursorAfter(path: string): string {
  return toBase64(new TextEncoder().encode(path))
    .replaceAll('+', '-')
    .replaceAll('/', '_')
    .replaceAll('=', '');
}
