// Reads and writes the fields that several commands share. Each `read…` function checks a decoded MessagePack value,
// and throws a CommandFormatError if it is invalid.

import type { Plain } from './message-pack.ts';
import { isCanonicalPath, ROOT } from './path.ts';
import type { AccessMode, AccessRule, Leaf } from './state-content.ts';

/** The bytes are not a valid command, or the command cannot be encoded. */
export class CommandFormatError extends Error {
  override readonly name = 'CommandFormatError';
}

/**
 * Like `flatMap`, but several times faster. Speed matters here: a thread that serves requests encodes a large write
 * without yielding.
 */
export function flatPairs<T>(items: readonly T[], pairOf: (item: T) => readonly [Plain, Plain]): Plain[] {
  const flat = new Array<Plain>(2 * items.length);
  let at = 0;
  for (const item of items) {
    const pair = pairOf(item);
    flat[at++] = pair[0];
    flat[at++] = pair[1];
  }
  return flat;
}

export function isFlag(value: unknown): value is 0 | 1 {
  return value === 0 || value === 1;
}

export function readLeaves(value: unknown): Leaf[] {
  return readPairs(value, (path, leaf) => {
    if (path === ROOT) throw new CommandFormatError('the root cannot have a value');
    return [readPath(path), readText(leaf)];
  });
}

export function readRules(value: unknown): AccessRule[] {
  return readPairs(value, (path, mode) => ({ path: readPath(path), mode: readAccessMode(mode) }));
}

function readAccessMode(value: unknown): AccessMode {
  if (value !== 0 && value !== 1)
    throw new CommandFormatError('the mode of an access rule must be 0 (forbid) or 1 (allow)');
  return value;
}

export function readPath(value: unknown): string {
  const path = readText(value);
  if (!isCanonicalPath(path)) throw new CommandFormatError(`not a canonical path: ${JSON.stringify(path)}`);
  return path;
}

export function readText(value: unknown): string {
  if (typeof value !== 'string') throw new CommandFormatError('expected a string');
  // UTF-8 has no lone surrogates: two different strings would become the same one on disk.
  if (!value.isWellFormed()) throw new CommandFormatError('a string is not valid Unicode');
  return value;
}

export function readList(value: unknown): readonly unknown[] {
  if (!Array.isArray(value)) throw new CommandFormatError('expected a list');
  return value;
}

/** Reads a flat list of pairs. */
export function readPairs<T>(value: unknown, read: (first: unknown, second: unknown) => T): T[] {
  const flat = readList(value);
  if (flat.length % 2 !== 0) throw new CommandFormatError('a list of pairs has an odd length');
  const pairs = new Array<T>(flat.length / 2);
  for (let at = 0; at < flat.length; at += 2) pairs[at / 2] = read(flat[at], flat[at + 1]);
  return pairs;
}

export function readFlag(value: unknown): boolean {
  if (!isFlag(value)) throw new CommandFormatError('a boolean field must be 0 or 1');
  return value === 1;
}

export function onlyField(fields: readonly unknown[]): unknown {
  if (fields.length !== 1)
    throw new CommandFormatError(`the command has ${fields.length} fields, but must have 1`);
  return fields[0];
}

export function readWholeNumber(value: unknown): number {
  const number = Number(value);
  if (Number.isSafeInteger(number) && number >= 0 && String(number) === value) return number;
  throw new CommandFormatError('expected a whole number');
}
