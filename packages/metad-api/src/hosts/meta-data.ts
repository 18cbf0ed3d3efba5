import { isUtf8 } from 'node:buffer';
import { canonicalPath, type Leaf, parentOf, ROOT } from '@metad/kv-store';
import { type Document, isAlias, isMap, isScalar, isSeq, Lexer, parseDocument, visit } from 'yaml';
import { badRequest, type Checked, ok, type Refused, refuse } from '../http/problem.ts';

// Stored files are parsed again when they are served, so these limits must never shrink.
export const MAX_META_DATA_BYTES = 64 * 1024;
/** The parser can't yield, and its time depends on the tokens. A line `key: value` has seven. */
const MAX_TOKENS = 4000;
const MAX_DEPTH = 32;
/** These two count with all aliases expanded. */
const MAX_NODES = 2000;
const MAX_CHARACTERS = 4 * MAX_META_DATA_BYTES;

/** The boot file `meta-data`, as the data tree would store it. */
export interface MetaData {
  readonly instanceId: string | null;
  /** Values are text, exactly as written: `1.10` stays `1.10`. A list has the keys 0 to n-1. */
  readonly leaves: readonly Leaf[];
}

/** Parses YAML or JSON. A file without content has no leaves. */
export function readMetaData(bytes: Buffer): Checked<MetaData> {
  const document = parse(bytes);
  if (document.type === 'problem') return document;
  const { contents } = document.value;
  const isEmpty = contents === null || (isScalar(contents) && contents.value === null);
  if (isEmpty) return ok({ instanceId: null, leaves: [] });
  if (!isMap(contents)) return invalid('must be YAML with lines such as "local-hostname: web-1"');
  const values = new Values(document.value);
  const refused = values.add(contents, ROOT, 0);
  if (refused !== null) return refused;
  const leaves = values.leaves();
  const instanceId = leaves.find(([path]) => path === '/instance-id')?.[1] ?? null;
  if (instanceId === '' || (instanceId === null && contents.has('instance-id')))
    return invalid('has an instance-id that is empty or not text; write one such as i-1, or remove the line');
  return ok({ instanceId, leaves });
}

function parse(bytes: Buffer): Checked<Document> {
  if (bytes.length > MAX_META_DATA_BYTES) return invalid(`is larger than ${MAX_META_DATA_BYTES} bytes`);
  if (!isUtf8(bytes)) return invalid('is not UTF-8 text');
  const text = bytes.toString();
  let tokens = 0;
  for (const _ of new Lexer().lex(text)) {
    tokens += 1;
    if (tokens > MAX_TOKENS) return invalid(`has more than ${MAX_TOKENS} YAML tokens (about 500 lines)`);
  }
  const document = parseDocument(text, { prettyErrors: false });
  const [error] = document.errors;
  if (error === undefined) return ok(document);
  if (error.code === 'RESOURCE_EXHAUSTION') return TOO_DEEP;
  if (error.code === 'MULTIPLE_DOCS') return invalid('has several YAML documents; keep one');
  const line = text.slice(0, error.pos[0]).split('\n').length;
  return invalid(`is neither JSON nor YAML: line ${line}: ${JSON.stringify(error.message)}`);
}

/** Collects the values of a document. The library's `toJS` would expand merge keys and aliases beyond our limits. */
class Values {
  readonly #byPath = new Map<string, string>();
  readonly #aliased = new Map<unknown, unknown>();
  #nodes = 0;
  #characters = 0;

  constructor(document: Document) {
    const anchored = new Map<string, unknown>();
    visit(document, {
      Node: (_key, node, ancestors) => {
        if (isAlias(node)) this.#aliased.set(node, anchored.get(node.source));
        else if (node.anchor !== undefined) anchored.set(node.anchor, node);
        // Each level is a map and a pair. `add` refuses deeper nodes.
        return ancestors.length > 2 * (MAX_DEPTH + 1) ? visit.SKIP : undefined;
      },
    });
  }

  add(written: unknown, path: string, depth: number): Refused | null {
    if (depth > MAX_DEPTH || path.split('/').length > MAX_DEPTH + 1) return TOO_DEEP;
    const node = this.#resolved(written);
    if (node === undefined) return invalid(`has an alias without an anchor at ${JSON.stringify(path)}`);
    const text = textOf(node);
    this.#nodes += 1;
    this.#characters += path.length + (text?.length ?? 0);
    if (text !== null) this.#byPath.set(path, text);
    const members = this.#membersOf(node);
    for (const [key] of members) this.#characters += key?.length ?? 0;
    if (this.#nodes > MAX_NODES || this.#characters > MAX_CHARACTERS)
      return invalid(`expands to more than ${MAX_NODES} values or ${MAX_CHARACTERS} characters`);
    for (const [key, member] of members) {
      if (key === null) return invalid(`has a key that is not text at ${JSON.stringify(path)}; add quotes`);
      const refused = this.add(member, canonicalPath(`${path}/${key}`), depth + 1);
      if (refused !== null) return refused;
    }
    return null;
  }

  /** Keys may contain slashes. As in the data tree, a branch hides a value with the same path. */
  leaves(): Leaf[] {
    const branches = new Set([ROOT]);
    for (const path of this.#byPath.keys()) {
      for (let at = parentOf(path); at !== null && !branches.has(at); at = parentOf(at)) branches.add(at);
    }
    return [...this.#byPath].filter(([path]) => !branches.has(path));
  }

  #membersOf(node: unknown): (readonly [key: string | null, member: unknown])[] {
    if (isSeq(node)) return node.items.map((item, i) => [String(i), item]);
    return isMap(node) ? node.items.map(({ key, value }) => [textOf(this.#resolved(key)), value]) : [];
  }

  #resolved(node: unknown): unknown {
    return isAlias(node) ? this.#aliased.get(node) : node;
  }
}

/** Null for a collection. */
function textOf(node: unknown): string | null {
  if (!isScalar(node)) return node === null ? '' : null;
  if (typeof node.value === 'string') return node.value.toWellFormed();
  return node.value === null ? '' : (node.source ?? '');
}

function invalid(reason: string): Refused {
  return refuse(badRequest(`meta-data ${reason}`));
}

const TOO_DEEP = invalid(`is nested deeper than ${MAX_DEPTH} levels`);
