// The building blocks of encoded commands. command-layouts.ts lists the fields of each command.

import { type Layout as AnyLayout, type Codec, Combinators } from './codec.ts';
import type { Plain } from './message-pack.ts';
import { isCanonicalPath } from './path.ts';

/** The bytes are not a valid command, or the command cannot be encoded. */
export class CommandFormatError extends Error {
  override readonly name = 'CommandFormatError';
}

/** How a value is stored in a command. `read` checks a decoded MessagePack value. */
export type Field<T> = Codec<T, unknown, Plain>;
export type Layout<T> = AnyLayout<T, unknown, Plain>;

export function invalid(message: string): never {
  throw new CommandFormatError(message);
}

const COMBINATORS = new Combinators<unknown, Plain>({
  fail: invalid,
  length: (list) => readList(list).length,
  item: (list, at, count) => (count ? readList(list).slice(at, at + count) : readList(list)[at]),
  isOmitted: (item) => Array.isArray(item) && item.length === 0,
});

export const { checked, listOf, plain, record, trailing } = COMBINATORS;

export const TEXT = plain((item) => {
  if (typeof item !== 'string') return invalid('expected a string');
  // UTF-8 has no lone surrogates: two different strings would become the same one on disk.
  return item.isWellFormed() ? item : invalid('a string is not valid Unicode');
});

export const PATH = checked(
  TEXT,
  (path) => !isCanonicalPath(path) && `not a canonical path: ${JSON.stringify(path)}`,
);

/**
 * A string of decimal digits. Equal commands must have equal bytes, and MessagePack has several forms for an integer
 * above 127.
 */
export const WHOLE_NUMBER: Field<number> = {
  write: String,
  read(item) {
    const number = Number(item);
    const isValid = Number.isSafeInteger(number) && number >= 0 && String(number) === item;
    return isValid ? number : invalid('expected a whole number');
  },
};

export const FLAG: Field<boolean> = {
  write: Number,
  read: (item) => (item === 0 || item === 1 ? item === 1 : invalid('a boolean field must be 0 or 1')),
};

export function oneOf<T extends Plain>(values: readonly T[], what: string): Field<T> {
  return plain((item) => values.find((one) => one === item) ?? invalid(`unknown ${what}`));
}

/** Like `oneOf`, but stores the index of the value. */
export function indexIn<T>(values: readonly T[], what: string): Field<T> {
  return {
    write: (value) => values.indexOf(value),
    read: (item) => (typeof item === 'number' ? values[item] : undefined) ?? invalid(`unknown ${what}`),
  };
}

/** Stores null as `none`. */
export function nullable<T>(field: Field<T>, none: 0 | '' = 0): Field<T | null> {
  return {
    write: (value) => (value === null ? none : field.write(value)),
    read: (item) => (item === none ? null : field.read(item)),
  };
}

export function readList(item: unknown): readonly unknown[] {
  return Array.isArray(item) ? item : invalid('expected a list');
}

/**
 * A flat list of pairs. It is built without `flatMap`, which is several times slower: a thread that serves requests
 * encodes a large write without yielding.
 */
export function pairsOf<A, B>(first: Field<A>, second: Field<B>): Field<readonly (readonly [A, B])[]> {
  return {
    write(pairs) {
      const flat = new Array<Plain>(2 * pairs.length);
      let at = 0;
      for (const pair of pairs) {
        flat[at++] = first.write(pair[0]);
        flat[at++] = second.write(pair[1]);
      }
      return flat;
    },
    read(item) {
      const flat = readList(item);
      if (flat.length % 2 !== 0) invalid('a list of pairs has an odd length');
      const pairs = new Array<[A, B]>(flat.length / 2);
      for (let at = 0; at < flat.length; at += 2)
        pairs[at / 2] = [first.read(flat[at]), second.read(flat[at + 1])];
      return pairs;
    },
  };
}

/** A value that may be undefined: a list with the value, or an empty list. */
export function optional<T>(field: Field<T>): Field<T | undefined> {
  return {
    write: (value) => (value === undefined ? [] : [field.write(value)]),
    read(item) {
      const items = readList(item);
      if (items.length > 1) invalid('an optional field has more than one value');
      return items.length === 0 ? undefined : field.read(items[0]);
    },
  };
}

/** One of several types of records, which their codes tell apart. */
export function union<T extends { readonly type: string }>(
  what: string,
  codeOf: (type: T['type']) => number,
  layouts: { readonly [Type in T['type']]: Layout<Extract<T, { readonly type: Type }>> },
): Field<T> {
  const variants = Object.entries<object>(layouts).map(
    ([type, layout]) => [type, codeOf(type), layout] as const,
  );
  return COMBINATORS.tagged(what, (code) => code, variants);
}
