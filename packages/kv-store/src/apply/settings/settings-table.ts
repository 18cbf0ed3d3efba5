import type Database from 'better-sqlite3';
import type { ContentCommand } from '../../commands/command.ts';
import { UNVERSIONED_SETTINGS_LEVEL } from '../../commands/feature-level.ts';
import { type Setting, type SettingsReader, UNVERSIONED_SETTING } from '../../commands/state-content.ts';
import type { Version } from '../../commands/version.ts';
import { RowInserter } from '../checksums/row-inserter.ts';
import { SKIPPED_SETTING, SkippedVersions } from '../history/skipped-versions.ts';

export type SettingsCommand = Extract<ContentCommand, { readonly type: 'setSettings' }>;

export function areUnversioned({ settings }: SettingsCommand, featureLevel: number): boolean {
  return (
    featureLevel >= UNVERSIONED_SETTINGS_LEVEL &&
    settings.every(([name]) => name.startsWith(UNVERSIONED_SETTING))
  );
}

/** The writing side of the settings that all nodes share. Must run inside a transaction. */
export class SettingsTable {
  readonly #get: Database.Statement<[name: string], string>;
  readonly #range: Database.Statement<[from: string, to: string], Setting>;
  readonly #set: RowInserter<Setting>;
  readonly #remove: Database.Statement<[name: string]>;

  constructor(db: Database.Database) {
    this.#get = db.prepare<[name: string], string>('SELECT value FROM settings WHERE name = ?').pluck();
    this.#range = db
      .prepare<[from: string, to: string], Setting>(
        'SELECT name, value FROM settings WHERE name >= ? AND name < ? ORDER BY name',
      )
      .raw();
    this.#set = new RowInserter(db, 'settings', { replaces: true });
    this.#remove = db.prepare('DELETE FROM main.settings WHERE name = ?');
  }

  /** The value of a setting; empty if it is not set. */
  get(name: string): string {
    return this.#get.get(name) ?? '';
  }

  get reader(): SettingsReader {
    return {
      setting: (name) => this.#get.get(name),
      settings: (prefix) => this.#range.all(prefix, `${prefix}\u{10ffff}`),
    };
  }

  skippedVersions({ version }: { readonly version: Version }): SkippedVersions {
    return SkippedVersions.parse(this.get(SKIPPED_SETTING), version);
  }

  /** An empty value removes the setting. */
  set(name: string, value: string): void {
    if (value === '') this.#remove.run(name);
    else this.#set.insert(name, value);
  }

  /** Applies commands in order. Returns whether any setting changed. */
  apply(commands: readonly SettingsCommand[]): boolean {
    let hasChanged = false;
    for (const [name, value] of commands.flatMap(({ settings }) => settings)) {
      if (this.get(name) === value) continue;
      this.set(name, value);
      hasChanged = true;
    }
    return hasChanged;
  }
}
