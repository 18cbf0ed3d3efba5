import { badRequest, type Problem, tooLarge } from '../../http/problem.ts';
import { quote } from '../../render/quote.ts';
import type { MetadSettings } from '../../settings.ts';
import { StepMeter } from '../../steps.ts';

/** A command can be larger than its request: many short names below a long path repeat that path. */
const ENTRY_BYTES_PER_BODY_BYTE = 2;

/** Measures a write while it is built, so that an oversized write is refused before it takes time and memory. */
export class WriteSize {
  /** Tells the code that builds the write when to yield to other requests. */
  readonly steps = new StepMeter();
  readonly #maxLeaves: number;
  readonly #maxCharacters: number;
  #leaves = 0;
  #characters = 0;

  constructor({ maxLeaves, maxBodyBytes }: Pick<MetadSettings, 'maxLeaves' | 'maxBodyBytes'>) {
    this.#maxLeaves = maxLeaves;
    this.#maxCharacters = maxBodyBytes * ENTRY_BYTES_PER_BODY_BYTE;
  }

  /** Adds a leaf. Returns a problem if its path has a value already, or if the write then exceeds a size limit. */
  addLeaf(leaves: Map<string, string>, path: string, value: string): Problem | null {
    const before = leaves.size;
    if (leaves.set(path, value).size === before)
      return badRequest(`two keys of the body lead to ${quote(path)}, so one value would be lost; keep one`);
    this.#leaves += 1;
    if (this.#leaves <= this.#maxLeaves) return this.addName(path.length + value.length);
    return tooLarge(`a write can have at most ${this.#maxLeaves} values; send several writes`);
  }

  /** Adds a path of this length to the size of the write. Returns a problem if the write then exceeds the limit. */
  addName(characters: number): Problem | null {
    this.#characters += characters;
    if (this.#characters <= this.#maxCharacters) return null;
    return tooLarge(
      `the write needs more than ${this.#maxCharacters} bytes in the Raft log, where each key is stored with its full path; send several writes`,
    );
  }
}
