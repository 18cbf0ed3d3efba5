import { lineOf } from './places.ts';

// The message of `JSON.parse` quotes the text around a mistake, which may be a secret, and often omits its position.

const TOKEN =
  // biome-ignore lint/suspicious/noControlCharactersInRegex: JSON forbids them in a string.
  /[ \t\n\r]*(?:([{}[\]:,])|("(?:[^"\\\x00-\x1f]|\\["\\/bfnrt]|\\u[\da-fA-F]{4})*")|(-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][-+]?\d+)?|true|false|null))/y;

export const MAX_CHECKED_JSON_BYTES = 256 * 1024;

type Expected = 'value' | 'key' | ':' | ',';

/** Returns the line of the first mistake in a text, or null if the text is JSON. */
export function findJsonFaultLine(text: string): number | null {
  const closers: string[] = [];
  let [expected, mayClose, offset]: [Expected, boolean, number] = ['value', false, 0];
  for (;;) {
    TOKEN.lastIndex = offset;
    const [token, sign, string] = TOKEN.exec(text) ?? [];
    if (token === undefined) break;
    if (sign !== undefined && sign === closers.at(-1) && mayClose) {
      closers.pop();
      expected = ',';
    } else if (expected === 'value' && (sign === '{' || sign === '[')) {
      closers.push(sign === '{' ? '}' : ']');
      expected = sign === '{' ? 'key' : 'value';
    } else if (expected === 'value' && sign === undefined) expected = ',';
    else if (expected === 'key' && string !== undefined) expected = ':';
    else if (expected === sign && closers.length > 0)
      expected = sign === ',' && closers.at(-1) === '}' ? 'key' : 'value';
    else break;
    mayClose = expected === ',' || sign === '{' || sign === '[';
    offset += token.length;
  }
  const next = text.slice(offset).search(/[^ \t\n\r]/);
  if (next < 0 && expected === ',' && closers.length === 0) return null;
  return lineOf(text, offset + Math.max(next, 0));
}
