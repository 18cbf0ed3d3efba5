import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Store } from '@metad/kv-store';
import { namingFile, removeDurably, unlessFull, writeDurably } from '@metad/kv-store/internal';
import { voters } from '@metad/raft-core';
import { logIdText, readLogIdText } from '../../peers/handshake/peer-identity.ts';
import type { TaskGroup } from '../../process/task-group.ts';
import type { Node } from '../consensus/node.ts';

/**
 * The first file is the mark. The others say why a node is not a member. They are not part of the mark, because a
 * directory of a release before 0.9.0 still has `removed.txt` after its node was added again.
 */
const FILES = {
  joining: 'joining.txt',
  /** Contains the log id of the last committed membership that a trusted node knew when it learned of its removal. */
  removed: 'removed.txt',
  /** Contains the reason why the cluster has refused an invited learner. */
  refused: 'refused.txt',
  /** Exists if a restore has left this node behind. */
  leftBehind: 'left-behind.txt',
} as const;
type Cause = keyof typeof FILES;

const NOT_CAUGHT_UP = 'this node has not caught up since it was created or last removed';

/** How often to retry a change of the files that a full disk has prevented. */
const RETRY_MS = 1_000;

/**
 * Marks a data directory whose node has not caught up since it was created, or since it was last removed from its
 * cluster. Its state may then be from before it was added, and contain what has been deleted since. Such a node never
 * falls back to its last known state. A directory of an earlier release has no mark, and so keeps serving.
 */
export class CatchUpMark {
  readonly #dataDir: string;
  readonly #notes = new Map<Cause, string>();
  /** The causes whose files differ from `#notes`. */
  readonly #unsaved = new Set<Cause>();

  /** Marks the directory if it belongs to no cluster yet. Throws a StoreError. */
  constructor(dataDir: string, { hasCluster }: { readonly hasCluster: boolean }) {
    this.#dataDir = dataDir;
    const joining = join(dataDir, FILES.joining);
    if (!hasCluster && !existsSync(joining))
      namingFile(joining, () => writeDurably(joining, `${NOT_CAUGHT_UP}\n`));
    for (const cause of Object.keys(FILES) as Cause[]) {
      const file = join(dataDir, FILES[cause]);
      if (existsSync(file))
        this.#notes.set(
          cause,
          namingFile(file, () => readFileSync(file, 'utf8').trim()) || `${file} gives no reason`,
        );
    }
  }

  get isSet(): boolean {
    return this.#notes.has('joining');
  }

  /** Why the cluster has refused this invited learner. Null if it has not, or if the learner has caught up since. */
  get refusal(): string | null {
    return this.#notes.get('refused') ?? null;
  }

  /** Sets the mark, and saves why this node is not a member. Throws a StoreError. */
  set(cause: Exclude<Cause, 'joining'>, note: string): void {
    if (!this.isSet) this.#unsaved.add('joining');
    if (this.#notes.get(cause) !== note) this.#unsaved.add(cause);
    this.#notes.set('joining', NOT_CAUGHT_UP).set(cause, note);
    this.#save();
  }

  /**
   * Tells the node of a saved removal, and keeps the mark up to date. If the restore that has left a node behind is
   * rolled back, a leader ends that state as it ends a removal. `LearnerMembership` reports the refusals of an invited learner.
   */
  follow(node: Node, store: Pick<Store, 'state'>, tasks: TaskGroup): void {
    const update = (): void => {
      if (node.isStopped) return;
      const { isRemoved, caughtUp } = node.state;
      try {
        if (node.isLeftBehind) this.set('leftBehind', 'most voters now belong to another cluster');
        else if (isRemoved && this.refusal === null)
          this.set('removed', logIdText(node.status().committedMembership.logId));
        else if (caughtUp && !isRemoved && this.#notes.size > 0) this.#clear(store);
        this.#save();
      } catch (error) {
        node.fail(error);
      }
    };
    node.onState(update);
    tasks.every(RETRY_MS, update);
    const membership = readLogIdText(this.#notes.get('removed'));
    if (membership !== null && node.version > 0) node.peerEvents.notMember(membership);
    if (this.#notes.has('leftBehind'))
      for (const voter of voters(node.status().committedMembership.membership))
        if (voter !== node.id) node.peerEvents.otherCluster(voter);
  }

  /** Syncs the state first. Otherwise a power failure could leave an older state without the mark. */
  #clear(store: Pick<Store, 'state'>): void {
    store.state.makeDurable();
    for (const cause of this.#notes.keys()) this.#unsaved.add(cause);
    this.#notes.clear();
  }

  #save(): void {
    for (const cause of this.#unsaved) {
      const [file, note] = [join(this.#dataDir, FILES[cause]), this.#notes.get(cause)];
      unlessFull(() => {
        namingFile(file, () => (note === undefined ? removeDurably(file) : writeDurably(file, `${note}\n`)));
        return this.#unsaved.delete(cause);
      }, false);
    }
  }
}
