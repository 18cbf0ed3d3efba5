// The server imports this too, so it must not load the rest of the client.

/**
 * How long before its signing a token is dated, as some verifiers refuse an `iat` that is ahead of their clock. This is part of
 * the lifetime.
 */
export function backdatingSeconds(lifetimeSeconds: number): number {
  return Math.min(5, Math.floor(lifetimeSeconds / 5));
}
