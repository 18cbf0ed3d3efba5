import { type Store, StoreError } from '@metad/kv-store';
import type { Logger } from 'pino';
import { reasonOf } from '../../process/reason.ts';
import type { Runtime } from '../../process/runtime.ts';
import type { TaskGroup } from '../../process/task-group.ts';
import type { Node } from '../consensus/node.ts';
import type { Comparisons } from './comparisons.ts';
import { mayComeFrom } from './errors.ts';

const RETRY_MS = 1000;
/**
 * If no consistency check gives a verdict about this node for this long, the process exits. The error itself may be
 * what prevents the consistency checks.
 */
const PATIENCE_MS = 60_000;
/** The pause between consistency checks while the nodes differ and no quorum agrees. An operator must decide that. */
const DISPUTE_MS = 5 * 60_000;

export interface SuspicionOptions {
  readonly runtime: Pick<Runtime, 'now'>;
  readonly tasks: TaskGroup;
  readonly node: Pick<Node, 'id' | 'state' | 'isStopped' | 'halt'>;
  readonly store: Pick<Store, 'canRepair' | 'stateFile'>;
  readonly comparisons: Pick<Comparisons, 'confirm'>;
  readonly logger: Logger;
}

/**
 * Determines whether damaged rows have caused an unexpected error. Nearly any component throws if it reads a damaged
 * row. If the process exited immediately, it would read the same row after each restart, and
 * never run long enough for a consistency check. It therefore exits only when a check has confirmed the rows, or after
 * `PATIENCE_MS` without a verdict.
 */
export class Suspicion {
  readonly #options: SuspicionOptions;
  /** The state file that is being checked. */
  #suspect: string | null = null;
  /** The state file that has already had one corruption error without consequences: see `#endOrForgive`. */
  #forgiven: string | null = null;
  #lastLogged = '';

  constructor(options: SuspicionOptions) {
    this.#options = options;
  }

  /** Returns false if the process must exit now. `file` is the state that the failed code was reading. */
  take(error: unknown, file: string = this.#options.store.stateFile): boolean {
    const { node, store, logger } = this.#options;
    const { damage, quarantine } = node.state;
    if (!store.canRepair || !mayComeFrom(file, error) || (node.isStopped && quarantine === null))
      return false;
    // Log a repeated error only once: a timer may read the same damaged row each time that it runs.
    if (reasonOf(error) !== this.#lastLogged)
      logger.error(
        { err: error },
        'an unexpected error occurred, possibly because the state database is damaged; unless the damage is already known, this node requests a consistency check, and may exit if no damage is found',
      );
    this.#lastLogged = reasonOf(error);
    // No consistency check is needed if the state is already set aside, quarantined or replaced. The HTTP thread reads
    // the old file until it has learned of the repair, so its errors may still refer to that file.
    const isSettled = damage !== null || quarantine !== null || file !== store.stateFile;
    if (isSettled || this.#suspect === file) return true;
    this.#suspect = file;
    void this.#isCleared(file).then((isCleared) => isCleared && this.#endOrForgive(error, file));
    return true;
  }

  /**
   * Terminates the process, because no consistency check has found damage. The exception is the first corruption that
   * SQLite reports for a file: the writing connection may since have overwritten the corrupt page from its cache.
   */
  #endOrForgive(error: unknown, file: string): void {
    const isCorruption = error instanceof StoreError && error.code === 'damaged';
    if (this.#forgiven === file || !isCorruption) this.#options.node.halt(error);
    else [this.#forgiven, this.#suspect] = [file, null];
  }

  /**
   * Resolves to true if a consistency check confirms the rows, or if none gives a verdict in time. Resolves to false if
   * the rows are outvoted or replaced, or if the node has stopped.
   */
  async #isCleared(file: string): Promise<boolean> {
    const { runtime, tasks, node, store, comparisons } = this.#options;
    let deadline = runtime.now() + PATIENCE_MS;
    for (;;) {
      const verdict = (await comparisons.confirm())?.verdict.nodes.get(node.id);
      if (tasks.signal.aborted || store.stateFile !== file || verdict === 'outvoted') return false;
      const pauseMs = verdict === 'disputed' ? DISPUTE_MS : RETRY_MS;
      if (verdict === 'disputed') deadline = runtime.now() + DISPUTE_MS + PATIENCE_MS;
      if (verdict === 'agrees' || runtime.now() >= deadline) return true;
      await new Promise<void>((resolve) => tasks.after(pauseMs, resolve));
    }
  }
}
