import { isUtf8 } from 'node:buffer';

/** Bytes that violate their format. If a peer sent them, its connection is closed. */
export class WireError extends Error {
  override readonly name = 'WireError';
}

/**
 * Reads the subset of msgpack that commands and peer frames use, one value at a time.
 *
 * Both are written with msgpackr but not read with it, because received data can't be trusted. A general decoder
 * creates whatever the bytes describe (extension types, records, any depth of nesting) before the caller can check
 * it. This reader rejects a value of an unexpected type, and allocates no more than the received bytes need.
 */
export class WireReader {
  readonly #bytes: Buffer;
  #position: number;

  constructor(bytes: Uint8Array, start = 0) {
    this.#bytes = Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
    this.#position = start;
  }

  /** Whether the next value is an integer of one byte: 0 to 127. */
  get isAtFixint(): boolean {
    return (this.#bytes[this.#position] ?? NIL) <= POSITIVE_FIXINT_MAX;
  }

  get isAtArray(): boolean {
    const type = this.#bytes[this.#position] ?? NIL;
    return (type >= FIXARRAY && type <= FIXARRAY_MAX) || type === ARRAY16 || type === ARRAY32;
  }

  /** Reads a non-negative safe integer. */
  integer(): number {
    const type = this.#byte();
    if (type <= POSITIVE_FIXINT_MAX) return type;
    switch (type) {
      case UINT8:
        return this.#byte();
      case UINT16:
        return this.#bytes.readUInt16BE(this.#skip(2));
      case UINT32:
        return this.#bytes.readUInt32BE(this.#skip(4));
      // msgpackr writes integers above 32 bits as doubles, which represent every safe integer exactly.
      case FLOAT64:
        return safeInteger(this.#bytes.readDoubleBE(this.#skip(8)));
      default:
        throw mismatch('a non-negative integer', type);
    }
  }

  boolean(): boolean {
    const type = this.#byte();
    if (type !== TRUE && type !== FALSE) throw mismatch('a boolean', type);
    return type === TRUE;
  }

  /** Skips the next value if it is nil, and returns whether it was. */
  skipNil(): boolean {
    if (this.#bytes[this.#position] !== NIL) return false;
    this.#position += 1;
    return true;
  }

  string(): string {
    const start = this.#skip(this.#stringLength());
    const text = this.#bytes.toString('utf8', start, this.#position);
    // Invalid bytes become U+FFFD, so only a text with that character needs the slower check.
    if (text.includes('\ufffd') && !isUtf8(this.#bytes.subarray(start, this.#position)))
      throw new WireError('a string is not UTF-8');
    return text;
  }

  skipString(): void {
    this.#skip(this.#stringLength());
  }

  /** Returns a copy of the bytes, so that keeping them does not keep the whole frame in memory. */
  binary(): Uint8Array {
    const start = this.#skip(this.#binaryLength());
    return new Uint8Array(this.#bytes.subarray(start, this.#position));
  }

  /** Returns a view of the bytes. It keeps the whole frame in memory. */
  view(): Uint8Array {
    const start = this.#skip(this.#binaryLength());
    return new Uint8Array(this.#bytes.buffer, this.#bytes.byteOffset + start, this.#position - start);
  }

  /** Reads the header of an array. Returns the number of values that follow. */
  array(): number {
    const type = this.#byte();
    if (type >= FIXARRAY && type <= FIXARRAY_MAX) return this.#count(type - FIXARRAY);
    if (type === ARRAY16) return this.#count(this.#bytes.readUInt16BE(this.#skip(2)));
    if (type === ARRAY32) return this.#count(this.#bytes.readUInt32BE(this.#skip(4)));
    throw mismatch('an array', type);
  }

  /** Reads the header of an array that must have exactly `length` values. */
  tuple(length: number): void {
    const found = this.array();
    if (found !== length) throw new WireError(`expected ${length} fields, found ${found}`);
  }

  /** Reads the header of a map. Returns the number of pairs that follow. */
  map(): number {
    const type = this.#byte();
    if (type >= FIXMAP && type <= FIXMAP_MAX) return this.#count(type - FIXMAP);
    if (type === MAP16) return this.#count(this.#bytes.readUInt16BE(this.#skip(2)));
    if (type === MAP32) return this.#count(this.#bytes.readUInt32BE(this.#skip(4)));
    throw mismatch('a map', type);
  }

  /** Throws a {@link WireError} if there is more data. */
  end(): void {
    const left = this.#bytes.length - this.#position;
    if (left > 0) throw new WireError(`${left} unexpected bytes follow the last MessagePack value`);
  }

  #stringLength(): number {
    const type = this.#byte();
    if (type >= FIXSTR && type <= FIXSTR_MAX) return type - FIXSTR;
    if (type === STR8) return this.#byte();
    if (type === STR16) return this.#bytes.readUInt16BE(this.#skip(2));
    if (type === STR32) return this.#bytes.readUInt32BE(this.#skip(4));
    throw mismatch('a string', type);
  }

  #binaryLength(): number {
    const type = this.#byte();
    if (type === BIN8) return this.#byte();
    if (type === BIN16) return this.#bytes.readUInt16BE(this.#skip(2));
    if (type === BIN32) return this.#bytes.readUInt32BE(this.#skip(4));
    throw mismatch('bytes', type);
  }

  /**
   * Every value has at least one byte. So a count above the remaining bytes is rejected before anything is allocated.
   */
  #count(length: number): number {
    if (length > this.#bytes.length - this.#position) throw truncated();
    return length;
  }

  #byte(): number {
    const value = this.#bytes[this.#position];
    if (value === undefined) throw truncated();
    this.#position += 1;
    return value;
  }

  /** Skips `length` bytes and returns their start. */
  #skip(length: number): number {
    const start = this.#position;
    if (length > this.#bytes.length - start) throw truncated();
    this.#position = start + length;
    return start;
  }
}

function safeInteger(value: number): number {
  if (!Number.isSafeInteger(value) || value < 0)
    throw new WireError(`${value} is not a non-negative safe integer`);
  return value;
}

function mismatch(expected: string, type: number): WireError {
  return new WireError(`expected ${expected}, found a value of type 0x${type.toString(16)}`);
}

function truncated(): WireError {
  return new WireError('the MessagePack data ends in the middle of a value');
}

// First bytes of msgpack values, from the msgpack specification.
const POSITIVE_FIXINT_MAX = 0x7f;
const FIXMAP = 0x80;
const FIXMAP_MAX = 0x8f;
const FIXARRAY = 0x90;
const FIXARRAY_MAX = 0x9f;
const FIXSTR = 0xa0;
const FIXSTR_MAX = 0xbf;
const NIL = 0xc0;
const FALSE = 0xc2;
const TRUE = 0xc3;
const BIN8 = 0xc4;
const BIN16 = 0xc5;
const BIN32 = 0xc6;
const FLOAT64 = 0xcb;
const UINT8 = 0xcc;
const UINT16 = 0xcd;
const UINT32 = 0xce;
const STR8 = 0xd9;
const STR16 = 0xda;
const STR32 = 0xdb;
const ARRAY16 = 0xdc;
const ARRAY32 = 0xdd;
const MAP16 = 0xde;
const MAP32 = 0xdf;
