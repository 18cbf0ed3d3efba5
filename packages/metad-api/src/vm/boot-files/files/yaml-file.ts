import { isUtf8 } from 'node:buffer';
import {
  CST,
  type Document,
  type ErrorCode,
  isAlias,
  isMap,
  isNode,
  isScalar,
  isSeq,
  Lexer,
  LineCounter,
  parseDocument,
  type Scalar,
  visit,
  type YAMLMap,
} from 'yaml';
import { type Locate, lineOf, locator, type Place, pathOf, shownName } from './places.ts';
import { findPyYamlFault } from './pyyaml-faults.ts';
import { inStrictForm } from './pyyaml-forms.ts';
import { EMPTY_MAP, isList, isYamlMap, plainValue, textOf, type Value } from './value.ts';

// Stored files are parsed again when they are served, so these limits must never shrink: a file that was accepted would
// then fail.
const MAX_BYTES = 64 * 1024;
const MAX_DEPTH = 32;
/** Maximum number of characters, with all aliases expanded. */
const MAX_CHARACTERS = 4 * MAX_BYTES;

export type YamlFile =
  | {
      readonly type: 'read';
      /** An empty map for a file without content. */
      readonly value: Value;
      /** The places of the keys that occur twice in a map. The last one is used. */
      readonly repeated: readonly string[];
      readonly locate: Locate;
      /** A message about a no-break space or the like, which YAML takes for a letter. Null if there is none. */
      readonly oddSpace: string | null;
      /** Says why cloud-init's own parser would refuse the file; null if it would not. */
      readonly findCloudInitFault: () => string | null;
    }
  | ReadFailure;

interface ReadFailure {
  readonly type: 'invalid' | 'tooLarge';
  /** Completes a sentence that starts with the name of the file. */
  readonly reason: string;
}

const QUOTE = 'if you meant literal text, add quotes';

/** Our own words for the library's errors. Its messages quote the file. */
const CAUSES: Partial<Record<ErrorCode, string>> = {
  ALIAS_PROPS: `an alias has a tag or an anchor; ${QUOTE}`,
  BAD_ALIAS: `a "*" or "&" has no name; ${QUOTE}`,
  BAD_DIRECTIVE: 'a directive with "%" is invalid',
  BAD_DQ_ESCAPE: 'text in double quotes has an invalid escape; double the backslash, or use single quotes',
  BAD_INDENT: 'the indentation is wrong, or a bracket is not closed',
  BAD_SCALAR_START: 'unquoted text starts with a reserved character; add quotes',
  BLOCK_AS_IMPLICIT_KEY: 'the indentation is wrong, or unquoted text has a colon before a space',
  BLOCK_IN_FLOW: 'brackets contain an indented block; look for a missing comma or bracket',
  KEY_OVER_1024_CHARS: 'a key is longer than 1024 characters',
  MISSING_CHAR: 'a quote, colon, comma, dash or space is missing',
  MULTILINE_IMPLICIT_KEY: 'a key spans several lines; look for a missing colon',
  MULTIPLE_ANCHORS: `a value has two anchors; ${QUOTE}`,
  MULTIPLE_TAGS: `a value has two tags; ${QUOTE}`,
  TAB_AS_INDENT: 'a tab is used for indentation; use spaces',
  TAG_RESOLVE_FAILED: `a tag with "!" is invalid; ${QUOTE}`,
};
const OTHER_CAUSE =
  'unexpected characters; check the indentation, and quote text that starts with punctuation';

/**
 * Parses YAML or JSON in one turn of the event loop. The parser can't yield, so `maxTokens` limits its time: a line
 * `key: value` has seven lexer tokens. With aliases expanded, the file may have `maxTokens / 2` values.
 */
export function readYaml(bytes: Buffer, maxTokens: number): YamlFile {
  if (bytes.length > MAX_BYTES) return tooLarge(`is larger than ${MAX_BYTES} bytes`);
  const text = decode(bytes)?.replace(/\r\n?/g, '\n');
  if (text === undefined) return invalid('is not UTF-8 text');
  const original = parse(text, maxTokens);
  if ('reason' in original) return original;
  // A file with errors may have forms that only PyYAML allows: rewrite it, and parse it again. A valid file is never
  // rewritten, because stored files must keep their meaning.
  const rewritten = original.document.errors.length > 0 ? inStrictForm(text, maxTokens) : null;
  if (rewritten !== null && rewritten.text.length > MAX_CHARACTERS)
    return tooLarge('has too many lines without indentation');
  const parsed = rewritten === null ? original : parse(rewritten.text, maxTokens);
  if ('reason' in parsed) return parsed;
  const { document } = parsed;
  const [error] = document.errors;
  if (error?.code === 'RESOURCE_EXHAUSTION') return TOO_DEEP;
  if (error?.code === 'MULTIPLE_DOCS')
    return invalid(
      `has several YAML documents, the second in line ${lineOf(parsed.text, error.pos[0])}; keep one`,
    );
  if (error !== undefined) {
    const at = Math.min(error.pos[0], rewritten?.unclosed ?? Number.POSITIVE_INFINITY);
    const cause =
      at === rewritten?.unclosed ? 'a bracket is not closed' : (CAUSES[error.code] ?? OTHER_CAUSE);
    return invalid(parsed.oddSpace ?? `is neither JSON nor YAML: line ${lineOf(parsed.text, at)}: ${cause}`);
  }
  const values = new ValueCollector(parsed, maxTokens / 2);
  const value = values.read(document.contents, '', 0);
  if (values.failure !== null) return values.failure;
  const isEmpty = !isList(value) && !isYamlMap(value) && textOf(value) === undefined;
  const findCloudInitFault = () =>
    isUtf8(bytes) ? findPyYamlFault(document, parsed.text) : 'is UTF-16 text; save it as UTF-8';
  const { oddSpace } = parsed;
  return {
    type: 'read',
    value: isEmpty ? EMPTY_MAP : value,
    repeated: values.repeated,
    locate: locator(value, values.places),
    oddSpace,
    findCloudInitFault,
  };
}

/** Matches a Unicode space where YAML needs an ordinary one, such as a no-break space in text from a web page. */
const ODD_SPACE = /(?:^-?|:|\n *-?)[\u00a0\u2000-\u200b\u202f\u3000]/;

/** Counts the lexer's tokens before it parses. The same pass looks for an `ODD_SPACE` in unquoted scalars. */
function parse(text: string, maxTokens: number) {
  let [tokens, isPlainScalar, isBlockScalar] = [0, false, false];
  let oddToken: string | undefined;
  for (const token of new Lexer().lex(text)) {
    tokens += 1;
    if (tokens > maxTokens)
      return tooLarge(`has more than ${maxTokens} YAML tokens (about ${maxTokens / 8} lines)`);
    if (isPlainScalar && ODD_SPACE.test(token)) oddToken ??= token;
    isPlainScalar = token === CST.SCALAR && !isBlockScalar;
    isBlockScalar = token !== CST.SCALAR && (isBlockScalar || /^[|>][-+\d]*$/.test(token));
  }
  const line = oddToken && lineOf(text, text.indexOf(oddToken) + oddToken.search(ODD_SPACE) + 1);
  const lineCounter = new LineCounter();
  return {
    text,
    lineCounter,
    document: parseDocument(text, {
      prettyErrors: false,
      schema: 'failsafe',
      uniqueKeys: false,
      lineCounter,
    }),
    oddSpace: line
      ? `has a no-break space or a similar character in line ${line}; type an ordinary space`
      : null,
  };
}

/** Decodes UTF-8, and UTF-16 with a byte order mark, as PowerShell writes it. Drops the mark. */
function decode(bytes: Buffer): string | undefined {
  if (isUtf8(bytes)) return new TextDecoder().decode(bytes);
  const mark = bytes.toString('hex', 0, 2);
  if (mark !== 'fffe' && mark !== 'feff') return undefined;
  return new TextDecoder(mark === 'fffe' ? 'utf-16le' : 'utf-16be').decode(bytes);
}

/** Collects the values of a document. The library's `toJS` would expand merge keys and aliases beyond our limits. */
class ValueCollector {
  readonly repeated: string[] = [];
  readonly places = new Map<Value, ReadonlyMap<string | number, Place>>();
  /** Once it is set, `read` returns at once, and its results mean nothing. */
  failure: ReadFailure | null = null;
  readonly #aliased = new Map<unknown, unknown>();
  readonly #lineCounter: LineCounter;
  readonly #maxValues: number;
  #values = 0;
  #characters = 0;

  constructor(
    { document, lineCounter }: { document: Document; lineCounter: LineCounter },
    maxValues: number,
  ) {
    this.#lineCounter = lineCounter;
    this.#maxValues = maxValues;
    const anchored = new Map<string, unknown>();
    visit(document, {
      Node: (_key, node, ancestors) => {
        if (isAlias(node)) this.#aliased.set(node, anchored.get(node.source));
        else if (node.anchor !== undefined) anchored.set(node.anchor, node);
        // Each level is a map and a pair. `read` refuses deeper nodes.
        return ancestors.length > 2 * (MAX_DEPTH + 1) ? visit.SKIP : undefined;
      },
    });
  }

  read(written: unknown, path: string, depth: number): Value {
    const node = this.#resolved(written);
    this.#values += 1;
    this.#characters += isScalar(node) ? (node.source?.length ?? 0) : 0;
    if (depth > MAX_DEPTH) this.failure ??= TOO_DEEP;
    if (node === undefined)
      this.failure ??= invalid(`has an alias without an anchor in line ${this.#lineOf(written)}; ${QUOTE}`);
    if (this.#values > this.#maxValues || this.#characters > MAX_CHARACTERS)
      this.failure ??= tooLarge(
        `expands to more than ${this.#maxValues} values or ${MAX_CHARACTERS} characters`,
      );
    if (this.failure !== null) return '';
    if (isSeq(node)) return this.#readList(node.items, path, depth + 1);
    if (isMap(node)) return this.#readMap(node, path, depth + 1);
    return isScalar(node) ? scalarOf(node) : plainValue('');
  }

  #readList(items: readonly unknown[], parent: string, depth: number): Value {
    const list = items.map((item, i) => this.read(item, pathOf(parent, i), depth));
    this.places.set(list, new Map(items.map((item, i) => [i, { line: this.#lineOf(item), shown: i }])));
    return list;
  }

  /** Reads a map. The merge key `<<` adds the fields of other maps: the map's own fields win, then earlier maps. */
  #readMap(map: YAMLMap, parent: string, depth: number): Value {
    const [ownFields, mergedFields] = [new Map<string, Value>(), new Map<string, Value>()];
    const places = new Map<string | number, Place>();
    for (const pair of map.items) {
      const line = this.#lineOf(isNode(pair.key) ? pair.key : map);
      const key = this.#resolved(pair.key);
      if (!isScalar(key)) {
        this.failure ??= invalid(`has a key that is not text in line ${line}; add quotes`);
        break;
      }
      const name = (key.source ?? '').toWellFormed();
      this.#characters += name.length;
      // A key that is an alias takes its name from a value, which may be a secret. So messages must not show it.
      const shown = shownName(name, pair.value !== null && key === pair.key);
      const value = this.read(pair.value, pathOf(parent, shown), depth);
      const mergedMaps = isList(value) ? value : [value];
      if (name === '<<' && key.type === 'PLAIN' && mergedMaps.every(isYamlMap)) {
        for (const source of mergedMaps.toReversed()) {
          for (const field of source) mergedFields.set(...field);
          for (const [merged, place] of this.places.get(source) ?? [])
            if (!ownFields.has(String(merged))) places.set(merged, place);
        }
        continue;
      }
      if (ownFields.has(name)) this.repeated.push(`line ${line}: ${pathOf(parent, shown)}`);
      ownFields.set(name, value);
      places.set(name, { line, shown });
    }
    const fields = mergedFields.size === 0 ? ownFields : new Map([...mergedFields, ...ownFields]);
    this.places.set(fields, places);
    return fields;
  }

  #lineOf(node: unknown): number {
    return this.#lineCounter.linePos((isNode(node) && node.range?.[0]) || 0).line;
  }

  #resolved(node: unknown): unknown {
    return isAlias(node) ? this.#aliased.get(node) : node;
  }
}

function scalarOf({ source = '', tag, type }: Scalar): Value {
  const isTyped = tag === undefined ? type === 'PLAIN' : /:(?:int|float|bool|null)$/.test(tag);
  return isTyped ? plainValue(source) : source.toWellFormed();
}

function invalid(reason: string): ReadFailure {
  return { type: 'invalid', reason };
}

function tooLarge(reason: string): ReadFailure {
  return { type: 'tooLarge', reason };
}

const TOO_DEEP = tooLarge(`is nested deeper than ${MAX_DEPTH} levels`);
