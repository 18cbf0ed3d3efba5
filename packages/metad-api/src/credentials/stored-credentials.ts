import type { StateReader, Version } from '@metad/kv-store';
import type { SettingsReader } from '@metad/kv-store/internal';
import {
  CREDENTIAL,
  CREDENTIALS,
  type Credential,
  credentialAt,
  type Identity,
  identityAt,
} from './credential.ts';

/** For how long a port without a token may stay open after the first credential was made elsewhere. */
const MAX_OPEN_MS = 1000;

interface CredentialSource {
  readonly state: Pick<StateReader, 'read'>;
  /** Returns the version that a read sees at least. With it, a credential is read once for each version. */
  readonly version?: () => Version;
  readonly now?: () => number;
}

/** The credentials in the state of this node. Its methods are options of `createGuard`. */
export function storedCredentials({ state, version, now = Date.now }: CredentialSource): {
  readonly findCredential: (setting: string) => Identity | null;
  readonly hasCredentials: () => boolean;
} {
  // Caches the credentials that were found at one version. Misses are not cached, so it never has more than the state.
  let known = { version: -1, credentials: new Map<string, Credential>() };
  // Caches the result of `hasCredentials`, which each request to an open port calls. Reading the state each time would
  // delay small reads.
  let last = { at: Number.NEGATIVE_INFINITY, hasAny: false };
  const find = (setting: string): Credential | null => {
    const present = version?.() ?? Number.NaN;
    if (known.version !== present) known = { version: present, credentials: new Map() };
    const found = known.credentials.get(setting) ?? state.read((view) => credentialAt(view, setting));
    if (found !== null) known.credentials.set(setting, found);
    return found;
  };
  return {
    findCredential(setting) {
      const credential = find(setting);
      return credential === null ? null : identityAt(now(), credential);
    },
    hasCredentials() {
      const at = now();
      if (Math.abs(at - last.at) >= MAX_OPEN_MS) {
        last = { at, hasAny: state.read((view) => view.settings(CREDENTIALS).length > 0) };
      }
      return last.hasAny;
    },
  };
}

/** A credential and the setting that stores it. A name can have several. */
export interface CredentialSetting {
  readonly setting: string;
  readonly credential: Credential;
}

export function credentialsIn(view: Pick<SettingsReader, 'settings'>): CredentialSetting[] {
  return view
    .settings(CREDENTIALS)
    .map(([setting, text]) => ({ setting, credential: CREDENTIAL.parse(JSON.parse(text)) }));
}
