// The matching rule of `/v1/search`. The client uses the same rule where it searches locally, as in mappings.

/** A value with its path, or a branch, whose path ends with a slash and whose value is empty. */
export type Match = readonly [path: string, value: string];

/** Finds a text in the paths and values of leaves, in upper or lower case. The leaves must come in byte order. */
export class Matcher {
  readonly #text: string;
  #lastBranch = '';

  constructor(text: string) {
    this.#text = text.toLowerCase();
  }

  /** If only the name of a branch has the text, the highest such branch stands for all its leaves. */
  match(leaf: string, value: string): Match | null {
    const text = this.#text;
    if (value.toLowerCase().includes(text)) return [leaf, value];
    const lower = leaf.toLowerCase();
    const at = lower.indexOf(text);
    if (at < 0) return null;
    const end = lower.indexOf('/', at + text.length);
    if (end < 0) return [leaf, value];
    // Lower case can change the length of a name, so only the depth carries over.
    const depth = lower.slice(0, end).split('/').length;
    return this.unlessRepeated([`${leaf.split('/', depth).join('/')}/`, '']);
  }

  /** Returns null for a branch that was found before. Pages can repeat one. */
  unlessRepeated(match: Match): Match | null {
    const [path] = match;
    if (path === this.#lastBranch) return null;
    if (path.endsWith('/')) this.#lastBranch = path;
    return match;
  }
}
