import type { KeyObject } from 'node:crypto';
import { randomUUID } from 'node:crypto';
import type { ContentCommand, Setting } from '@metad/kv-store';
import { networkNameOf, type StateView } from '@metad/kv-store/internal';
import {
  CLIENT_MODE_SETTING,
  SESSION_MODES,
  SESSION_SETTINGS,
  SESSION_STAMP_SETTING,
} from '@metad/kv-store/internal/vm';
import { z } from 'zod';
import { keyOf, newKey } from './token.ts';

/**
 * How the metadata port treats a read without a valid session token. `off`: like any other. `reported`: it is served and
 * counted. `required`: it is refused.
 */
export const MODE = z.enum(SESSION_MODES);
export type Mode = z.output<typeof MODE>;

/** The settings of sessions, which all nodes share. */
export interface SessionPolicy {
  /** Signs the tokens. Null until sessions are first set up. */
  readonly key: KeyObject | null;
  /** The default mode, for clients that have no mode in `clients`, none from their host and none from their network. */
  readonly standard: Mode;
  /** The modes of single clients, by canonical client name. */
  readonly clients: ReadonlyMap<string, Mode>;
}

export const NO_POLICY: SessionPolicy = { key: null, standard: 'off', clients: new Map() };

/** Looks up the modes in the records of hosts and networks. Undefined or null: the record has no mode. */
export interface RecordModes<Guest> {
  ofHost(guest: Guest): Mode | null | undefined;
  ofNetwork(name: string): Mode | null | undefined;
}

/** The mode of a client: its own, its host's, its network's, or the default. This is in the path of every read. */
export function findMode<Guest>(
  { standard, clients }: SessionPolicy,
  records: RecordModes<Guest>,
  client: string,
  guest: Guest,
): Mode {
  return (
    (clients.size === 0 ? undefined : clients.get(client)) ??
    records.ofHost(guest) ??
    records.ofNetwork(networkNameOf(client)) ??
    standard
  );
}

/** The start of the names of all session settings in the replicated state. */
const PREFIX = SESSION_SETTINGS;
const KEY_SETTING = `${PREFIX}key`;
const DEFAULT_MODE_SETTING = `${PREFIX}default`;
/** Each client has a setting of its own, so that two operators can change different clients at the same time. */
const CLIENT_PREFIX = CLIENT_MODE_SETTING;

/** Returns a text that differs whenever the policy does: each change stores a new random stamp. */
export function stampOf(view: Pick<StateView, 'setting'>): string {
  return view.setting(SESSION_STAMP_SETTING) ?? '';
}

export function readStandardMode(view: Pick<StateView, 'setting'>): Mode {
  return MODE.parse(view.setting(DEFAULT_MODE_SETTING) ?? 'off');
}

export function readPolicy(view: Pick<StateView, 'setting' | 'settings'>): SessionPolicy {
  const key = view.setting(KEY_SETTING);
  return {
    key: key === undefined ? null : keyOf(key),
    standard: readStandardMode(view),
    clients: new Map(
      view
        .settings(CLIENT_PREFIX)
        .map(([name, mode]) => [name.slice(CLIENT_PREFIX.length), MODE.parse(mode)]),
    ),
  };
}

export interface PolicyChange {
  /** Undefined: unchanged. */
  readonly standard: Mode | undefined;
  /** Null removes the client's own mode: see `findMode`. Clients that are not in the list are unchanged. */
  readonly clients: readonly (readonly [client: string, mode: Mode | null])[];
  /** Whether to replace the key. All tokens become invalid. */
  readonly hasNewKey: boolean;
}

/** The settings to write for a change. An empty value removes the mode of a client. */
export function settingsFor({ standard, clients, hasNewKey }: PolicyChange): Setting[] {
  return [
    [SESSION_STAMP_SETTING, randomUUID()],
    ...(hasNewKey ? [[KEY_SETTING, newKey()] as const] : []),
    ...(standard === undefined ? [] : [[DEFAULT_MODE_SETTING, standard] as const]),
    ...clients.map(([client, mode]) => [`${CLIENT_PREFIX}${client}`, mode ?? ''] as const),
  ];
}

/**
 * Returns the command that creates the signing key, if there is no key yet. Each write that gives a host or a network a
 * mode must include it, because tokens need the key.
 */
export function keyCommands({ key }: SessionPolicy): ContentCommand[] {
  if (key !== null) return [];
  return [
    { type: 'initSettings', settings: settingsFor({ standard: undefined, clients: [], hasNewKey: true }) },
  ];
}

/** The settings of a restored cluster: the modes of the backup, and a new key, which makes all old tokens invalid. */
export function restoredSessionSettings(before: readonly Setting[]): Setting[] {
  if (!before.some(([name]) => name.startsWith(PREFIX))) return [];
  const modes = before.filter(([name]) => name === DEFAULT_MODE_SETTING || name.startsWith(CLIENT_PREFIX));
  return [...modes, ...settingsFor({ standard: undefined, clients: [], hasNewKey: true })];
}
