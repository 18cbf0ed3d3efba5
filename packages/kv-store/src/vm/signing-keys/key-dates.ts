import type { SigningKey } from '../commands/issuer.ts';

/**
 * A key whose publication is further in the future than this was dated by a wrong clock. All releases must use the same
 * value.
 */
const MAX_LEAD_MS = 60_000;

/**
 * Returns the signing keys of identity tokens with dates that fit the corrected `time`, or null if their dates already
 * fit.
 *
 * - If the clock was set back, keys were published in the future and would sign for too long. The whole schedule then
 *   moves back, until the newest key is published now. Each key remembers its old dates in `former`.
 * - If setting the clock back was itself the mistake and the time jumps forward again, all moved keys stop signing at
 *   once. They then get their `former` dates again.
 */
export function redatedKeys(keys: readonly SigningKey[], time: number): SigningKey[] | null {
  const leadMs = lastPublished(keys) - time;
  if (leadMs > MAX_LEAD_MS) return keys.map((key) => movedBack(key, { leadMs, time }));
  const haveAllMovedKeysEnded =
    keys.length > 0 && keys.every((key) => key.signsUntil <= time && key.former !== undefined);
  if (!haveAllMovedKeysEnded) return null;
  const restored = keys.map(({ former, ...key }) => ({ ...key, ...former }));
  return lastPublished(restored) <= time ? restored : null;
}

function movedBack(
  key: SigningKey,
  { leadMs, time }: { readonly leadMs: number; readonly time: number },
): SigningKey {
  const { published, signsUntil, former = { published, signsUntil } } = key;
  // A key that still signs may have signed until now, so its `signsUntil` does not move into the past.
  const end = Math.max(signsUntil - leadMs, Math.min(signsUntil, time));
  return { ...key, published: Math.min(published, time), signsUntil: end, former };
}

function lastPublished(keys: readonly SigningKey[]): number {
  return Math.max(...keys.map(({ published }) => published));
}
