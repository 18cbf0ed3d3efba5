import { badRequest, type Checked, ok, type Refused, refuse } from '../../../core/http/problem.ts';
import { cachedByContent } from './cached-by-content.ts';
import type { Key, Locate } from './places.ts';
import { isList, isYamlMap, textOf, type Value, type YamlMap } from './value.ts';
import { readYaml, type YamlFile } from './yaml-file.ts';

/**
 * Limits the time of parsing, in tokens of the YAML lexer. It must never shrink: stored files are parsed again when
 * they are served, and a file that was accepted would then fail.
 */
const MAX_YAML_TOKENS = 4000;

/** The parsed `meta-data` of a host, one of its files for cloud-init. */
export interface MetaData {
  readonly instanceId: string | null;
  readonly fields: YamlMap;
  /** The places of the keys that occur twice in a map. */
  readonly repeated: readonly string[];
  /** A message about a no-break space or the like, where YAML needs an ordinary space. Null if there is none. */
  readonly oddSpace: string | null;
}

/** Parses YAML or JSON. A file without content has no fields. */
export const readMetaData = cachedByContent(parse, (read) =>
  read.type === 'ok' ? weigh(read.value.fields) : 0,
);

function parse(bytes: Buffer): Checked<MetaData> {
  const file = readYaml(bytes, MAX_YAML_TOKENS);
  if (file.type !== 'read') return invalid(file.reason);
  const { value: fields, repeated, oddSpace } = file;
  if (!isYamlMap(fields))
    return invalid(oddSpace ?? 'must be YAML with lines such as "local-hostname: web-1"');
  const instanceId = textOf(fields.get('instance-id')) ?? null;
  if (instanceId === null && fields.has('instance-id'))
    return invalid(
      `has an instance-id that is empty or not text (${file.locate(['instance-id'])}); write one such as i-1, or remove the line`,
    );
  return ok<MetaData>({ instanceId, fields, repeated, oddSpace });
}

/** Parses a valid file again when its first key is located. The cache keeps no places, because only warnings need them. */
export function metaDataLocator(bytes: Buffer): Locate {
  let file: YamlFile | undefined;
  return (key) => {
    file ??= readYaml(bytes, MAX_YAML_TOKENS);
    return file.type === 'read' ? file.locate(key) : 'the file';
  };
}

function invalid(reason: string): Refused {
  return refuse(badRequest(`meta-data ${reason}`));
}

/** The estimated memory of one scalar, list or map, without its text. */
export const VALUE_WEIGHT = 128;

/**
 * Estimates the memory of a parsed value, in characters. The text of strings is left out, because the caller counts the
 * length of the file, which contains each of them. A YAML alias repeats a value, but shares its strings.
 */
export function weigh(value: Value): number {
  const parts = isYamlMap(value) ? [...value.values()] : isList(value) ? value : [];
  return parts.reduce((sum: number, part) => sum + weigh(part), VALUE_WEIGHT);
}

/**
 * Returns the SSH keys in `public-keys`, by name. cloud-init takes a text with a key in each line, a list, or a map of
 * texts or lists. Names are unique, and have no `=` and no space. EC2 lists each key as `0=NAME`, and guest agents
 * split that listing at these characters.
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

export function findWrongPublicKey(metaData: YamlMap): Key | undefined {
  const given = metaData.get('public-keys') ?? [];
  const isWrong = (line: string) => !/(?:^|\s)(?:ssh|ecdsa|sk)-\S{1,60}\s+AAAA/.test(line);
  for (const [name, value] of (isYamlMap(given) || isList(given) ? given : linesIn(given)).entries())
    if (linesIn(value).some(isWrong)) return ['public-keys', name];
  return undefined;
}

const MAX_NAME_CHARACTERS = 100;
/** Agents make one request for each key, and each request lists all keys. */
export const MAX_PUBLIC_KEYS = 1000;

function linesIn(value: Value): string[] {
  if (isYamlMap(value) || isList(value)) return [...value.values()].flatMap(linesIn);
  const lines = (textOf(value) ?? '').split(/[\r\n]+/, 2 * MAX_PUBLIC_KEYS).map((line) => line.trim());
  return lines.filter((line) => line !== '' && !line.startsWith('#'));
}
