import type { WritePreview } from '@metad/metad-api/client';
import { refusalText } from '../../shared/problems.ts';
import { statusOf } from './command-error.ts';

/** A preview, or null with a warning that says why there is none. */
export interface Previewed {
  readonly preview: WritePreview | null;
  readonly warnings: readonly string[];
}

const UNKNOWN = "so this dry run lacks the cluster's own warnings and refusals";

/** Throws what the write would throw. But a credential that only reads can still make a dry run, to look for drift. */
export async function previewed(
  asking: Promise<WritePreview | null>,
  { dry_run: isDry }: { readonly dry_run?: true },
): Promise<Previewed> {
  try {
    const preview = await asking;
    if (preview !== null) return { preview, warnings: preview.warnings };
    return { preview, warnings: isDry ? [`this node runs a release without previews, ${UNKNOWN}`] : [] };
  } catch (error) {
    if (!isDry || statusOf(error) !== 403 || !(error instanceof Error)) throw error;
    const reason = refusalText(error);
    return { preview: null, warnings: [`the write would be refused (${reason}), ${UNKNOWN}`] };
  }
}
