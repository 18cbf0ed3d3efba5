import type { z } from 'zod';
import type { AccessRule, Change, Refusal } from '../../client/documents.ts';
import type { Mapping } from '../../client/managed-records.ts';
import type { Remedy } from '../../client/problem-details.ts';

// Each schema of a JSON body is tied to a type of the typed client with `satisfies ShapeOf<…>`, so `tsc` fails if only one
// side changes. The types in this file cover the cases in which the plain `ShapeOf` of `schemas.ts` does not fit.

/** Like `ShapeOf`, for a type that the OpenAPI document describes less exactly than the client does. See `Widened`. */
export type WideShapeOf<Document> = ShapeFor<WidenedParts<Document>>;

/** Like `SchemaOf`, for a type that the OpenAPI document describes less exactly than the client does. */
export type WideSchemaOf<Document> = z.ZodType<Widened<Document>>;

/**
 * Add this to the `satisfies` clause of a schema that is declared elsewhere:
 * `ISSUER.shape satisfies ShapeOf<T> & NoExtras<typeof ISSUER, T>`. Without it, the compiler finds an extra field only
 * if the checked object literal itself contains that field.
 */
export type NoExtras<Schema extends z.ZodObject, Document> = Record<
  Exclude<keyof Schema['shape'], keyof Document>,
  never
>;

/** For `WideShapeOf`: checks only the names of these fields, because other code checks their values. */
export type Untyped<Document, Names extends keyof Document> = {
  [Name in keyof Document]: Name extends Names ? unknown : Document[Name];
};

/** One object with the fields of all variants of a union. A field that is missing from some variants is optional. */
export type Merged<Union> = Pick<Union, keyof Union> & {
  readonly [Name in Exclude<NamesIn<Union>, keyof Union>]?: FieldOf<Union, Name>;
};

type NamesIn<Union> = Union extends unknown ? keyof Union : never;
type FieldOf<Union, Name> = Union extends unknown ? Union[Name & keyof Union] : never;

type ShapeFor<Document> = { readonly [Name in keyof Document]-?: z.ZodType<Document[Name]> };

/**
 * A type of the client, widened to what the OpenAPI document says. The document is less exact in these ways, at any
 * depth:
 *
 * - Trees (data, mappings, old values) are any JSON value, because generators produce unusable code for recursive
 *   schemas.
 * - The names of remedies and of the causes of refusals are any string.
 * - A `Change` is one object for all kinds, with any value before and after.
 * - The `mode` of a rule may be null or absent, because requests and responses share one schema.
 */
type Widened<Value> = [Mapping[string]] extends [Value]
  ? unknown
  : true extends Includes<Value, Remedy> | Includes<Value, Refusal['cause']>
    ? Value | string
    : WidenedParts<Value>;

type Includes<Value, Names> = [Names] extends [Value] ? true : false;

type WidenedParts<Value> = Value extends readonly (infer Item)[]
  ? readonly Widened<Item>[]
  : Value extends Change
    ? WidenedFields<Untyped<Merged<Change>, 'before' | 'after'>>
    : Value extends AccessRule
      ? WidenedFields<Omit<Value, 'mode'> & { readonly mode?: Value['mode'] | null }>
      : WidenedFields<Value>;

/** The type of zod's optional fields includes `undefined`, which JSON does not have. */
type WidenedFields<Value> = {
  [Name in keyof Value]: Widened<Value[Name]> | (undefined extends Value[Name] ? undefined : never);
};
