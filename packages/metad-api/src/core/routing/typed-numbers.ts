import type { z } from 'zod';
import { SentNumber } from './json-body.ts';

/**
 * Parses a JSON document like `schema.safeParse`, but accepts every spelling of a number: Python writes 5 as `5.0`.
 *
 * Such a number is a `SentNumber`, because numbers in the data tree must keep their exact digits. Only the schema knows
 * which members are data. So this replaces the `SentNumber`s that the schema refuses, in the document itself, and tries
 * again.
 */
export function parseTyped<Schema extends z.ZodType>(
  schema: Schema,
  document: unknown,
): z.ZodSafeParseResult<z.output<Schema>> {
  const root = { document };
  for (;;) {
    const result = schema.safeParse(root.document);
    if (result.success || !maybeReplaceNumbers(root, result.error.issues, ['document'])) return result;
  }
}

function maybeReplaceNumbers(
  root: object,
  issues: readonly z.core.$ZodIssue[],
  at: readonly PropertyKey[],
): boolean {
  let hasReplaced = false;
  for (const issue of issues) {
    const path = [...at, ...issue.path];
    if (issue.code === 'invalid_union' && maybeReplaceNumbers(root, issue.errors.flat(), path))
      hasReplaced = true;
    const name = path.pop() ?? '';
    const parent = Object(path.reduce<unknown>((value, step) => Object(value)[step], root));
    if (!(parent[name] instanceof SentNumber)) continue;
    // Adding 0 turns -0 into 0.
    parent[name] = Number(parent[name].text) + 0;
    hasReplaced = true;
  }
  return hasReplaced;
}
