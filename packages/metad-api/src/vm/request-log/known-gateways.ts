import type { Caller } from '../../core/view/caller.ts';
import { type ClientRecord, isSamePlace } from './client-record.ts';
import { GRACE_MS, NEVER, RECENT_MS } from './refusal.ts';

/** A refused gateway probes each node every second. After this long without a refusal, it has a new key, or has stopped. */
const SILENCE_MS = 30_000;

/**
 * The keys of the gateways through which this node has had requests. Once a key is revoked or has expired, its gateway
 * can serve no guest any more, but it goes on probing. While it does, the guests that last sent a request through it are
 * refused.
 *
 * A key that is revoked after its replacement was installed sends no probes, so a rotation refuses nobody.
 */
export class KnownGateways {
  /** By fingerprint: the first and the last of the present series of refusals. Unknown keys are not added. */
  readonly #refusals = new Map<string, { since: number; last: number }>();

  /** Notes where a NIC is. A VM may be renamed, or move to another hypervisor. */
  notePlace(record: ClientRecord | undefined, caller: Caller, key: string | undefined): void {
    const { gateway, vm, uuid } = caller;
    if (record === undefined || gateway === undefined || key === undefined) return;
    if (!isSamePlace(record.place, caller))
      record.place = record.entries().find(({ place }) => isSamePlace(place, caller))?.place ?? {
        gateway,
        vm,
        uuid,
      };
    if (record.gatewayKey === key) return;
    record.gatewayKey = key;
    if (!this.#refusals.has(key)) this.#refusals.set(key, { since: NEVER, last: -Infinity });
  }

  noteRefused(key: string, now: number): void {
    const series = this.#refusals.get(key);
    if (series === undefined) return;
    if (now - series.last >= SILENCE_MS) series.since = now;
    series.last = now;
  }

  /**
   * Returns since when a guest has been refused with its gateway, or `NEVER`. The time does not advance, so a VM that has
   * migrated is treated as served once any node has served it.
   */
  refusedAt(record: ClientRecord, now: number): number {
    const series = record.gatewayKey === null ? undefined : this.#refusals.get(record.gatewayKey);
    if (series === undefined || now - series.last >= SILENCE_MS) return NEVER;
    const isLasting = series.last - series.since >= GRACE_MS;
    return isLasting && !record.isSilentSince(series.since - RECENT_MS) ? series.since : NEVER;
  }
}
