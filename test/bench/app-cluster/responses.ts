// Reads HTTP responses as they arrive, without copying or keeping their bodies. One change can send a gigabyte, and a
// client that collected and parsed the responses would be slower than the server.

import { MARKS } from './workload.ts';

const NEWLINE = 10;
const ZERO = 48;

/** Finds the numbers of the marks with one letter, in a body that arrives in pieces. */
export class MarkFinder {
  readonly #letter: number;
  #found: number[] = [];
  #number = 0;
  #missingDigits = 0;

  constructor(letter: string) {
    this.#letter = letter.charCodeAt(0);
  }

  feed(piece: Buffer): void {
    for (let at = 0; at < piece.length; at += 1) {
      if (this.#missingDigits === 0) {
        at = piece.indexOf(this.#letter, at);
        if (at < 0) return;
        [this.#number, this.#missingDigits] = [0, MARKS.digits];
      } else {
        this.#number = 10 * this.#number + (piece[at] ?? 0) - ZERO;
        this.#missingDigits -= 1;
        if (this.#missingDigits === 0) this.#found.push(this.#number);
      }
    }
  }

  /** Returns the numbers that were found since the last call. */
  take(): number[] {
    const found = this.#found;
    [this.#found, this.#missingDigits] = [[], 0];
    return found;
  }
}

export interface ResponseListener {
  head(status: number, version: string | undefined): void;
  /** The piece is valid only during the call. */
  body(piece: Buffer): void;
  /** A response has ended, or an event of a stream. */
  end(): void;
}

/** Splits the bytes of one connection into responses. An event stream is split further, into its events. */
export class ResponseReader {
  readonly #listener: ResponseListener;
  readonly #hasLineEvents: boolean;
  #expected: 'head' | 'body' | 'chunk size' | 'chunk' | 'trailer' = 'head';
  #text = '';
  #missingBytes = 0;
  #isStream = false;
  #endsInNewline = false;

  /** With `hasLineEvents`, the response is a stream in which each line is an event. */
  constructor(listener: ResponseListener, hasLineEvents = false) {
    this.#listener = listener;
    this.#hasLineEvents = hasLineEvents;
  }

  feed(bytes: Buffer): void {
    for (let at = 0; at < bytes.length;) {
      if (this.#expected === 'body' || this.#expected === 'chunk') {
        const piece = bytes.subarray(at, at + this.#missingBytes);
        at += piece.length;
        this.#readPiece(piece);
      } else {
        const end = bytes.indexOf(NEWLINE, at) + 1;
        this.#text += bytes.toString('latin1', at, end || bytes.length);
        if (end === 0) return;
        at = end;
        this.#readLine();
      }
    }
  }

  #readLine(): void {
    const text = this.#text;
    if (this.#expected === 'head' && !text.endsWith('\r\n\r\n')) return;
    this.#text = '';
    if (this.#expected === 'head') this.#readHead(text);
    else if (this.#expected === 'trailer') this.#finish();
    // An empty line ends the previous chunk.
    else if (text !== '\r\n') {
      this.#missingBytes = Number.parseInt(text, 16);
      this.#expected = this.#missingBytes === 0 ? 'trailer' : 'chunk';
    }
  }

  #readHead(head: string): void {
    const length = /^content-length: (\d+)/im.exec(head)?.[1];
    this.#isStream = this.#hasLineEvents || /^content-type: text\/event-stream/im.test(head);
    this.#listener.head(Number(head.slice(9, 12)), /^x-metad-version: (\d+)/im.exec(head)?.[1]);
    [this.#expected, this.#missingBytes] =
      length === undefined ? ['chunk size', 0] : ['body', Number(length)];
    if (length === '0') this.#finish();
  }

  #readPiece(piece: Buffer): void {
    if (this.#isStream) this.#splitEvents(piece);
    else this.#listener.body(piece);
    this.#missingBytes -= piece.length;
    if (this.#missingBytes > 0) return;
    if (this.#expected === 'chunk') this.#expected = 'chunk size';
    else this.#finish();
  }

  #splitEvents(piece: Buffer): void {
    for (let at = 0; at < piece.length;) {
      const end = piece.indexOf(NEWLINE, at) + 1;
      const isEmptyLine = this.#endsInNewline && end === at + 1;
      this.#listener.body(piece.subarray(at, end || piece.length));
      this.#endsInNewline = end > 0;
      at = end || piece.length;
      if (isEmptyLine || (this.#hasLineEvents && end > 0)) this.#listener.end();
    }
  }

  #finish(): void {
    this.#expected = 'head';
    if (!this.#isStream) this.#listener.end();
  }
}
