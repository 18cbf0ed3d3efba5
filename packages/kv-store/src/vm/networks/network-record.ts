import { NETWORK_MERGE_LEVEL } from '../../commands/feature-level.ts';
import { UNSET_NETWORK } from '../commands/registry.ts';

/**
 * Returns the record that results from a `setNetwork`, or null for none. From `NETWORK_MERGE_LEVEL` on, the record
 * keeps each setting that the value omits, so a program can't erase a setting that it does not know. The state machine
 * decides this, so that no concurrent change is lost, and a repeated request is the same command.
 *
 * A setting outside `UNSET_NETWORK` is stored only while it is set: see `isUnset`.
 */
export function networkRecord(value: string, before: string | null, featureLevel: number): string | null {
  if (value === '') return null;
  if (featureLevel < NETWORK_MERGE_LEVEL) return keepingHold(value, before);
  const merged = Object.entries({ ...UNSET_NETWORK, ...JSON.parse(before ?? '{}'), ...JSON.parse(value) });
  const stored = merged.filter(([name, one]) => name in UNSET_NETWORK || !isUnset(one));
  return JSON.stringify(Object.fromEntries(stored));
}

/** Whether the value of a network's setting means that it is not set. */
export function isUnset(value: unknown): boolean {
  return (value ?? false) === false || value === '' || (Array.isArray(value) && value.length === 0);
}

/**
 * Returns `value`, with the `holdUnregistered` of `before` if `value` omits it. No other setting is carried over. Below
 * `HOLD_LEVEL` no value has that setting, so old logs produce the same text.
 */
function keepingHold(value: string, before: string | null): string {
  if (![value, before].some((text) => text?.includes('"holdUnregistered"'))) return value;
  const { holdUnregistered = JSON.parse(before ?? '{}').holdUnregistered, ...others } = JSON.parse(value);
  return JSON.stringify({ ...others, ...(holdUnregistered && { holdUnregistered: true }) });
}
