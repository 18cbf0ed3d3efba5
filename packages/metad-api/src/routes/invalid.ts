import type { z } from 'zod';
import { badRequest, type Checked, invalidJson, ok, type Problem, refuse } from '../http/problem.ts';
import type { JsonValue } from './json-body.ts';

// Words for what a schema has refused. Only the first error is described.

export function invalidParameter(
  { issues: [issue] }: z.ZodError,
  given: Readonly<Record<string, unknown>>,
): Problem {
  const name = String(issue?.path[0]);
  const value = given[name];
  if (Array.isArray(value) && issue?.path.length === 1)
    return badRequest(`${name}: given ${value.length} times; pass it once`);
  const found = value === undefined ? 'but it is missing' : `not ${JSON.stringify(value)}`;
  return badRequest(`${name}: ${issue?.message ?? 'expected another value'}, ${found}`);
}

export function invalidDocument({ issues: [issue] }: z.ZodError, at: readonly PropertyKey[] = []): Problem {
  const position = describePosition([...at, ...(issue?.path ?? [])]);
  return invalidJson(`${position}${issue?.message ?? 'expected another value'}`);
}

/** Checks a document against a schema. The problem describes the first error and its position, below `at`. */
export function checkDocument<Body extends z.ZodType>(
  document: JsonValue,
  schema: Body,
  at: readonly PropertyKey[] = [],
): Checked<z.output<Body>> {
  const parsed = schema.safeParse(document);
  return parsed.success ? ok(parsed.data) : refuse(invalidDocument(parsed.error, at));
}

/** Returns `"do": `, `do[3]: ` or `do[3] value: `, or the empty string for the whole document. */
function describePosition([first, ...rest]: readonly PropertyKey[]): string {
  if (first === undefined) return '';
  if (rest.length === 0) return `${JSON.stringify(String(first))}: `;
  const steps = rest.map((step) => (typeof step === 'number' ? `[${step}]` : ` ${String(step)}`));
  return `${String(first)}${steps.join('')}: `;
}

/** A record that was read can be written back with its name. Another name means that the client has mixed up two records. */
export function findOtherName(member: string, inBody: string | undefined, inPath: string): Problem | null {
  if (inBody === undefined || inBody === inPath) return null;
  const given = JSON.stringify(inBody.slice(0, 300));
  return badRequest(`"${member}" is ${given}, but the path names ${inPath}; leave this member out`);
}
