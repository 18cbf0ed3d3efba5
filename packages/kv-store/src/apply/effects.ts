import type { Refusal, WriteResult } from '../commands/command.ts';
import type { Step } from './boundary/vm-features.ts';
import type { Effect } from './tables/position.ts';

export function withoutChange(result: WriteResult): Effect {
  return { result, changes: [], updates: {} };
}

/** The effect of a write that is refused, or that changes only rows without a version. */
export function withoutVersion(
  result: Refusal | { readonly type: 'applied' },
  { time, before }: Step,
): Effect {
  return { result: { ...result, version: before.version }, changes: [], updates: { time } };
}
