import { escapeCharacter } from '../escape.ts';
import type { Form } from '../http/negotiate.ts';
import type { DocumentWriter, Scalar } from './document.ts';

/** JSON allows these line breaks in a string. But a reader such as Python's `iter_lines` would split an event at them. */
const UNICODE_BREAKS = /[\x85\u2028\u2029]/g;

/** Matches every character except the printable ASCII characters that JSON does not escape. */
const SPECIAL_CHARACTER = /[^ !#-[\]-~]/;

/** Most names and values need no escapes, and checking that is cheaper than a call of `JSON.stringify`. */
function stringLiteral(text: string): string {
  if (!SPECIAL_CHARACTER.test(text)) return `"${text}"`;
  return JSON.stringify(text).replace(UNICODE_BREAKS, escapeCharacter);
}

export class JsonWriter implements DocumentWriter {
  readonly #colon: string;
  readonly #indent: string;
  /** The line break and indentation before a field or an item of the innermost open value. Empty for compact JSON. */
  #newline: string;
  /** Whether the innermost open value has no field or item yet. */
  #isEmpty = true;
  #text = '';

  /** `pretty` indents by two spaces. `depth` is the number of objects around the text that this writer produces. */
  constructor({ pretty }: Pick<Form, 'pretty'>, depth = 0) {
    this.#colon = pretty ? ': ' : ':';
    this.#indent = pretty ? '  ' : '';
    this.#newline = pretty ? `\n${this.#indent.repeat(depth)}` : '';
  }

  beginObject(): void {
    this.#begin('{');
  }

  name(name: string): void {
    this.item();
    this.#text += stringLiteral(name) + this.#colon;
  }

  endObject(): void {
    this.#end('}');
  }

  beginArray(): void {
    this.#begin('[');
  }

  item(): void {
    this.#text += this.#isEmpty ? this.#newline : `,${this.#newline}`;
    this.#isEmpty = false;
  }

  endArray(): void {
    this.#end(']');
  }

  scalar(value: Scalar): void {
    this.#text += typeof value === 'string' ? stringLiteral(value) : JSON.stringify(value);
  }

  take(): string {
    const text = this.#text;
    this.#text = '';
    return text;
  }

  #begin(bracket: string): void {
    this.#text += bracket;
    this.#newline += this.#indent;
    this.#isEmpty = true;
  }

  #end(bracket: string): void {
    this.#newline = this.#newline.slice(0, this.#newline.length - this.#indent.length);
    this.#text += this.#isEmpty ? bracket : this.#newline + bracket;
    this.#isEmpty = false;
  }
}
