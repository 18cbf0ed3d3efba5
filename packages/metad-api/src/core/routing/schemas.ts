import type { RouteConfig } from '@hono/zod-openapi';
import { z } from 'zod';
import type { Scope } from '../credentials/credential.ts';
import type { Content } from './context.ts';
import type { JsonValue } from './json-body.ts';

// Short forms for the parts of a route's declaration.

/** Matches the rest of a path, with its slashes. */
export const REST = ':path{[^]+}';

/**
 * The `security` of a route: any one of the scopes is enough. With `byPath`, a credential that is limited to some paths
 * may use the route, and the handler must check each path that it reads or writes. An open route has `security: []`.
 *
 * @example
 * createRoute({ method: 'get', path: '/v1/things', ...needs(['read']), responses })
 */
export function needs(
  scopes: readonly Scope[],
  { byPath = false } = {},
): Required<Pick<RouteConfig, 'security'>> {
  // The empty alternative stands for a port without a token.
  const security = [{}, ...scopes.map((scope) => ({ token: [scope] }))];
  return { security, ...(byPath ? { 'x-limited-to-paths': true } : {}) };
}

export function jsonBody<Schema extends z.ZodType>(schema: Schema, { required = true } = {}) {
  return { required, content: { 'application/json': { schema } } };
}

/** One of the `responses` of a route. The errors of the port are added to every route. */
export function response(description: string, content?: Content): { description: string } {
  if (content === undefined) return { description };
  const entries = Object.entries(content).map(([type, schema]) => [type, { schema }]);
  // The type leaves the content out, or Hono would demand a typed response instead of that of `respond`.
  const described = { description, content: Object.fromEntries(entries) };
  return described;
}

/**
 * The schema of a query. An empty parameter is treated as absent, unless it is an enum or a list. A list may be
 * repeated.
 */
export function queryOf<Query>(shape: z.ZodType<Query>): z.ZodPipe<z.core.$ZodType, z.ZodType<Query>> {
  const names = namesIn(shape);
  let described: z.core.JSONSchema.JSONSchema['properties'];
  const normalize = ([name, value]: [string, unknown]): [string, unknown][] => {
    if (!names.includes(name)) return [];
    if (value !== '' && !Array.isArray(value)) return [[name, value]];
    described ??= z.toJSONSchema(shape, { io: 'output', unrepresentable: 'any' }).properties;
    const { type, enum: choices } = Object(described?.[name]);
    if (type === 'array') return [[name, String(value)]];
    return value === '' && choices === undefined ? [] : [[name, value]];
  };
  return z.preprocess((given) => Object.fromEntries(Object.entries(Object(given)).flatMap(normalize)), shape);
}

/** A parameter of a query that is off unless it is "true". */
export const SWITCH = z.enum(['true', 'false'], 'expected "true" or "false"').optional();

/** Returns the parameter names in the schema of a query or of headers. */
export function namesIn(schema: unknown): string[] {
  if (schema instanceof z.ZodPipe) return [...namesIn(schema.in), ...namesIn(schema.out)];
  return schema instanceof z.ZodObject ? Object.keys(schema.shape) : [];
}

/** For each result of `jsonDescribedBy`, the schema that the OpenAPI document shows in its place. */
const descriptions = new WeakMap<z.ZodType, z.ZodType>();

/**
 * Accepts any JSON document. The handler must check it, and can give better error messages than zod. `description` only
 * appears in the OpenAPI document.
 */
export function jsonDescribedBy(description: z.ZodType): z.ZodType<JsonValue> {
  const document: z.ZodType<JsonValue> = z.any();
  descriptions.set(document, description);
  return document;
}

/** Returns the schema that describes a document to clients. */
export function descriptionOf(schema: z.ZodType): z.ZodType {
  return descriptions.get(schema) ?? schema;
}

/**
 * Ties a schema to a type of the client, which must not depend on zod: `z.object({ … } satisfies ShapeOf<Reader>)`.
 * Both have the same fields. The client's fields may be wider or optional.
 */
export type ShapeOf<Document> = { readonly [Name in keyof Document]-?: SchemaOf<Document[Name]> };

/** A schema that produces only values of the given type of the typed client. */
export type SchemaOf<Document> = z.ZodType<WithUndefined<Document>>;

/** The type of zod's optional fields includes `undefined`, which JSON does not have. */
type WithUndefined<Value> = Value extends readonly (infer Item)[]
  ? readonly WithUndefined<Item>[]
  : {
      [Name in keyof Value]: WithUndefined<Value[Name]> | (undefined extends Value[Name] ? undefined : never);
    };

/** A whole number in a query, such as `5` or `5.0`. */
export function wholeNumber({ min, max }: { readonly min: number; readonly max: number }, expected: string) {
  const read = (text: unknown) =>
    typeof text === 'string' && /^\d{1,16}(?:\.0+)?$/.test(text) ? Number(text) : text;
  return z.preprocess(read, z.int(expected).min(min, expected).max(max, expected));
}

/** Names separated by commas: `a,b`. */
export const NAMES = z
  .preprocess((text) => (typeof text === 'string' ? text.split(',') : text), z.array(z.string()))
  .meta({ param: { style: 'form', explode: false } });

export const CONSISTENCY = z.enum(['local', 'linearizable'], 'expected "local" or "linearizable"');
