import type { SnapshotManifest } from '@metad/kv-store';
import { findDifferences, hasWriteOf, type Survivor } from '@metad/kv-store/internal';
import type { Membership } from '@metad/raft-core';
import { CommandError, usageError } from '../framework/command-error.ts';

// Chooses the copy of the data from which a cluster is recovered. Raft's rule for elections applies: the log whose last
// entry has the highest term, and then the highest index, contains every committed entry of the other logs. The version
// proves nothing, because a leader that was cut off can have many writes that never committed. The rule fails if voters
// have lost synced entries, so the histories of the copies are compared too.

/** The data of one source, as a verified backup. */
export interface Copy extends Survivor {
  /** What the operator calls the source. */
  readonly name: string;
  readonly file: string;
  readonly manifest: SnapshotManifest;
  /** Whether the copy comes from a running node whose cluster may still accept writes. */
  readonly hasLeader?: boolean;
}

/**
 * How a copy relates to the newest copy:
 * - `older`: the newest copy has all its writes.
 * - `repeated`: an earlier copy in the list has the same other writes.
 * - `tooOld`: the history of the newest copy does not reach back to it.
 * - `unconfirmed`: it has other writes, but it does not know them to be committed, or it is not trusted.
 * - `diverged`: it has other committed writes.
 * - `inconsistent`: it has no other writes, but different rows, so one of the two copies is damaged.
 */
export type Relation = 'older' | 'repeated' | 'tooOld' | 'unconfirmed' | 'diverged' | 'inconsistent';

export interface Choice {
  readonly newest: Copy;
  readonly others: ReadonlyMap<Copy, Relation>;
  /** The voters of which no copy with an intact log was given, if they are enough to have committed a write. */
  readonly unseenVoters: readonly number[];
}

export function chooseCopy(copies: readonly Copy[]): Choice {
  const clusters = Map.groupBy(copies, ({ manifest }) => manifest.cluster);
  clusters.delete(null);
  if (clusters.size > 1) {
    const list = [...clusters].map(([id, own]) => `${id} (${own.map(({ name }) => name).join(', ')})`);
    throw usageError(
      `the copies belong to different clusters: ${list.join(' and ')}; pass only those of the cluster that you want to recover`,
    );
  }
  const [newest, ...rest] = copies.toSorted(byPreference);
  if (newest === undefined) throw new CommandError('no source has readable data; restore a backup instead');
  if (newest.doubt !== null)
    throw new CommandError(
      'every readable copy is damaged or comes from an invited learner, so none was chosen. ' +
        'Add an earlier backup to the sources. To use such a copy deliberately, save it with --from-data-dir, and restore that file',
    );
  const others = new Map<Copy, Relation>();
  for (const copy of rest) {
    const relation = relate(copy, newest);
    const isCovered = (one: Copy) =>
      others.get(one) === relation && !one.doubt && hasWriteOf(one.file, copy.file, copy.manifest.version);
    const isRepeated = !['older', 'inconsistent'].includes(relation) && [...others.keys()].some(isCovered);
    others.set(copy, isRepeated ? 'repeated' : relation);
  }
  return { newest, others, unseenVoters: findUnseenVoters(newest.manifest.meta.membership, copies) };
}

/** During a change of the membership, a write may have been committed by a majority of either list of voters alone. */
function findUnseenVoters({ configs }: Membership, copies: readonly Copy[]): number[] {
  const intact = copies.filter((one) => !(one.isLogDamaged || one.hasNoWal || one.isRolledBack || one.doubt));
  const majorities = configs.flatMap((voters) => {
    const unseen = voters.filter((id) => !intact.some(({ node }) => node === id));
    return 2 * unseen.length > voters.length ? unseen : [];
  });
  return [...new Set(majorities)];
}

function byPreference(a: Copy, b: Copy): number {
  const keyOf = ({ doubt, manifest: { meta, cluster, confirmedBy } }: Copy) => [
    ...[Number(doubt === null), meta.last.term, meta.last.index],
    ...[Number(cluster !== null), confirmedBy.length],
  ];
  const keyOfA = keyOf(a);
  return (
    keyOf(b)
      .map((value, at) => value - (keyOfA[at] ?? 0))
      .find(Boolean) ?? 0
  );
}

function relate(copy: Copy, newest: Copy): Relation {
  const isContained = hasWriteOf(newest.file, copy.file, copy.manifest.version);
  if (isContained === null) return copy.hasLostWrites ? 'diverged' : 'tooOld';
  if (copy.doubt !== null) return isContained ? 'older' : 'unconfirmed';
  if (isContained)
    return findDifferences([copy.file, newest.file], 0).counts.none > 0 ? 'inconsistent' : 'older';
  return hasWriteOf(newest.file, copy.file, copy.committedVersion) && !copy.hasLostWrites
    ? 'unconfirmed'
    : 'diverged';
}
