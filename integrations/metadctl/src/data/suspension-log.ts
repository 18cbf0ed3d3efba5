import { uptime } from 'node:os';
import type { HeldLease } from '@metad/metad-api/client';

/**
 * Tells how long a lease still lasts. Its `deadline` is on a clock that stands still while the machine is suspended,
 * whereas the cluster keeps counting.
 */
export class SuspensionLog {
  /** How far the uptime, which includes suspensions, is ahead of `performance.now()`. */
  #lead = uptime() * 1000 - performance.now();
  readonly #suspensions: { readonly noticedAt: number; readonly ms: number }[] = [];

  /** Call this often, because a suspension counts against each renewal that was sent before it was noticed. */
  check(): void {
    const lead = uptime() * 1000 - performance.now();
    if (lead <= this.#lead) return;
    this.#suspensions.push({ noticedAt: performance.now(), ms: lead - this.#lead });
    this.#lead = lead;
  }

  remainingMs({ deadline, ttl }: Pick<HeldLease, 'deadline' | 'ttl'>): number {
    this.check();
    const sinceRenewal = this.#suspensions.filter(({ noticedAt }) => noticedAt >= deadline - ttl * 1000);
    return sinceRenewal.reduce((left, { ms }) => left - ms, deadline - performance.now());
  }
}
