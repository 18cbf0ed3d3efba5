import { type HistoryChange, type HistoryEntry, type Version, version } from '@metad/kv-store';
import { clientAt, isAtOrBelow, ROOT, type StateView } from '@metad/kv-store/internal';
import { type Checked, ok } from '../../core/http/problem.ts';
import { type Document, record } from '../../core/render/document.ts';
import { QUERY_COST, StepMeter, type Steps } from '../../core/steps.ts';
import {
  ChangeList,
  charactersIn,
  costOf,
  entriesDownFrom,
  isRepair,
  isSameDocument,
  keyOf,
  presentDocument,
  priorDocument,
} from './changes.ts';
import type { HistoryIndex, HistoryIndexes } from './history-index.ts';
import type { HistoryRecords } from './history-records.ts';
import type { RequestedScope } from './history-scope.ts';
import { type ChangeTest, changeTestOf, mayConcern, unlistedAt } from './unlisted-versions.ts';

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
  const values = new AfterValues(view, newest, yield* indexes.after(view, newest), query.records);
  const changes: Document[] = [];
  const undone = view.undoneVersions();
  for (const entry of entries) {
    const undid = undone.get(entry.version);
    const document = yield* entryDocument(view, { ...entry, undid }, query, values, meter);
    if (document !== null && entry.isListed) changes.push(document);
  }
  return ok(record({ from: view.historyStart(), changes, next }));
}

function charactersOf(changes: HistoryEntry['changes']): number {
  return changes?.reduce((sum, change) => sum + charactersIn(change), 0) ?? 0;
}

/** The value of a path until the version `until` replaced it. Undefined if it is unknown. */
interface Successor {
  readonly value: Document | undefined;
  readonly until: number;
}

/** A value is reported as unknown if more versions than this, whose changes are not listed, would have to be checked. */
const MAX_CHECKED_VERSIONS = 16;

/** Finds the value after each change. The changes must be visited from the newest to the oldest. */
class AfterValues {
  readonly #view: StateView;
  readonly #latest: (change: HistoryChange) => Successor;
  readonly #replaced = new Map<string, Successor>();
  /** The later versions whose changes are not listed, newest first. */
  readonly #unlisted: Version[];
  readonly #tests = new Map<Version, ChangeTest>();

  constructor(view: StateView, newest: Version, index: HistoryIndex, records: HistoryRecords) {
    this.#view = view;
    this.#unlisted = index.unlistedBetween(newest, view.version()).reverse();
    this.#latest = (change) => {
      const later = index.next(change, newest, view.version());
      if (later === undefined) return { value: presentDocument(view, change, records), until: Infinity };
      const value = later.isErased ? undefined : priorDocument(change.kind, later.before, records);
      return { value, until: later.changedAt };
    };
  }

  *of(change: HistoryChange, meter: StepMeter): Steps<Document | undefined> {
    const { value, until } = this.#replaced.get(keyOf(change.kind, change.path)) ?? this.#latest(change);
    const between = this.#unlisted.slice(-MAX_CHECKED_VERSIONS - 1).filter((one) => one < until);
    if (between.length > MAX_CHECKED_VERSIONS) return undefined;
    for (const one of between) {
      if (!this.#tests.has(one) || meter.shouldYieldAfter(2 * QUERY_COST)) yield;
      const test = this.#tests.getOrInsertComputed(one, () =>
        changeTestOf(this.#view, unlistedAt(this.#view, one)),
      );
      if (test(change)) return undefined;
    }
    return value;
  }

  /** The value that this change replaced is the value after the previous change of the path. */
  replace({ kind, path }: HistoryChange, successor: Successor): void {
    this.#replaced.set(keyOf(kind, path), successor);
  }

  /** Call this for a version whose changes are not listed. */
  skip(unlisted: Version): void {
    this.#unlisted.push(unlisted);
  }
}

/** Renders one version of the history. Returns null if all its values are the same before and after. */
function* entryDocument(
  view: StateView,
  {
    version,
    time,
    author,
    changes,
    isUndoable,
    undid,
  }: HistoryEntry & { readonly undid: Version | undefined },
  { records, branches, namesOwners }: HistoryQuery,
  values: AfterValues,
  meter: StepMeter,
): Steps<Document | null> {
  const head = {
    version,
    time: new Date(time).toISOString(),
    author,
    undo: isUndoable,
    ...(undid && { undid }),
  };
  if (changes === null) {
    values.skip(version);
    const within = isUndoable ? changedBranches(view, version, branches) : [];
    if (meter.shouldYieldAfter(QUERY_COST * (2 + (branches?.length ?? 0)), 0)) yield;
    return record({
      ...head,
      changed: null,
      ...(version <= view.historyStart() && { trimmed: true }),
      within: within.map(({ tree, path }) => record({ kind: tree, path })),
    });
  }
  if (isRepair({ author, changes })) return record({ ...head, undo: false, changed: [] });
  const changed = new ChangeList();
  for (const change of changes) {
    if (change.isErased) {
      values.replace(change, { value: undefined, until: version });
      changed.addErased(change);
      if (meter.shouldYieldAfter(1, charactersIn(change))) yield;
      continue;
    }
    const after = yield* values.of(change, meter);
    const before = priorDocument(change.kind, change.before, records);
    values.replace(change, { value: before, until: version });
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
