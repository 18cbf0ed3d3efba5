import type { ManageConnectionOptions, MetadManageClient } from '@metad/metad-api/client';
import { conflict, usageError } from './command-error.ts';

// Inside `metadctl lock`, the writes of metadctl take effect only while the lease of that lock is held.

/** Returns the id of the lease of the enclosing `metadctl lock`, or undefined. */
export function enclosingLeaseId(): string | undefined {
  const id = process.env.METAD_LEASE_ID;
  if (!id || /^\d+\/[!-~]+$/.test(id)) return id || undefined;
  throw usageError(
    `METAD_LEASE_ID: expected the id of a lease, such as 17/locks/db, not ${JSON.stringify(id)}`,
  );
}

/** Returns the client option that fences all writes. `reader` looks up the lease for a write that cannot be fenced. */
export function fenceOf(
  id: string,
  reader: MetadManageClient,
  signal: AbortSignal,
): NonNullable<ManageConnectionOptions['fence']> {
  const name = id.slice(id.indexOf('/'));
  // This is not a MetadError, which the commands would take for a concurrent change, and retry.
  const refusal = () =>
    conflict(
      `the write was refused, because the lease ${name} of the enclosing metadctl lock has ended, or belongs to another cluster. To write without that lease, unset METAD_LEASE_ID`,
    );
  return {
    id,
    refusal,
    async check() {
      if ((await reader.leases.get(name, { signal }))?.id !== id) throw refusal();
    },
  };
}
