import { check, checkOptions, TEXT } from './checks.ts';
import { type AccessRule, isRules } from './documents.ts';
import { type Query, segmentOf, targetOf } from './exchange.ts';
import { type Guard, isRecord, isTextOrNull, listOf, shapeOf } from './guards.ts';
import { expectDocument, type ManageCalls, type ManageReadOptions, type WriteResult } from './manage-call.ts';
import type { TreeWriteOptions } from './managed-tree.ts';
import { MetadError } from './metad-error.ts';

/**
 * The keys of `/self`. Each leads to a path of the data, to a list of paths that are merged (*layers*, of which later
 * ones win), or to more keys.
 */
export interface Mapping {
  readonly [key: string]: string | readonly string[] | Mapping;
}

/** A mapping with its access rules. Together they decide what a client may see. */
export interface Grant {
  readonly mapping: Mapping;
  /** Null: it may read the targets of the mapping. */
  readonly rules: readonly AccessRule[] | null;
}

/** A host, range or network at a version. Pass the version in `onlyIf` to write only if it is unchanged. */
export type RecordState<Item> =
  | { readonly found: true; readonly value: Item; readonly version: number }
  | { readonly found: false; readonly version: number };

export interface PageOptions extends ManageReadOptions {
  /** Maximum number of items to fetch per request. The default is 1000, which is also the highest allowed value. */
  readonly pageSize?: number | undefined;
  /** To read the next page, pass the `cursor` that was returned with the previous page. */
  readonly cursor?: string | null | undefined;
}

export interface Page<Item> {
  readonly items: readonly Item[];
  /** Null on the last page. */
  readonly cursor: string | null;
  readonly version: number;
}

/** The response body of a `Page`. It has the items under the name of their collection, and the version in a header. */
export type PageBody<Name extends string, Item> = Pick<Page<Item>, 'cursor'> & {
  readonly [name in Name]: Page<Item>['items'];
};

export interface Collection<Item, Options> {
  /** The path below `/v1`, and the field of a page that has the items. */
  readonly name: string;
  readonly isItem: Guard<Item>;
  readonly filtersOf?: (options: Partial<Options>) => Query;
  /** Checks the name of an item. Default: it must be one segment. */
  readonly pathOf?: (name: string) => string;
  /** The message for status 404, if a node that has the route can respond with it. */
  readonly whenMissing?: string;
}

const MAX_PAGE_ITEMS = 1000;

/** A collection that is read in pages. */
export class ManagedList<Item, Options extends PageOptions = PageOptions> {
  protected readonly calls: ManageCalls;
  protected readonly collection: Collection<Item, Options>;

  constructor(calls: ManageCalls, collection: Collection<Item, Options>) {
    this.calls = calls;
    this.collection = collection;
  }

  /** Returns one page of the list, with a `cursor` for reading the next page. The cursor is null on the last page. */
  async page(options: Partial<Options> = {}): Promise<Page<Item>> {
    const { name, isItem, filtersOf, whenMissing } = this.collection;
    const { pageSize: limit = MAX_PAGE_ITEMS, cursor } = checkOptions(options);
    const parameters = { ...filtersOf?.(options), limit, cursor };
    const { document, version } = await this.calls.get('/v1', name, parameters, options);
    if (document === null && whenMissing !== undefined)
      throw new MetadError('notFound', whenMissing, { status: 404, version });
    const expected = `a page of ${name}`;
    const page = expectDocument(document, hasCursor, expected);
    const items = expectDocument(Object(page)[name], listOf(isItem), expected);
    return { items, cursor: page.cursor, version };
  }

  /**
   * Yields every item of the list. The client fetches the list page by page, so changes that happen during the
   * iteration may or may not be included.
   */
  async *list(options: Partial<Options> = {}): AsyncGenerator<Item, void, undefined> {
    let cursor: PageOptions['cursor'] = checkOptions(options).cursor;
    do {
      const page: Page<Item> = await this.page({ ...options, cursor });
      yield* page.items;
      cursor = page.cursor;
    } while (cursor !== null);
  }
}

/** Records by name: `manage.ranges`, `manage.networks`. */
export class ManagedRecords<Item, Settings, Options extends PageOptions = PageOptions> extends ManagedList<
  Item,
  Options
> {
  /** Reads the record with this name. If the record does not exist, the result has `found: false`. */
  async get(name: string, given: ManageReadOptions = {}): Promise<RecordState<Item>> {
    const { consistency, ...options } = checkOptions(given);
    const { document, version } = await this.calls.read(this.target(name, { consistency }), options);
    if (document === null) return { found: false, version };
    const value = expectDocument(document, this.collection.isItem, `one of the ${this.collection.name}`);
    return { found: true, value, version };
  }

  /** Creates or replaces a record. */
  async put(name: string, settings: Settings, options: TreeWriteOptions = {}): Promise<WriteResult> {
    return this.calls.writeIf({ method: 'PUT', target: this.target(name), body: settings }, options);
  }

  /** Deletes a record. Succeeds even if the record does not exist. */
  async delete(name: string, options: TreeWriteOptions = {}): Promise<WriteResult> {
    return this.calls.writeIf({ method: 'DELETE', target: this.target(name) }, options);
  }

  protected target(name: string, query: Query = {}, below = ''): string {
    const { name: collection, pathOf = segmentOf } = this.collection;
    return targetOf(`/v1/${collection}`, `${pathOf(check('the name', name, TEXT))}/${below}`, query);
  }
}

const hasCursor = shapeOf<Pick<Page<unknown>, 'cursor'>>({ cursor: isTextOrNull });

export const GRANT_FIELDS = { mapping: isRecord, rules: isRules };
