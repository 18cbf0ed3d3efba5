import { type SnapshotManifest, StateDatabase, version } from '@metad/kv-store';
import { findDifferences, type Survivor } from '@metad/kv-store/internal';
import { voters } from '@metad/raft-core';
import { CommandError, EXIT } from '../framework/command-error.ts';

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
}

/**
 * How a copy relates to the newest copy:
 * - `older`: the newest copy, or another copy in the list, has all its writes.
 * - `tooOld`: the history of the newest copy does not reach back to it.
 * - `unconfirmed`: it has other writes, but it does not know them to be committed, or it is not trusted.
 * - `diverged`: it has other committed writes.
 * - `inconsistent`: it has no other writes, but different rows, so one of the two copies is damaged.
 */
export type Relation = 'older' | 'tooOld' | 'unconfirmed' | 'diverged' | 'inconsistent';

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
    throw new CommandError(
      `the copies belong to different clusters: ${list.join(' and ')}; pass only those of the cluster that you want to recover`,
      EXIT.usage,
    );
  }
  const [newest, ...rest] = copies.toSorted(byPreference);
  if (newest === undefined) throw new CommandError('no source has readable data; restore a backup instead');
  if (newest.doubt !== null)
    throw new CommandError(
      'every readable copy is damaged or comes from an invited learner, so none was chosen. ' +
        'Add an earlier backup to the sources. To use such a copy deliberately, save it with --from_data_dir, and restore that file',
    );
  const others = new Map<Copy, Relation>();
  for (const copy of rest) {
    const relation = relate(copy, newest);
    const isCovered = (one: Copy) =>
      others.get(one) === relation && !one.doubt && hasWrite(one, copy, copy.manifest.version);
    const isRepeated = relation !== 'inconsistent' && [...others.keys()].some(isCovered);
    others.set(copy, isRepeated ? 'older' : relation);
  }
  const all = [...voters(newest.manifest.meta.membership)];
  const unseen = all.filter(
    (id) => !copies.some((one) => one.node === id && !one.isLogDamaged && !one.doubt),
  );
  return { newest, others, unseenVoters: 2 * unseen.length > all.length ? unseen : [] };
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
  const isContained = hasWrite(newest, copy, copy.manifest.version);
  if (isContained === null) return copy.hasLostWrites ? 'diverged' : 'tooOld';
  if (copy.doubt !== null) return isContained ? 'older' : 'unconfirmed';
  if (isContained)
    return findDifferences([copy.file, newest.file], 0).counts.none > 0 ? 'inconsistent' : 'older';
  return hasWrite(newest, copy, copy.committedVersion) && !copy.hasLostWrites ? 'unconfirmed' : 'diverged';
}

/** Whether `one` has the write that created this version of `other`. Null if a history does not reach back that far. */
function hasWrite(one: Copy, other: Copy, at: number): boolean | null {
  if (at === 0) return true;
  if (at > one.manifest.version) return false;
  const [mine, theirs] = [one, other].map(({ file }) => {
    const state = StateDatabase.open(file);
    try {
      const [write] = state.read((view) => view.history({ before: version(at), limit: 1 }));
      return write?.version === at ? `${write.time} ${write.author}` : null;
    } finally {
      state.close();
    }
  });
  return mine && theirs ? mine === theirs : null;
}
