// The building blocks of frames. Each frame lists its fields once, for both directions. Reading checks every field,
// because the bytes come from another process.

import { WireError, type WireReader } from '@metad/kv-store/internal';

/** How a value is sent. */
export interface Codec<T, Owner = unknown> {
  /** Returns the value for msgpackr to write. */
  readonly write: (value: T) => unknown;
  /** Throws a {@link WireError} unless a well-formed value comes next. `owner` has the fields that precede it. */
  readonly read: (reader: WireReader, owner?: Owner) => T;
  /** Set if the value is a list of this length, whose items stand directly in the list of its record. */
  readonly inlined?: number;
  readonly isTrailing?: true;
}

export function malformed(message: string): never {
  throw new WireError(message);
}

/** A value that msgpackr writes as it is. */
export function plain<T>(read: (reader: WireReader) => T): Codec<T> {
  return { write: (value) => value, read };
}

export const INTEGER = plain((reader) => reader.integer());
export const TEXT = plain((reader) => reader.string());
export const FLAG = plain((reader) => reader.boolean());
export const BYTES = plain((reader) => reader.binary());
/** Bytes that are not copied. They keep the whole frame in memory. */
export const VIEW = plain((reader) => reader.view());

/** Sends a value in another form. `fromWire` may also check what it receives. */
export function mapped<T, Wire>(
  codec: Codec<Wire>,
  toWire: (value: T) => NoInfer<Wire>,
  fromWire: (wire: Wire) => T,
): Codec<T> {
  return {
    ...codec,
    write: (value) => codec.write(toWire(value)),
    read: (reader) => fromWire(codec.read(reader)),
  };
}

export function checked<T>(codec: Codec<T>, isValid: (value: T) => boolean, message: string): Codec<T> {
  return mapped(
    codec,
    (value: T) => value,
    (value) => (isValid(value) ? value : malformed(message)),
  );
}

export function matching(form: RegExp): Codec<string> {
  return checked(TEXT, (text) => form.test(text), `a string does not match ${form}`);
}

export function oneOf<T extends string>(values: readonly T[], what: string): Codec<T> {
  return plain((reader) => {
    const text = reader.string();
    return values.find((one) => one === text) ?? malformed(`unknown ${what}`);
  });
}

export function nullable<T>(codec: Codec<T>): Codec<T | null> {
  return {
    write: (value) => (value === null ? null : codec.write(value)),
    read: (reader) => (reader.skipNil() ? null : codec.read(reader)),
  };
}

/** The last field of a record, which is left out if it is undefined. */
export function trailing<T>(codec: Codec<T>): Codec<T | undefined> {
  return { ...(codec as Codec<T | undefined>), isTrailing: true };
}

/** Reads an array, and each of its values with `readOne`. */
export function readList<T>(reader: WireReader, readOne: (reader: WireReader) => T): T[] {
  const list: T[] = [];
  for (let left = reader.array(); left > 0; left -= 1) list.push(readOne(reader));
  return list;
}

export function listOf<T>(codec: Codec<T>): Codec<readonly T[]> {
  return { write: (values) => values.map(codec.write), read: (reader) => readList(reader, codec.read) };
}

/** The fields of an object, in the order in which they are sent. */
type Layout<T> = { readonly [Name in Exclude<keyof T, 'type'>]: Codec<T[Name], T> };
type Fields = readonly (readonly [name: string, codec: Codec<unknown>])[];

function writeFields(fields: Fields, object: unknown, items: unknown[]): unknown[] {
  for (const [name, codec] of fields) {
    const value = (object as Record<string, unknown>)[name];
    if (codec.isTrailing && value === undefined) break;
    if (codec.inlined) items.push(...(codec.write(value) as unknown[]));
    else items.push(codec.write(value));
  }
  return items;
}

/** Reads `count` values into `object`. */
function readFields<T>(
  fields: Fields,
  reader: WireReader,
  count: number,
  object: Record<string, unknown>,
): T {
  let taken = 0;
  for (const [name, codec] of fields) {
    if (codec.isTrailing && taken === count) break;
    object[name] = codec.read(reader, object);
    taken += codec.inlined ?? 1;
  }
  return taken === count ? (object as T) : malformed(`expected ${taken} fields, found ${count}`);
}

/** An object as the list of its fields. */
export function record<T>(layout: Layout<T>): Codec<T> {
  const fields: Fields = Object.entries(layout);
  return {
    write: (object) => writeFields(fields, object, []),
    read: (reader) => readFields(fields, reader, reader.array(), {}),
  };
}

/** An object whose fields stand directly in the list of the enclosing record. */
export function inlined<T>(layout: Layout<T>): Codec<T> {
  const fields: Fields = Object.entries(layout);
  return {
    ...record(layout),
    inlined: fields.length,
    read: (reader) => readFields(fields, reader, fields.length, {}),
  };
}

type Typed = { readonly type: string };
type LayoutOf<T, Type> = Layout<Extract<T, { readonly type: Type }>>;

/** One of several types of objects, as `[number, …fields]`. A number is never reused for another type. */
export function numbered<T extends Typed>(
  what: string,
  types: { readonly [Type in T['type']]: readonly [number, LayoutOf<T, Type>] },
): Codec<T> {
  return union(what, INTEGER, Object.entries<readonly [number, object]>(types));
}

/** Like `numbered`, but sends the name of the type. This suits rare values. */
export function named<T extends Typed>(
  what: string,
  types: { readonly [Type in T['type']]: LayoutOf<T, Type> },
): Codec<T> {
  const entries = Object.entries<object>(types);
  return union(
    what,
    TEXT,
    entries.map(([type, layout]) => [type, [type, layout]]),
  );
}

function union<T extends Typed, Tag>(
  what: string,
  tags: Codec<Tag>,
  types: [string, readonly [Tag, object]][],
): Codec<T> {
  const variants = types.map(([type, [tag, layout]]) => ({ type, tag, fields: Object.entries(layout) }));
  const byType = new Map(variants.map((variant) => [variant.type, variant]));
  const byTag = new Map(variants.map((variant) => [variant.tag, variant]));
  const unknown = (tag: unknown) => malformed(`unknown ${what} ${JSON.stringify(String(tag).slice(0, 40))}`);
  return {
    write(object) {
      const { tag, fields } = byType.get(object.type) ?? unknown(object.type);
      return writeFields(fields, object, [tag]);
    },
    read(reader) {
      const [length, tag] = [reader.array(), tags.read(reader)];
      const { type, fields } = byTag.get(tag) ?? unknown(tag);
      return readFields(fields, reader, length - 1, { type });
    },
  };
}
