import { lineOf } from '../files/places.ts';

// Finds the common mistakes in a jinja template. It evaluates nothing, because only the guest knows the variables.

const STRING = /"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'/gs;
/** Raw text, a comment, an expression or a statement. The last alternative is the start of one that has no end. */
const TAG = new RegExp(
  String.raw`(\{%[-+]?\s*raw\s*-?%\}.*?\{%[-+]?\s*endraw\s*[-+]?%\}|\{#.*?#\})|` +
    String.raw`\{\{((?:${STRING.source}|[^"'{}]|\{(?:${STRING.source}|[^"'{}])*\})*)\}\}|` +
    String.raw`\{%((?:${STRING.source}|[^"'])*?)%\}|\{[{%#]`,
  'gs',
);
const BLOCK = /^(?:(?:if|for|macro|call|filter|block|with|autoescape)\b|set\b[^=]*$)/;
const STATEMENT = /^(?:set|do|print|include|import|from|extends)$/;
/** Only `endblock` may repeat a name. The other end tags take no arguments. */
const TEXT_AFTER_END = /^end(?!block\b)\w*\W/;
const INVALID_CHARACTER = /[$@#?&`\\;^]/;
const MISSING_OPERAND = /^[.|*/%~<>=!]|(?:[-+.*/%~<>=!]|\s(?:and|or|in|is))$|\.[.|]/;
/** A key with a hyphen, which jinja reads as a minus sign, or `ds.metadata` in place of `ds.meta_data`. */
const MISSPELLED_KEY = /\bds\.(?:[\w.]{1,200}-[a-z]|metadata)/;
const OPERATOR_WORDS = /\b(?:is\s+(?:not\s+)?\w+|and|or|not|in|if|else)\b/g;
/** cloud-init has only jinja's own filters, and none of Ansible's. */
const UNKNOWN_FILTER =
  /\|(?!\s*(?:abs|attr|batch|capitalize|center|count|d|default|dictsort|e|escape|filesizeformat|first|float|forceescape|format|groupby|indent|int|items|join|last|length|list|lower|map|max|min|pprint|random|reject|rejectattr|replace|reverse|round|safe|select|selectattr|slice|sort|string|striptags|sum|title|tojson|trim|truncate|unique|upper|urlencode|urlize|wordcount|wordwrap|xmlattr)\b)/;
const MISTAKES = [INVALID_CHARACTER, MISSING_OPERAND, MISSPELLED_KEY, UNKNOWN_FILTER];

/** Returns the line of the first mistake, or null. */
export function findJinjaFaultLine(text: string): number | null {
  const open: { readonly name: string; readonly index: number }[] = [];
  // JavaScript treats a byte order mark as white space, but jinja rejects it in a tag. Replace it with a
  // character that INVALID_CHARACTER matches.
  const tags = text.replaceAll('\ufeff', '?').matchAll(TAG);
  for (const { 1: literal, 2: expression, 3: statement, index } of tags) {
    if (literal !== undefined) continue;
    const bare = (expression ?? statement ?? '').replace(STRING, 's');
    const code = bare.replace(/^[-+]|[-+]$/g, '').trim();
    const [name = ''] = /^\w+/.exec(code) ?? [];
    const isBalanced = code.split(/[([]/).length === code.split(/[)\]]/).length;
    const lacksOperator =
      expression !== undefined &&
      /[\w)\]]\s+\w/.test(code.replace(/\bs(?:\s+s\b)+/g, 's').replace(OPERATOR_WORDS, '+'));
    if (code === '' || !isBalanced || lacksOperator || MISTAKES.some((pattern) => pattern.test(code)))
      return lineOf(text, index);
    if (statement !== undefined && TEXT_AFTER_END.test(code)) return lineOf(text, index);
    if (statement === undefined || (/^(?:else|elif)$/.test(name) && open.length > 0)) continue;
    if (BLOCK.test(code)) open.push({ name, index });
    else if (!STATEMENT.test(name) && name !== `end${open.pop()?.name}`) return lineOf(text, index);
  }
  return open[0] === undefined ? null : lineOf(text, open[0].index);
}

/** Returns an output of a template, with a word for each expression. Null if its layout depends on the values. */
export function sampleOutput(text: string): string | null {
  // Two conditions may exclude each other.
  if (text.split('{% if ').length > 2) return null;
  // Remove each `if` and `for` statement with the line break after it, as jinja does. But a statement that fills its
  // line leaves an empty line, so that the other lines keep their numbers.
  const plain = text.replace(
    /^\{% (?:end)?(?:if|for)\b[^%]*%\}$|\{% (?:end)?(?:if|for)\b[^%]*%\}\r?\n?/gm,
    '',
  );
  const isLayoutOpen = /\{[%#]|\{\{-|-\}\}|^ *\{\{/m.test(plain);
  return isLayoutOpen ? null : plain.replace(TAG, (_tag, _literal, _code, _statement, index) => `x${index}`);
}
