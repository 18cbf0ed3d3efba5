import { escapeCharacter } from '../escape.ts';
import type { DocumentWriter, Scalar } from './document.ts';

/** Text that every version of YAML reads as a string, unless it is a reserved word. */
const PLAIN = /^[A-Za-z_/][A-Za-z0-9_./-]*$/;
/** Words that some version of YAML reads as a boolean, null or a number. */
const RESERVED = /^(?:true|false|yes|no|on|off|y|n|null|nan|inf)$/i;

/** Longer keys need the `? key` syntax. The limit of YAML is 1024 characters (YAML 1.2, section 8.2.2). */
const MAX_IMPLICIT_KEY_LENGTH = 1000;

/**
 * Writes YAML in block style, with a newline at the end. Strings are quoted if any version of YAML could read them as
 * another type. It is written by hand because the `yaml` package takes 22 times as long.
 */
export class YamlWriter implements DocumentWriter {
  #depth: number;
  /** The indentation of the fields or items of the innermost open value. */
  #indent: string;
  /** What was written last: a complete line, a key, or the dash of an array item. */
  #at: 'line' | 'key' | 'dash' = 'line';
  /**
   * Whether the innermost open value has no field or item yet. An empty object or array is written on the same line.
   */
  #isEmpty = false;
  #text = '';

  /** `depth` is the number of objects around the text that this writer produces. */
  constructor(depth = 0) {
    this.#depth = depth;
    this.#indent = '  '.repeat(Math.max(depth - 1, 0));
  }

  beginObject(): void {
    this.#begin();
  }

  name(name: string): void {
    this.#startLine();
    const key = textOf(name);
    this.#text += key.length > MAX_IMPLICIT_KEY_LENGTH ? `? ${key}\n${this.#indent}:` : `${key}:`;
    this.#at = 'key';
  }

  endObject(): void {
    this.#end('{}');
  }

  beginArray(): void {
    this.#begin();
  }

  item(): void {
    this.#startLine();
    this.#text += '-';
    this.#at = 'dash';
  }

  endArray(): void {
    this.#end('[]');
  }

  scalar(value: Scalar): void {
    this.#writeInline(textOf(value));
  }

  take(): string {
    const text = this.#text;
    this.#text = '';
    return text;
  }

  #begin(): void {
    this.#isEmpty = true;
    this.#depth += 1;
    if (this.#depth > 1) this.#indent += '  ';
  }

  #end(empty: string): void {
    if (this.#isEmpty) this.#writeInline(empty);
    this.#isEmpty = false;
    this.#depth -= 1;
    this.#indent = this.#indent.slice(2);
  }

  /** Moves to the start of the next field or item. */
  #startLine(): void {
    // The first field or item within an array item follows the dash on the same line.
    if (this.#at === 'dash') this.#text += ' ';
    else this.#text += this.#at === 'key' ? `\n${this.#indent}` : this.#indent;
    this.#isEmpty = false;
  }

  #writeInline(text: string): void {
    this.#text += this.#at === 'line' ? `${text}\n` : ` ${text}\n`;
    this.#at = 'line';
  }
}

function textOf(value: Scalar): string {
  // YAML 1.1 reads `1e-7` as a string, because it has no point.
  if (typeof value !== 'string') return String(value).replace(/^(-?\d)e/, '$1.0e');
  if (PLAIN.test(value) && !RESERVED.test(value)) return value;
  // YAML understands all JSON escapes. But JSON does not escape some characters that YAML forbids or reads as line breaks.
  return JSON.stringify(value).replace(/[\x7f-\x9f\u2028\u2029\ufeff\ufffe\uffff]/g, escapeCharacter);
}
