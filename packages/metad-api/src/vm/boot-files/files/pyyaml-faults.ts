import {
  type Document,
  isAlias,
  isCollection,
  isPair,
  isScalar,
  isSeq,
  type Node,
  type Scalar,
  visit,
} from 'yaml';
import { lineOf } from './places.ts';

// cloud-init parses with PyYAML's SafeLoader, which follows YAML 1.1 and drops the whole file at its first error. Our
// library follows YAML 1.2. This file finds the documents that our library reads but PyYAML refuses. No message quotes
// a value, which may be a secret.

interface Fault {
  readonly offset: number;
  readonly what: string;
  readonly remedy: string;
}

const QUOTE = 'add quotes';
const STANDARD_TAGS = 'tag:yaml.org,2002:';
const UNPRINTABLE = /(?![\t\n\x85])[\p{Cc}\ufffe\uffff]/u;
/** Line breaks in YAML 1.1, with text that would then start a line. */
const OLD_BREAK = /[\x85\u2028\u2029][^\s\x85#]/;
const TIMESTAMP =
  /^(\d{4})-(\d\d?)-(\d\d?)(?:(?:[Tt]|[ \t]+)(\d\d?):(\d\d):(\d\d)(?:\.\d*)?(?:[ \t]*(?:Z|[-+](\d\d?)(?::\d\d)?))?)?$/;

/** For each scalar tag, a check of the texts that PyYAML accepts with it. */
const SCALAR_TAGS: Readonly<Record<string, (text: string) => boolean>> = {
  str: () => true,
  null: () => true,
  'python/unicode': () => true,
  bool: (text) => /^(?:yes|no|true|false|on|off)$/i.test(text),
  int: (text) => /^[-+]?(?:0x[\da-fA-F_]+|0b[01_]+|0o?[0-7_]*|[1-9][\d_]*(?::\d+)*)$/.test(text),
  float: (text) => /^[-+]?(?:\.?inf|\.?nan|(?:\d[\d_:]*(?:\.[\d_]*)?|\.\d[\d_]*)(?:e[-+]?\d+)?)$/i.test(text),
  binary: (text) => /^\p{ASCII}*$/u.test(text) && isPadded(text.replace(/[^A-Za-z\d+/=]/g, '')),
  timestamp: (text) => TIMESTAMP.test(text) && isRealTime(text),
};

/**
 * Returns why cloud-init would drop a document in which our library found no errors, or null. The text completes a
 * sentence that starts with the name of the file.
 */
export function findPyYamlFault(document: Document, text: string): string | null {
  const faults: Fault[] = [];
  const add = (offset: number, what: string, remedy: string) =>
    offset >= 0 && faults.push({ offset, what, remedy });
  add(text.search(UNPRINTABLE), 'a control character', 'write an escape such as "\\e" in double quotes');
  const anchors = new Map<string, Node>();
  /**
   * Two copies of the text, for the searches below. Tabs are allowed in quoted and block text, so `withoutTexts` masks
   * these. Any line break is allowed in quotes and brackets, so `withoutQuotes` masks those.
   */
  const [withoutTexts, withoutQuotes] = [text.split(''), text.split('')];
  visit(document, {
    Node(key, node, ancestors) {
      const [start = 0, end = 0] = node.range ?? [];
      const isInFlow = ancestors.some((one) => isCollection(one) && one.flow);
      const fault =
        findAnchorFault(node, anchors) ??
        findTagFault(node) ??
        findPlainFault(node, { isKey: key === 'key', isInFlow });
      if (fault !== null) add(start, ...fault);
      const pair = ancestors.at(-1);
      if (key === 'value' && isPair(pair) && isMergeKey(pair.key) && !isMergeable(node, anchors))
        add(start, 'a "<<" without a map to merge', QUOTE);
      if (isCollection(node) && node.flow && !isInFlow) withoutQuotes.fill('x', start, end);
      if (!isScalar(node) || node.type === 'PLAIN') return;
      const isQuoted = node.type?.startsWith('QUOTE');
      withoutTexts.fill(
        'x',
        isQuoted ? start : text.indexOf('\n', start) + 1 || end,
        isQuoted ? end : end - 1,
      );
      if (isQuoted) withoutQuotes.fill('x', start, end);
    },
  });
  const outside = withoutTexts
    .join('')
    .replace(/(?<=^|\s|["'\]}])#.*/gm, (comment) => '#'.repeat(comment.length));
  add(outside.indexOf('\t'), 'a tab outside of quotes', 'use spaces');
  add(withoutQuotes.join('').search(OLD_BREAK), 'a Unicode line separator', 'remove it');
  const [first] = faults.sort((a, b) => a.offset - b.offset);
  if (first === undefined) return null;
  return `has ${first.what} in line ${lineOf(text, first.offset)}, so cloud-init can't read it; ${first.remedy}`;
}

type NodeFault = readonly [what: string, remedy: string] | null;

function findAnchorFault(node: Node, anchors: Map<string, Node>): NodeFault {
  const name = isAlias(node) ? undefined : node.anchor;
  if (name === undefined) return null;
  if (!/^[\w-]+$/.test(name))
    return ['an anchor with a special character', 'use letters, digits, "-" and "_"'];
  if (anchors.has(name)) return ['an anchor that occurs twice', 'rename one'];
  anchors.set(name, node);
  return null;
}

function findTagFault(node: Node): NodeFault {
  const { tag } = node;
  if (tag === undefined || tag === '!') return null;
  const name = tag.startsWith(STANDARD_TAGS) ? tag.slice(STANDARD_TAGS.length) : '';
  const takes = Object.hasOwn(SCALAR_TAGS, name) ? SCALAR_TAGS[name] : undefined;
  if (takes === undefined && !/^(?:seq|omap|pairs|map|set)$/.test(name))
    return ['an unknown tag, or unquoted text that starts with "!"', QUOTE];
  const fits = isScalar(node)
    ? takes?.(node.source ?? '')
    : (isSeq(node) ? /^(?:seq|omap|pairs)$/ : /^(?:map|set)$/).test(name);
  return fits ? null : ['a value that does not match its YAML tag', 'correct it, or remove the tag'];
}

function findPlainFault(
  node: Node,
  { isKey, isInFlow }: { readonly isKey: boolean; readonly isInFlow: boolean },
): NodeFault {
  if (!isScalar(node) || node.type !== 'PLAIN') return null;
  const text = node.source ?? '';
  if (isInFlow && text.includes('?')) return ['a "?" in unquoted text between brackets', QUOTE];
  if (isInFlow && text.startsWith(':')) return ['unquoted text that starts with ":" between brackets', QUOTE];
  if (node.tag === '!' && isInFlow && text === '') return ['an unquoted "!"', QUOTE];
  if (node.tag !== undefined) return null;
  if (isKey && text === '') return ['a colon without a key', QUOTE];
  if (!isKey && (text === '=' || text === '<<')) return ['a lone "=" or "<<"', QUOTE];
  if (/^\d{4}-\d\d-\d\d$|:/.test(text) && TIMESTAMP.test(text) && !isRealTime(text))
    return ['a date or time that does not exist', QUOTE];
  return /^[-+]?0[xb]_+$/.test(text) ? ['a number without digits', QUOTE] : null;
}

function isMergeKey(key: unknown): key is Scalar {
  return isScalar(key) && key.type === 'PLAIN' && key.source === '<<' && key.tag === undefined;
}

function isMergeable(node: unknown, anchors: ReadonlyMap<string, Node>, isItem = false): boolean {
  const target = isAlias(node) ? anchors.get(node.source) : node;
  if (!isSeq(target)) return isCollection(target);
  return !isItem && target.items.every((item) => isPair(item) || isMergeable(item, anchors, true));
}

function isRealTime(text: string): boolean {
  const parts = TIMESTAMP.exec(text)?.map((digits) => Number(digits ?? 0)) ?? [];
  const [, year = 0, month = 0, day = 0, hour = 0, minute = 0, second = 0, zone = 0] = parts;
  const date = new Date(0);
  date.setUTCFullYear(year, month - 1, day);
  return (
    year > 0 && date.getUTCMonth() === month - 1 && Math.max(hour, zone) < 24 && Math.max(minute, second) < 60
  );
}

function isPadded(base64: string): boolean {
  const rest = base64.replace(/=.*/, '').length % 4;
  return rest === 0 || (rest > 1 && base64.includes('='.repeat(4 - rest)));
}
