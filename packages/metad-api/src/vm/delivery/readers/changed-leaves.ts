import { ROOT } from '@metad/kv-store/internal';
import { firstIndexWhere, sorted } from '../../../core/sort.ts';
import { QUERY_COST, type StepMeter, type Steps } from '../../../core/steps.ts';
import type { Access } from '../../../core/view/access.ts';
import type { DataSelection } from './candidates.ts';

/** A version that changes more rows than this is treated as a change of everything. */
export const MAX_CHANGED_NAMES = 200_000;

/** The paths of the values that a write has set or removed. */
export class ChangedLeaves implements DataSelection {
  /** Sorted, each with a slash at its end. So a branch is one interval, which includes its own path. */
  readonly #keys: readonly string[];
  readonly #meter: StepMeter;

  private constructor(keys: readonly string[], meter: StepMeter) {
    this.#keys = keys;
    this.#meter = meter;
  }

  static *of(paths: readonly string[], meter: StepMeter): Steps<ChangedLeaves> {
    const keys = paths.map((path) => `${path}/`);
    return new ChangedLeaves(yield* sorted(keys, (a, b) => (a < b ? -1 : Number(a > b))), meter);
  }

  get isEmpty(): boolean {
    return this.#keys.length === 0;
  }

  *within(branch: string): Generator<string> {
    const start = startOf(branch);
    for (let at = this.#firstFrom(start); this.#keys[at]?.startsWith(start); at += 1)
      yield this.#keys[at]?.slice(0, -1) ?? ROOT;
  }

  mayBeIn(branch: string): boolean {
    const start = startOf(branch);
    return this.#keys[this.#firstFrom(start)]?.startsWith(start) ?? false;
  }

  mayBeAllowed(access: Access): Steps<boolean> {
    return this.some(access, ROOT);
  }

  /** Whether the rules allow a changed path at or below `branch` for which `matches` returns true. */
  *some(access: Access, branch: string, matches?: (leaf: string) => boolean): Steps<boolean> {
    if (!this.mayBeIn(branch)) return false;
    for (const searched of access.searchPaths(branch)) {
      for (const leaf of this.within(searched)) {
        if (access.allows(leaf) && (matches?.(leaf) ?? true)) return true;
        if (this.#meter.shouldYieldAfter(matches === undefined ? 1 : 2 * QUERY_COST)) yield;
      }
    }
    return false;
  }

  #firstFrom(key: string): number {
    return firstIndexWhere(this.#keys, (one) => one >= key);
  }
}

function startOf(branch: string): string {
  return branch === ROOT ? ROOT : `${branch}/`;
}
