import { type Body, MIN_SHARED_BYTES } from '../http/answer.ts';
import type { Steps } from '../steps.ts';

/** Text is converted to a buffer when it has reached this size, so that no conversion takes long. */
export const BUFFER_BYTES = 256 * 1024;

/** Builds a body from texts, and from buffers that it shares with other bodies. */
export class BodyBuilder {
  /** The size of the body in bytes. */
  length = 0;
  readonly #pieces: Buffer[] = [];
  #text = '';
  #textBytes = 0;

  /** Appends a text, or buffers without copying them. The buffers together must consist of whole characters. */
  add(body: Body): void {
    if (typeof body === 'string') {
      const bytes = Buffer.byteLength(body);
      this.#text += body;
      this.#textBytes += bytes;
      this.length += bytes;
      if (this.#textBytes >= BUFFER_BYTES) this.#flush();
      return;
    }
    this.#flush();
    for (const piece of body) {
      this.#pieces.push(piece);
      this.length += piece.length;
    }
  }

  /** Returns the body in the form that is cheapest to send. A small body is a string, which shares nothing. */
  finish(): Body {
    if (this.length >= MIN_SHARED_BYTES) return this.buffers();
    // A piece can end within a character.
    return this.#pieces.length === 0 ? this.#text : Buffer.concat(this.#pieces).toString() + this.#text;
  }

  buffers(): readonly Buffer[] {
    this.#flush();
    return this.#pieces;
  }

  #flush(): void {
    if (this.#textBytes === 0) return;
    // A buffer from Node.js's pool would keep the whole pool in memory while the body is cached.
    const piece = Buffer.allocUnsafeSlow(this.#textBytes);
    piece.write(this.#text);
    this.#pieces.push(piece);
    this.#text = '';
    this.#textBytes = 0;
  }
}

/** Collects the pieces of a text, each of which takes one step to render. */
export function* buildBody(pieces: Iterable<string>): Steps<BodyBuilder> {
  const builder = new BodyBuilder();
  let isFirst = true;
  for (const piece of pieces) {
    if (!isFirst) yield;
    isFirst = false;
    builder.add(piece);
  }
  return builder;
}
