// The plain content of the state: the leaves of its two trees, access rules, and settings. All families of commands
// carry these.

/** A replicated tree of string values: the metadata itself, or the mappings (`/ADDRESS/NAME… → path`). */
export type TreeName = 'data' | 'mapping';

/** An absolute canonical path and its value. */
export type Leaf = readonly [path: string, value: string];

/** A setting that all nodes share, such as a credential. `setSettings` does not interpret the name or the value. */
export type Setting = readonly [name: string, value: string];

/**
 * A write that is one `setSettings` of only names with this prefix creates no version, so it neither wakes readers nor
 * fills the history. The flags of gateways, which were the first such settings, have given the stored prefix its text.
 */
export const UNVERSIONED_SETTING = 'gateway/note/';

/** 0 forbids, 1 allows reading. */
export type AccessMode = 0 | 1;

export interface AccessRule {
  /** Canonical; a segment `*` matches exactly one name. */
  readonly path: string;
  readonly mode: AccessMode;
}

export interface SettingsReader {
  setting(name: string): string | undefined;
  settings(prefix: string): readonly Setting[];
}
