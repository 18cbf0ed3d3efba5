import { expect } from 'vitest';
import { parse as parseYaml } from 'yaml';
import { z } from 'zod';
import { json, type Reply } from './http.ts';

type Schema = Parameters<typeof z.fromJSONSchema>[0];

export interface Operation {
  readonly operationId: string;
  readonly parameters: readonly {
    readonly name: string;
    readonly in: string;
    readonly required: boolean;
    readonly schema: Schema;
  }[];
  readonly requestBody?: { readonly content: Readonly<Record<string, { readonly schema: Schema }>> };
  readonly responses: Readonly<
    Record<
      string,
      {
        readonly headers?: Readonly<Record<string, { readonly required?: boolean }>>;
        readonly content?: Readonly<Record<string, { readonly schema: Schema }>>;
      }
    >
  >;
}

/** The answer to `GET /openapi.json`. */
export interface Description {
  readonly openapi: string;
  readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>;
  readonly components: { readonly schemas?: Readonly<Record<string, Schema>> };
}

/** With `isStrict`, objects may have only the described fields. */
export function schemaOf(schema: Schema, { components }: Description, { isStrict = false } = {}): z.ZodType {
  const text = JSON.stringify({ ...Object(schema), $defs: components.schemas ?? {} });
  const adapt = (_: string, part: { format?: unknown; type?: unknown; properties?: unknown } | null) => {
    // Zod refuses the integers that JSON.parse rounds.
    if (part?.format === 'int64')
      return { type: [part.type].flat().map((one) => (one === 'integer' ? 'number' : one)) };
    return isStrict && part?.properties ? { ...part, additionalProperties: false } : part;
  };
  return z.fromJSONSchema(JSON.parse(text.replaceAll('#/components/schemas/', '#/$defs/'), adapt));
}

/** The strict schema of a successful GET. */
export function strictAnswerOf(description: Description, path: string): z.ZodType {
  const declared = description.paths[path]?.get?.responses[200]?.content?.['application/json'];
  if (declared === undefined) throw new Error(`GET ${path} is not described`);
  return schemaOf(declared.schema, description, { isStrict: true });
}

/** Expects the headers, the content type and the body that `responses` has for the status of the reply. */
export function checkAnswer(reply: Reply, responses: Operation['responses'], description: Description): void {
  const { content = {}, headers = {} } = responses[reply.status] ?? responses.default ?? {};
  for (const name of reply.headerNames.filter((one) => /^(X-Metad-|Idempotency|ETag|Retry)/.test(one)))
    expect(headers).toHaveProperty(name);
  const type = String(reply.headers['content-type'] ?? '');
  if (Object.keys(content).length === 0) {
    expect(reply.text).toBe('');
    return;
  }
  const declared = content[type] ?? content[type.replace(/;.*/, '')];
  if (declared === undefined)
    throw new Error(`${type} is missing in the description: ${Object.keys(content).join(', ')}`);
  const document = type.endsWith('json')
    ? json(reply)
    : type.endsWith('yaml')
      ? parseYaml(reply.text)
      : reply.text;
  expect(schemaOf(declared.schema, description).safeParse(document)).toMatchObject({ success: true });
}
