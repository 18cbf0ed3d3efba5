import {
  type AccessRule,
  type HistoryChange,
  type HistoryEntry,
  type Version,
  version as versionOf,
} from '@metad/kv-store';
import { decodeRules, hasLayers, REPAIR_AUTHOR, type StateView, targetsOf } from '@metad/kv-store/internal';
import { z } from 'zod';
import type { Change, RecordChange } from '../../client/documents.ts';
import type { Problem } from '../../core/http/problem.ts';
import { isFeatureKind } from '../../core/manage/base/host-writes.ts';
import { type Document, isScalar, record } from '../../core/render/document.ts';
import { renderDocument } from '../../core/render/render.ts';
import type { WideShapeOf } from '../../core/routing/client-types.ts';
import { MAX_STEP_LEAVES, QUERY_COST } from '../../core/steps.ts';
import type { HistoryRecords } from './history-records.ts';

// The common parts of history pages, diffs and reads of earlier versions. The history stores only the values that each
// version replaced. So an earlier state is the present one with all later changes undone, read in one transaction.
//
// A change concerns a value of the data or of a mapping, the rules of a client, or a record: a host, boot file, session
// mode, range, network or profile.

/** Selects changes by their paths. */
export interface HistoryScope {
  covers(change: HistoryChange): boolean;
}

export function tooLargeToKeep(tooLarge: Version, version: Version): Problem {
  return {
    reason: 'noLongerKept',
    message:
      `version ${version} is not available: the change of version ${tooLarge} was too large to be kept; ` +
      `the oldest available version is ${tooLarge}`,
  };
}

export function noLongerKept(version: Version, oldest: Version): Problem {
  return {
    reason: 'noLongerKept',
    message: `version ${version} is no longer kept; the oldest available version is ${oldest}`,
  };
}

/** The history after a version, oldest first. */
export function* entriesAfter(view: StateView, from: Version): Generator<HistoryEntry, void, undefined> {
  for (let at = view.versions().after(from); at !== null; at = view.versions().after(at))
    yield* view.history({ before: at, limit: 1 });
}

/**
 * The history from a version down, and then the older versions that can still be undone although the history no longer has
 * them. Reads one entry at a time, as a single one may be very large.
 */
export function* entriesDownFrom(view: StateView, newest: Version): Generator<HistoryEntry, void, undefined> {
  for (let before = newest; ;) {
    const page = { before, limit: 1 };
    const entry = view.history(page)[0] ?? view.undoableBeforeHistory(page)[0];
    if (entry === undefined) return;
    yield entry;
    before = versionOf(entry.version - 1);
  }
}

/**
 * Whether this is the version that follows a repair of damaged data. It lists no changed path, so only the history of the
 * root lists it.
 */
export function isRepair({ author, changes }: Pick<HistoryEntry, 'author' | 'changes'>): boolean {
  return author === REPAIR_AUTHOR && changes?.length === 0;
}

export function charactersIn({ path, before }: HistoryChange): number {
  return path.length + (before?.length ?? 0);
}

type Kind = HistoryChange['kind'];

/** The problem of a read of `version` that needs a value that was erased. */
export function erasedFrom(
  version: Version,
  { path, changedAt }: { readonly path: string; readonly changedAt: Version },
): Problem {
  return {
    reason: 'noLongerKept',
    message: `version ${version} is not available for this path: the value that ${path} had before version ${changedAt} was erased`,
  };
}

export function keyOf(kind: Kind, path: string): string {
  return `${kind} ${path}`;
}

export type ChangedPath = Pick<HistoryChange, 'kind' | 'path'>;

/**
 * Returns the present content of a changed path: its value (even if leaves below hide it), its list of rules, or its
 * record. Null if there is none.
 */
export function presentDocument(
  view: StateView,
  { kind, path }: ChangedPath,
  records: HistoryRecords,
): Document {
  if (kind === 'data' || kind === 'mapping') return view.value(kind, path) ?? null;
  if (kind !== 'rules') return priorDocument(kind, view.text(kind, path), records);
  const rules = view.rules(path);
  return rules === undefined ? null : rulesDocument(rules);
}

/** Converts a replaced value, as the history stores it, to a document. */
export function priorDocument(
  kind: ChangedPath['kind'],
  before: string | null,
  records: HistoryRecords,
): Document {
  if (before === null || kind === 'data' || kind === 'mapping') return before;
  return kind === 'rules' ? rulesDocument(decodeRules(before)) : records.documentOf(kind, before);
}

/**
 * The cost of showing a change, in the unit of `StepMeter`. A boot file is treated as a whole step, because it must be
 * hashed and its size is unknown until it is read.
 */
export function costOf({ kind }: ChangedPath): number {
  return kind === 'file' ? MAX_STEP_LEAVES : QUERY_COST;
}

const LAYERS = z
  .array(z.string())
  .optional()
  .describe("The mapping key's target paths (layers), if the key merges several paths");
export const CHANGED_VALUES = {
  path: z.string(),
  before: z.unknown(),
  after: z.unknown().optional(),
} satisfies WideShapeOf<Omit<RecordChange, 'kind'>>;
export const CHANGE = z
  .object({
    kind: z.enum(['data', 'mapping', 'rule']),
    ...CHANGED_VALUES,
    beforeLayers: LAYERS,
    afterLayers: LAYERS,
  } satisfies WideShapeOf<Change>)
  .meta({ id: 'Change' });

/**
 * Collects the changes of a version or a diff for a response. Released clients refuse a whole response for one unknown
 * kind, or for a mapping target that is not a string. So records and layers have JSON fields of their own.
 */
export class ChangeList {
  readonly #treeAndRuleChanges: Document[] = [];
  readonly #records: Document[] = [];
  readonly #erased: Document[] = [];

  get length(): number {
    return this.#treeAndRuleChanges.length + this.#records.length + this.#erased.length;
  }

  /** `after` is undefined if it is unknown, and then missing in the document. */
  add(
    { kind, path }: ChangedPath,
    { before, after }: { readonly before: Document; readonly after: Document | undefined },
  ): void {
    const fields: Record<string, Document> = { kind: kind === 'rules' ? 'rule' : kind, path, before };
    if (after !== undefined) fields.after = after;
    if (kind === 'mapping' && isLayered(before)) fields.beforeLayers = targetsOf(before);
    if (kind === 'mapping' && isLayered(after)) fields.afterLayers = targetsOf(after);
    (isFeatureKind(kind) ? this.#records : this.#treeAndRuleChanges).push(record(fields));
  }

  /** Adds a change whose old value was erased. As an ordinary change it would look like a creation. */
  addErased({ kind, path }: ChangedPath, after?: Document): void {
    this.#erased.push(record({ kind, path, ...(after !== undefined && { after }) }));
  }

  /** Returns the fields of the response. The changes of data, mappings and rules are in the field `name`. */
  fields(name: string): Record<string, Document> {
    return {
      [name]: this.#treeAndRuleChanges,
      ...(this.#records.length === 0 ? {} : { records: this.#records }),
      ...(this.#erased.length === 0 ? {} : { erased: this.#erased }),
    };
  }
}

function isLayered(target: Document | undefined): target is string {
  return typeof target === 'string' && hasLayers(target);
}

export function isSameDocument(a: Document, b: Document): boolean {
  if (isScalar(a) || isScalar(b)) return a === b;
  return renderDocument(a, COMPACT) === renderDocument(b, COMPACT);
}

/** The approximate number of characters in a response. */
export function lengthOf(document: Document): number {
  return typeof document === 'string' ? document.length : renderDocument(document, COMPACT).length;
}

const COMPACT = { format: 'json', pretty: false } as const;

function rulesDocument(rules: readonly AccessRule[]): Document {
  return rules.map(({ path, mode }) => record({ path, mode }));
}
