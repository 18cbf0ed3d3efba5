import type { BatchOperation, MetadataValue } from '@metad/metad-api/client';
import { type Difference, dataDifference } from './differences.ts';
import { Leaves } from './files/leaves.ts';
import type { Parsed } from './files/tree.ts';

/** Values by path. */
export type Values = ReadonlyMap<string, string>;

/** The values at and below a path, before and after a command. */
export interface PlaceChange {
  readonly path: string;
  readonly before: Values;
  readonly after: Values;
}

/** Returns the values that a document has when it is written to a path. Throws a FileError. */
export function valuesAt(path: string, document: Parsed): Values {
  return new Leaves().add(path, document).values;
}

export function differencesOf({ before, after }: PlaceChange): Difference[] {
  const set = [...after].map(([place, to]) => dataDifference(place, { from: before.get(place) ?? null, to }));
  const removed = [...before].filter(([place]) => !after.has(place));
  return [
    ...set.filter(({ from, to }) => from !== to),
    ...removed.map(([place, from]) => dataDifference(place, { from, to: null })),
  ];
}

/** The API accepts relative paths as names. */
export function documentOf(path: string, values: Values): MetadataValue {
  const own = values.get(path);
  if (own !== undefined) return own;
  const start = path === '/' ? 1 : path.length + 1;
  return Object.fromEntries([...values].map(([place, value]) => [place.slice(start), value]));
}

/** The target of a batch operation. */
export function targetOf(
  tree: '/v1/data' | '/v1/mapping' | '/v1/hosts' | '/v1/ranges',
  path: string,
): string {
  return `${tree}${path.split('/').map(encodeURIComponent).join('/')}`;
}

export function deletionOf(path: string): BatchOperation {
  return { delete: targetOf('/v1/data', path) };
}

/** A merge has no limit for the number of places. */
export function mergeOf(path: string, differences: readonly Difference[]): BatchOperation {
  const values = new Map(differences.map(({ place, to }) => [place, String(to)]));
  return { put: targetOf('/v1/data', path), value: documentOf(path, values) };
}
