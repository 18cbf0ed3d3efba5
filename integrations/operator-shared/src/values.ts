import type { BatchOperation, MetadataValue } from '@metad/metad-api/client';
import { type Difference, dataDifference } from './differences.ts';
import { Leaves } from './files/leaves.ts';
import type { Parsed } from './files/tree.ts';

// Compares values of the data, and builds the batch operations that write them.

export type Values = ReadonlyMap<string, string>;

export interface PathChange {
  readonly path: string;
  readonly before: Values;
  readonly after: Values;
}

/** Returns the values that a document has when it is written to a path. Throws a FileError. */
export function valuesAt(path: string, document: Parsed): Values {
  return new Leaves().add(path, document).values;
}

export function differencesOf({ before, after }: PathChange): Difference[] {
  const set = [...after].map(([path, to]) => dataDifference(path, { from: before.get(path) ?? null, to }));
  const removed = [...before].filter(([path]) => !after.has(path));
  return [
    ...set.filter(({ from, to }) => from !== to),
    ...removed.map(([path, from]) => dataDifference(path, { from, to: null })),
  ];
}

/**
 * Returns the document that writes these values at `path`. It is flat, because the API accepts relative paths as names.
 */
export function documentOf(path: string, values: Values): MetadataValue {
  const ownValue = values.get(path);
  if (ownValue !== undefined) return ownValue;
  const start = path === '/' ? 1 : path.length + 1;
  return Object.fromEntries([...values].map(([leaf, value]) => [leaf.slice(start), value]));
}

/** Returns the URL path by which a batch operation specifies its target. */
export function targetOf(
  tree: '/v1/data' | '/v1/mapping' | '/v1/hosts' | '/v1/profiles' | '/v1/ranges' | '/v1/exposures',
  path: string,
): string {
  return path === '/' ? tree : `${tree}${path.split('/').map(encodeURIComponent).join('/')}`;
}

export function deletionOf(path: string): BatchOperation {
  return { delete: targetOf('/v1/data', path) };
}

/**
 * Returns one operation that merges all new values into `path`. A batch limits its operations, but a merge can hold any
 * number of paths.
 */
export function mergeOf(path: string, differences: readonly Difference[]): BatchOperation {
  const values = new Map(differences.map(({ place: leaf, to }) => [leaf, String(to)]));
  return { put: targetOf('/v1/data', path), value: documentOf(path, values) };
}
