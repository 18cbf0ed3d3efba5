import type { Setting } from '../../commands/state-content.ts';
import type { Version } from '../../commands/version.ts';

// The history has no names for a very large version, and its values for an undo do not last. If such a version changed
// only data, a setting records its branch, so that the history of all other paths stays complete.

export const LARGE_VERSIONS_SETTING = 'history/large';

/** All releases must use the same value. */
const MAX_VERSIONS = 64;

type Branches = [version: Version, branch: string][];

/** `text` is the value of the setting. Returns undefined if the version may have changed anything. */
export function branchOfLargeVersion(text: string | undefined, version: Version): string | undefined {
  return new Map(parse(text)).get(version);
}

export function withLargeVersion(text: string | undefined, version: Version, branch: string): Setting {
  return [LARGE_VERSIONS_SETTING, JSON.stringify([...parse(text), [version, branch]].slice(-MAX_VERSIONS))];
}

function parse(text: string | undefined): Branches {
  return JSON.parse(text || '[]');
}
