import type { Reach } from '@metad/metad-api/client';
import type { Difference } from '../../operator/differences.ts';
import { unplanned } from '../../operator/previews.ts';
import { joinReach } from '../../operator/reach.ts';
import { statusOf } from '../command/command-error.ts';
import { type Previewed, previewed } from '../command/preview.ts';
import { hideProgress, showProgress } from '../command/progress.ts';
import { NO_UNDO, type WriteFlags } from '../command/write.ts';
import type { Part, Plan } from './plan.ts';

/** Lets the cluster try each part. Returns all changes and warnings, and throws what a write would throw. */
export async function previewPlan(
  { parts }: Plan,
  flags: WriteFlags,
): Promise<{
  readonly changes: readonly Difference[];
  readonly warnings: readonly string[];
  readonly reach: Reach | undefined;
}> {
  const changes = parts.flatMap((part) => part.differences);
  const places = new Set(changes.map(({ place }) => place));
  const warnings = new Set<string>();
  let reach: Reach | undefined;
  try {
    for (const [i, part] of parts.entries()) {
      showProgress(`checking part ${i + 1} of ${parts.length}`);
      const { preview, warnings: found } = await (i === 0
        ? previewed(part.preview(flags.dry_run || !flags.yes), flags)
        : tryLater(part, flags));
      reach = joinReach(reach, preview?.reach);
      for (const warning of found) warnings.add(warning);
      if (flags.dry_run && preview?.undo === false) warnings.add(NO_UNDO);
      for (const change of preview === null ? [] : unplanned(places, preview)) {
        changes.push(change);
        places.add(change.place);
      }
    }
  } finally {
    hideProgress();
  }
  return { changes, warnings: [...warnings], reach };
}

/** A part is tried without those before it, which may remove what it conflicts with. */
async function tryLater(part: Part, flags: WriteFlags): Promise<Previewed> {
  try {
    return await previewed(part.preview(flags.dry_run || !flags.yes), flags);
  } catch (error) {
    if (statusOf(error) !== 409 || !(error instanceof Error)) throw error;
    const reason = error.message.replace(/^do\[\d+\]: /, '');
    return {
      preview: null,
      warnings: [`a later write is refused, unless an earlier one changes this: ${reason}`],
    };
  }
}
