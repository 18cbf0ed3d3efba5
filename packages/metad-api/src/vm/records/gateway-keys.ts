import { hash, type KeyObject } from 'node:crypto';
import type { Setting } from '@metad/kv-store';
import { type SettingsReader, UNVERSIONED_SETTING } from '@metad/kv-store/internal';
import { TENANT_RECORDS } from '@metad/kv-store/internal/vm';
import type { AssignedNetwork } from '../../client/vm/gateway-assignments.ts';
import { restoredAssignments } from './assignments.ts';

// A gateway proves itself with a private key that only its hypervisor has. The state has the fingerprint of the public
// key. Keys are stored apart from the credentials, because a gateway's key gives no access to the manage API. And
// unlike the first credential, the first key does not make an open port require a token.

/** The prefix of all settings that store the keys of gateways. */
const GATEWAY_KEYS = 'gateway/key/';
/** Revoked keys give no access. They are kept to recognise a gateway that has missed the rotation of its key. */
const REVOKED_KEYS = 'gateway/revoked/';
const MAX_REVOKED_KEYS = 4000;
/** Every list and every write of gateways reads all keys. */
export const MAX_GATEWAY_KEYS = 4000;

/** One key of a gateway. A gateway has two while its key is rotated. */
export interface GatewayKey {
  /** See `fingerprintOf`. */
  readonly fingerprint: string;
  readonly name: string;
  /** The networks whose NICs the gateway may serve without an assignment. `GatewayAccess` knows all. */
  readonly networks: readonly string[];
  /** Where its file has those networks, as far as that is known. This grants nothing. */
  readonly segments?: readonly AssignedNetwork[];
  /** Patterns of the bridges on which it may be assigned networks. Absent if there is none. */
  readonly managedBridges?: readonly string[];
  /** In ms since 1970. It also orders the keys of one name. */
  readonly createdAt: number;
  /** In ms since 1970; null: it never expires. */
  readonly expiresAt: number | null;
}

/** Returns the SHA-256 of a public key in the form SPKI, in hex. */
export function fingerprintOf(publicKey: KeyObject): string {
  return hash('sha256', publicKey.export({ type: 'spki', format: 'der' }));
}

export function gatewayKeyAt(view: Pick<SettingsReader, 'setting'>, fingerprint: string): GatewayKey | null {
  const text = view.setting(GATEWAY_KEYS + fingerprint);
  return text === undefined ? null : { fingerprint, ...JSON.parse(text) };
}

export function gatewayKeysIn(view: Pick<SettingsReader, 'settings'>): GatewayKey[] {
  return view
    .settings(GATEWAY_KEYS)
    .map(([setting, text]) => ({ fingerprint: setting.slice(GATEWAY_KEYS.length), ...JSON.parse(text) }));
}

export function hasExpired({ expiresAt }: GatewayKey, now: number): boolean {
  return expiresAt !== null && expiresAt <= now;
}

export function storedGatewayKey({ fingerprint, ...stored }: GatewayKey): Setting {
  return [GATEWAY_KEYS + fingerprint, JSON.stringify(stored)];
}

/** Returns the settings that revoke keys, and forget those that were revoked first. An empty value removes a setting. */
export function revocationOf(view: SettingsReader, keys: readonly GatewayKey[], now: number): Setting[] {
  const earlier = view
    .settings(REVOKED_KEYS)
    .map(([setting, text]) => ({ setting, at: JSON.parse(text).expiresAt }));
  const forgotten = earlier.sort((a, b) => b.at - a.at).slice(MAX_REVOKED_KEYS - keys.length);
  return [
    ...forgotten.map(({ setting }): Setting => [setting, '']),
    ...keys.flatMap(({ fingerprint, ...stored }): Setting[] => [
      [GATEWAY_KEYS + fingerprint, ''],
      [REVOKED_KEYS + fingerprint, JSON.stringify({ ...stored, expiresAt: now })],
    ]),
  ];
}

export function revokedKeyAt(view: SettingsReader, fingerprint: string): GatewayKey | null {
  const text = view.setting(REVOKED_KEYS + fingerprint);
  return text === undefined ? null : { fingerprint, ...JSON.parse(text) };
}

export function hasHadGateways(view: SettingsReader): boolean {
  return [GATEWAY_KEYS, REVOKED_KEYS].some((prefix) => view.settings(prefix).length > 0);
}

export interface GatewayFlags {
  /** A node has been contacted by the gateway at some time. */
  readonly heard: 1;
  /**
   * An admin has marked it as off. `at` is that time, in ms since 1970. `runs` has the ids of the gateway's processes
   * at that time, so that a new process can clear the mark.
   */
  readonly off: { readonly at: number; readonly runs: readonly string[] };
}

export function gatewayFlagsIn<Kind extends keyof GatewayFlags>(
  view: SettingsReader,
  kind: Kind,
): Map<string, GatewayFlags[Kind]> {
  const prefix = `${UNVERSIONED_SETTING}${kind}/`;
  return new Map(
    view.settings(prefix).map(([setting, text]) => [setting.slice(prefix.length), JSON.parse(text)]),
  );
}

/** Null removes the flag. */
export function gatewayFlag<Kind extends keyof GatewayFlags>(
  kind: Kind,
  name: string,
  value: GatewayFlags[Kind] | null,
): Setting {
  return [`${UNVERSIONED_SETTING}${kind}/${name}`, value === null ? '' : JSON.stringify(value)];
}

/**
 * Returns the keys of gateways among the settings of a backup. A restore keeps them: a backup has no private key, and
 * otherwise no VM would boot until every hypervisor had a new file. It also keeps the flags and the revoked keys, so that
 * a gateway that does not find the restored cluster gets a warning. The assignments stay too.
 */
export function restoredGatewayKeys(before: readonly Setting[]): Setting[] {
  const under = (prefix: string) => before.filter(([name]) => name.startsWith(prefix));
  const keys = under(GATEWAY_KEYS);
  return keys.length === 0
    ? []
    : [
        ...keys,
        ...under(REVOKED_KEYS),
        ...under(UNVERSIONED_SETTING),
        ...under(TENANT_RECORDS),
        ...restoredAssignments(before),
      ];
}
