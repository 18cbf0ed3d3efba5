// Builds the type guards that check a node's response. An object may have further fields, which a later release can add.

export type Guard<T> = (document: unknown) => document is T;

type Test = (document: unknown) => boolean;

export function isString(document: unknown): document is string {
  return typeof document === 'string';
}

export function isNumber(document: unknown): document is number {
  return typeof document === 'number';
}

export function isBoolean(document: unknown): document is boolean {
  return typeof document === 'boolean';
}

export function isRecord(document: unknown): document is Readonly<Record<string, unknown>> {
  return typeof document === 'object' && document !== null && !Array.isArray(document);
}

export function listOf<T = unknown>(isItem: Guard<T> | Test): Guard<readonly T[]> {
  return (document): document is readonly T[] => Array.isArray(document) && document.every(isItem);
}

/** Accepts an object with any names, whose values all pass the test. */
export function mapOf(isValue: Test): Test {
  return (document) => isRecord(document) && Object.values(document).every(isValue);
}

export function optional(isGiven: Test): Test {
  return (document) => document === undefined || isGiven(document);
}

export function nullable(isGiven: Test): Test {
  return (document) => document === null || isGiven(document);
}

/** Accepts an object whose listed fields pass their tests. The other fields of `T` are not checked. */
export function shapeOf<T>(fields: { readonly [Name in keyof T]?: Test }): Guard<T> {
  const tests = Object.entries(fields as Readonly<Record<string, Test>>);
  return (document): document is T =>
    isRecord(document) && tests.every(([name, test]) => test(document[name]));
}

export const isDefined: Test = (document) => document !== undefined;
export const isStrings = listOf(isString);
export const isRecords = listOf(isRecord);
export const isTextOrNull = nullable(isString);
