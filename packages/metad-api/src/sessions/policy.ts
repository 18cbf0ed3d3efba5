import type { KeyObject } from 'node:crypto';
import { randomUUID } from 'node:crypto';
import type { Setting, StateView } from '@metad/kv-store';
import { z } from 'zod';
import { keyOf, newKey } from './token.ts';

/**
 * How the metadata port treats a read without a valid token. `off`: like any other. `reported`: it is answered and counted.
 * `required`: it is refused.
 */
export const MODE = z.enum(['off', 'reported', 'required']);
export type Mode = z.output<typeof MODE>;

/** The settings of sessions, which all nodes share. */
export interface SessionPolicy {
  /** Signs the tokens. Null until sessions are first set up. */
  readonly key: KeyObject | null;
  /** The mode of all clients that are not in `clients`. */
  readonly standard: Mode;
  /** By canonical address. */
  readonly clients: ReadonlyMap<string, Mode>;
}

export const NO_POLICY: SessionPolicy = { key: null, standard: 'off', clients: new Map() };

const ALL = 'session/';
const KEY = `${ALL}key`;
const STANDARD = `${ALL}default`;
/** Each client has a setting of its own, so that two operators can change different clients at the same time. */
const CLIENT = `${ALL}client/`;
/** Differs after each change, so that a node notices a change by reading one setting. */
const STAMP = `${ALL}stamp`;

/** Returns a text that differs whenever the policy does. */
export function stampOf(view: Pick<StateView, 'setting'>): string {
  return view.setting(STAMP) ?? '';
}

export function readPolicy(view: Pick<StateView, 'setting' | 'settings'>): SessionPolicy {
  const key = view.setting(KEY);
  return {
    key: key === undefined ? null : keyOf(key),
    standard: MODE.parse(view.setting(STANDARD) ?? 'off'),
    clients: new Map(
      view.settings(CLIENT).map(([name, mode]) => [name.slice(CLIENT.length), MODE.parse(mode)]),
    ),
  };
}

export interface PolicyChange {
  /** Undefined: unchanged. */
  readonly standard: Mode | undefined;
  /** Null: the client gets the default mode. Clients that are not in the list are unchanged. */
  readonly clients: readonly (readonly [client: string, mode: Mode | null])[];
  /** Whether to replace the key. All tokens become invalid. */
  readonly hasNewKey: boolean;
}

/** The settings to write for a change. */
export function settingsFor({ standard, clients, hasNewKey }: PolicyChange): Setting[] {
  return [
    [STAMP, randomUUID()],
    ...(hasNewKey ? [[KEY, newKey()] as const] : []),
    ...(standard === undefined ? [] : [[STANDARD, standard] as const]),
    ...clients.map(([client, mode]) => [`${CLIENT}${client}`, mode ?? ''] as const),
  ];
}

/** The settings of a restored cluster: the modes of the backup, and a new key, which makes all old tokens invalid. */
export function restoredSessionSettings(before: readonly Setting[]): Setting[] {
  if (!before.some(([name]) => name.startsWith(ALL))) return [];
  const modes = before.filter(([name]) => name === STANDARD || name.startsWith(CLIENT));
  return [...modes, ...settingsFor({ standard: undefined, clients: [], hasNewKey: true })];
}
