// The fields of each command, in the order in which they are stored. Never change or reorder them, because old logs are
// replayed. A new field must be `trailing`.

import type { CodedCommand, ConditionKind, Precondition, VmCommand } from './command.ts';
import { FIRST_FEATURE_LEVEL, LAST_FEATURE_LEVEL } from './feature-level.ts';
import {
  checked,
  type Field,
  FLAG,
  indexIn,
  invalid,
  type Layout,
  listOf,
  nullable,
  oneOf,
  PATH,
  pairsOf,
  plain,
  record,
  TEXT,
  trailing,
  union,
  WHOLE_NUMBER,
} from './fields.ts';
import { type LeaseId, MAX_LEASE_MS, type WriteLease } from './lease.ts';
import { ROOT } from './path.ts';
import type { AccessMode, AccessRule, TreeName } from './state-content.ts';
import type { Version } from './version.ts';
import type { WriteCredential } from './write-credential.ts';

const VERSION = WHOLE_NUMBER as Field<Version>;
const NODE_ID = checked(WHOLE_NUMBER, (id) => id < 1 && `invalid node id: ${id}`);
const LEASE_MS = checked(WHOLE_NUMBER, (ms) => ms > MAX_LEASE_MS && `a lease cannot last for ${ms} ms`);
const FEATURE_LEVEL = plain((level) =>
  typeof level === 'number' &&
  Number.isInteger(level) &&
  level >= FIRST_FEATURE_LEVEL &&
  level <= LAST_FEATURE_LEVEL
    ? level
    : invalid(`a feature level must be an integer from ${FIRST_FEATURE_LEVEL} to ${LAST_FEATURE_LEVEL}`),
);
export const TRUE = checked(
  FLAG,
  (isSet) => !isSet && 'a command must omit an optional flag unless it is set',
) as Field<true>;

export const TEXTS = listOf(TEXT);
export const TEXT_PAIRS = pairsOf(TEXT, TEXT);

const TREES: readonly TreeName[] = ['data', 'mapping'];
const TREE = indexIn(TREES, 'tree: expected the data or the mappings');
export const LEAVES = pairsOf(
  checked(PATH, (path) => path === ROOT && 'the root cannot have a value'),
  TEXT,
);

const RULE_PAIRS = pairsOf(PATH, oneOf<AccessMode>([0, 1], 'mode of an access rule: expected 0 or 1'));
export const RULES: Field<readonly AccessRule[]> = {
  write: (rules) => RULE_PAIRS.write(rules.map(({ path, mode }) => [path, mode])),
  read: (item) => RULE_PAIRS.read(item).map(([path, mode]) => ({ path, mode })),
};

const LEASE_ID = { name: PATH, token: WHOLE_NUMBER };
export const WRITE_LEASE = record<WriteLease>({ ...LEASE_ID, ownsValues: FLAG });

export const WRITE_CREDENTIAL = record<WriteCredential>({
  setting: TEXT,
  digest: TEXT,
  expiresAt: nullable(WHOLE_NUMBER),
  protectedPaths: listOf(PATH),
});

export type Layouts<T extends CodedCommand> = {
  readonly [Type in T['type']]: Layout<Extract<T, { readonly type: Type }>>;
};

export const CORE_LAYOUTS: Layouts<Exclude<CodedCommand, VmCommand>> = {
  merge: { tree: TREE, leaves: LEAVES },
  replace: { tree: TREE, path: PATH, leaves: LEAVES },
  delete: { tree: TREE, paths: listOf(PATH), onlyLists: trailing(TRUE) },
  deleteValue: { tree: TREE, path: PATH },
  setRules: { rules: pairsOf(TEXT, RULES) },
  deleteRules: { hosts: TEXTS },
  setSettings: { settings: TEXT_PAIRS },
  undo: { version: VERSION, overwrites: FLAG, exposes: FLAG, reviewedAt: trailing(VERSION) },

  setFeatureLevel: { level: FEATURE_LEVEL },
  compareRows: { trusted: nullable(NODE_ID, '') },
  renewVersion: {},
  skipVersions: { time: WHOLE_NUMBER },

  erase: { path: PATH },
  recordBackup: { value: TEXT },
  recordBackupPlace: { place: TEXT, value: TEXT, isScheduled: FLAG },
  retireBackupPlace: { place: TEXT },
  acquireLease: { name: PATH, ttlMs: LEASE_MS, holder: TEXT },
  awaitLease: { name: PATH, ttlMs: LEASE_MS, holder: TEXT, waiter: TEXT, via: TEXT, place: WHOLE_NUMBER },
  withdrawFromLease: { name: PATH, waiter: TEXT, via: TEXT },
  releaseLease: LEASE_ID,
  renewLeases: { leases: listOf(record<LeaseId>(LEASE_ID)) },
  advanceLeases: { elapsedMs: LEASE_MS },
};

const KIND = indexIn<ConditionKind>(
  [
    ...TREES,
    'rules',
    'host',
    'range',
    'network',
    'hostData',
    'profile',
    'profileData',
    'setting',
    'exposure',
  ],
  'target of a precondition',
);
const VALUE_KIND = checked(
  KIND,
  (kind) =>
    kind !== 'data' &&
    kind !== 'mapping' &&
    kind !== 'setting' &&
    `a precondition cannot compare the value of ${kind}`,
) as Field<TreeName | 'setting'>;
const PATH_KIND = checked(
  KIND,
  (kind) => kind === 'setting' && 'a precondition on a setting must compare its value',
);
const CONDITION_CODES = { unchangedSince: 1, absent: 2, present: 3, equals: 4 };

export const PRECONDITION = union<Precondition>('precondition', (type) => CONDITION_CODES[type], {
  unchangedSince: { tree: PATH_KIND, path: PATH, version: VERSION },
  absent: { tree: PATH_KIND, path: PATH },
  present: { tree: PATH_KIND, path: PATH },
  equals: { tree: VALUE_KIND, path: PATH, value: TEXT },
});
