import { FileError, lineAt } from '@metad/cluster-api/internal/file-error';
import {
  type AliasEvent,
  COLLECTION_STYLE,
  EVENT_ID,
  type Event,
  getScalarValue,
  type MappingEvent,
  SCALAR_STYLE,
  type ScalarEvent,
  type SequenceEvent,
  YAMLException,
} from 'js-yaml';
import { isTreeMap, newTreeMap, type Parsed, type Tree } from './tree.ts';
import { eventsOf, indentClosers, MAX_DEPTH } from './yaml-events.ts';

// Parses the YAML and JSON that users write, with errors that name the line and say how to repair it. JSON is read as
// YAML, which includes it. That keeps the digits of numbers, and finds repeated keys.

/**
 * Line breaks, and the punctuation that starts a key or an item. The parser's memory grows with their number, so they
 * are counted before parsing.
 */
const MARK = /[\n,[{]|[-?:]\s|":/g;
const MAX_MARKS = 2_000_000;
/** This limit and the next count with all aliases expanded. */
const MAX_VALUES = 500_000;
const MAX_CHARACTERS = 64 * 1024 * 1024;

const NULL = /^(?:~|null|Null|NULL|)$/;
const KNOWN_TAG = /^!!(?:str|int|float|bool|null|timestamp|binary|map|seq)$/;
const JSON_WORD = /^(?:true|false|null|-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?)$/;
const JSON_START = /^\s*[[{]/;
const COMMENT = /(?<=^|\s)\/[/*]/;
const NO_COMMENTS = 'JSON has no comments; remove this one, or write YAML with #';
const QUOTE = 'if it is text, put it in quotes';

export interface ParsedText extends Parsed {
  /** `empty`: there are only comments. `words`: there is one scalar without quotes, so it may be no YAML at all. */
  readonly form: 'empty' | 'words' | 'document';
}

/** Parses YAML or JSON. `name` and `nameLine` are for messages. Throws a FileError with the line. */
export function parseTree(
  text: string,
  name: string,
  { isJson = false, nameLine = (line: number): string => `${name}:${line}` } = {},
): ParsedText {
  const { tree, form, source } = new TreeBuilder({ text, name, nameLine, isJson }, null).build();
  return { tree, form, where: locatorOf(source) };
}

interface Source {
  readonly text: string;
  readonly name: string;
  readonly nameLine: (line: number) => string;
  readonly isJson: boolean;
}

/** The offset of each key or item of each object and list. */
type Offsets = Map<Tree, Map<string, number>>;

/**
 * Returns the function that finds the line of a part. Its first call parses the text again, because keeping the offsets
 * from the start would double the memory of every file.
 */
function locatorOf(source: Source): Parsed['where'] {
  const offsets: Offsets = new Map();
  let root: Tree | undefined;
  return (keys) => {
    root ??= new TreeBuilder(source, offsets).build().tree;
    let [part, offset] = [root, 0];
    for (const key of keys.map(String)) {
      const found = offsets.get(part)?.get(key);
      offset = found ?? offset;
      part = found === undefined ? '' : (Object(part)[key] ?? '');
    }
    return source.nameLine(lineAt(source.text, offset));
  };
}

/**
 * Whether the text is JSON after a `//` or `/*` comment. YAML would take the comment and the document for one scalar.
 */
function startsWithJsonComment(text: string): boolean {
  const head = text.slice(0, 4096).trimStart();
  return head.startsWith('/') && JSON_START.test(head.replace(/\/\/.*|\/\*[\s\S]*?\*\//g, ''));
}

/** The part that a YAML anchor names, with its size. Each alias adds that size to the totals again. */
interface Anchor {
  readonly tree: Tree;
  readonly values: number;
  readonly characters: number;
  /** How many levels of lists and maps the part has. */
  readonly height: number;
}

/**
 * Builds a tree from the parser's events, and enforces the limits. With `offsets`, it also records where each key and
 * item starts.
 */
class TreeBuilder {
  #source: Source;
  readonly #offsets: Offsets | null;
  readonly #anchors = new Map<string, Anchor>();
  #events: readonly Event[] = [];
  #next = 0;
  /** The offset of the last event that has one. */
  #offset = 0;
  #values = 0;
  #characters = 0;
  /** The greatest depth within the part that is being read, with aliases expanded. */
  #deepest = 0;

  constructor(source: Source, offsets: Offsets | null) {
    this.#source = source;
    this.#offsets = offsets;
  }

  /** Offsets refer to the returned source, which has the same lines as the given one. */
  build(): Pick<ParsedText, 'tree' | 'form'> & { readonly source: Source } {
    this.#events = this.#parse();
    let result: Pick<ParsedText, 'tree' | 'form'> = { tree: '', form: 'empty' };
    // Each document is a start event, the events of one tree, and an end event.
    for (this.#next = 1; this.#next < this.#events.length; this.#next += 2) {
      // An empty document, as after a final `---`, is an unquoted scalar with a negative `valueStart`. It is ignored.
      const first = this.#events[this.#next];
      const isUnquotedScalar = first?.type === EVENT_ID.SCALAR && first.style === SCALAR_STYLE.PLAIN;
      if (result.form !== 'empty' && !(isUnquotedScalar && first.valueStart < 0)) {
        this.#moveTo(first);
        this.#fail('a second document starts here; keep one document in a file');
      }
      const tree = this.#readTree(0, false);
      if (!isUnquotedScalar || first.valueStart >= 0)
        result = { tree, form: isUnquotedScalar ? 'words' : 'document' };
    }
    return { ...result, source: this.#source };
  }

  /**
   * Returns the parser's events. After an error at a closing bracket, it indents such brackets and tries once more.
   * Other errors get a better message if a JSON comment or a no-break space is the likely cause.
   */
  #parse({ mayIndent } = { mayIndent: true }): Event[] {
    const { text, name } = this.#source;
    MARK.lastIndex = 0;
    for (let marks = 0; text.length > MAX_MARKS && MARK.test(text); marks += 1)
      if (marks === MAX_MARKS)
        throw new FileError(`${name} has more than 2,000,000 lines, keys and commas in total; split it`);
    if (startsWithJsonComment(text)) this.#fail(NO_COMMENTS);
    try {
      return eventsOf(text);
    } catch (error) {
      if (!(error instanceof YAMLException)) throw error;
      const position = error.mark?.position ?? 0;
      if (mayIndent && /[\]}]/.test(text.charAt(position))) {
        this.#source = { ...this.#source, text: indentClosers(text) };
        return this.#parse({ mayIndent: false });
      }
      this.#offset = position;
      const comment = JSON_START.test(text) ? text.slice(0, this.#offset + 2).search(COMMENT) : -1;
      if (comment >= 0) this.#offset = comment;
      const space = text.slice(0, this.#offset + 200).lastIndexOf(':\u00a0');
      if (comment < 0 && space >= 0) {
        this.#offset = space;
        this.#fail('a no-break space follows the colon; type an ordinary space');
      }
      return this.#fail(comment >= 0 ? NO_COMMENTS : `this is neither JSON nor YAML: ${error.reason}`);
    }
  }

  /** Reads the next scalar, alias, list or map. `isInFlow`: it stands between brackets or braces. */
  #readTree(depth: number, isInFlow: boolean, isKey = false): Tree {
    const event = this.#events[this.#next++] as AliasEvent | ScalarEvent | MappingEvent | SequenceEvent;
    this.#moveTo(event);
    if (event.type === EVENT_ID.ALIAS) return this.#alias(event, depth);
    const { text } = this.#source;
    const tag = event.tagStart < 0 ? '' : text.slice(event.tagStart, event.tagEnd);
    if (tag !== '' && !KNOWN_TAG.test(tag)) this.#fail(`YAML reads a leading "!" as a tag; ${QUOTE}`);
    const [values, characters, deepest] = [this.#values, this.#characters, this.#deepest];
    this.#deepest = depth;
    let tree: Tree;
    if (event.type === EVENT_ID.SCALAR) tree = this.#scalar(event, isInFlow, isKey || tag === '!!str');
    else if (event.type === EVENT_ID.SEQUENCE) tree = this.#list(event, depth + 1);
    else tree = this.#map(event, depth + 1);
    this.#count(isKey ? 0 : 1, typeof tree === 'string' ? tree.length : 0);
    if (event.anchorStart >= 0)
      this.#anchors.set(text.slice(event.anchorStart, event.anchorEnd), {
        tree,
        values: this.#values - values,
        characters: this.#characters - characters,
        height: this.#deepest - depth,
      });
    this.#deepest = Math.max(deepest, this.#deepest);
    return tree;
  }

  #alias({ anchorStart, anchorEnd }: AliasEvent, depth: number): Tree {
    const anchor = this.#anchors.get(this.#source.text.slice(anchorStart, anchorEnd));
    if (anchor === undefined)
      return this.#fail(
        `YAML reads a leading "*" as an alias, but no earlier anchor has this name; ${QUOTE}`,
      );
    this.#count(anchor.values, anchor.characters);
    this.#deepest = Math.max(this.#deepest, depth + anchor.height);
    if (this.#deepest > MAX_DEPTH)
      this.#fail(`with aliases expanded, there are more than ${MAX_DEPTH} levels of nesting`);
    return anchor.tree;
  }

  /** Returns a scalar's text. YAML's words for null become the empty text, unless `keepsNull` is set. */
  #scalar(event: ScalarEvent, isInFlow: boolean, keepsNull: boolean): string {
    const { text, isJson } = this.#source;
    const value = getScalarValue(text, event).toWellFormed();
    const isUnquoted = event.style === SCALAR_STYLE.PLAIN;
    // YAML takes a `//` comment within JSON for a part of a scalar. That is refused only if the file starts like JSON:
    // in a YAML file, `[mount //nas/share /mnt]` has no comment.
    if (isUnquoted && isInFlow && COMMENT.test(value) && /[\s"]/.test(value) && JSON_START.test(text)) {
      this.#offset += Math.max(0, text.slice(event.valueStart, event.valueEnd).search(COMMENT));
      this.#fail(NO_COMMENTS);
    }
    if (isJson && event.style !== SCALAR_STYLE.DOUBLE_QUOTED && !(isUnquoted && JSON_WORD.test(value)))
      this.#fail('this is not JSON, which needs double quotes around text');
    if (!isUnquoted) return value;
    if (value === '' && event.anchorStart >= 0) this.#fail(`YAML reads a leading "&" as an anchor; ${QUOTE}`);
    return !keepsNull && NULL.test(value) ? '' : value;
  }

  #list({ style }: SequenceEvent, depth: number): Tree {
    const items: Tree[] = [];
    while (!this.#consumeEnd()) {
      this.#moveTo(this.#events[this.#next]);
      this.#recordOffset(items, String(items.length));
      items.push(this.#readTree(depth, style === COLLECTION_STYLE.FLOW));
    }
    return items;
  }

  #map({ style }: MappingEvent, depth: number): Tree {
    const isFlow = style === COLLECTION_STYLE.FLOW;
    const map = newTreeMap();
    const merged = newTreeMap();
    while (!this.#consumeEnd()) {
      const event = this.#events[this.#next];
      const key = this.#readTree(depth, isFlow, true);
      if (typeof key !== 'string')
        return this.#fail(
          'a key must be text; fill in a template placeholder such as {{ name }} before you use the file, or put the key in quotes',
        );
      if (key in map) this.#fail(`the key ${JSON.stringify(key.slice(0, 80))} occurs twice; keep one`);
      this.#recordOffset(map, key);
      const value = this.#readTree(depth, isFlow);
      const scalar = event?.type === EVENT_ID.SCALAR ? event : null;
      if (value === '' && scalar !== null) this.#expectNoHash(scalar);
      if (key !== '<<' || scalar?.style !== SCALAR_STYLE.PLAIN) map[key] = value;
      else this.#merge(value, merged);
    }
    for (const [key, value] of Object.entries(merged)) map[key] ??= value;
    return map;
  }

  /**
   * Adds the keys of one `<<` to those that the map has merged so far. Within its list, the first map wins. Parsers
   * disagree on which of two `<<` wins, so those must not set the same key.
   */
  #merge(value: Tree, merged: Record<string, Tree>): void {
    const added = newTreeMap();
    for (const other of Array.isArray(value) ? value : [value]) {
      if (!isTreeMap(other)) this.#fail('"<<" merges keys, so it needs an alias such as *defaults');
      for (const [key, value] of Object.entries(other)) added[key] ??= value;
    }
    const repeated = Object.keys(added).find((key) => key in merged);
    if (repeated !== undefined)
      this.#fail(
        `the key ${JSON.stringify(repeated.slice(0, 80))} occurs twice, because two "<<" merge it; write one list such as <<: [*first, *second], in which the first wins`,
      );
    Object.assign(merged, added);
  }

  /** Refuses `colour: #f00`, which YAML would read as an empty value and a comment. */
  #expectNoHash({ valueEnd }: ScalarEvent): void {
    if (/^["']?: +#[^\s#]/.test(this.#source.text.slice(valueEnd, valueEnd + 80)))
      this.#fail(
        `YAML reads a leading "#" as a comment; ${QUOTE}; if it is a comment, write a space after "#"`,
      );
  }

  /** Skips the next event if it ends a list or a map, and returns whether it did. */
  #consumeEnd(): boolean {
    if (this.#events[this.#next]?.type !== EVENT_ID.POP) return false;
    this.#next += 1;
    return true;
  }

  #moveTo(event: Event | undefined): void {
    if (event === undefined || !('anchorStart' in event)) return;
    const start = 'start' in event ? event.start : 'valueStart' in event ? event.valueStart : -1;
    this.#offset = Math.max(
      this.#offset,
      start,
      event.anchorStart,
      'tagStart' in event ? event.tagStart : -1,
    );
  }

  #recordOffset(parent: Tree, key: string): void {
    this.#offsets?.set(parent, (this.#offsets.get(parent) ?? new Map()).set(key, this.#offset));
  }

  #count(values: number, characters: number): void {
    this.#values += values;
    this.#characters += characters;
    if (this.#values > MAX_VALUES || this.#characters > MAX_CHARACTERS)
      this.#fail('with aliases expanded, the file has more than 500,000 values or 64 MiB; split it');
  }

  #fail(cause: string): never {
    const { text, nameLine } = this.#source;
    throw new FileError(`${nameLine(lineAt(text, this.#offset))}: ${cause}`);
  }
}
