import { isMap, isScalar, isSeq, LineCounter, type Node, parseDocument, Scalar, visit } from 'yaml';
import { FileError } from '../user-input/file-error.ts';
import { readUserText } from '../user-input/user-file.ts';
import type { RawValue } from '../user-input/values.ts';
import { MAY_BE_EMPTY, ORIGINAL_NAMES } from './original-metad.ts';
import { checkFileMode } from './secrets.ts';
import { SECRET_NAMES, SETTING_NAMES } from './settings.ts';
import { didYouMean, type GivenValue, type SettingsSource, settingNamed } from './source.ts';

const MAX_CONFIG_BYTES = 1024 * 1024;
/**
 * Matches an unquoted value such as `[::1]:80`. It gets quotes before parsing, because YAML would read the brackets as
 * a list.
 */
const UNQUOTED_IPV6 =
  /^([\w-]+:[ \t]+|[ \t]*- +|[ \t]+\d+:[ \t]+)(\[[\da-f:.]+\]:\d+[^\s#"\\]*)(?=[ \t]*(?:$| #))/gim;
/** Matches a no-break space in the indentation, or after a key's colon or a list's dash, as in text from a web page. */
const NO_BREAK_SPACE = /^ *(?:[\w-]+:|-)?[\u00a0\u2007\u202f]/;

/** Reads a YAML file with settings. `origin` is the flag or variable that named the file. */
export function readConfigFile(file: string, origin: string): SettingsSource {
  let text: string;
  try {
    text = readUserText(file === '-' ? './-' : file, MAX_CONFIG_BYTES);
  } catch (error) {
    if (!(error instanceof FileError)) throw error;
    return {
      given: new Map(),
      errors: [`${origin}: ${error.message}`],
      warnings: [],
    };
  }
  const source = parseConfigFile(file, text);
  const [errors, warnings] = [[...source.errors], [...source.warnings]];
  if (SECRET_NAMES.some((name) => source.given.has(name)))
    checkFileMode({ fail: (text) => errors.push(text), warn: (text) => warnings.push(text) }, origin, file);
  return { ...source, errors, warnings };
}

/** Parses the text of a configuration file. `file` is its name, for messages. */
export function parseConfigFile(file: string, content: string): SettingsSource {
  const text = content.replace(/\r\n?/g, '\n');
  const source = parseSettings(file, text);
  if (source.errors.length === 0) return source;
  const causes = text
    .split('\n')
    .flatMap((line, index) =>
      NO_BREAK_SPACE.test(line)
        ? `${file}:${index + 1}: this line has a no-break space, which YAML does not treat as a space; type an ordinary space`
        : [],
    );
  return causes.length > 0 ? { ...source, errors: causes } : source;
}

function parseSettings(file: string, text: string): SettingsSource {
  const lines = new LineCounter();
  const at = (offset: number | undefined) => `${file}:${lines.linePos(offset ?? 0).line}`;
  // This schema keeps every scalar as text, such as 0123 and yes. Each setting parses its own value.
  const document = parseDocument(text.replace(UNQUOTED_IPV6, '$1"$2"'), {
    schema: 'failsafe',
    lineCounter: lines,
    prettyErrors: false,
  });
  const given = new Map<string, GivenValue>();
  const errors = document.errors.map((error) => `${at(error.pos[0])}: ${error.message}`);
  for (const { code, pos } of document.warnings)
    if (code === 'TAG_RESOLVE_FAILED' && !text.includes('!!'))
      errors.push(`${at(pos[0])}: YAML reads a leading "!" as a tag; put the value in quotes`);
  const { contents } = document;
  if (errors.length > 0 || contents === null || scalarText(contents) === '')
    return { given, errors, warnings: [] };
  if (!isMap<Node, Node | null>(contents)) {
    return {
      given,
      errors: [`${file}: expected lines of the form NAME: VALUE`],
      warnings: [],
    };
  }
  // Replace each alias of a scalar (`*name`) by its value. Other aliases stay, and are refused below.
  visit(document, {
    Alias: (_, alias) => {
      const anchored = alias.resolve(document);
      return isScalar(anchored) ? new Scalar(anchored.value) : undefined;
    },
  });
  for (const { key, value } of contents.items) {
    const origin = at(key.range?.[0]);
    const written = scalarText(key) ?? String(key);
    // The original Metad, the Go program that this one replaces, spells one of its keys "Group".
    const originalName = ORIGINAL_NAMES.find((one) => one === written.toLowerCase());
    const name = originalName ?? settingNamed(written);
    const raw = rawValue(value);
    if ((raw === null || raw === '') && (originalName !== undefined || MAY_BE_EMPTY.includes(written)))
      continue;
    const error = findError({ written, name, raw, isRepeated: name !== null && given.has(name) });
    if (error !== null) errors.push(`${origin}: ${error}`);
    else if (name !== null && raw != null) given.set(name, { value: raw, origin });
  }
  return { given, errors, warnings: [] };
}

interface Entry {
  readonly written: string;
  /** The setting, or null when there is none with this name. */
  readonly name: string | null;
  /** Null: the key has no value. Undefined: no setting allows such a value. */
  readonly raw: RawValue | null | undefined;
  readonly isRepeated: boolean;
}

function findError({ written, name, raw, isRepeated }: Entry): string | null {
  if (name === null)
    return `unknown setting ${written}${didYouMean(written, SETTING_NAMES, (known) => known)}`;
  if (isRepeated) return `${name} is given twice`;
  if (raw === null) return `${name} has no value`;
  return raw === undefined ? `${name}: expected a single value, or a list or map of values` : null;
}

/** Returns null for a missing value, and undefined for one that no setting allows, such as a list of lists. */
function rawValue(node: Node | null): RawValue | null | undefined {
  if (node === null) return null;
  if (isScalar(node)) return scalarText(node) === '' && node.source === '' ? null : scalarText(node);
  if (isSeq(node)) {
    const items = node.items.map(scalarText);
    return items.every((item) => item !== null) ? items : undefined;
  }
  if (!isMap(node)) return undefined;
  const entries = node.items.map(({ key, value }) => [scalarText(key), scalarText(value)] as const);
  const texts = entries.flatMap(([key, value]) =>
    key === null || value === null ? [] : [[key, value] as const],
  );
  return texts.length === entries.length ? Object.fromEntries(texts) : undefined;
}

function scalarText(node: unknown): string | null {
  return isScalar(node) && typeof node.value === 'string' ? node.value : null;
}
