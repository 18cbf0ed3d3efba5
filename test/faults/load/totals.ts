import type { Clients } from './clients.ts';

const NO_ROOM_FOR_SNAPSHOT =
  /(reserve: free up disk space|make room on it)","msg":"could not take a snapshot"/;

/** The totals of all rounds. */
export class Totals {
  rounds = 0;
  kills = 0;
  /** By SIGTERM. */
  stops = 0;
  pauses = 0;
  partitions = 0;
  slowNodes = 0;
  fullDisks = 0;
  /** Includes disks that were set back. */
  lostDisks = 0;
  acknowledged = 0;
  unknown = 0;
  refused = 0;
  reads = 0;
  /** Local reads that pass on versions. */
  versionReads = 0;
  /** Requests to the invited learner. They may fail only without a quorum. */
  guestsServed = 0;
  guestsFailed = 0;
  /**
   * The longest time without an acknowledged write: in all rounds, and in rounds in which a majority always
   * ran.
   */
  longestGapMs = 0;
  longestGapWithMajorityMs = 0;
  snapshotsTaken = 0;
  snapshotsInstalled = 0;
  compactions = 0;
  /** Log lines of level error or fatal. Only a full disk may cause one: it has no room for a snapshot. */
  readonly errors: string[] = [];

  add({ tally, reads, longestGapMs }: Clients, hadMajority: boolean): void {
    this.acknowledged += tally.ok;
    this.unknown += tally.unknown;
    this.refused += tally.failed;
    this.reads += reads;
    this.longestGapMs = Math.max(this.longestGapMs, longestGapMs);
    if (!hadMajority) return;
    this.longestGapWithMajorityMs = Math.max(this.longestGapWithMajorityMs, longestGapMs);
  }

  /** Counts events in the log of a process. Call it once, after the process has ended. */
  readLog(log: string): void {
    this.snapshotsTaken += log.split('"took a snapshot"').length - 1;
    this.snapshotsInstalled += log.split('"installed a snapshot"').length - 1;
    const errors = log.split('\n').filter((line) => /^\{"level":"(error|fatal)"/.test(line));
    this.errors.push(...errors.filter((line) => this.fullDisks === 0 || !NO_ROOM_FOR_SNAPSHOT.test(line)));
    this.compactions += log.split('"compacted the log"').length - 1;
  }

  toString(): string {
    return [
      `${this.rounds} rounds: ${this.kills} kills, ${this.stops} stops, ${this.pauses} pauses, ` +
        `${this.partitions} partitions, ${this.slowNodes} slow nodes, ${this.fullDisks} full disks, ${this.lostDisks} lost disks`,
      `writes: ${this.acknowledged} acknowledged, ${this.unknown} unknown, ${this.refused} refused`,
      `reads: ${this.reads} linearizable, ${this.versionReads} local with a passed-on version`,
      `requests to the invited learner: ${this.guestsServed} served, ${this.guestsFailed} failed without a quorum`,
      `snapshots: ${this.snapshotsTaken} taken, ${this.snapshotsInstalled} installed; ${this.compactions} compactions`,
      `the longest time without an acknowledged write: ${Math.round(this.longestGapMs)} ms, ` +
        `and ${Math.round(this.longestGapWithMajorityMs)} ms while a majority ran`,
    ].join('\n');
  }
}
