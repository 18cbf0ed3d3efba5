import { basename } from 'node:path';
import { type Store, StoreError } from '@metad/kv-store';
import type { Logger } from 'pino';
import type { TaskGroup } from '../../process/task-group.ts';
import type { Node } from '../consensus/node.ts';

const DELETED = 'was deleted or replaced while the node ran';

const INTERVAL_MS = 1000;

export interface DeletedFilesOptions {
  readonly store: Pick<Store, 'log' | 'state' | 'damage' | 'rescueState'>;
  readonly node: Pick<Node, 'replaceState' | 'halt' | 'isStopped'>;
  readonly spareBytes: () => number;
  /** The cluster's time. */
  readonly time: () => number;
  readonly logger: Logger;
}

/**
 * Notices when a database is deleted or replaced under the running node. SQLite continues with the file that it has
 * open, but nothing in it would survive the process. If the state is affected, the node copies the open database to a
 * new file. If the log is affected, the node stops.
 */
export class DeletedFiles {
  readonly #options: DeletedFilesOptions;
  #lastLogged: string | null = null;

  constructor(options: DeletedFilesOptions) {
    this.#options = options;
  }

  start(tasks: TaskGroup): void {
    tasks.every(INTERVAL_MS, () => this.#check().catch((error: unknown) => this.#options.node.halt(error)));
  }

  /**
   * Returns the error to report for a fault. Another part may fail with ENOENT before the next check has noticed that
   * the data directory was deleted. If the log is gone, this returns the error that says so instead.
   */
  causeOf(fault: unknown): unknown {
    const { code, cause } = Object(fault);
    const file = [code, cause?.code].includes('ENOENT') ? this.#options.store.log.findDeletedFile() : null;
    return file === null ? fault : lostLogError(file);
  }

  async #check(): Promise<void> {
    const { store, node, spareBytes, time, logger } = this.#options;
    if (node.isStopped) return;
    const ofLog = store.log.findDeletedFile();
    if (ofLog !== null) {
      // If only the write-ahead log is gone, this saves its pages.
      store.log.moveLog();
      throw lostLogError(ofLog);
    }
    const file = store.damage === null ? store.state.findDeletedFile() : null;
    if (file === null) return;
    if (file !== this.#lastLogged)
      logger.error(
        `a database file is gone: ${file} ${DELETED}; don't stop the node until it has saved its state, which needs enough free disk space for a copy of the database`,
      );
    this.#lastLogged = file;
    if (spareBytes() < store.state.usedBytes) return;
    const repair = { time: time(), reason: `${basename(file)} ${DELETED}`, cause: 'deletedFile' } as const;
    if ((await node.replaceState(() => store.rescueState(repair))) === 'done')
      logger.warn('saved the state in a new file, which replaces the deleted state database');
  }
}

function lostLogError(file: string): StoreError {
  return new StoreError(
    'io',
    `${file} ${DELETED}, so this node cannot store writes safely and is stopping; start it again to see which data is left`,
  );
}
