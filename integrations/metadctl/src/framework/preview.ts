import type { WritePreview } from '@metad/metad-api/client';
import { refusalText } from '../../../operator-shared/src/error-texts.ts';
import { statusOf } from './command-error.ts';

/** The node's preview of a write and its warnings. If there is no preview, a dry run gets a warning that says why. */
export interface PreviewResult {
  readonly preview: WritePreview | null;
  readonly warnings: readonly string[];
}

/**
 * Awaits the node's preview of a write, and throws the error that the write would throw. In a dry run, a 403 becomes a
 * warning, so that a read-only credential can still look for drift.
 */
export async function awaitPreview(
  asking: Promise<WritePreview>,
  { dry_run: isDry }: { readonly dry_run?: true },
): Promise<PreviewResult> {
  try {
    const preview = await asking;
    return { preview, warnings: preview.warnings };
  } catch (error) {
    if (!isDry || statusOf(error) !== 403 || !(error instanceof Error)) throw error;
    const reason = refusalText(error);
    return {
      preview: null,
      warnings: [
        `the write would be refused (${reason}), so this dry run does not show the warnings and errors that the cluster would return`,
      ],
    };
  }
}
