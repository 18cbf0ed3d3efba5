import { badRequest, type Checked, ok, type Refused, refuse, tooLarge } from '../http/problem.ts';
import { quote } from '../render/quote.ts';
import { DEFAULT_METAD_SETTINGS } from '../settings.ts';
import { MAX_STEP_CHARACTERS, type Steps } from '../steps.ts';

/**
 * Limits for a JSON document besides its size. They are checked before it is parsed, because a body of brackets takes a
 * hundred times its size in memory.
 */
export interface ShapeLimits {
  /** An empty object or list counts as a value. */
  readonly maxValues: number;
  /** Objects and lists. */
  readonly maxBranches: number;
  /** Fields of one object, or items of one list. Listing the keys of an object can't be split into steps. */
  readonly maxItems: number;
}

/** The limit for a body that holds no data, such as a credential or a list of nodes. */
export const FEW_VALUES = 5000;

/** Limits the recursion over a document. The limit for paths is much lower. */
const MAX_DEPTH = 256;

/**
 * Returns limits that allow the largest write, and also long lists of rules or of names to delete, which are not
 * leaves.
 */
export function shapeLimits(
  { maxLeaves = 0 }: { readonly maxLeaves?: number | undefined },
  maxValues?: number,
): ShapeLimits {
  const leaves = Math.max(maxLeaves, DEFAULT_METAD_SETTINGS.maxLeaves);
  return { maxValues: maxValues ?? 7 * leaves, maxBranches: 7 * leaves, maxItems: 2 * leaves };
}

export interface Shape {
  /** Scalars, objects and lists. */
  readonly values: number;
  /** How much longer the keys become when each value gets its full path, approximately. */
  readonly pathCharacters: number;
}

/** Measures a text without parsing it, or finds the first limit that it exceeds. The text need not be valid JSON. */
export function* measureShape(
  text: string,
  { maxValues, maxBranches, maxItems }: ShapeLimits,
): Steps<Checked<Shape>> {
  const outerItems: number[] = [];
  const outerPaths: number[] = [];
  let [values, branches, items, key, path, pathCharacters] = [1, 0, 1, 0, 0, 0];
  for (let i = 0, stepEnd = MAX_STEP_CHARACTERS; i < text.length; i += 1) {
    const character = text.charCodeAt(i);
    if (character === QUOTE) {
      key = endOfString(text, i + 1) - i;
      i += key;
    } else if (character === COMMA) {
      key = 0;
      pathCharacters += path;
      if (++values > maxValues) return tooMany(`the body has more than ${maxValues} values`);
      if (++items > maxItems) return tooMany(`an object or list has more than ${maxItems} members`);
    } else if (character === OPEN_BRACKET || character === OPEN_BRACE) {
      if (++branches > maxBranches) return tooMany(`the body has more than ${maxBranches} objects and lists`);
      if (outerItems.push(items) > MAX_DEPTH)
        return refuse(badRequest(`the body is nested deeper than ${MAX_DEPTH} levels`));
      items = 1;
      outerPaths.push(path);
      path += key;
      key = 0;
    } else if (character === CLOSE_BRACKET || character === CLOSE_BRACE) {
      items = outerItems.pop() ?? 1;
      path = outerPaths.pop() ?? 0;
    }
    if (i < stepEnd) continue;
    stepEnd = i + MAX_STEP_CHARACTERS;
    yield;
  }
  return ok({ values: values + branches, pathCharacters });
}

/** Refuses a key that occurs twice in one object of a valid JSON text. The parser would drop the first value. */
export function* checkUniqueKeys(text: string): Steps<Checked<null>> {
  const objects: Set<string>[] = [];
  for (let i = 0, start = 0, end = 0, stepEnd = MAX_STEP_CHARACTERS; i < text.length; i += 1) {
    const character = text.charCodeAt(i);
    if (character === QUOTE) {
      start = i + 1;
      end = i = endOfString(text, start);
    } else if (character === COLON) {
      const written = text.slice(start, end);
      const key: string = written.includes('\\') ? JSON.parse(`"${written}"`) : written;
      if (objects.at(-1)?.has(key))
        return refuse(badRequest(`the key ${quote(key)} occurs twice in one object; keep one`));
      objects.at(-1)?.add(key);
    } else if (character === OPEN_BRACE) objects.push(new Set());
    else if (character === CLOSE_BRACE) objects.pop();
    if (i < stepEnd) continue;
    stepEnd = i + MAX_STEP_CHARACTERS;
    yield;
  }
  return ok(null);
}

function tooMany(fault: string): Refused {
  return refuse(tooLarge(`${fault}; send several requests`));
}

/** Returns the position of the quote that ends a string, or the end of the text. `start` is after the opening quote. */
export function endOfString(text: string, start: number): number {
  const first = text.indexOf('"', start);
  if (first >= 0 && text.charCodeAt(first - 1) !== BACKSLASH) return first;
  let i = start;
  for (; i < text.length; i += 1) {
    const character = text.charCodeAt(i);
    if (character === QUOTE) break;
    if (character === BACKSLASH) i += 1;
  }
  return i;
}

const QUOTE = 0x22;
const COMMA = 0x2c;
const COLON = 0x3a;
const BACKSLASH = 0x5c;
const OPEN_BRACKET = 0x5b;
const CLOSE_BRACKET = 0x5d;
const OPEN_BRACE = 0x7b;
const CLOSE_BRACE = 0x7d;
