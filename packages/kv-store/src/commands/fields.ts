// The building blocks of encoded commands. command-layouts.ts lists the fields of each command.

import type { Plain } from './message-pack.ts';
import { isCanonicalPath } from './path.ts';

/** The bytes are not a valid command, or the command cannot be encoded. */
export class CommandFormatError extends Error {
  override readonly name = 'CommandFormatError';
}

/** How a value is stored in a command. */
export interface Field<T> {
  write(value: T): Plain;
  /** Checks a decoded MessagePack value. Throws a CommandFormatError if it is invalid. */
  read(item: unknown): T;
  /** Set if the field is a list of this length, whose items stand directly in the list of its record. */
  readonly inlined?: number;
  /** See `trailing`. */
  readonly isTrailing?: true;
}

export function invalid(message: string): never {
  throw new CommandFormatError(message);
}

/** A text or a small integer, which is stored as it is. */
export function plain<T extends Plain>(read: (item: unknown) => T): Field<T> {
  return { write: (value) => value, read };
}

/** Refuses the values for which `findFault` returns a message. */
export function checked<T>(field: Field<T>, findFault: (value: T) => string | false): Field<T> {
  return {
    write: field.write,
    read(item) {
      const value = field.read(item);
      const fault = findFault(value);
      return fault === false ? value : invalid(fault);
    },
  };
}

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

export function listOf<T>(field: Field<T>): Field<readonly T[]> {
  return { write: (values) => values.map(field.write), read: (item) => readList(item).map(field.read) };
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

/**
 * A field that a later feature level has added to a record. Undefined ones at the end are left out, so that a command
 * that does not use them has the same bytes as in stored logs. Before another field, an empty list stands for undefined.
 */
export function trailing<T>(field: Field<T>): Field<T | undefined> {
  return {
    isTrailing: true,
    write: (value) => (value === undefined ? [] : field.write(value)),
    read: (item) => (Array.isArray(item) && item.length === 0 ? undefined : field.read(item)),
  };
}

/** The fields of an object, in the order in which they are stored. */
export type Layout<T> = { readonly [Name in Exclude<keyof T, 'type'>]: Field<T[Name]> };

/** An object as the list of its fields. With a `tag`, the list begins with the code of the object's type. */
export function record<T>(
  layout: Layout<T>,
  tag?: { readonly type: string; readonly code: number },
): Field<T> {
  const fields = Object.entries<Field<unknown>>(layout);
  return {
    write(object) {
      const items: Plain[] = tag ? [tag.code] : [];
      let length = items.length;
      for (const [name, field] of fields) {
        const value = object[name as keyof T];
        if (field.inlined) items.push(...(field.write(value) as Plain[]));
        else items.push(field.write(value));
        if (!field.isTrailing || value !== undefined) length = items.length;
      }
      return items.slice(0, length);
    },
    read(list) {
      const items = readList(list);
      const object: Record<string, unknown> = tag ? { type: tag.type } : {};
      let at = tag ? 1 : 0;
      for (const [name, field] of fields) {
        if (field.isTrailing && at === items.length) break;
        const value = field.read(field.inlined ? items.slice(at, at + field.inlined) : items[at]);
        at += field.inlined ?? 1;
        if (!field.isTrailing || value !== undefined) object[name] = value;
        // Equal commands must have equal bytes.
        else if (at === items.length)
          invalid(`a command must omit its last field, ${name}, if it has no value`);
      }
      return at === items.length
        ? (object as T)
        : invalid(`expected ${at} fields, but found ${items.length}`);
    },
  };
}

/** One of several types of records, which their codes tell apart. */
export function union<T extends { readonly type: string }>(
  what: string,
  codeOf: (type: T['type']) => number,
  layouts: { readonly [Type in T['type']]: Layout<Extract<T, { readonly type: Type }>> },
): Field<T> {
  const [byType, byCode] = [new Map<string, Field<T>>(), new Map<unknown, Field<T>>()];
  for (const [type, layout] of Object.entries(layouts)) {
    const field = record(layout as Layout<T>, { type, code: codeOf(type) });
    byType.set(type, field);
    byCode.set(codeOf(type), field);
  }
  return {
    write: (value) => byType.get(value.type)?.write(value) ?? invalid(`unknown ${what} type ${value.type}`),
    read(item) {
      const [code] = readList(item);
      return byCode.get(code)?.read(item) ?? invalid(`unknown ${what} code ${Number(code)}`);
    },
  };
}
