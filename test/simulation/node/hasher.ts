import { hash } from 'node:crypto';
import type { RowHash, RowHasher } from '@metad/kv-store/internal';
import type { Disk } from './disk.ts';
import type { VirtualProcess } from './virtual-process.ts';

export interface HasherOptions {
  readonly process: VirtualProcess;
  readonly disk: Disk;
  /** Called when the read transaction begins. */
  readonly onPinned: () => void;
}

const ABORTED = new Error('the hashing was aborted');

/** Keeps the promises of kv-store's `RowHasher`. It hashes the rows that the disk has when its thread gets to run. */
export class VirtualHasher implements Pick<RowHasher, 'prepare' | 'begin' | 'stop'> {
  readonly #options: HasherOptions;
  #abort = (): void => undefined;

  constructor(options: HasherOptions) {
    this.#options = options;
  }

  prepare(): Promise<void> {
    return this.#work(100);
  }

  begin(): ReturnType<RowHasher['begin']> {
    this.#abort();
    let isAborted = false;
    const pinned = this.#work(20).then(() => (isAborted ? null : this.#read()));
    const result = new Promise<RowHash>((resolve, reject) => {
      this.#abort = () => {
        isAborted = true;
        reject(ABORTED);
      };
      void pinned.then((found) => found && this.#work(800).then(() => resolve(found)));
    });
    return { pinned: pinned.then(() => undefined), result };
  }

  async stop(): Promise<void> {
    this.#abort();
  }

  #read(): RowHash {
    const { disk, onPinned } = this.#options;
    const { state, flaw } = disk;
    onPinned();
    if (flaw?.kind === 'corrupt') return { type: 'damaged', reason: 'a page is corrupt' };
    const rows = [state.applied.index, state.version, state.values, flaw?.id];
    return { type: 'hashed', hash: hash('sha256', JSON.stringify(rows)) };
  }

  #work(maxMs: number): Promise<void> {
    const { process } = this.#options;
    return process.sleep(Math.floor(process.random() ** 3 * maxMs));
  }
}
