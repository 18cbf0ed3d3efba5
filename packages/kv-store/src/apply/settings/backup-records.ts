import {
  BACKUP_PLACE_SETTING,
  BACKUP_SETTING,
  type BackupCommand,
  MAX_BACKUP_PLACES,
} from '../../commands/admin.ts';
import type { Setting, SettingsReader } from '../../commands/state-content.ts';

// The records of backups: one for the last backup anywhere, and one for each place, which is a folder or a prefix in a
// bucket. They are settings, but they create no version.

export interface BackupPlaceRecord {
  readonly name: string;
  readonly time: number;
  /** An opaque value, which the state machine does not interpret. */
  readonly value: string;
  /**
   * Whether more backups are expected here: a backup was marked as scheduled, or a second backup was recorded. A place
   * with a single manual backup is not watched. It raises no alert later, and its record can be dropped for a new place
   * once there are `MAX_BACKUP_PLACES`.
   */
  readonly isWatched: boolean;
}

export function readBackupPlaces(stored: Pick<SettingsReader, 'settings'>): BackupPlaceRecord[] {
  return stored
    .settings(BACKUP_PLACE_SETTING)
    .map(([setting, text]) => ({ name: setting.slice(BACKUP_PLACE_SETTING.length), ...JSON.parse(text) }));
}

/** Returns the settings to write for a command. An empty value removes a setting. */
export function backupSettingsAfter(stored: SettingsReader, command: BackupCommand, time: number): Setting[] {
  if (command.type === 'recordBackup') return [lastSetting({ time, value: command.value })];
  const places = readBackupPlaces(stored).sort((a, b) => a.time - b.time);
  const before = places.find(({ name }) => name === command.place);
  const others = places.filter((place) => place !== before);
  if (command.type === 'retireBackupPlace') {
    if (before === undefined) return [];
    // If the last backup was in this place, the newest one of the other places becomes the last. Otherwise the retired
    // place's backup would still be reported as overdue.
    const isLast = stored.setting(BACKUP_SETTING) === lastSetting(before)[1];
    return [removal(before), ...(isLast ? [lastSetting(others.at(-1))] : [])];
  }
  const { place, value, isScheduled } = command;
  // A retried request has the same value, and is not treated as a second backup.
  const isWatched = isScheduled || (before !== undefined && (before.isWatched || before.value !== value));
  const settings: Setting[] = [
    [BACKUP_PLACE_SETTING + place, JSON.stringify({ time, value, isWatched })],
    lastSetting({ time, value }),
  ];
  if (others.length < MAX_BACKUP_PLACES) return settings;
  const oldestUnwatched = others.find((other) => !other.isWatched);
  return oldestUnwatched === undefined ? [] : [removal(oldestUnwatched), ...settings];
}

function lastSetting(record: Pick<BackupPlaceRecord, 'time' | 'value'> | undefined): Setting {
  return [BACKUP_SETTING, record ? JSON.stringify({ time: record.time, value: record.value }) : ''];
}

function removal({ name }: BackupPlaceRecord): Setting {
  return [BACKUP_PLACE_SETTING + name, ''];
}
