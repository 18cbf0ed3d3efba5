// The server imports this too, so it must not load the rest of the client.

/**
 * The seconds by which the `iat` of an identity token lies before its signing. Some verifiers refuse an `iat` that is ahead of
 * their clock. These seconds count towards the token's lifetime.
 */
export function backdatingSeconds(lifetimeSeconds: number): number {
  return Math.min(5, Math.floor(lifetimeSeconds / 5));
}
