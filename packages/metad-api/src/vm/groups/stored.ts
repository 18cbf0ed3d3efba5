import type { Setting } from '@metad/kv-store';
import { type StateView, UNVERSIONED_SETTING } from '@metad/kv-store/internal';

// What the leader stores for groups. Only presence is data. The rest are settings that create no version, so they wake no
// guest, and take no space in the history.

const PREFIX = `${UNVERSIONED_SETTING}group/`;
const SLOTS = `${PREFIX}slot/`;
const WARNINGS = `${PREFIX}warning/`;

/** Has the random id of the one `Coordinator` whose writes are applied. */
export const FENCE_SETTING = `${PREFIX}coordinator`;

export function presenceValue(time: number): string {
  return `present since ${new Date(time).toISOString().slice(0, 19)}Z`;
}

/** Returns the time in a value that the leader has written, and null for any other value. */
export function presentSince(value: string | undefined): string | null {
  return /^present since (\d{4}-\d\d-\d\dT[\d:]{8}Z)$/.exec(value ?? '')?.[1] ?? null;
}

export interface Slot {
  readonly group: string;
  readonly host: string;
  /** See `HostRecord.id`. */
  readonly id: string;
  /** A release must have this text. It changes with each request for the slot, so a delayed release has no effect. */
  readonly token: string;
  /** ISO 8601. */
  readonly since: string;
}

export function slotSetting(group: string, host: string, slot: Slot | null): Setting {
  return [`${SLOTS}${group}/${host}`, slot === null ? '' : JSON.stringify(slot)];
}

export function readSlot(view: StateView, group: string, host: string): Slot | null {
  const text = view.setting(`${SLOTS}${group}/${host}`);
  return text === undefined ? null : JSON.parse(text);
}

/** Without `group`, returns the slots of all groups. */
export function readSlots(view: StateView, group?: string): Slot[] {
  return view.settings(group === undefined ? SLOTS : `${SLOTS}${group}/`).map(([, text]) => JSON.parse(text));
}

export function warningSetting(group: string, text: string): Setting {
  return [WARNINGS + group, text];
}

/** Returns the leader's warnings by group. */
export function readWarnings(view: StateView): Map<string, string> {
  return new Map(view.settings(WARNINGS).map(([name, text]) => [name.slice(WARNINGS.length), text]));
}
