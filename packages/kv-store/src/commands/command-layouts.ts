// The fields of each command, in the order in which they are stored. Never change or reorder them, because old logs are
// replayed. A new field must be `trailing`.

import { type Issuer, SIGNING_ALGORITHMS } from '../vm/commands/issuer.ts';
import { type HostIdentity, REPORT_PARTS, SESSION_MODES } from '../vm/commands/registry.ts';
import type { ConditionKind, Precondition } from './command.ts';
import { COMMANDS, type CodedCommand } from './command-table.ts';
import { FIRST_FEATURE_LEVEL, LAST_FEATURE_LEVEL } from './feature-level.ts';
import {
  checked,
  type Field,
  FLAG,
  indexIn,
  invalid,
  listOf,
  nullable,
  oneOf,
  optional,
  PATH,
  pairsOf,
  plain,
  readList,
  record,
  TEXT,
  trailing,
  union,
  WHOLE_NUMBER,
} from './fields.ts';
import type { Grant } from './grant.ts';
import { type LeaseId, MAX_LEASE_MS, type WriteLease } from './lease.ts';
import { isMacClient } from './mac-address.ts';
import type { Plain } from './message-pack.ts';
import { ROOT } from './path.ts';
import type { AccessMode, AccessRule, TreeName } from './state-content.ts';
import type { Version } from './version.ts';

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
const TRUE = checked(
  FLAG,
  (isSet) => !isSet && 'a command must omit an optional flag unless it is set',
) as Field<true>;

/** Names become segments of paths. */
const NAME = checked(
  TEXT,
  (name) =>
    /^\.{0,2}$|\//.test(name) &&
    `invalid name ${JSON.stringify(name)}: a name must not be empty, "." or "..", or contain a slash`,
);
const NAMES = checked(
  listOf(NAME),
  (names) => new Set(names).size < names.length && 'a list contains the same name twice',
);
const MACS = checked(NAMES, (macs) => !macs.every(isMacClient) && 'expected a list of MAC addresses');
const TEXTS = listOf(TEXT);
const TEXT_PAIRS = pairsOf(TEXT, TEXT);
const NAMED_TEXTS = pairsOf(NAME, TEXT);

const TREES: readonly TreeName[] = ['data', 'mapping'];
const TREE = indexIn(TREES, 'tree: expected the data or the mappings');
const LEAVES = pairsOf(
  checked(PATH, (path) => path === ROOT && 'the root cannot have a value'),
  TEXT,
);

const RULE_PAIRS = pairsOf(PATH, oneOf<AccessMode>([0, 1], 'mode of an access rule: expected 0 or 1'));
const RULES: Field<readonly AccessRule[]> = {
  write: (rules) => RULE_PAIRS.write(rules.map(({ path, mode }) => [path, mode])),
  read: (item) => RULE_PAIRS.read(item).map(([path, mode]) => ({ path, mode })),
};

const GRANT = { ...record<Grant>({ mapping: LEAVES, rules: nullable(RULES) }), inlined: 2 };

/** A removal has null in place of the mapping. */
const RANGE_PARTS = record<{ mapping: Grant['mapping'] | null; rules: Grant['rules'] }>({
  mapping: nullable(LEAVES),
  rules: nullable(RULES),
});
const RANGE_GRANT: Field<Grant | null> = {
  inlined: 2,
  write: (grant) => RANGE_PARTS.write(grant ?? { mapping: null, rules: null }),
  read(items) {
    const { mapping, rules } = RANGE_PARTS.read(items);
    return mapping && { mapping, rules };
  },
};

/** One flat list: the number of audiences, the audiences, and the names and values of the JWT claims. */
const HOST_IDENTITY: Field<HostIdentity> = {
  write: ({ audiences, claims }) => [String(audiences.length), ...audiences, ...claims.flat()],
  read(item) {
    const [count, ...texts] = TEXTS.read(item);
    const audiences = texts.slice(0, Number(count));
    if (audiences.length === 0 || String(audiences.length) !== count)
      invalid('the identity token settings of a host have an invalid audience count');
    return { audiences, claims: TEXT_PAIRS.read(texts.slice(audiences.length)) };
  },
};

const ALGORITHM = oneOf(SIGNING_ALGORITHMS, 'signing algorithm');

/** An empty list stands for null. */
const ISSUER: Field<Issuer | null> = {
  write: (issuer): Plain =>
    issuer === null
      ? []
      : [issuer.url, String(issuer.lifetimeSeconds), String(issuer.rotationSeconds), ...issuer.algorithms],
  read(item) {
    if (readList(item).length === 0) return null;
    const [url, lifetime, rotation, ...algorithms] = readList(item);
    if (algorithms.length === 0)
      invalid('an issuer of identity tokens must have at least one signing algorithm');
    return {
      url: TEXT.read(url),
      algorithms: algorithms.map(ALGORITHM.read),
      lifetimeSeconds: WHOLE_NUMBER.read(lifetime),
      rotationSeconds: WHOLE_NUMBER.read(rotation),
    };
  },
};

const LEASE_ID = { name: PATH, token: WHOLE_NUMBER };
export const WRITE_LEASE = record<WriteLease>({ ...LEASE_ID, ownsValues: FLAG });

export const COMMAND = union<CodedCommand>('command', (type) => COMMANDS[type].code, {
  merge: { tree: TREE, leaves: LEAVES },
  replace: { tree: TREE, path: PATH, leaves: LEAVES },
  delete: { tree: TREE, paths: listOf(PATH), onlyLists: trailing(TRUE) },
  deleteValue: { tree: TREE, path: PATH },
  setRules: { rules: pairsOf(TEXT, RULES) },
  deleteRules: { hosts: TEXTS },
  setSettings: { settings: TEXT_PAIRS },
  undo: { version: VERSION, overwrites: FLAG, exposes: FLAG },

  setFeatureLevel: { level: FEATURE_LEVEL },
  compareRows: { trusted: nullable(NODE_ID, '') },
  renewVersion: {},
  skipVersions: { time: WHOLE_NUMBER },

  putHost: {
    name: NAME,
    creates: FLAG,
    takesOver: FLAG,
    addresses: optional(NAMES),
    networks: optional(NAMES),
    mapping: optional(LEAVES),
    rules: optional(nullable(RULES)),
    files: optional(NAMED_TEXTS),
    instanceId: optional(TEXT),
    tenant: optional(TEXT),
    session: optional(nullable(oneOf(SESSION_MODES, 'session mode'))),
    identity: optional(nullable(HOST_IDENTITY)),
    macs: trailing(optional(MACS)),
    texts: trailing(optional(NAMED_TEXTS)),
    profiles: trailing(optional(NAMES)),
    merge: trailing(optional(FLAG)),
    takesData: trailing(optional(TRUE)),
  },
  deleteHost: { name: NAME },
  bindAddress: { name: NAME, address: NAME, takesOver: FLAG, addsNetwork: FLAG },
  releaseAddress: { name: NAME, address: NAME },
  setNextGrant: { name: NAME, network: NAME, grant: GRANT },
  enrollHost: {
    network: NAME,
    uuid: TEXT,
    vm: TEXT,
    nics: MACS,
    tags: TEXTS,
    files: NAMED_TEXTS,
    proof: trailing(NAME),
  },
  reattachHost: { name: NAME, uuid: NAME, proof: TEXT },
  putProfile: {
    name: NAME,
    files: optional(NAMED_TEXTS),
    tenant: optional(TEXT),
    merge: trailing(FLAG),
    takesData: trailing(TRUE),
  },
  deleteProfile: { name: NAME },
  setRange: { name: TEXT, grant: RANGE_GRANT },
  setNetwork: { name: NAME, value: TEXT },
  initSettings: { settings: TEXT_PAIRS },
  addReport: {
    address: NAME,
    tenure: TEXT,
    instanceId: TEXT,
    part: oneOf(REPORT_PARTS, 'type of guest report: expected boot or password'),
    value: TEXT,
  },
  deleteReport: { name: NAME },

  erase: { path: PATH },
  setIssuer: { issuer: ISSUER },
  addKey: { id: TEXT, node: WHOLE_NUMBER, algorithm: ALGORITHM, publicKey: TEXT, follows: TEXT },
  retireKeys: { afterSeconds: WHOLE_NUMBER },
  withdrawKey: { id: TEXT },
  redateKeys: {},
  recordBackup: { value: TEXT },
  recordBackupPlace: { place: TEXT, value: TEXT, isScheduled: FLAG },
  retireBackupPlace: { place: TEXT },
  acquireLease: { name: PATH, ttlMs: LEASE_MS, holder: TEXT },
  releaseLease: LEASE_ID,
  renewLeases: { leases: listOf(record<LeaseId>(LEASE_ID)) },
  advanceLeases: { elapsedMs: LEASE_MS },
});

const KIND = indexIn<ConditionKind>(
  [...TREES, 'rules', 'host', 'range', 'network', 'hostData', 'profile', 'profileData', 'setting'],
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
