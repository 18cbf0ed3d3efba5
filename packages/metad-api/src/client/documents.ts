// The JSON documents of the manage API's data, history and batch routes, and the type guards that check a node's response.

import {
  type Guard,
  isBoolean,
  isNumber,
  isRecord,
  isRecords,
  isString,
  isStrings,
  isTextOrNull,
  listOf,
  mapOf,
  nullable,
  optional,
  shapeOf,
} from './guards.ts';

/** A document to write. A node stores strings: `1` becomes `"1"`, and an array an object with the keys 0, 1, … */
export type JsonValue =
  null | boolean | number | string | readonly JsonValue[] | { readonly [name: string]: JsonValue };

/**
 * Like `JsonValue`, but also accepts an object whose type is an `interface`. The client checks the fields of such an
 * object at run time. The tag excludes promises, maps, sets and typed arrays.
 */
export type JsonInput =
  | JsonValue
  | { readonly [name: string]: JsonInput | undefined }
  | (object & { readonly [Symbol.toStringTag]?: never });

export interface AccessRule {
  /** `*` matches any one name. */
  readonly path: string;
  /** 1 allows reading, 0 forbids it. */
  readonly mode: 0 | 1;
}

/** Lists of rules by client address. */
export type RuleSets = Readonly<Record<string, readonly AccessRule[]>>;

/** One changed path, with its content before and after. `null` means no content. `after` is absent when unknown. */
export type Change =
  | {
      readonly kind: 'data' | 'mapping';
      readonly path: string;
      readonly before: string | null;
      readonly after?: string | null;
      /** Set if the mapping key merges a list of paths (*layers*). `before` or `after` then has the list as JSON. */
      readonly beforeLayers?: readonly string[];
      readonly afterLayers?: readonly string[];
    }
  | {
      readonly kind: 'rule';
      /** The client's address. */
      readonly path: string;
      readonly before: readonly AccessRule[] | null;
      readonly after?: readonly AccessRule[] | null;
    };

/** One changed record. `null` means none. `after` is absent when unknown. */
export interface RecordChange {
  /** `host`, `file`, `session` (the mode of a host), `range`, `network`, `profile`, `tenant` or `exposure`. Later releases may add kinds. */
  readonly kind: string;
  /** The name of the record. That of a file is `HOST/FILE`. */
  readonly path: string;
  /** For a file, its `size` and `sha256`. */
  readonly before: JsonValue;
  readonly after?: JsonValue;
}

export type HistoryTree = 'data' | 'mapping' | 'rule' | 'host' | 'range' | 'network' | 'profile';

export interface HistoryEntry {
  readonly version: number;
  /** ISO 8601, from the clock of the leader. */
  readonly time: string;
  readonly author: string;
  /** Whether this version can be undone. */
  readonly undo: boolean;
  /** The version that this one has undone. Only the last 1000 undos have it, and only in `history`. */
  readonly undid?: number;
  /** Null when the change was too large to be kept, or is `trimmed`. */
  readonly changed: readonly Change[] | null;
  /** True if the version is older than the history, and is listed only because it can still be undone. */
  readonly trimmed?: boolean;
  readonly records?: readonly RecordChange[];
  /** Further changes, whose old values were erased. The path of a file is `HOST/FILE`. Only `follow` gives `after`. */
  readonly erased?: readonly {
    readonly kind: 'data' | 'file';
    readonly path: string;
    readonly after?: JsonValue;
  }[];
  /** The branches that contain the changes, if these were too large to be kept, but can be undone. */
  readonly within?: readonly Pick<Change, 'kind' | 'path'>[];
  /**
   * With the option `owners`: for each address in `changed`, the host that has had it from this version until now.
   * Other addresses are left out.
   */
  readonly owners?: Readonly<Record<string, string>>;
}

export interface HistoryPage {
  /** The history is complete after this version. */
  readonly from: number;
  /** Newest first. */
  readonly changes: readonly HistoryEntry[];
  /** Pass it as `before` to get the next page. Null on the last page. */
  readonly next: number | null;
}

export interface ChangePage {
  /** Oldest first. */
  readonly changes: readonly (HistoryEntry & { readonly changed: readonly Change[] })[];
  /** The page has every change up to this version. */
  readonly next: number;
}

export interface Diff {
  readonly from: number;
  readonly to: number;
  readonly changes: readonly Change[];
  readonly records?: readonly RecordChange[];
  /** Whether `changes` is incomplete because of the limit. */
  readonly truncated: boolean;
  /** Pass it to get the next page. Null on the last page. */
  readonly cursor: string | null;
}

/** A branch of the data tree that a path of the metadata API shows, directly or through the mapping. */
export interface ExplainedBranch {
  /** The path that the client reads. */
  readonly path: string;
  /** The path in the data tree. */
  readonly data: string;
  /** The mapping key that leads to the branch, and its target. Absent without a mapping key. */
  readonly key?: string;
  readonly target?: string;
  /** The position of the target among the layers of the key, from 0. Absent if the key has one target. */
  readonly layer?: number;
  readonly leaves: readonly ExplainedLeaf[];
}

export interface ExplainedLeaf {
  readonly path: string;
  readonly data: string;
  readonly visible: boolean;
  /** The rule that decided. `index` is its position in the client's list. */
  readonly rule?: AccessRule & { readonly index: number };
  /** The mapping target that makes the leaf visible to a client without rules. */
  readonly target?: { readonly key: string; readonly path: string };
  /** The later layer that wins over this leaf. */
  readonly shadowedBy?: string;
  /** A description, when neither a rule nor a target decided. */
  readonly reason?: string;
}

/** A reason why the metadata port refuses a client, whatever its rules allow. `noBootFiles` concerns only the explained path. */
export interface Refusal {
  readonly cause: 'maxLag' | 'network' | 'neutron' | 'session' | 'noBootFiles';
  /** The status that the client gets. */
  readonly status: number;
  /** Whether each request to this node is refused. Otherwise `reason` begins by saying which ones are. */
  readonly certain: boolean;
  readonly reason: string;
}

/** The content that a client sees at a path, and the reasons. */
export interface Explanation {
  readonly version: number;
  readonly ip: string;
  /** The host that has the address. */
  readonly host: string | null;
  readonly network: string;
  /** The range that serves the address. */
  readonly range: string | null;
  /** Set if the client has a tenant. */
  readonly tenant?: string;
  /** Set if the client may see data of other tenants: those tenants, by path. `*` stands for every tenant. */
  readonly exposed?: Readonly<Record<string, readonly string[]>>;
  /** Set if the path is served from the host's boot files. */
  readonly bootFiles?: readonly string[];
  /** The entries of `bootFiles` that come from profiles, as in `ManagedHost`. */
  readonly profileFiles?: Readonly<Record<string, readonly string[]>>;
  readonly path: string;
  /** Number of rules of the client. Null when it has no list of rules. */
  readonly rules: number | null;
  /** Number of keys in the client's mapping. Null when it has no mapping. */
  readonly mapping: number | null;
  readonly branches: readonly ExplainedBranch[];
  readonly truncated: boolean;
  readonly refusals: readonly Refusal[];
  /** The response to a request that meets none of the `refusals`. */
  readonly answer: { readonly status: number; readonly document: unknown; readonly truncated: boolean };
}

/** A page of the leaves of a tree. */
export interface LeafPage {
  /** Confirms the parameter `hidden=true`. */
  readonly includesHidden?: true;
  readonly leaves: Readonly<Record<string, string>>;
  /** The paths of the values that belong to a lease. */
  readonly leased?: readonly string[];
  readonly cursor: string | null;
}

export interface NamePage {
  readonly names: readonly string[];
  readonly cursor: string | null;
}

export interface MatchPage {
  readonly matches: Readonly<Record<string, string>>;
  /** The paths of the matches that are hidden values, such as `/a` while `/a/b` exists. */
  readonly hidden?: readonly string[];
  readonly cursor: string | null;
}

/** A page of hidden values by their paths. A value is null if the credential may not read it. */
export interface HiddenPage {
  readonly values: Readonly<Record<string, string | null>>;
  readonly cursor: string | null;
}

/** What a condition is about. For rules, a host, a range, a profile or an exposure, `path` is `/` followed by the name. */
type ConditionTarget = {
  readonly path: string;
  readonly tree?: 'data' | 'mapping' | 'rule' | 'host' | 'range' | 'profile' | 'exposure' | undefined;
};

/** A condition of a batch. The batch is applied only if all its conditions hold. */
export type BatchCondition =
  /** The path has content, and none of it has changed after this version. */
  | (ConditionTarget & { readonly version: number })
  | (ConditionTarget & { readonly absent: true })
  | (ConditionTarget & { readonly present: true })
  /** The path itself has this value. */
  | (ConditionTarget & { readonly equals: string });

/** One operation of a batch. Its target is `/v1/rule`, or a path in `/v1/data`, `/v1/mapping`, `/v1/hosts`, `/v1/profiles`, `/v1/ranges` or `/v1/exposures`. */
export type BatchOperation<Value = JsonValue> =
  /** Merges the value into the target. */
  | { readonly put: string; readonly value: Value }
  /** Replaces the target with the value. */
  | { readonly post: string; readonly value: Value }
  | {
      readonly delete: string;
      /** Deletes only these children. */
      readonly subs?: readonly string[] | undefined;
      /** For `/v1/rule`: the clients whose rules are deleted. */
      readonly hosts?: readonly string[] | undefined;
    };

/** Changes parts of a host that exists. */
export interface BatchPatch<Value = JsonValue> {
  readonly patch: string;
  readonly value: Value;
}

/** The body of `POST /v1/undo` and of its preview. */
export interface UndoBody {
  readonly version: number;
  readonly overwrite?: boolean | undefined;
  readonly expose?: boolean | undefined;
  readonly reviewedAt?: number | undefined;
}

/** The body of `POST /v1/erase` and of its preview. */
export interface EraseBody {
  readonly path: string;
}

/** Operations that are applied together, at one version. */
export interface Batch<Operation = BatchOperation> {
  readonly if?: readonly BatchCondition[] | undefined;
  readonly do: readonly Operation[];
  /** If true, the paths of conditions, rules and mapping targets are accepted even if they look misspelled or overridden. */
  readonly literal?: boolean | undefined;
  /** If true, the batch may let a machine read a host or a profile of another tenant. */
  readonly expose?: boolean | undefined;
}

function isVersion(document: unknown): boolean {
  return isNumber(document) && Number.isSafeInteger(document) && document >= 0;
}

const isRule = shapeOf<AccessRule>({ path: isString, mode: (mode) => mode === 0 || mode === 1 });
export const isRules = nullable(listOf(isRule));
export const isRuleSets = mapOf(listOf(isRule)) as Guard<RuleSets>;

export const isLeafPage = shapeOf<LeafPage>({ leaves: mapOf(isString), cursor: isTextOrNull });
export const isNamePage = shapeOf<NamePage>({ names: isStrings, cursor: isTextOrNull });
export const isHiddenPage = shapeOf<HiddenPage>({ values: mapOf(isTextOrNull), cursor: isTextOrNull });
export const isMatchPage = shapeOf<MatchPage>({
  matches: mapOf(isString),
  hidden: optional(isStrings),
  cursor: isTextOrNull,
});

const isKindAndPath = shapeOf<Change>({
  kind: (kind) => kind === 'rule' || kind === 'data' || kind === 'mapping',
  path: isString,
});

function isChange(change: unknown): boolean {
  if (!isKindAndPath(change)) return false;
  const isContent = change.kind === 'rule' ? isRules : isTextOrNull;
  return isContent(change.before) && optional(isContent)(change.after);
}

const isRecordChanges = optional(listOf(shapeOf<RecordChange>({ kind: isString, path: isString })));

/** The fields that a diff and a preview have in common. */
export const CHANGE_LIST = { changes: listOf(isChange), records: isRecordChanges, truncated: isBoolean };

export const isDiff = shapeOf<Diff>({ from: isVersion, to: isVersion, ...CHANGE_LIST });

const isHistoryEntry = shapeOf<HistoryEntry>({
  version: isVersion,
  time: isString,
  author: isString,
  undo: isBoolean,
  changed: nullable(listOf(isChange)),
  records: isRecordChanges,
  erased: optional(isRecords),
  within: optional(listOf(isKindAndPath)),
});

export const isHistoryPage = shapeOf<HistoryPage>({
  from: isVersion,
  changes: listOf(isHistoryEntry),
  next: nullable(isVersion),
});

export const isChangePage = shapeOf<ChangePage>({
  changes: listOf((entry) => isHistoryEntry(entry) && entry.changed !== null),
  next: isVersion,
});

const isExplainedLeaf = shapeOf<ExplainedLeaf>({
  path: isString,
  data: isString,
  visible: isBoolean,
  rule: optional(isRule),
  target: optional(isRecord),
  reason: optional(isTextOrNull),
});

const isBranch = shapeOf<ExplainedBranch>({
  path: isString,
  data: isString,
  key: optional(isTextOrNull),
  target: optional(isTextOrNull),
  leaves: listOf(isExplainedLeaf),
});

export const isExplanation = shapeOf<Explanation>({
  version: isVersion,
  ip: isString,
  path: isString,
  rules: nullable(isNumber),
  mapping: nullable(isNumber),
  branches: listOf(isBranch),
  truncated: isBoolean,
  answer: shapeOf<Explanation['answer']>({ status: isNumber, truncated: isBoolean }),
});
