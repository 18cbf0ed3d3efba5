import { type HistoryChange, type HistoryEntry, type Version, version } from '@metad/kv-store';
import { clientAt, isAtOrBelow, ROOT, type StateView } from '@metad/kv-store/internal';
import { type Checked, ok } from '../../core/http/problem.ts';
import { type Document, record } from '../../core/render/document.ts';
import { QUERY_COST, StepMeter, type Steps } from '../../core/steps.ts';
import { mayConcern } from './change-page.ts';
import {
  ChangeList,
  charactersIn,
  costOf,
  entriesDownFrom,
  isRepair,
  isSameDocument,
  presentDocument,
  priorDocument,
} from './changes.ts';
import type { HistoryIndex, HistoryIndexes } from './history-index.ts';
import type { HistoryRecords } from './history-records.ts';
import type { RequestedScope } from './history-scope.ts';

interface HistoryQuery {
  readonly scope: RequestedScope;
  readonly records: HistoryRecords;
  /** Only versions before this one are listed. Null for all. */
  readonly before: Version | null;
  readonly limit: number;
  /**
   * For a sender whose credential is limited to some paths: the branches of the data that it requests and may read. Null
   * for a sender that may read everything. A version with too many changes to list is left out unless it changed one of
   * these branches, because the sender must not learn of changes elsewhere.
   */
  readonly branches: readonly string[] | null;
  /** The name of that limited credential. `branches` never excludes a version that this credential has created. */
  readonly name: string | null;
  /** Only versions whose author contains this text are listed. It is in lower case. */
  readonly author: string;
  /** Whether each version lists the hosts of the addresses whose mappings or rules it has changed. */
  readonly namesOwners: boolean;
}

/** A page ends after the version with which it exceeds this length. */
const MAX_PAGE_CHARACTERS = 1024 * 1024;
/** Estimated size of a change besides its texts. */
const CHANGE_OVERHEAD_CHARACTERS = 64;

/**
 * Reads a page of the history, newest first, with the values before and after each change. The history stores only the
 * value before. The value after is the one that the next change of the path replaced, or the current one.
 */
export function* readHistoryPage(
  view: StateView,
  query: HistoryQuery,
  indexes: HistoryIndexes,
): Steps<Checked<Document>> {
  const present = view.version();
  const { before, scope, limit, branches } = query;
  const newest = before === null ? present : version(Math.max(0, Math.min(present, before - 1)));
  const meter = new StepMeter();
  /** Includes the versions that are not listed. The values that they replaced are the results of older changes. */
  const entries: (HistoryEntry & { readonly isListed: boolean })[] = [];
  let [listed, pageCharacters] = [0, 0];
  let next: Version | null = null;
  for (const entry of entriesDownFrom(view, newest)) {
    const hasUnknownChanges = entry.changes === null;
    if (hasUnknownChanges && meter.shouldYieldAfter(QUERY_COST * (2 + (branches?.length ?? 0)), 0)) yield;
    if (hasUnknownChanges && !(yield* mayConcern(view, entry, scope, meter))) continue;
    if (meter.shouldYieldAfter(QUERY_COST + (entry.changes?.length ?? 0), charactersOf(entry.changes))) yield;
    const changes = entry.changes?.filter((change) => scope.covers(change)) ?? null;
    const isListedRepair = isRepair(entry) && scope.covers({ kind: 'data', path: ROOT, before: null });
    if (changes?.length === 0 && !isListedRepair) continue;
    if (listed >= limit || pageCharacters > MAX_PAGE_CHARACTERS) {
      next = entries.at(-1)?.version ?? null;
      break;
    }
    const isListed =
      entry.author.toLowerCase().includes(query.author) &&
      !(hasUnknownChanges && isOutsideBranches(view, entry, query));
    entries.push({ ...entry, changes, isListed });
    if (isListed) listed += 1;
    pageCharacters += charactersOf(changes) + (changes?.length ?? 0) * CHANGE_OVERHEAD_CHARACTERS;
  }
  const values = new AfterValues(valuesAt(newest, view, yield* indexes.after(view, newest), query.records));
  const changes: Document[] = [];
  for (const entry of entries) {
    const document = yield* entryDocument(view, entry, query, values, meter);
    if (document !== null && entry.isListed) changes.push(document);
  }
  return ok(record({ from: view.historyStart(), changes, next }));
}

function charactersOf(changes: HistoryEntry['changes']): number {
  return changes?.reduce((sum, change) => sum + charactersIn(change), 0) ?? 0;
}

/** Returns a function that finds the value of a path at a version. Its result is undefined if the value is unknown. */
function valuesAt(at: Version, view: StateView, index: HistoryIndex, records: HistoryRecords) {
  const [unlisted] = index.unlistedBetween(at, view.version());
  return (change: HistoryChange): Document | undefined => {
    const later = index.next(change, at, unlisted ?? view.version());
    if (later !== undefined)
      return later.isErased ? undefined : priorDocument(change.kind, later.before, records);
    return unlisted === undefined ? presentDocument(view, change, records) : undefined;
  };
}

/** Finds the value after each change. The changes must be visited from the newest to the oldest. */
class AfterValues {
  readonly #newest: (change: HistoryChange) => Document | undefined;
  readonly #replaced = new Map<string, Document | undefined>();
  #isCutOff = false;

  constructor(newest: (change: HistoryChange) => Document | undefined) {
    this.#newest = newest;
  }

  of(change: HistoryChange): Document | undefined {
    const key = `${change.kind} ${change.path}`;
    return this.#replaced.has(key) || this.#isCutOff ? this.#replaced.get(key) : this.#newest(change);
  }

  /** `before` is the value that this change replaced. It is the value after the previous change of the path. */
  replace({ kind, path }: HistoryChange, before: Document | undefined): void {
    this.#replaced.set(`${kind} ${path}`, before);
  }

  /** Call this for a version whose changes are unknown. The values after earlier changes are then unknown, too. */
  cutOff(): void {
    this.#replaced.clear();
    this.#isCutOff = true;
  }
}

/** Renders one version of the history. Returns null if all its values are the same before and after. */
function* entryDocument(
  view: StateView,
  { version, time, author, changes, isUndoable }: HistoryEntry,
  { records, branches, namesOwners }: HistoryQuery,
  values: AfterValues,
  meter: StepMeter,
): Steps<Document | null> {
  const head = { version, time: new Date(time).toISOString(), author, undo: isUndoable };
  if (changes === null) {
    values.cutOff();
    const within = isUndoable ? changedBranches(view, version, branches) : [];
    if (meter.shouldYieldAfter(QUERY_COST * (2 + (branches?.length ?? 0)), 0)) yield;
    return record({
      ...head,
      changed: null,
      within: within.map(({ tree, path }) => record({ kind: tree, path })),
    });
  }
  if (isRepair({ author, changes })) return record({ ...head, undo: false, changed: [] });
  const changed = new ChangeList();
  for (const change of changes) {
    if (change.isErased) {
      values.replace(change, undefined);
      changed.addErased(change);
      if (meter.shouldYieldAfter(1, charactersIn(change))) yield;
      continue;
    }
    const after = values.of(change);
    const before = priorDocument(change.kind, change.before, records);
    values.replace(change, before);
    const isUnchanged = after !== undefined && isSameDocument(before, after);
    if (!isUnchanged) changed.add(change, { before, after });
    if (meter.shouldYieldAfter(costOf(change), charactersIn(change))) yield;
  }
  if (changed.length === 0) return null;
  const owners = namesOwners && { owners: yield* readOwners(view, { version, changes }, records, meter) };
  return record({ ...head, ...changed.fields('changed'), ...owners });
}

/** Finds the hosts of the addresses whose mappings or rules a version has changed. A later owner is not named. */
function* readOwners(
  view: StateView,
  { version, changes }: { readonly version: Version; readonly changes: readonly HistoryChange[] },
  records: HistoryRecords,
  meter: StepMeter,
): Steps<Document> {
  const addresses = changes.flatMap(({ kind, path }) => {
    if (kind === 'mapping') return clientAt(path);
    return kind === 'rules' ? path : [];
  });
  const owners = new Map<string, Document>();
  for (const address of new Set(addresses)) {
    const owner = records.ownerSince(view, address, version);
    if (owner !== undefined) owners.set(address, owner);
    if (meter.shouldYieldAfter(QUERY_COST, 0)) yield;
  }
  return owners;
}

/** Whether a version with too many changes to list must be left out for this sender. See `HistoryQuery.branches`. */
function isOutsideBranches(view: StateView, entry: HistoryEntry, { branches, name }: HistoryQuery): boolean {
  if (branches === null || entry.author.startsWith(`${name} (`)) return false;
  return !entry.isUndoable || !branches.some((path) => view.kept().hasAt(entry.version, 'data', path));
}

/**
 * Returns the branches that contain the changes of a version with too many changes to list, as far as the sender may know
 * of them. If no such branch is within those that it has requested (`asked`), returns the requested branches that have
 * changed.
 */
function changedBranches(
  view: StateView,
  version: Version,
  asked: HistoryQuery['branches'],
): ReturnType<StateView['branchesOf']> {
  const all = view.branchesOf(version);
  if (asked === null) return all;
  const withinAsked = all.filter(
    ({ tree, path }) => tree === 'data' && asked.some((one) => isAtOrBelow(path, one)),
  );
  if (withinAsked.length > 0) return withinAsked;
  return asked
    .filter((path) => view.kept().hasAt(version, 'data', path))
    .map((path) => ({ tree: 'data', path }));
}
