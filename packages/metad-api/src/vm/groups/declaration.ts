import type { Leaf } from '@metad/kv-store';
import { findNameFault, isAtOrBelow, isCanonicalPath, ROOT, segmentsOf } from '@metad/kv-store/internal';
import { HOST_NAME, OWNED_AREAS, PROFILE_NAME } from '@metad/kv-store/internal/vm/host-model';
import type { ManagedGroup } from '../../client/vm/managed-groups.ts';
import { MEMBER_SCHEMAS } from '../records/member-schemas.ts';

// A group is declared as data, so files, the provider, the history and backups need no code for it.

export const GROUPS = '/_metad/groups';
export const MAX_GROUPS = 1000;
export const MAX_LISTED_HOSTS = 256;
export const MAX_SLOTS = 100;
export const MAX_SECONDS = 86_400;
const MIN_SECONDS = 3;
const MAX_PATH_CHARACTERS = 255;

export type Group = Omit<ManagedGroup, 'holders' | 'warning'>;

const DEFAULTS = { profile: null, tenant: '', presence: null, ttl: 15, slots: null, slotTimeout: 300 };

interface Field {
  readonly expected: string;
  /** Returns null if the text is invalid. */
  readonly parse: (text: string) => string | number | null;
}

function textField(expected: string, isValid: (text: string) => boolean): Field {
  return { expected, parse: (text) => (isValid(text) ? text : null) };
}

function numberField(unit: string, min: number, max: number): Field {
  const isValid = (text: string) => /^\d{1,9}$/.test(text) && Number(text) >= min && Number(text) <= max;
  return {
    expected: `a whole number of ${unit} from ${min} to ${max}`,
    parse: (text) => (isValid(text) ? Number(text) : null),
  };
}

function isPresenceBranch(path: string): boolean {
  const isReserved = [ROOT, ...OWNED_AREAS].includes(path) || isAtOrBelow(path, '/_metad');
  const isPlain = isCanonicalPath(path) && findNameFault(path) === null && !path.includes('*');
  return path.length <= MAX_PATH_CHARACTERS && isPlain && !isReserved;
}

const HOST = textField('the name of a host', (text) => HOST_NAME.test(text));
const FIELDS = new Map(
  Object.entries({
    profile: textField('the name of a profile', (text) => PROFILE_NAME.test(text)),
    tenant: textField('the name of a tenant', (text) => MEMBER_SCHEMAS.text.safeParse(text).success),
    presence: textField(
      `a branch for the group alone, such as /live/shop, with at most ${MAX_PATH_CHARACTERS} characters`,
      isPresenceBranch,
    ),
    ttl: numberField('seconds', MIN_SECONDS, MAX_SECONDS),
    slots: numberField('slots', 1, MAX_SLOTS),
    slotTimeout: numberField('seconds', MIN_SECONDS, MAX_SECONDS),
  } satisfies Record<keyof typeof DEFAULTS, Field>),
);

type ParsedLeaf = { readonly name: string } & (
  | { readonly key: string; readonly value: string | number }
  | { readonly fault: string }
);

/** Parses a leaf at or below `GROUPS`. */
export function parseLeaf([path, text]: Leaf): ParsedLeaf {
  const [name = '', key = '', ...below] = segmentsOf(path.slice(GROUPS.length) || ROOT);
  const invalid = (expected: string) => ({ name, fault: `${path.slice(0, 200)}: expected ${expected}` });
  if (!PROFILE_NAME.test(name))
    return invalid('a group whose name has up to 63 letters, digits, ".", "_" and "-"');
  const index = below.join('/');
  if (key === 'hosts' && !(/^\d+$/.test(index) && Number(index) < MAX_LISTED_HOSTS))
    return invalid(`a list of at most ${MAX_LISTED_HOSTS} hosts`);
  const field = key === 'hosts' ? HOST : index === '' ? FIELDS.get(key) : undefined;
  if (field === undefined) return invalid(`one of the settings ${['hosts', ...FIELDS.keys()].join(', ')}`);
  const value = field.parse(text);
  return value === null ? invalid(field.expected) : { name, key, value };
}

/**
 * Builds the groups, in the order of their leaves. A write through the cluster port is not validated, so an invalid leaf
 * is skipped, and becomes the fault of its group.
 */
export function parseGroups(leaves: readonly Leaf[]): { group: Group; fault: string | null }[] {
  const byName = Map.groupBy(leaves.map(parseLeaf), ({ name }) => name);
  return [...byName].slice(0, MAX_GROUPS).map(([name, parsed]) => {
    const valid = parsed.filter((one) => 'key' in one);
    const settings = Object.fromEntries(valid.map(({ key, value }) => [key, value]));
    const hosts = valid.flatMap(({ key, value }) => (key === 'hosts' ? String(value) : []));
    const fault = parsed.find((one) => 'fault' in one)?.fault ?? null;
    return { group: { name, ...DEFAULTS, ...settings, hosts }, fault };
  });
}
