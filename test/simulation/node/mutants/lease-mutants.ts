import type { NodeMutant } from './mutant.ts';

/** Each lets a lease end earlier than its holder was told, or during an outage. */
export const LEASE_MUTANTS: readonly NodeMutant[] = [
  {
    name: 'lease-clock-lags-at-renewal',
    story: "The time between the clock's last step and a renewal counts against the renewed lease.",
    file: 'calls/leader-calls.ts',
    edits: [{ from: 'this.leaseClock.catchUp(decoded);', to: '' }],
    scenario: 'a lease is renewed between two steps of its clock',
  },
  {
    name: 'lease-clock-counts-outage',
    story: 'A leader that wakes up from a pause ends all leases, although nobody could renew them.',
    file: 'calls/lease-clock.ts',
    edits: [{ from: 'Math.min(now - run.pausedMs, run.workedAt + GRACE_MS)', to: 'now' }],
    scenario: 'all nodes are paused during a lease',
  },
];
