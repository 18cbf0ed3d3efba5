import type { Batch, BatchCondition, BatchOperation, BatchPatch } from '@metad/metad-api/client';
import type { Difference } from '../../shared/differences.ts';

/**
 * The order of a plan. If it stops midway, no client reads new data under its old rules, or removed data under its new ones.
 */
export const PHASE = { removal: 0, access: 1, data: 2, addition: 3 } as const;

/** Changes that are always written together. */
export interface Step {
  readonly phase: (typeof PHASE)[keyof typeof PHASE];
  readonly differences: readonly Difference[];
  /** Its item in the files, as `Origins` names it. Data have none. */
  readonly subject?: string;
  /** The name of its host, if that is new and restricts nobody. */
  readonly creates?: string;
  /** They describe the state after the earlier steps. Their versions are set when they are sent. */
  readonly conditions: readonly BatchCondition[];
  readonly operations: readonly (BatchOperation | BatchPatch)[];
}

interface Budget {
  readonly conditions: number;
  readonly values: number;
  readonly bytes: number;
}

const MAX_ITEMS = 1000;
/** The default limits of a node, with room for the conditions. */
const ONE_WRITE: Budget = { conditions: MAX_ITEMS, values: 100_000, bytes: 7 * 1024 * 1024 };
/** Small enough not to delay other writers, and with room for the condition of `followsPart`. */
export const ONE_PART: Budget = { conditions: MAX_ITEMS - 1, values: 20_000, bytes: 2 * 1024 * 1024 };

export function fitsOneWrite(steps: readonly Step[]): boolean {
  return steps.length <= MAX_ITEMS && pack(steps, ONE_WRITE).length <= 1;
}

/** Orders the steps, and divides them into writes. */
export function partsOf(steps: readonly Step[]): Step[][] {
  const ordered = steps.toSorted((a, b) => a.phase - b.phase);
  return pack(ordered, fitsOneWrite(steps) ? ONE_WRITE : ONE_PART);
}

function pack(steps: readonly Step[], budget: Budget): Step[][] {
  const limits = [budget.conditions, MAX_ITEMS, budget.values, budget.bytes];
  const parts: Step[][] = [];
  let used: number[] = [];
  for (const step of steps) {
    const { conditions, operations, differences } = step;
    // The log has each value with its full path, and may be twice as large as the request.
    const paths = differences.reduce((sum, { place }) => sum + place.length, 0);
    const bytes = Buffer.byteLength(JSON.stringify([conditions, operations])) + paths / 2;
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

/** A batch checks all conditions before its first operation, so only the first for each place holds. */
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
 * A condition that holds once this part is written. Null unless it only adds: somebody else could fulfil the condition, and
 * then later parts must not have lost a restriction.
 */
export function followsPart(part: readonly Step[]): BatchCondition | null {
  const host = part.findLast(({ creates }) => creates !== undefined)?.creates;
  if (host === undefined || part.some(({ phase }) => phase !== PHASE.addition)) return null;
  return { tree: 'host', path: `/${host}`, present: true };
}

/** Holds while a place is as it was read. */
export function unchanged(
  tree: NonNullable<BatchCondition['tree']>,
  path: string,
  exists: boolean,
): BatchCondition {
  return exists ? { tree, path, version: 0 } : { tree, path, absent: true };
}

export function joined(first: Step, second: Step): Step {
  return {
    ...first,
    differences: [...first.differences, ...second.differences],
    conditions: [...first.conditions, ...second.conditions],
    operations: [...first.operations, ...second.operations],
  };
}
