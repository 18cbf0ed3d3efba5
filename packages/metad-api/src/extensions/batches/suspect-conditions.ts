import type { Operations, Precondition } from '@metad/kv-store';
import { atItem, badRequest, type Problem } from '../../core/http/problem.ts';
import { splitTarget } from '../../core/http/target.ts';
import { describeSuspect, findSuspect, writtenPaths } from '../../core/manage/commands/suspect-paths.ts';
import type { Steps } from '../../core/steps.ts';

/**
 * Refuses a condition with a suspect name that the batch does not write, unless the mistake would make the batch fail
 * anyway. The state is not consulted, so that a retry gets the same result as the first attempt.
 */
export function* findSuspectCondition(
  conditions: readonly Precondition[],
  operations: Operations,
): Steps<Problem | null> {
  let written: ReadonlySet<string> | undefined;
  for (const [at, { type, tree, path }] of conditions.entries()) {
    const suspect = findSuspect(path, 'condition');
    if (suspect === null) continue;
    written ??= yield* writtenPaths(operations);
    if (written.has(tree + suspect.stem)) continue;
    const decoded = splitTarget(suspect.stem);
    if (type === 'absent' || (decoded.type === 'ok' && written.has(tree + decoded.value.path)))
      return atItem(
        'if',
        at,
        badRequest(
          `${describeSuspect(suspect)} (to keep the path as it is, add "literal": true to the batch)`,
        ),
      );
  }
  return null;
}
