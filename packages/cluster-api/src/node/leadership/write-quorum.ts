// Decides which voters count toward a quorum for writes, and how many of them may fail. A node gets the facts from
// Raft and its peers. metadctl and the console get them from the statuses of the members.

/** The reasons why a voter cannot store the next entry soon, the most serious one first. */
export const WRITE_OBSTACLES = ['unreachable', 'brokenDisk', 'fullDisk', 'snapshot', 'behind'] as const;
export type WriteObstacle = (typeof WRITE_OBSTACLES)[number];

const DESCRIPTIONS: Readonly<Record<WriteObstacle, string>> = {
  unreachable: "can't be reached",
  brokenDisk: 'has a disk that hangs or fails',
  fullDisk: 'has a nearly full disk',
  snapshot: 'is waiting for a snapshot',
  behind: 'is behind the leader',
};

/** Returns why a voter does not count toward a quorum for writes, or null if it counts. */
export function findWriteObstacle(has: (obstacle: WriteObstacle) => boolean): WriteObstacle | null {
  return WRITE_OBSTACLES.find(has) ?? null;
}

export function describeObstacle(voter: number, obstacle: WriteObstacle): string {
  return `node ${voter} ${DESCRIPTIONS[obstacle]}`;
}

export interface QuorumFacts<Id> {
  /** The voters: one list, or the old and the new list during a change. */
  readonly configs: readonly (readonly Id[])[];
  readonly obstacleOf: (voter: Id) => WriteObstacle | null;
  /** A voter with a damaged or locked state stores entries, but cannot lead. */
  readonly cannotLead: (voter: Id) => boolean;
  /** Whether `from` reports that it has no contact with `to`. */
  readonly misses: (from: Id, to: Id) => boolean;
}

/** Returns by how many the voters that count exceed the smallest majority. Negative if they are no majority. */
export function spareAmong<Id>(configs: readonly (readonly Id[])[], counts: (voter: Id) => boolean): number {
  return Math.min(...configs.map((ids) => ids.filter(counts).length - Math.floor(ids.length / 2) - 1));
}

/**
 * Returns how many voters may fail, whichever they are, while the cluster still accepts writes. Returns -1 if these
 * voters cannot accept writes even now.
 *
 * Any survivor may have the longest log, and must then be able to win an election. So the result is that of the best
 * group of voters in which even the worst connected voter keeps a majority.
 */
export function faultToleranceOf<Id>({ configs, obstacleOf, cannotLead, misses }: QuorumFacts<Id>): number {
  // One report alone may be from before the other voter has started.
  const areCut = (a: Id, b: Id) => misses(a, b) && misses(b, a);
  const group = [...new Set(configs.flat())].filter((voter) => obstacleOf(voter) === null);
  let tolerance = -1;
  while (group.length - 1 > tolerance) {
    const spares = group.map((a) => spareAmong(configs, (b) => group.includes(b) && !areCut(a, b)));
    const least = Math.min(...spares);
    const leaders = group.filter((voter) => !cannotLead(voter)).length;
    tolerance = Math.max(tolerance, Math.min(least, leaders - 1));
    group.splice(spares.indexOf(least), 1);
  }
  return tolerance;
}
