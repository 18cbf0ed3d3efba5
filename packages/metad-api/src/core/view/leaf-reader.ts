import type { Leaf, TreeName } from '@metad/kv-store';
import { isAtOrBelow, ROOT, type StateView } from '@metad/kv-store/internal';
import { MAX_STEP_CHARACTERS, MAX_STEP_LEAVES, QUERY_COST, StepMeter, type Steps } from '../steps.ts';

/** The maximum size of one response, or of one page of it. */
export interface ReadLimits {
  readonly maxLeaves: number;
  /** Maximum total size of the values. The last value may exceed it. */
  readonly maxBytes: number;
  /** Beyond this number of leaves, the reader yields after each query, even if its step is not full. */
  readonly yieldsAfter?: number;
}

export const METADATA_LIMITS: ReadLimits = { maxLeaves: 500_000, maxBytes: 64 * 1024 * 1024 };

export type LeafPages = Pick<StateView, 'leavesPage' | 'tenantLookup'>;

/** The leaves at and below a stored path of a tree. */
export interface Branch {
  readonly tree: TreeName;
  readonly path: string;
  /** Selects leaves; null for all. */
  readonly takes: ((leaf: string) => boolean) | null;
}

/** Which leaves to read, and their names in the response. */
interface Source extends Branch {
  /** Replaces `path` at the start of each leaf path: '' for paths relative to `path`, null for unchanged paths. */
  readonly as: string | null;
  /**
   * Given a leaf that is not selected, returns an enclosing branch that contains no selected leaf. The reader skips
   * that branch.
   */
  readonly closedBranch?: (path: string) => string | null;
  /** Makes the read a search, which returns no leaves. It ends at the first selected leaf for which this is true. */
  readonly until?: ((path: string) => boolean) | undefined;
  /** Reading starts after this path; null or undefined for the first leaf. */
  readonly after?: string | null;
}

/** Maximum number of leaves in one database query. */
const MAX_PAGE_LEAVES = 64;
/** The first query is small, because the size of the values is still unknown. A value may be as large as 1 MiB. */
const FIRST_PAGE_LEAVES = 16;
const PAGE_GROWTH = 4;

export const LAST_CHARACTER = '\u{10ffff}';

/** Reads the leaves of one response from one view, in steps. The limits apply to all `read` calls together. */
export class LeafReader {
  readonly #view: LeafPages;
  readonly #limits: ReadLimits;
  readonly #without: ReadonlySet<string> | null;
  readonly #meter = new StepMeter();
  #leaves = 0;
  #bytes = 0;
  #lookups = 0;
  #isOverLimit = false;

  /** Leaves in `without` are ignored, as if they did not exist. */
  constructor(view: LeafPages, limits: ReadLimits, without: ReadonlySet<string> | null = null) {
    this.#view = view;
    this.#limits = limits;
    this.#without = without;
  }

  /** Each lookup is a few queries, so it counts against the step. */
  tenantLookup(): (branch: string) => string {
    const lookup = this.#view.tenantLookup();
    return (branch) => {
      this.#lookups += 1;
      return lookup(branch);
    };
  }

  /** Whether a limit was exceeded. The result then contains only the leaves within the limits. */
  get isOverLimit(): boolean {
    return this.#isOverLimit;
  }

  /** The cost so far, in steps, with the current step as a fraction. */
  get steps(): number {
    return this.#meter.steps;
  }

  /** The cost of the current step, expressed as a number of leaves. */
  get cost(): number {
    return (this.#meter.steps % 1) * MAX_STEP_LEAVES;
  }

  /**
   * The values so far, as one number: their count, or their size if that uses more of `METADATA_LIMITS`. Values whose
   * sizes add up to at most `METADATA_LIMITS.maxLeaves` fit into one response.
   */
  get size(): number {
    const { maxLeaves, maxBytes } = METADATA_LIMITS;
    return Math.max(this.#leaves, Math.ceil((this.#bytes * maxLeaves) / maxBytes));
  }

  /** Returns the selected leaves at or below a path, sorted by path. */
  *read({ tree, path, as, takes, closedBranch, until, after: first = null }: Source): Steps<Leaf[]> {
    const taken: Leaf[] = [];
    const start = path === ROOT ? 0 : path.length;
    let after = first;
    let limit = until === undefined ? FIRST_PAGE_LEAVES : 1;
    let isFound = false;
    while (!this.#isOverLimit) {
      const page: Leaf[] = this.#view.leavesPage(tree, path, { after, limit });
      let characters = 0;
      for (const [leaf, value] of page) {
        characters += value.length;
        if ((takes !== null && !takes(leaf)) || this.#without?.has(leaf)) continue;
        if (until !== undefined) {
          isFound ||= until(leaf);
          continue;
        }
        if (!this.#countValue(value)) break;
        taken.push([as === null ? leaf : as + leaf.slice(start), value]);
      }
      const isStepFull = this.#meter.shouldYieldAfter(
        QUERY_COST * (1 + this.#lookups) + page.length,
        characters,
      );
      this.#lookups = 0;
      if (isStepFull || this.#leaves > (this.#limits.yieldsAfter ?? Number.POSITIVE_INFINITY)) yield;
      if (isFound || page.length < limit) return taken;
      const last = page.at(-1)?.[0] ?? path;
      const skippedBranch = takes === null || takes(last) ? null : closedBranch?.(last);
      // Continue after everything below `skippedBranch`. If it is a leaf, nothing is below it, but `a-b` still follows `a`.
      after = skippedBranch == null || skippedBranch === last ? last : `${skippedBranch}/${LAST_CHARACTER}`;
      // The next query should fill at most one step. A search often ends within the next few leaves.
      limit = Math.min(pageLimit(characters / page.length), PAGE_GROWTH * limit);
    }
    return taken;
  }

  /** Counts a value against the limits. Returns false if they are exhausted. */
  #countValue(value: string): boolean {
    this.#isOverLimit ||= this.#leaves >= this.#limits.maxLeaves || this.#bytes >= this.#limits.maxBytes;
    this.#leaves += 1;
    this.#bytes += value.length;
    return !this.#isOverLimit;
  }
}

/** The number of leaves that fit into one step if the next values are as long as those of the last page. */
function pageLimit(averageCharacters: number): number {
  return Math.min(Math.max(1, Math.floor(MAX_STEP_CHARACTERS / averageCharacters)), MAX_PAGE_LEAVES);
}

export function describeLimits({ maxLeaves, maxBytes }: ReadLimits): string {
  return `${maxLeaves} values or ${maxBytes / 1024 / 1024} MiB`;
}

/** Wraps a view, so that its pages of leaves contain the hidden values too. */
export function withHidden(view: Pick<StateView, 'value' | 'values' | 'tenantLookup'>): LeafPages {
  return {
    tenantLookup: () => view.tenantLookup(),
    leavesPage(tree, path, { after, limit }) {
      const valueAtPath = after === null ? view.value(tree, path) : undefined;
      const start = path === ROOT ? ROOT : `${path}/`;
      const below = view
        .values(tree, { after: after === null || after === path ? start : after, limit })
        .filter(([leaf]) => isAtOrBelow(leaf, path));
      return valueAtPath === undefined ? below : [[path, valueAtPath] as const, ...below].slice(0, limit);
    },
  };
}
