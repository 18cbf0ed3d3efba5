import type { Leaf } from '@metad/kv-store';
import { ROOT, type StateView } from '@metad/kv-store/internal';
import { Matcher } from '../../client/search-match.ts';
import { MAX_STEP_CHARACTERS, MAX_STEP_LEAVES, QUERY_COST, StepMeter, type Steps } from '../../core/steps.ts';
import { LeafReader } from '../../core/view/leaf-reader.ts';

// The paged reads behind `/v1/names`, `/v1/search` and `/v1/hidden`. A value is hidden if there are values below its
// path: it stays stored, but ordinary reads show the branch instead.

export interface PageRequest {
  readonly path: string;
  /** The last leaf of the previous page. Null for the first page. */
  readonly after: string | null;
  readonly limit: number;
}

export interface ResultPage<Item> {
  readonly items: readonly Item[];
  /** The leaf after which the next page begins. Null on the last page. */
  readonly last: string | null;
}

/** A page ends after this much work, even without items. So it holds its read transaction only briefly. */
export const MAX_PAGE_STEPS = 128;
/** A page ends after the item with which it exceeds this length, because it is rendered in one step. */
const MAX_PAGE_CHARACTERS = 256 * 1024;

const LAST_CHARACTER = '\u{10ffff}';

/** Lists the names directly below a path, with a slash after a branch. Each costs one seek, whatever is below it. */
export function* readNames(
  view: Pick<StateView, 'leavesPage' | 'tenantLookup'>,
  { path, after, limit }: PageRequest,
  prefix: string,
): Steps<ResultPage<string>> {
  const start = path === ROOT ? ROOT : `${path}/`;
  const nameOf = (leaf: string): string =>
    leaf.slice(start.length, leaf.indexOf('/', start.length) + 1 || undefined);
  const first = (at: string, from: string | null): Leaf | undefined =>
    view.leavesPage('data', at, { after: from, limit: 1 })[0];
  const firstLeafOfNextName = (leaf: string): Leaf | undefined => {
    const name = nameOf(leaf);
    const end = name.endsWith('/') ? start + name + LAST_CHARACTER : leaf;
    // `end` skips the rest of a branch. But a key in it that begins with `LAST_CHARACTER` sorts after `end`. From such
    // a leaf, go on leaf by leaf, or the seek would find it again.
    return first(path, leaf.startsWith(end) ? leaf : end);
  };
  const firstLeafWithPrefix = (): Leaf | undefined => {
    if (prefix === '') return first(path, null);
    const exact = first(start + prefix, null);
    return exact?.[0] === start + prefix ? exact : first(path, start + prefix);
  };
  const meter = new StepMeter();
  const items: string[] = [];
  let characters = 0;
  let last = after;
  for (
    let next = last === null ? firstLeafWithPrefix() : firstLeafOfNextName(last);
    next !== undefined;
    next = firstLeafOfNextName(last)
  ) {
    const [leaf, value] = next;
    const name = nameOf(leaf);
    if (name === '' || !name.startsWith(prefix)) break;
    if (items.length >= limit || characters > MAX_PAGE_CHARACTERS || meter.steps > MAX_PAGE_STEPS)
      return { items, last };
    if (last === null || name !== nameOf(last)) items.push(name);
    characters += name.length;
    last = leaf;
    if (meter.shouldYieldAfter(2 * QUERY_COST, value.length)) yield;
  }
  return { items, last: null };
}

export function* readHidden(
  view: Pick<StateView, 'hiddenPage' | 'value'>,
  { path, after, limit }: PageRequest,
): Steps<ResultPage<Leaf>> {
  const items: Leaf[] = [];
  let characters = 0;
  let last = after;
  for (let steps = 0; steps < MAX_PAGE_STEPS; steps += 1) {
    const page = view.hiddenPage(path, last);
    for (const hidden of page.paths) {
      if (items.length >= limit || characters > MAX_PAGE_CHARACTERS) return { items, last };
      const value = view.value('data', hidden) ?? '';
      items.push([hidden, value]);
      characters += hidden.length + value.length;
      last = hidden;
    }
    last = page.last;
    if (last === null) break;
    yield;
  }
  return { items, last };
}

/**
 * Searches the leaves at and below a path; `Matcher` says what matches. There is no index, so a page ends after a fixed
 * number of steps, even without a match.
 */
export function* search(
  view: Pick<StateView, 'leavesPage' | 'tenantLookup'>,
  { path, after, limit }: PageRequest,
  text: string,
): Steps<ResultPage<Leaf>> {
  const matcher = new Matcher(text);
  const items: Leaf[] = [];
  let characters = 0;
  let last = after;
  for (let steps = 0; steps < MAX_PAGE_STEPS; steps += 1) {
    const reader = new LeafReader(view, { maxLeaves: MAX_STEP_LEAVES, maxBytes: MAX_STEP_CHARACTERS });
    const leaves = yield* reader.read({ tree: 'data', path, as: null, takes: null, after: last });
    for (const [leaf, value] of leaves) {
      if (items.length >= limit || characters > MAX_PAGE_CHARACTERS) return { items, last };
      last = leaf;
      const match = matcher.match(leaf, value);
      if (match === null) continue;
      items.push(match);
      characters += match[0].length + match[1].length;
    }
    if (!reader.isOverLimit) return { items, last: null };
    yield;
  }
  return { items, last };
}
