import type { Setting } from '../../commands/state-content.ts';
import type { Version } from '../../commands/version.ts';

/** Records which version each recent undo has reverted. */
export const UNDONE_SETTING = 'history/undone';

/** All releases must use the same value. */
const MAX_UNDOS = 1000;

/** `text` is the value of the setting. The keys are the versions that the undos have created. */
export function undoneVersions(text: string | undefined): Map<Version, Version> {
  return new Map(JSON.parse(text || '[]'));
}

export function withUndo(text: string | undefined, created: Version, undone: Version): Setting {
  return [UNDONE_SETTING, JSON.stringify([...undoneVersions(text).set(created, undone)].slice(-MAX_UNDOS))];
}
