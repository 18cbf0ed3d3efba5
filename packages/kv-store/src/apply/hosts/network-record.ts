/**
 * Returns the record that a `setNetwork` leaves, or null for none. A value without `holdUnregistered` keeps that setting,
 * because programs of release 0.5.0 don't know it. The state machine decides this, so that no concurrent change of the
 * setting is lost, and a repeated request is the same command.
 *
 * The setting is stored only if it is true. Below `HOLD_LEVEL` no value has it, so older nodes store the same text.
 */
export function networkRecord(value: string, before: string | null): string | null {
  if (value === '') return null;
  if (![value, before].some((text) => text?.includes('"holdUnregistered"'))) return value;
  const { holdUnregistered = JSON.parse(before ?? '{}').holdUnregistered, ...others } = JSON.parse(value);
  return JSON.stringify({ ...others, ...(holdUnregistered && { holdUnregistered: true }) });
}
