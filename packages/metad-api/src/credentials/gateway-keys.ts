import { hash, type KeyObject } from 'node:crypto';
import type { Setting } from '@metad/kv-store';
import type { SettingsReader } from '@metad/kv-store/internal';

// A gateway proves itself with a private key that only its hypervisor has. The state has the fingerprint of the public
// key. These settings are apart from the credentials: a gateway's key opens no route of the manage API, and the first
// one does not close an open port.

/** The prefix of all settings that store the keys of gateways. */
const GATEWAY_KEYS = 'gateway/key/';

/** One key of a gateway. A gateway has two while its key is rotated. */
export interface GatewayKey {
  /** See `fingerprintOf`. */
  readonly fingerprint: string;
  readonly name: string;
  /** The networks whose NICs the gateway may name. */
  readonly networks: readonly string[];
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

/** An empty value removes a setting. */
export function removedGatewayKey({ fingerprint }: GatewayKey): Setting {
  return [GATEWAY_KEYS + fingerprint, ''];
}

/**
 * Returns the keys of gateways among the settings of a backup. A restore keeps them: a backup has no private key, and
 * otherwise no VM would boot until every hypervisor had a new file.
 */
export function restoredGatewayKeys(before: readonly Setting[]): Setting[] {
  return before.filter(([name]) => name.startsWith(GATEWAY_KEYS));
}
