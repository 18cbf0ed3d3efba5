import { hash } from 'node:crypto';
import { type HistoryEntry, type Version, version as versionOf } from '@metad/kv-store';
import type { StateView } from '@metad/kv-store/internal';
import { type Checked, ok } from '../../core/http/problem.ts';
import { QUERY_COST, StepMeter, type Steps } from '../../core/steps.ts';
import { charactersIn } from '../../extensions/history/changes.ts';

/**
 * Searches the history for the content of a boot file that has this hash. Returns undefined if it is not kept, or was
 * erased.
 */
export function* findEarlierFile(
  view: StateView,
  { owner, name, sha256 }: Readonly<Record<'owner' | 'name' | 'sha256', string>>,
): Steps<Checked<Buffer | undefined>> {
  const meter = new StepMeter();
  for (let before: Version | null = null; ;) {
    const [entry]: HistoryEntry[] = view.history({ before, limit: 1 });
    if (entry === undefined) return ok(undefined);
    let characters = 0;
    for (const change of entry.changes ?? []) {
      characters += charactersIn(change);
      if (change.kind !== 'file' || change.path !== `${owner}/${name}` || change.before === null) continue;
      const bytes = Buffer.from(change.before, 'base64');
      if (!change.isErased && hash('sha256', bytes) === sha256) return ok(bytes);
    }
    if (meter.shouldYieldAfter(QUERY_COST + (entry.changes?.length ?? 0), characters)) yield;
    before = versionOf(entry.version - 1);
  }
}
