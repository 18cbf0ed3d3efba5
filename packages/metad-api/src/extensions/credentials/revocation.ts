import { z } from 'zod';
import { storedKeyOf } from '../../core/credentials/write-admission.ts';
import { FORMAT_QUERY, type ManageParts } from '../../core/manage/base/common.ts';
import { WRITE_HEADERS, write } from '../../core/manage/write/write.ts';
import type { PortContext } from '../../core/routing/context.ts';
import { queryOf } from '../../core/routing/schemas.ts';

/** The `request` of a route that revokes the keys or the tokens of a name. */
export const REVOCATION_REQUEST = {
  query: queryOf(z.object({ keep: z.enum(['newest'], 'expected "newest"').optional(), ...FORMAT_QUERY })),
  headers: WRITE_HEADERS,
};

/**
 * Confirms a request whose earlier attempt was applied, and returns null for a new request. A revocation needs this,
 * because a repeated one no longer finds what it has revoked. The caller must have passed a read barrier.
 */
export function confirmRepeat(
  c: PortContext,
  requestKey: string,
  parts: ManageParts,
): Promise<Response> | null {
  const earlier = parts.feed.read((view) => view.request(storedKeyOf(view, c.var.identity, requestKey)));
  return earlier
    ? write(c, { operations: [{ type: 'setSettings', settings: [] }], requestKey }, parts)
    : null;
}
