import type { Precondition } from '@metad/kv-store';
import { segmentsOf } from '@metad/kv-store/internal';
import { z } from 'zod';
import { newestEtag } from '../../http/etag.ts';
import { badRequest, type Checked, ok, refuse } from '../../http/problem.ts';
import { notAnAddress } from '../commands/named-network.ts';
import type { TreeKind } from '../commands/tree-commands.ts';
import { WRITE_HEADERS } from './write.ts';

/** The headers of a write to one path, which may have conditions. */
export const CONDITIONAL_HEADERS = WRITE_HEADERS.extend({
  'if-match': z.string().describe('"*", or the ETag of an earlier response').optional(),
  'if-none-match': z.literal('*', 'expected "*"').optional(),
});

/** Converts `If-Match` and `If-None-Match` to preconditions for `path`. */
export function readConditions(
  headers: z.output<typeof CONDITIONAL_HEADERS>,
  kind: TreeKind,
  path: string,
): Checked<Precondition[]> {
  const { 'if-match': match, 'if-none-match': noneMatch } = headers;
  if (match === undefined && noneMatch === undefined) return ok([]);
  const stored = kind.locate(path);
  if (stored === null) return refuse(notAnAddress(segmentsOf(path)[0]));
  return conditionsAt(headers, { tree: kind.tree, path: stored });
}

/** Like `readConditions`, for a path in its stored form. */
export function conditionsAt(
  { 'if-match': match, 'if-none-match': noneMatch }: z.output<typeof CONDITIONAL_HEADERS>,
  at: Pick<Precondition, 'tree' | 'path'>,
): Checked<Precondition[]> {
  const conditions: Precondition[] = [];
  if (match !== undefined) {
    const version = newestEtag(match);
    if (version === null)
      return refuse(badRequest('If-Match: expected "*" or the ETag of an earlier response'));
    conditions.push(
      version === 'any' ? { type: 'present', ...at } : { type: 'unchangedSince', ...at, version },
    );
  }
  if (noneMatch !== undefined) conditions.push({ type: 'absent', ...at });
  return ok(conditions);
}
