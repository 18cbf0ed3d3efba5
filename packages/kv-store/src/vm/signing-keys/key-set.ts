import { unreachable } from '@metad/raft-core';
import type { Setting, SettingsReader } from '../../commands/state-content.ts';
import {
  ISSUER_SETTING,
  type Issuer,
  type IssuerCommand,
  keyExpiry,
  MAX_NODE_KEYS,
  SIGNING_KEY_SETTING,
  type SigningKey,
} from '../commands/issuer.ts';
import { redatedKeys } from './key-dates.ts';

/** The issuer of identity tokens, and the public keys with which the voters sign them. */
export interface KeySet {
  /** Null if identity tokens are disabled. There are no keys in that case. */
  readonly issuer: Issuer | null;
  /** May include expired keys, which the next change removes. */
  readonly keys: readonly SigningKey[];
}

/** The time of the write, in milliseconds since 1970, and the voters at its entry. */
interface KeyContext {
  readonly time: number;
  readonly voters: ReadonlySet<number>;
}

export function readKeySet(stored: SettingsReader): KeySet {
  const issuer = stored.setting(ISSUER_SETTING);
  if (issuer === undefined) return { issuer: null, keys: [] };
  return {
    issuer: JSON.parse(issuer),
    keys: stored.settings(SIGNING_KEY_SETTING).map(([, key]) => JSON.parse(key)),
  };
}

/** Returns the settings to write for a command on the issuer. They also remove the keys that have expired. */
export function settingsAfter(before: KeySet, command: IssuerCommand, context: KeyContext): Setting[] {
  const issuer = command.type === 'setIssuer' ? command.issuer : before.issuer;
  const redated = command.type === 'redateKeys' ? redatedKeys(before.keys, context.time) : null;
  const present = (redated ?? before.keys).filter((key) => keyExpiry(key) > context.time);
  const keys = issuer === null ? [] : keysAfter({ issuer, keys: present }, command, context);
  // If a name occurs more than once, the last value is used.
  const settings = new Map([
    ...withdrawals(before.keys),
    ...keys.map((key): Setting => [SIGNING_KEY_SETTING + key.id, JSON.stringify(key)]),
  ]);
  return [[ISSUER_SETTING, issuer === null ? '' : JSON.stringify(issuer)], ...settings];
}

/** The settings that remove these keys: an empty value removes a setting. */
export function withdrawals(keys: readonly SigningKey[]): Setting[] {
  return keys.map(({ id }) => [SIGNING_KEY_SETTING + id, '']);
}

function keysAfter(
  { issuer, keys }: KeySet & { readonly issuer: Issuer },
  command: IssuerCommand,
  { time, voters }: KeyContext,
): readonly SigningKey[] {
  switch (command.type) {
    case 'setIssuer':
      return keys.map((key) => underIssuer(key, issuer, time));
    case 'addKey': {
      const { id, node, algorithm, publicKey, follows } = command;
      const nodeKeys = keys.filter((key) => key.node === node);
      const isKeyAllowed = voters.has(node) && issuer.algorithms.includes(algorithm);
      if (!isKeyAllowed || nodeKeys.length >= MAX_NODE_KEYS || keys.some((key) => key.id === id)) return keys;
      const start = Math.max(time, nodeKeys.find((key) => key.id === follows)?.signsUntil ?? time);
      const signsUntil = start + issuer.rotationSeconds * 1000;
      const isReplaced = (key: SigningKey) =>
        key.node === node && key.algorithm === algorithm && key.id !== follows && key.signsUntil >= start;
      return [
        ...keys.map((key) => (isReplaced(key) ? endingBy(key, time) : key)),
        {
          id,
          node,
          algorithm,
          publicKey,
          published: time,
          signsUntil,
          lifetimeSeconds: issuer.lifetimeSeconds,
        },
      ];
    }
    case 'retireKeys':
      return keys.map((key) => endingBy(key, time + command.afterSeconds * 1000));
    case 'redateKeys':
      return keys;
    case 'withdrawKey':
      return keys.filter(({ id }) => command.id !== '' && id !== command.id);
    default:
      return unreachable(command);
  }
}

/**
 * Adapts a key to new settings of the issuer. If the key still signs, it must stay published for a longer token
 * lifetime, and stop signing earlier under a shorter rotation period.
 */
function underIssuer(key: SigningKey, issuer: Issuer, time: number): SigningKey {
  if (key.signsUntil <= time) return key;
  if (!issuer.algorithms.includes(key.algorithm)) return endingBy(key, time);
  const lifetimeSeconds = Math.max(key.lifetimeSeconds, issuer.lifetimeSeconds);
  // The limit is 1.5 rotation periods, in milliseconds. A key is published at most half a period before it starts to
  // sign, and signs for one period. So unchanged settings end no key early.
  return endingBy({ ...key, lifetimeSeconds }, time + issuer.rotationSeconds * 1500);
}

/**
 * Makes a key stop signing at `time` at the latest. A key that is ended early loses its `former` dates, so that
 * `redatedKeys` can't make it sign again.
 */
function endingBy(key: SigningKey, time: number): SigningKey {
  if (key.signsUntil <= time) return key;
  const { former: _, ...ended } = key;
  return { ...ended, signsUntil: time };
}
