/** Maximum value of the setting `max_body_size`. */
export const MAX_BODY_BYTES = 64 * 1024 * 1024;
/**
 * The command in a log entry can be larger than the HTTP request that caused it: for many short names below a long
 * path, the command repeats that path.
 */
const ENTRY_BYTES_PER_BODY_BYTE = 2;
/** Allowance for the fields of the peer message that carries one entry. */
const FRAME_OVERHEAD_BYTES = 64 * 1024;

/** Maximum size of the command in a log entry. */
export function entryBytesLimit({ limits }: { readonly limits: { readonly maxBodyBytes: number } }): number {
  return limits.maxBodyBytes * ENTRY_BYTES_PER_BODY_BYTE;
}

/**
 * Maximum size of a frame from a peer. It does not depend on settings: a node with a small `max_body_size` must still
 * accept entries from a node with a larger one.
 */
export const MAX_FRAME_BYTES = MAX_BODY_BYTES * ENTRY_BYTES_PER_BODY_BYTE + FRAME_OVERHEAD_BYTES;
