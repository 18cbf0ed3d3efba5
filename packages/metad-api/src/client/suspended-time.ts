/** A smaller difference between the clocks is noise, because `Date.now` is rounded. Such differences still add up. */
const TOLERANCE_MS = 20;

let wallAheadMs = Date.now() - performance.now();
let total = 0;

/**
 * Returns how long this machine may have been suspended since this thread started. `performance.now` stands still during
 * a suspend, so add this value to it wherever a deadline must not pass unnoticed.
 *
 * A suspend shows as a jump of the wall clock against the monotonic clock, whereas slewing changes the rates of both.
 * Setting the wall clock forward looks the same, and only makes a deadline pass early.
 */
export function suspendedMs(now = performance.now()): number {
  const jumpMs = Date.now() - now - wallAheadMs;
  if (Math.abs(jumpMs) > TOLERANCE_MS) {
    wallAheadMs += jumpMs;
    total += Math.max(jumpMs, 0);
  }
  return total;
}
