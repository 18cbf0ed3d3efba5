import type { Batch, BatchCondition, BatchOperation, BatchPatch } from '@metad/metad-api/client';
import type { Difference } from '../../../operator-shared/src/differences.ts';

// A step is the smallest unit of an `apply` plan, such as the changes of one host. This file orders the steps, and
// packs them into parts. Each part is one write: an atomic batch within the node's limits.

/**
 * The order in which steps are written: removals, changes of mappings and rules (`access`), data, and last the new
 * hosts and addresses that restrict nobody. If a plan stops midway, this order exposes nothing. No client reads new
 * data while it still has its old rules, and no client's new rules show it data that were to be removed.
 *
 * A new host restricts nobody if it takes no address from another owner, and forbids nothing to an address that a range
 * serves so far. Profiles are removed after everything else (`unused`), when no host has them any more.
 */
export const PHASE = { removal: 0, access: 1, data: 2, addition: 3, unused: 4 } as const;

/** Changes that are always written together. */
export interface Step {
  readonly phase: (typeof PHASE)[keyof typeof PHASE];
  readonly differences: readonly Difference[];
  /**
   * The item in the files that the step comes from, as a key of `SourceLocations`: `hosts/web-1`. Steps of data have
   * none.
   */
  readonly subject?: string;
  /** The name of the host that the step creates. Set only in the phase `addition`. */
  readonly createdHost?: string;
  /** Set only in the phase `unused`. */
  readonly removedProfile?: string;
  /** The conditions describe the state after the earlier steps. `batchOf` fills in their versions. */
  readonly conditions: readonly BatchCondition[];
  readonly operations: readonly (BatchOperation | BatchPatch)[];
}

interface WriteLimits {
  readonly conditions: number;
  readonly values: number;
  readonly bytes: number;
}

/** Stands for the version in the condition of a step, until `batchOf` fills in the real one. */
export const VERSION_PLACEHOLDER = 0;

/** The maximum number of conditions in a batch, and of operations. */
const MAX_ITEMS = 1000;
/** The limits for a plan that is a single write: the default limits of a node, with a margin for the conditions. */
const SINGLE_WRITE_LIMITS: WriteLimits = { conditions: MAX_ITEMS, values: 100_000, bytes: 7 * 1024 * 1024 };
/**
 * The limits for each part of a larger plan. A part is small enough not to delay other writers, and leaves one
 * condition free for `conditionAfterPart`.
 */
export const PART_LIMITS: WriteLimits = { conditions: MAX_ITEMS - 1, values: 20_000, bytes: 2 * 1024 * 1024 };

export function fitsOneWrite(steps: readonly Step[]): boolean {
  return steps.length <= MAX_ITEMS && pack(steps, SINGLE_WRITE_LIMITS).length <= 1;
}

export function partsOf(steps: readonly Step[]): Step[][] {
  const ordered = steps.toSorted((a, b) => a.phase - b.phase);
  return pack(ordered, fitsOneWrite(steps) ? SINGLE_WRITE_LIMITS : PART_LIMITS);
}

/**
 * Fills one part after another with the steps, in their order. `limits`, `needed` and `used` each hold four amounts:
 * conditions, operations, written values and bytes.
 */
function pack(steps: readonly Step[], budget: WriteLimits): Step[][] {
  const limits = [budget.conditions, MAX_ITEMS, budget.values, budget.bytes];
  const parts: Step[][] = [];
  let used: number[] = [];
  for (const step of steps) {
    const { conditions, operations, differences } = step;
    // The log entry stores each value with its full path, and the node lets an entry be twice as large as a request. So
    // the paths count half.
    const pathBytes = differences.reduce((sum, { place: path }) => sum + path.length, 0);
    const bytes = Buffer.byteLength(JSON.stringify([conditions, operations])) + pathBytes / 2;
    const needed = [
      conditions.length,
      operations.length,
      differences.filter(({ to }) => to !== null).length,
      bytes,
    ];
    used = needed.map((amount, at) => amount + (used[at] ?? 0));
    if (parts.length === 0 || used.some((amount, at) => amount > (limits[at] ?? 0))) {
      parts.push([]);
      used = needed;
    }
    parts.at(-1)?.push(step);
  }
  return parts;
}

/**
 * Builds the batch for a part. It keeps only the first condition for each path: a batch checks all conditions before
 * its first operation, and a later condition describes the state after earlier steps.
 */
export function batchOf(part: readonly Step[], version: number): Batch<BatchOperation | BatchPatch> {
  const conditions = new Map<string, BatchCondition>();
  for (const condition of part.flatMap((step) => step.conditions)) {
    const key = `${condition.tree ?? 'data'} ${condition.path}`;
    if (!conditions.has(key))
      conditions.set(key, 'version' in condition ? { ...condition, version } : condition);
  }
  return { if: [...conditions.values()], do: part.flatMap((step) => step.operations) };
}

/**
 * Returns a condition that holds once this part is written: its last new host exists. With this condition, the next
 * part can be sent without waiting.
 *
 * Returns null unless the part only adds. Another writer could create that host, and the next part could then be
 * written first. That is harmless after a part that only adds, but not after one that restricts access.
 */
export function conditionAfterPart(part: readonly Step[]): BatchCondition | null {
  const host = part.findLast(({ createdHost }) => createdHost !== undefined)?.createdHost;
  if (host === undefined || part.some(({ phase }) => phase !== PHASE.addition)) return null;
  return { tree: 'host', path: `/${host}`, present: true };
}

/** Returns a condition that holds while a path is as it was read: unmodified, or still absent. */
export function unchanged(
  tree: NonNullable<BatchCondition['tree']>,
  path: string,
  exists: boolean,
): BatchCondition {
  return exists ? { tree, path, version: VERSION_PLACEHOLDER } : { tree, path, absent: true };
}

/** Combines two steps into one, which has the phase and the subject of the first. */
export function joinSteps(first: Step, second: Step): Step {
  return {
    ...first,
    differences: [...first.differences, ...second.differences],
    conditions: [...first.conditions, ...second.conditions],
    operations: [...first.operations, ...second.operations],
  };
}
