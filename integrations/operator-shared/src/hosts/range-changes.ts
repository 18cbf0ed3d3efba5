import { type Grant, grantDifferences, grantDocument, NO_GRANT } from '../grant.ts';
import type { BatchPlan } from '../previews.ts';
import { targetOf } from '../values.ts';

/** A range as it was read. `grant` is null if the range does not exist. */
export interface Range {
  readonly range: string;
  readonly grant: Grant | null;
  readonly version: number;
}

/**
 * Plans to give a range the grant `after`; null removes the range. The write fails if the range has changed since it
 * was read.
 */
export function planRange({ range, grant, version }: Range, after: Grant | null): BatchPlan {
  const path = `/${range}`;
  const target = targetOf('/v1/ranges', path);
  const differences = grantDifferences(`range ${range}`, grant ?? NO_GRANT, after ?? NO_GRANT);
  if (after === null && differences.length === 0)
    differences.push({ kind: 'record', place: `range ${range}`, from: '(empty)', to: null });
  return {
    differences,
    batch: {
      if: [{ tree: 'range', path, ...(grant === null ? { absent: true } : { version }) }],
      do: [after === null ? { delete: target } : { put: target, value: grantDocument(after) }],
    },
  };
}
