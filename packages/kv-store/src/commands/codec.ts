// The building blocks of the two MessagePack formats: commands (fields.ts), and cluster-api's frames between nodes. A layout
// lists the fields of an object once, for both directions. Reading checks every field, because the bytes come from
// another process.

/** Writes a value as an `Item` for msgpackr, and reads it from a `Source`. */
export interface Codec<T, Source, Item, Owner = unknown> {
  write(value: T): Item;
  /** Throws the format's error if the value is invalid. `owner` has the fields that precede the value. */
  read(source: Source, owner?: Owner): T;
  /** Set if the value is a list of this length, whose items stand directly in the list of its record. */
  readonly inlined?: number;
  /** See `Combinators.trailing`. */
  readonly isTrailing?: true;
}

/** The fields of an object, in the order in which they are written. */
export type Layout<T, Source, Item> = {
  readonly [Name in Exclude<keyof T, 'type'>]: Codec<T[Name], Source, Item, T>;
};

/** How a format reads lists. A `Source` is a decoded value, or a reader that is positioned before the value. */
export interface Format<Source> {
  fail(message: string): never;
  /** Begins to read a list, and returns its length. */
  length(list: Source): number;
  /** Returns the item `at`, or with `count` the list of so many items from there. Items are read in order. */
  item(list: Source, at: number, count?: number): Source;
  /** Whether an item stands for an undefined `trailing` field. */
  isOmitted(item: Source): boolean;
}

type Fields<Source, Item> = readonly (readonly [name: string, codec: Codec<unknown, Source, Item>])[];

/** Builds the codecs of one format. `Item` must include lists of items. The functions are bound. */
export class Combinators<Source, Item> {
  readonly #format: Format<Source>;

  constructor(format: Format<Source>) {
    this.#format = format;
  }

  /** A value that msgpackr writes as it is. */
  readonly plain = <T extends Item>(read: (source: Source) => T): Codec<T, Source, Item> => ({
    write: (value) => value,
    read,
  });

  /** Writes a value in another form. `fromForm` may also check what it receives. */
  readonly mapped = <T, Form>(
    codec: Codec<Form, Source, Item>,
    toForm: (value: T) => NoInfer<Form>,
    fromForm: (form: Form) => T,
  ): Codec<T, Source, Item> => ({
    ...codec,
    write: (value) => codec.write(toForm(value)),
    read: (source) => fromForm(codec.read(source)),
  });

  /** Refuses the values for which `findFault` returns a message. */
  readonly checked = <T>(
    codec: Codec<T, Source, Item>,
    findFault: (value: T) => string | false,
  ): Codec<T, Source, Item> => ({
    ...codec,
    read: (source) => {
      const value = codec.read(source);
      const fault = findFault(value);
      return fault === false ? value : this.#format.fail(fault);
    },
  });

  readonly listOf = <T>(codec: Codec<T, Source, Item>): Codec<readonly T[], Source, Item> => ({
    write: (values) => values.map(codec.write) as Item,
    read: (list) => {
      const values: T[] = [];
      const length = this.#format.length(list);
      for (let at = 0; at < length; at += 1) values.push(codec.read(this.#format.item(list, at)));
      return values;
    },
  });

  /**
   * A field that was added to a record later. Undefined ones at the end are left out, so that an object that does not use
   * them keeps its bytes. Before another field, an empty list stands for undefined, if the format can read that.
   */
  readonly trailing = <T>(codec: Codec<T, Source, Item>): Codec<T | undefined, Source, Item> => ({
    ...codec,
    isTrailing: true,
    read: (source) => (this.#format.isOmitted(source) ? undefined : codec.read(source)),
  });

  /** An object as the list of its fields. */
  readonly record = <T>(layout: Layout<T, Source, Item>): Codec<T, Source, Item> => {
    const fields: Fields<Source, Item> = Object.entries(layout);
    return {
      write: (object) => writeFields(fields, object, []),
      read: (list) => this.#readFields(fields, list, this.#format.length(list)),
    };
  };

  /** An object whose fields stand directly in the list of the enclosing record. */
  readonly inlined = <T>(layout: Layout<T, Source, Item>): Codec<T, Source, Item> => {
    const fields: Fields<Source, Item> = Object.entries(layout);
    return {
      write: (object) => writeFields(fields, object, []),
      read: (list) => this.#readFields(fields, list, fields.length),
      inlined: fields.length,
    };
  };

  /** One of several types of objects, as `[tag, …fields]`. A tag is never reused for another type. */
  readonly tagged = <T extends { readonly type: string }>(
    what: string,
    readTag: (source: Source) => unknown,
    types: readonly (readonly [type: string, tag: Item, layout: object])[],
  ): Codec<T, Source, Item> => {
    const format = this.#format;
    const variants = types.map(([type, tag, layout]) => ({ type, tag, fields: Object.entries(layout) }));
    const byType = new Map(variants.map((variant) => [variant.type, variant]));
    const byTag = new Map<unknown, (typeof variants)[number]>(
      variants.map((variant) => [variant.tag, variant]),
    );
    const unknown = (tag: unknown) =>
      format.fail(`unknown ${what} ${JSON.stringify(String(tag).slice(0, 40))}`);
    return {
      write(object) {
        const { tag, fields } = byType.get(object.type) ?? unknown(object.type);
        return writeFields(fields, object, [tag]);
      },
      read: (list) => {
        const length = format.length(list);
        const tag = readTag(format.item(list, 0));
        const { type, fields } = byTag.get(tag) ?? unknown(tag);
        return this.#readFields(fields, list, length, type);
      },
    };
  };

  /** With a `type`, the first item of the list is a tag that has already been read. */
  #readFields<T>(fields: Fields<Source, Item>, list: Source, length: number, type?: string): T {
    const format = this.#format;
    const object: Record<string, unknown> = type === undefined ? {} : { type };
    let at = type === undefined ? 0 : 1;
    for (const [name, codec] of fields) {
      if (codec.isTrailing && at === length) break;
      const value = codec.read(format.item(list, at, codec.inlined), object);
      at += codec.inlined ?? 1;
      if (!codec.isTrailing || value !== undefined) object[name] = value;
      // Equal commands must have equal bytes.
      else if (at === length) format.fail(`a record must omit its last field, ${name}, if it has no value`);
    }
    return at === length ? (object as T) : format.fail(`expected ${at} fields, but found ${length}`);
  }
}

function writeFields<Source, Item>(fields: Fields<Source, Item>, object: unknown, items: unknown[]): Item {
  let omitted = 0;
  for (const [name, codec] of fields) {
    const value = (object as Record<string, unknown>)[name];
    if (codec.isTrailing && value === undefined) {
      omitted += 1;
      continue;
    }
    for (; omitted > 0; omitted -= 1) items.push([]);
    if (codec.inlined) items.push(...(codec.write(value) as unknown[]));
    else items.push(codec.write(value));
  }
  return items as Item;
}
