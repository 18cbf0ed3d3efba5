import type { z } from 'zod';
import type { ProblemDetails } from '../../client/problem-details.ts';
import {
  badParameter,
  type Checked,
  detailed,
  invalidJson,
  ok,
  type Problem,
  refuse,
} from '../http/problem.ts';
import type { JsonValue } from './json-body.ts';
import { parseTyped } from './typed-numbers.ts';

// Turns the errors of zod into problems for the client. Only the first error is described.

const ANOTHER_VALUE = 'expected another value';

export function invalidParameter(
  { issues: [issue] }: z.ZodError,
  given: Readonly<Record<string, unknown>>,
): Problem {
  const name = String(issue?.path[0]);
  const value = given[name];
  if (Array.isArray(value) && issue?.path.length === 1)
    return badParameter(name, `given ${value.length} times; pass it once`);
  const found = value === undefined ? 'but it is missing' : `not ${JSON.stringify(value)}`;
  return badParameter(name, `${issue?.message ?? ANOTHER_VALUE}, ${found}`);
}

export function invalidDocument({ issues: [issue] }: z.ZodError, at: readonly PropertyKey[] = []): Problem {
  const position = describePosition([...at, ...(issue?.path ?? [])]);
  return invalidJson(`${position}${issue?.message ?? ANOTHER_VALUE}`);
}

/** Checks a document against a schema. The problem describes the first error and its position, below `at`. */
export function checkDocument<Body extends z.ZodType>(
  document: JsonValue,
  schema: Body,
  at: readonly PropertyKey[] = [],
): Checked<z.output<Body>> {
  const parsed = parseTyped(schema, document);
  return parsed.success ? ok(parsed.data) : refuse(invalidDocument(parsed.error, at));
}

/** Checks an item of a batch. The message has its position after `invalid json: `. */
export function checkItem<Item extends z.ZodType>(
  document: JsonValue,
  schema: Item,
  { list, index }: NonNullable<ProblemDetails['position']>,
): Checked<z.output<Item>> {
  const parsed = parseTyped(schema, document);
  if (parsed.success) return ok(parsed.data);
  const [{ path = [], message = ANOTHER_VALUE } = {}] = parsed.error.issues;
  const field = path.length === 0 ? '' : `${stepsOf(path).trimStart()}: `;
  const cause = invalidJson(field + message).message;
  return refuse(detailed(invalidDocument(parsed.error, [list, index]), { cause, position: { list, index } }));
}

/** Returns `"do": `, `do[3]: ` or `do[3] value: `, or the empty string for the whole document. */
function describePosition([first, ...rest]: readonly PropertyKey[]): string {
  if (first === undefined) return '';
  if (rest.length === 0) return `${JSON.stringify(String(first))}: `;
  return `${String(first)}${stepsOf(rest)}: `;
}

function stepsOf(path: readonly PropertyKey[]): string {
  return path.map((step) => (typeof step === 'number' ? `[${step}]` : ` ${String(step)}`)).join('');
}
