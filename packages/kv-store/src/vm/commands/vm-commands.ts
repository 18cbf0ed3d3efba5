// The codes and the fields of the commands for VMs, which command-table.ts adds to those of the core. The rules of that
// file and of command-layouts.ts apply.

import type { VmCommand } from '../../commands/command.ts';
import { type Layouts, LEAVES, RULES, TEXT_PAIRS, TEXTS, TRUE } from '../../commands/command-layouts.ts';
import {
  CORRECTED_TIME_LEVEL,
  ENROLLMENT_LEVEL,
  HOSTS_LEVEL,
  NEXT_GRANTS_LEVEL,
  PROFILES_LEVEL,
  REATTACH_LEVEL,
  TENANT_RULE_LEVEL,
} from '../../commands/feature-level.ts';
import {
  checked,
  type Field,
  FLAG,
  invalid,
  listOf,
  nullable,
  oneOf,
  optional,
  pairsOf,
  readList,
  record,
  TEXT,
  trailing,
  WHOLE_NUMBER,
} from '../../commands/fields.ts';
import type { Grant } from '../../commands/grant.ts';
import { isMacClient } from '../../commands/mac-address.ts';
import type { Plain } from '../../commands/message-pack.ts';
import { type Issuer, SIGNING_ALGORITHMS } from './issuer.ts';
import { type HostIdentity, REPORT_PARTS, SESSION_MODES } from './registry.ts';

export const VM_COMMANDS = {
  putHost: { code: 32, level: HOSTS_LEVEL, family: 'registry', isAlone: false, grows: true },
  deleteHost: { code: 33, level: HOSTS_LEVEL, family: 'registry', isAlone: false, grows: false },
  bindAddress: { code: 34, level: HOSTS_LEVEL, family: 'registry', isAlone: false, grows: true },
  releaseAddress: { code: 35, level: HOSTS_LEVEL, family: 'registry', isAlone: false, grows: false },
  setRange: { code: 36, level: HOSTS_LEVEL, family: 'registry', isAlone: false, grows: true },
  setNetwork: { code: 37, level: HOSTS_LEVEL, family: 'registry', isAlone: false, grows: false },
  initSettings: { code: 38, level: HOSTS_LEVEL, family: 'registry', isAlone: false, grows: false },
  addReport: { code: 39, level: HOSTS_LEVEL, family: 'registry', isAlone: true, grows: true },
  deleteReport: { code: 40, level: HOSTS_LEVEL, family: 'registry', isAlone: true, grows: false },
  setIssuer: { code: 42, level: HOSTS_LEVEL, family: 'admin', isAlone: true, grows: false },
  addKey: { code: 43, level: HOSTS_LEVEL, family: 'admin', isAlone: true, grows: false },
  retireKeys: { code: 44, level: HOSTS_LEVEL, family: 'admin', isAlone: true, grows: false },
  withdrawKey: { code: 45, level: HOSTS_LEVEL, family: 'admin', isAlone: true, grows: false },
  redateKeys: { code: 46, level: CORRECTED_TIME_LEVEL, family: 'admin', isAlone: true, grows: false },
  setNextGrant: { code: 48, level: NEXT_GRANTS_LEVEL, family: 'registry', isAlone: false, grows: true },
  putProfile: { code: 52, level: PROFILES_LEVEL, family: 'registry', isAlone: false, grows: true },
  deleteProfile: { code: 53, level: PROFILES_LEVEL, family: 'registry', isAlone: false, grows: false },
  enrollHost: { code: 54, level: ENROLLMENT_LEVEL, family: 'registry', isAlone: false, grows: true },
  reattachHost: { code: 55, level: REATTACH_LEVEL, family: 'registry', isAlone: false, grows: true },
  setExposure: { code: 56, level: TENANT_RULE_LEVEL, family: 'registry', isAlone: false, grows: false },
  exposeGrants: { code: 57, level: TENANT_RULE_LEVEL, family: 'registry', isAlone: false, grows: false },
} as const;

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
const NAMED_TEXTS = pairsOf(NAME, TEXT);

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

export const VM_LAYOUTS: Layouts<VmCommand> = {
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
  setExposure: { name: TEXT, exposed: TEXT_PAIRS },
  exposeGrants: {},
  initSettings: { settings: TEXT_PAIRS },
  addReport: {
    address: NAME,
    tenure: TEXT,
    instanceId: TEXT,
    part: oneOf(REPORT_PARTS, 'type of guest report: expected boot or password'),
    value: TEXT,
  },
  deleteReport: { name: NAME },

  setIssuer: { issuer: ISSUER },
  addKey: { id: TEXT, node: WHOLE_NUMBER, algorithm: ALGORITHM, publicKey: TEXT, follows: TEXT },
  retireKeys: { afterSeconds: WHOLE_NUMBER },
  withdrawKey: { id: TEXT },
  redateKeys: {},
};
