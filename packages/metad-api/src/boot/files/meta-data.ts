import { badRequest, type Checked, ok, type Refused, refuse } from '../../http/problem.ts';
import { cachedByContent } from './cached-by-content.ts';
import { isList, isYamlMap, textOf, type Value, type YamlMap } from './value.ts';
import { readYaml } from './yaml-file.ts';

/** Stored files are parsed again when they are served, so this limit must never shrink. */
const MAX_TOKENS = 4000;

/** The boot file `meta-data`. */
export interface MetaData {
  readonly instanceId: string | null;
  readonly members: YamlMap;
  /** Keys that occur twice in a map. */
  readonly repeated: readonly string[];
  /** Whether the file has forms that only PyYAML allows. Releases up to 0.3.0 can't read it. */
  readonly isLoose: boolean;
  /** A message about a no-break space or the like, where YAML needs an ordinary space. Null if there is none. */
  readonly oddSpace: string | null;
}

/** Parses YAML or JSON. A file without content has no members. */
export const readMetaData = cachedByContent(parse, (read) =>
  read.type === 'ok' ? weigh(read.value.members) : 0,
);

function parse(bytes: Buffer): Checked<MetaData> {
  const file = readYaml(bytes, MAX_TOKENS);
  if (file.type !== 'read') return invalid(file.reason);
  const { value: members, repeated, isLoose, oddSpace } = file;
  if (!isYamlMap(members))
    return invalid(oddSpace ?? 'must be YAML with lines such as "local-hostname: web-1"');
  const instanceId = textOf(members.get('instance-id')) ?? null;
  if (instanceId === null && members.has('instance-id'))
    return invalid('has an instance-id that is empty or not text; write one such as i-1, or remove the line');
  return ok({ instanceId, members, repeated, isLoose, oddSpace });
}

function invalid(reason: string): Refused {
  return refuse(badRequest(`meta-data ${reason}`));
}

export const VALUE_WEIGHT = 128;

/**
 * Estimates the memory of a parsed value, in characters. Strings don't count: an alias shares its string, and all other
 * strings are counted with the file.
 */
export function weigh(value: Value): number {
  const parts = isYamlMap(value) ? [...value.values()] : isList(value) ? value : [];
  return parts.reduce((sum: number, part) => sum + weigh(part), VALUE_WEIGHT);
}

/**
 * Returns the SSH keys in `public-keys`, by name. cloud-init takes a text with a key in each line, a list, or a map of
 * texts or lists. Names are unique, and have no `=` and no space: agents split EC2's listing there.
 */
export function publicKeysIn(metaData: YamlMap): ReadonlyMap<string, string> {
  const given = metaData.get('public-keys') ?? [];
  const groups = isYamlMap(given) ? given : linesIn(given).map((key, i) => [String(i), key] as const);
  const keys = new Map<string, string>();
  for (const [group, value] of groups) {
    const stem = group.slice(0, MAX_NAME_CHARACTERS).replace(/[\s\p{C}=/]|^$/gu, '_');
    for (const key of linesIn(value)) {
      if (keys.size === MAX_PUBLIC_KEYS) return keys;
      let name = stem;
      while (keys.has(name)) name += `-${keys.size}`;
      keys.set(name, key);
    }
  }
  return keys;
}

const MAX_NAME_CHARACTERS = 100;
/** Agents make one request for each key, and each request lists all keys. */
export const MAX_PUBLIC_KEYS = 1000;

function linesIn(value: Value): string[] {
  if (isYamlMap(value) || isList(value)) return [...value.values()].flatMap(linesIn);
  const lines = (textOf(value) ?? '').split(/[\r\n]+/, 2 * MAX_PUBLIC_KEYS).map((line) => line.trim());
  return lines.filter((line) => line !== '' && !line.startsWith('#'));
}
