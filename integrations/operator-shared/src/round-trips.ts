import type { ClusterView, Member } from './cluster-view.ts';
import type { Fault } from './member-checks.ts';

// Describes the distances between the members, and finds the timeouts that are too short for them.

/** The number of round trips that each setting must allow for. */
const TIMEOUTS = [
  {
    setting: 'election_timeout',
    roundTrips: 3,
    onlyVoters: true,
    consequence: 'elections and leadership transfers may fail',
  },
  {
    setting: 'propose_timeout',
    roundTrips: 4,
    onlyVoters: false,
    consequence: 'writes and linearizable reads may time out',
  },
] as const;

/** Returns the member's round trip to the leader in milliseconds, or null if it is unknown. */
export function roundTripOf({ id, status }: Member, { leader }: ClusterView): number | null {
  if (leader === null || status === null) return null;
  if (id === leader.id) return 0;
  return status.round_trips_ms[leader.id] ?? leader.round_trips_ms[id] ?? null;
}

export function formatRoundTrip(member: Member, view: ClusterView): string | null {
  const ms = roundTripOf(member, view);
  return ms === null ? null : `${ms} ms`;
}

/** Returns at most one fault for each setting. Any voter may become the leader, so the round trips to all voters matter. */
export function findShortTimeouts({ members, invited }: ClusterView): Fault[] {
  // The pauses of a starved process look like distance to its peers, and have their own warning.
  const measurable = [...members, ...invited].filter(({ status }) => status?.slow?.cause !== 'process');
  const voters = measurable.filter(({ isVoter }) => isVoter);
  const links = measurable
    .flatMap((from) => voters.map((to) => ({ from, to, ms: from.status?.round_trips_ms[to.id] ?? 0 })))
    .sort((a, b) => b.ms - a.ms);
  return TIMEOUTS.flatMap(({ setting, roundTrips, onlyVoters, consequence }) => {
    const timeoutOf = ({ status }: Member) => status?.timeouts_ms[setting] ?? Number.POSITIVE_INFINITY;
    const worst = links.find(
      ({ from, ms }) => (from.isVoter || !onlyVoters) && timeoutOf(from) < roundTrips * ms,
    );
    if (worst === undefined) return [];
    const { from, to, ms } = worst;
    // One more round trip leaves a margin, so that the warning does not return with the next measurement.
    const seconds = Math.ceil(((roundTrips + 1) * ms) / 1000);
    const alsoLeaderWait = onlyVoters ? `, and leader_wait to at least ${3 * seconds}s` : '';
    return {
      fault: `${setting} is ${timeoutOf(from)} ms on node ${from.id}, but a round trip from that node to node ${to.id} takes ${ms} ms, so ${consequence}`,
      remedy: `if this round trip is normal for your network, set ${setting} to ${seconds}s on all nodes${alsoLeaderWait}. The change takes effect at a restart`,
    };
  });
}
