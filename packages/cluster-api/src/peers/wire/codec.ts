// The building blocks of frames. A frame is read directly from its bytes, so that nothing is created before it is checked.

import {
  type Codec as AnyCodec,
  Combinators,
  type Layout,
  WireError,
  type WireReader,
} from '@metad/kv-store/internal';

/** How a value is sent. */
export type Codec<T, Owner = unknown> = AnyCodec<T, WireReader, unknown, Owner>;

export function malformed(message: string): never {
  throw new WireError(message);
}

const COMBINATORS = new Combinators<WireReader, unknown>({
  fail: malformed,
  length: (reader) => reader.array(),
  item: (reader) => reader,
  // So only the last field of a record can be `trailing`.
  isOmitted: () => false,
});

export const { checked, inlined, listOf, mapped, plain, record, trailing } = COMBINATORS;

export const INTEGER = plain((reader) => reader.integer());
export const TEXT = plain((reader) => reader.string());
export const FLAG = plain((reader) => reader.boolean());
export const BYTES = plain((reader) => reader.binary());
/** Bytes that are not copied. They keep the whole frame in memory. */
export const VIEW = plain((reader) => reader.view());

export function matching(form: RegExp): Codec<string> {
  return checked(TEXT, (text) => !form.test(text) && `a string does not match ${form}`);
}

export function oneOf<T extends string>(values: readonly T[], what: string): Codec<T> {
  return checked(TEXT, (text) => !values.includes(text as T) && `unknown ${what}`) as Codec<T>;
}

export function nullable<T>(codec: Codec<T>): Codec<T | null> {
  return {
    write: (value) => (value === null ? null : codec.write(value)),
    read: (reader) => (reader.skipNil() ? null : codec.read(reader)),
  };
}

/** Reads an array, and each of its values with `readOne`. */
export function readList<T>(reader: WireReader, readOne: (reader: WireReader) => T): T[] {
  const list: T[] = [];
  for (let left = reader.array(); left > 0; left -= 1) list.push(readOne(reader));
  return list;
}

type Typed = { readonly type: string };
type LayoutOf<T, Type> = Layout<Extract<T, { readonly type: Type }>, WireReader, unknown>;

/** One of several types of objects, as `[number, …fields]`. */
export function numbered<T extends Typed>(
  what: string,
  types: { readonly [Type in T['type']]: readonly [number, LayoutOf<T, Type>] },
): Codec<T> {
  const variants = Object.entries<readonly [number, object]>(types).map(
    ([type, rest]) => [type, ...rest] as const,
  );
  return COMBINATORS.tagged(what, INTEGER.read, variants);
}

/** Like `numbered`, but sends the name of the type. This suits rare values. */
export function named<T extends Typed>(
  what: string,
  types: { readonly [Type in T['type']]: LayoutOf<T, Type> },
): Codec<T> {
  const variants = Object.entries<object>(types).map(([type, layout]) => [type, type, layout] as const);
  return COMBINATORS.tagged(what, TEXT.read, variants);
}
