import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { namingFile, unlessFull } from '@metad/kv-store';
import { removeDurably, writeDurably } from '@metad/kv-store/internal';

/** The refusal is stored in a separate file, which earlier releases ignore. */
const REFUSAL_FILE = 'refused.txt';

/**
 * The reason why the cluster has refused this node as a member, for example because the node was removed.
 * The reason is kept in the data directory, so that the node serves nothing after a restart either. Only a later
 * read barrier ends a refusal, because a stale voter still admits a removed member. All methods can throw a StoreError.
 */
export class SavedRefusal {
  readonly #file: string;
  #reason: string | null;
  #isSaved = true;

  constructor(dataDir: string, name: string = REFUSAL_FILE) {
    const file = join(dataDir, name);
    this.#file = file;
    this.#reason = namingFile(file, () =>
      existsSync(file) ? readFileSync(file, 'utf8').trim() || `${file} gives no reason` : null,
    );
  }

  /** Null: the cluster has not refused this node, or has admitted it since. */
  get reason(): string | null {
    return this.#reason;
  }

  set(reason: string | null): void {
    if (reason === this.#reason) return;
    this.#reason = reason;
    this.#isSaved = false;
    this.save();
  }

  /** Saves a reason that has changed. On a full disk the next call tries again. */
  save(): void {
    if (this.#isSaved) return;
    const [file, reason] = [this.#file, this.#reason];
    this.#isSaved = unlessFull(() => {
      namingFile(file, () => (reason === null ? removeDurably(file) : writeDurably(file, `${reason}\n`)));
      return true;
    }, false);
  }
}
