import type { SigningKey } from '../../commands/issuer.ts';

/** A key whose publication is further in the future than this was dated by a wrong clock. Part of the format. */
const MAX_LEAD_MS = 60_000;

/**
 * Returns the signing keys with dates that fit the corrected `time`, or null if their dates already fit.
 *
 * After the time has gone back, keys from the future would sign for too long. So the whole schedule moves back, until
 * the newest key is published now. But the earlier time may be the wrong one. If the later time returns and thereby
 * ends all keys at once, they get their former dates again.
 */
export function redatedKeys(keys: readonly SigningKey[], time: number): SigningKey[] | null {
  const leadMs = lastPublished(keys) - time;
  if (leadMs > MAX_LEAD_MS) return keys.map((key) => movedBack(key, { leadMs, time }));
  const haveRunOut =
    keys.length > 0 && keys.every((key) => key.signsUntil <= time && key.former !== undefined);
  if (!haveRunOut) return null;
  const restored = keys.map(({ former, ...key }) => ({ ...key, ...former }));
  return lastPublished(restored) <= time ? restored : null;
}

function movedBack(
  key: SigningKey,
  { leadMs, time }: { readonly leadMs: number; readonly time: number },
): SigningKey {
  const { published, signsUntil, former = { published, signsUntil } } = key;
  // A key that still signs may have signed until now, so its end does not move into the past.
  const end = Math.max(signsUntil - leadMs, Math.min(signsUntil, time));
  return { ...key, published: Math.min(published, time), signsUntil: end, former };
}

function lastPublished(keys: readonly SigningKey[]): number {
  return Math.max(...keys.map(({ published }) => published));
}
