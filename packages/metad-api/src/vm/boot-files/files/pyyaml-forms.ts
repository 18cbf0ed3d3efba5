import { CST, Lexer } from 'yaml';

// PyYAML, the parser of cloud-init, reads some forms that YAML 1.2 forbids. They are rewritten for our library. Values and
// line numbers stay the same.

/**
 * Limits the added indentation, and so the size of the result. A file that needs more is refused for its depth anyway.
 */
const MAX_INDENT = 160;
const CONTROL_TOKENS: readonly string[] = [CST.DOCUMENT, CST.SCALAR, CST.FLOW_END];

interface StrictForm {
  readonly text: string;
  /** The offset in `text` of a bracket that is not closed; null for none. */
  readonly unclosed: number | null;
}

interface Token {
  readonly source: string;
  readonly offset: number;
  /** Plain or block text, which may start with any character. */
  readonly isText: boolean;
}

/**
 * Turns a file that only PyYAML can read into valid YAML 1.2. It indents the continuation lines of `[…]`, `{…}` and
 * quoted text, puts a space before a comment that follows them, and quotes a lone `-` in them. `maxTokens` bounds the
 * work.
 */
export function inStrictForm(text: string, maxTokens: number): StrictForm {
  const budget = { tokens: 3 * maxTokens };
  let result = '';
  for (let from = 0; ;) {
    const opener = findOpener(text, from, budget);
    const part = opener && readEnclosed(text, opener.offset, budget);
    if (opener === undefined || !part) {
      const isUnclosed = opener !== undefined && budget.tokens >= 0;
      return {
        text: result + text.slice(from),
        unclosed: isUnclosed ? result.length + opener.offset - from : null,
      };
    }
    const line = text.slice(text.lastIndexOf('\n', opener.offset) + 1, opener.offset);
    const indent = ' '.repeat(Math.min(line.search(/[^-?: ]|$/) + 1, MAX_INDENT));
    result +=
      text.slice(from, opener.offset) + part.text.replace(/\n(?!\n|(?:---|\.\.\.)\s)/g, `\n${indent}`);
    if (text[part.end] === '#') result += ' ';
    from = part.end;
  }
}

function findOpener(text: string, start: number, budget: { tokens: number }): Token | undefined {
  for (const token of tokensOf(text, start, budget))
    if (!token.isText && /^["'[{]/.test(token.source)) return token;
  return undefined;
}

/**
 * Reads and rewrites the bracketed or quoted part at `start`. Returns null if it is not closed. The part is lexed as a
 * document of its own, where the lexer demands no indentation.
 */
function readEnclosed(text: string, start: number, budget: { tokens: number }) {
  let [depth, rewritten] = [0, ''];
  for (const { source, offset, isText } of tokensOf(text, start, budget)) {
    if (!isText && /^[[\]{}]$/.test(source)) depth += /[[{]/.test(source) ? 1 : -1;
    const isDash = source === '-' && /[,\]}]/.test(text.charAt(offset + 1));
    rewritten += isDash ? '"-"' : !isText && source.startsWith('#') ? ` ${source}` : source;
    if (depth === 0) return { text: rewritten, end: offset + source.length };
  }
  return null;
}

/** Yields the lexer's tokens from `start` on, without its control tokens, until the budget is used up. */
function* tokensOf(text: string, start: number, budget: { tokens: number }): Generator<Token> {
  let [offset, isText] = [start, false];
  for (const source of new Lexer().lex(text.slice(start))) {
    if (--budget.tokens < 0) return;
    if (isText || !CONTROL_TOKENS.includes(source)) {
      yield { source, offset, isText };
      offset += source.length;
    }
    isText = !isText && source === CST.SCALAR;
  }
}
