import { SKIPPED_VERSIONS_LEVEL } from '../commands/feature-level.ts';
import { version } from '../commands/version.ts';
import type { HistoryTable } from './history/history-table.ts';
import { oldRestoreVersion, SKIPPED_SETTING, versionAfterSkip } from './history/skipped-versions.ts';
import type { SettingsTable } from './settings/settings-table.ts';
import type { Effect, Position } from './tables/position.ts';

/** The author of the version that follows a repair. */
export const REPAIR_AUTHOR = 'a repair';

/** Records the range that the next version skips. */
export function skipVersions(time: number, before: Position, settings: SettingsTable): Effect {
  const skipped = settings.skippedVersions(before).with(before.version, versionAfterSkip(before, time));
  settings.apply([{ type: 'setSettings', settings: [[SKIPPED_SETTING, JSON.stringify(skipped)]] }]);
  return { result: { type: 'applied', version: before.version }, changes: [], updates: {} };
}

/**
 * Jumps to a version that no node has used, not even a damaged node whose version has run ahead. Since the last skip or
 * restore, each entry has raised the version by at most one. So the version at that point plus the index of this entry
 * is higher than any version that the earlier entries can have created.
 */
export function renewVersion(before: Position, settings: SettingsTable, history: HistoryTable): Effect {
  const start =
    before.featureLevel < SKIPPED_VERSIONS_LEVEL
      ? oldRestoreVersion(before.version)
      : settings.skippedVersions(before).resumesAt;
  const next = version(Math.max(start + before.applied.index + 1, before.version + 1));
  const trimmed = history.add({ version: next, time: before.time, author: REPAIR_AUTHOR, changes: '[]' });
  return {
    result: { type: 'applied', version: next },
    changes: [{ type: 'reset', version: next }],
    updates: { version: next, historyStart: trimmed ?? before.historyStart },
  };
}
