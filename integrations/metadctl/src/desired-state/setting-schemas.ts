import { SESSION_MODES } from '@metad/kv-store/internal/vm';
import { MAX_HOST_PROFILES, PROFILE_NAME } from '@metad/kv-store/internal/vm/host-model';
import type { HostIdentity, ManagedHost, ManagedProfile, ManagedRange } from '@metad/metad-api/client';
import { NETWORK_NAME, readSeconds } from '@metad/metad-api/internal';
import { HOST_IDENTITY, MEMBER_SCHEMAS } from '@metad/metad-api/internal/vm';
import {
  type HostMemberChanges,
  type HostMembers,
  mapMembers,
  membersOf,
} from '@metad/metad-api/internal/vm/host-members';
import {
  MAX_COUNT,
  MAX_LISTED_PROFILES,
  MAX_PROXIES,
  NETWORK_SETTINGS,
} from '@metad/metad-api/internal/vm/network-settings';
import { z } from 'zod';

// The schemas of the settings that `export` writes and `apply` reads. A new field in the API's type of a host or a
// range does not compile until it is listed here, so that an export can't lose it.

/** The fields that need no schema here: the cluster generates them, or other code exports and applies them. */
export const OTHER_FIELDS = {
  host: [
    'name',
    'id',
    'enrolled',
    'condition',
    'addresses',
    'macs',
    'mapping',
    'rules',
    'differs',
    'macsDiffer',
    'next',
    'files',
    'profileFiles',
    'warnings',
    'macWarnings',
  ],
  profile: ['name', 'files', 'hosts', 'warnings'],
  range: ['range', 'mapping', 'rules'],
  network: ['name'],
} as const;

type Schemas<Item, Kind extends keyof typeof OTHER_FIELDS> = {
  readonly [Field in Exclude<keyof Item, (typeof OTHER_FIELDS)[Kind][number]>]: z.ZodType<Item[Field] | null>;
};

/** Also accepts null, which the YAML reader has turned into an empty text. */
function orNull<Value>(schema: z.ZodType<Value>): z.ZodType<Value | null> {
  return z.preprocess((text) => (text === '' ? null : text), schema.nullable());
}

/** A list of at most `max` items. A single item may be written without brackets. */
export function listOf<Item>(item: z.ZodType<Item>, max: number): z.ZodType<Item[]> {
  const asList = (tree: unknown) => (typeof tree !== 'string' ? tree : tree === '' ? [] : [tree]);
  const list = z.array(z.unknown(), 'expected a list').max(max, `expected at most ${max} items`);
  return z.preprocess(asList, list.pipe(z.array(item)));
}

const SESSION = orNull(
  z
    .string()
    .toLowerCase()
    .pipe(z.enum(SESSION_MODES, `expected ${SESSION_MODES.join(', ')} or null`)),
);
const SWITCH = z.stringbool('expected true or false');
/** A number of seconds. The node checks the exact limits. */
const SECONDS = z
  .string()
  .refine((text) => readSeconds(text) < 100_000, 'expected seconds, or null')
  .transform(readSeconds);

export const COUNT = z
  .string()
  .refine((text) => /^[1-9]\d*$/.test(text) && Number(text) <= MAX_COUNT, `expected 1 to ${MAX_COUNT}`)
  .transform(Number);
const PROFILE = z.string().regex(PROFILE_NAME, 'expected the name of a profile');

const IDENTITY = z
  .strictObject({
    audiences: listOf(z.string(), 256).transform((audiences) => [...new Set(audiences)].sort()),
    // The JWT claims. The YAML reader turns an empty object into an empty text.
    claims: z.preprocess((claims) => claims || {}, z.unknown()).optional(),
  })
  .pipe(HOST_IDENTITY as z.ZodType<HostIdentity, { audiences: string[] }>);

const MEMBERS = mapMembers(({ type }) =>
  type === 'session' ? SESSION : type === 'switch' ? SWITCH : MEMBER_SCHEMAS[type],
) as {
  [Name in keyof HostMembers]-?: z.ZodType<Exclude<HostMemberChanges[Name], undefined>>;
};

export const HOST_SETTINGS = {
  networks: listOf(z.string().regex(NETWORK_NAME, 'expected the name of a network'), 256),
  profiles: listOf(PROFILE, MAX_HOST_PROFILES),
  ...MEMBERS,
  identity: orNull(IDENTITY),
} satisfies Schemas<ManagedHost, 'host'>;

export const PROFILE_SETTINGS = { tenant: MEMBERS.tenant, merge: SWITCH } satisfies Schemas<
  ManagedProfile,
  'profile'
>;

export const RANGE_SETTINGS = {} satisfies Schemas<ManagedRange, 'range'>;

const BY_TYPE = {
  proxies: listOf(z.string(), MAX_PROXIES),
  profiles: listOf(PROFILE, MAX_LISTED_PROFILES),
  count: orNull(COUNT),
  seconds: orNull(SECONDS),
  session: SESSION,
  switch: SWITCH,
  text: MEMBER_SCHEMAS.text,
};
export const NETWORK_SCHEMAS = Object.fromEntries(
  NETWORK_SETTINGS.map(([name, { type }]) => [name, BY_TYPE[type]]),
);

export type HostSettings = {
  readonly [Field in keyof typeof HOST_SETTINGS]?: z.output<(typeof HOST_SETTINGS)[Field]> | undefined;
};

/** The settings of a host, including the unset ones, except for the fields that responses omit while they are unset. */
export function settingsOfHost(host: ManagedHost | null) {
  return {
    networks: [...(host?.networks ?? [])],
    profiles: [...(host?.profiles ?? [])],
    instanceId: '',
    tenant: '',
    session: null,
    ...(host && membersOf(host)),
    identity: host?.identity ? { ...host.identity } : null,
  } satisfies Record<Exclude<keyof HostSettings, keyof HostMembers>, unknown> & HostMemberChanges;
}

const SETTINGS = {
  host: HOST_SETTINGS,
  profile: PROFILE_SETTINGS,
  range: RANGE_SETTINGS,
  network: NETWORK_SCHEMAS,
};

/** Returns the fields that `export` would lose, because they are newer than this program. */
export function unknownFields(kind: keyof typeof SETTINGS, fields: readonly string[]): string[] {
  const others: readonly string[] = OTHER_FIELDS[kind];
  return fields.filter((field) => !others.includes(field) && !(field in SETTINGS[kind]));
}
