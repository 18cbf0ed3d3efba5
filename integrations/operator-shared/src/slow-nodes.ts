import type { ClusterStatus } from '@metad/metad-api/client';
import type { ClusterView, Member } from './cluster-view.ts';
import type { Fault } from './member-checks.ts';

// Describes slow members. A slow member still works, so it gets a warning, and fails no health test.

/** Nodes only compare themselves with other voters. This limit also covers a single voter, and equally slow disks. */
const SLOW_FSYNC_MS = 500;

const CAUSES = {
  disk: {
    fault: (id: number, ms: number) => `node ${id} has a slow disk: an fsync takes ${ms} ms`,
    remedy: (id: number) => `check the disk of node ${id} for errors, throttling and I/O of other programs`,
  },
  network: {
    fault: (id: number, ms: number) =>
      `node ${id} has a slow network: a round trip to a quorum takes ${ms} ms`,
    remedy: (id: number) => `check the network of node ${id} for packet loss and saturated links`,
  },
  process: {
    fault: (id: number, ms: number) =>
      `node ${id} has a slow process: pauses of the process add ${ms} ms of latency`,
    remedy: (id: number) => `check the machine of node ${id} for CPU limits, steal time and swapping`,
  },
};

type Slowness = Omit<NonNullable<ClusterStatus['slow']>, 'fastest_ms'> & {
  readonly fastest_ms: number | null;
};

/** Returns why the member is slow, or null. `fastest_ms` is null if the member only exceeds the limit for an fsync. */
export function slownessOf({ status, isVoter }: Member): Slowness | null {
  // A disk that hangs is reported as a failure instead.
  if (status === null || status.sync_fault) return null;
  // A newer release may report a cause that this release cannot describe.
  if (status.slow && Object.hasOwn(CAUSES, status.slow.cause)) return status.slow;
  const fsyncMs = status.delays_ms.disk;
  return isVoter && fsyncMs >= SLOW_FSYNC_MS ? { cause: 'disk', delay_ms: fsyncMs, fastest_ms: null } : null;
}

/** Returns a note for a table, such as `slow disk (800 ms)`, or null. */
export function slowNoteOf(member: Member): string | null {
  const slow = slownessOf(member);
  return slow && `slow ${slow.cause} (${slow.delay_ms} ms)`;
}

export function findSlowFault(member: Member, { members }: ClusterView): Fault | null {
  const slow = slownessOf(member);
  if (slow === null) return null;
  const { id, role } = member;
  const { fault, remedy } = CAUSES[slow.cause];
  const comparison =
    slow.fastest_ms === null ? '' : `, compared with ${slow.fastest_ms} ms on the fastest voter`;
  // The leader's own comparison is a few seconds old, and the other voters may have become slow since then.
  const hasFasterVoter = members.some(
    (other) => other.isVoter && other.status !== null && slownessOf(other) === null,
  );
  const transfer =
    role === 'leader' && slow.fastest_ms !== null && hasFasterVoter
      ? `run metadctl transfer-leader if node ${id} remains the leader, and `
      : '';
  return {
    fault: `${fault(id, slow.delay_ms)}${comparison}. ${consequenceFor(member)}`,
    remedy: `${transfer}${remedy(id)}. See "A slow node" in docs/operations/incidents.md`,
  };
}

function consequenceFor({ role, isVoter }: Member): string {
  if (role === 'leader') return 'Because this node is the leader, writes and boots are delayed on all nodes';
  return isVoter
    ? 'Its clients wait longer, and all writes are delayed whenever the quorum needs this node'
    : 'Its clients wait longer';
}
