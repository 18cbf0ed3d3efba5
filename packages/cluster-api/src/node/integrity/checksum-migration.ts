import type { Store } from '@metad/kv-store';
import type { TaskGroup } from '../../process/task-group.ts';
import type { Node } from '../consensus/node.ts';
import type { DiskReserve } from '../disk/disk-reserve.ts';

/** The pause between two steps, in which the node does its other work. */
const STEP_PAUSE_MS = 10;
/** The migration can become necessary at any time: the feature level rises, or a snapshot replaces the state. */
const IDLE_MS = 1000;

interface Parts {
  readonly node: Pick<Node, 'isStopped' | 'fail'>;
  readonly store: Pick<Store, 'state'>;
  readonly reserve: Pick<DiskReserve, 'space'>;
}

/** Adds checksums to the rows that an earlier release wrote. The file grows, so this waits while the disk is nearly full. */
export function startChecksumMigration({ node, store, reserve }: Parts, tasks: TaskGroup): void {
  const step = (): void => {
    let hasWorked = false;
    try {
      hasWorked = !node.isStopped && !reserve.space.isTight && store.state.migrateChecksums();
    } catch (error) {
      node.fail(error);
    }
    tasks.after(hasWorked ? STEP_PAUSE_MS : IDLE_MS, step);
  };
  tasks.after(IDLE_MS, step);
}
