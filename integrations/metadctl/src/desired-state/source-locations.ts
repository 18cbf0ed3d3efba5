import { segmentsOf } from '@metad/kv-store/internal';
import type { Leaves } from '../../../operator-shared/src/files/leaves.ts';
import type { Parsed } from '../../../operator-shared/src/files/tree.ts';
import { CommandError } from '../framework/command-error.ts';

type Where = Parsed['where'];

/**
 * Remembers where the files state each item and each value, so that a message can start with `FILE:LINE`. Looking up a
 * location is slow, and meant only for errors and warnings.
 */
export class SourceLocations {
  readonly #data: Leaves;
  readonly #items = new Map<string, Where>();
  /**
   * The values keep the order in which they were added. So each source has one contiguous run of them, up to index
   * `end`.
   */
  readonly #runs: { readonly end: number; readonly base: string; readonly where: Where }[] = [];

  constructor(data: Leaves) {
    this.#data = data;
  }

  /** Notes the source of an item. `item` is `SECTION/NAME`, or `cloud-init/HOST/FILE`. */
  note(item: string, where: Where): void {
    this.#items.set(item, where);
  }

  /**
   * Notes the source of all values that were added since the last call. `where` returns `FILE:LINE` for a path relative
   * to `base`: with the base `/roles`, it gets `['web', 'port']` for `/roles/web/port`.
   */
  noteValues(base: string, where: Where): void {
    const end = this.#data.values.size;
    if (end > (this.#runs.at(-1)?.end ?? 0)) this.#runs.push({ end, base, where });
  }

  /** Puts `FILE:LINE` before a message, if the files have this item, or a value at or below this path. */
  locate(subject: string, message: string): string {
    const location = subject.startsWith('/') ? this.#ofPath(subject) : this.#items.get(subject)?.([]);
    return location === undefined ? message : `${location}: ${message}`;
  }

  /**
   * Adds the location to a message that starts with the name of a boot file. If the boot file is a file of its own,
   * only its folder is added. If it is inline in YAML, `FILE:LINE` is.
   */
  locateFile({ folder, name }: Readonly<Record<'folder' | 'name', string>>, message: string): string {
    const item = `${folder}/${name}`;
    const location = this.#items.get(item)?.([]);
    return location?.endsWith(item) ? location.slice(0, -name.length) + message : this.locate(item, message);
  }

  #ofPath(path: string): string | undefined {
    let position = 0;
    const branch = `${path}/`;
    for (const other of this.#data.values.keys()) {
      if (other === path || other.startsWith(branch)) break;
      position += 1;
    }
    const run = this.#runs.find(({ end }) => position < end);
    return run?.where(segmentsOf(path).slice(segmentsOf(run.base).length));
  }
}

export const MAX_REFUSALS = 20;

export function refusalOf(reasons: readonly string[], exitCode: number): CommandError {
  if (reasons.length === 1) return new CommandError(reasons.join(), exitCode);
  const lines = reasons.slice(0, MAX_REFUSALS).map((reason) => `  ${reason}\n`);
  const end = reasons.length > MAX_REFUSALS ? `these are the first ${MAX_REFUSALS}` : 'correct them';
  return new CommandError(`the plan has several errors:\n${lines.join('')}${end}`, exitCode);
}
