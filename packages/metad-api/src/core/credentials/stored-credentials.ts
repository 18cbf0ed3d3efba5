import type { StateReader, Version } from '@metad/kv-store';
import { CREDENTIAL_CONDITION_LEVEL, digestOfSetting, type StateView } from '@metad/kv-store/internal';
import { CREDENTIAL, CREDENTIALS, type Identity } from './credential.ts';

/**
 * How long a port without a token may still accept unauthenticated requests after the first credential was created
 * elsewhere.
 */
const MAX_OPEN_MS = 1000;

interface CredentialSource {
  readonly state: Pick<StateReader, 'read'>;
  /**
   * Returns a lower bound of the version that a read sees. With this option, each credential is read only once per
   * version. Without it, nothing is cached.
   */
  readonly version?: () => Version;
  readonly now?: () => number;
}

/** Looks up credentials in the state of this node. The returned functions are meant as options for `createGuard`. */
export function storedCredentials({ state, version, now = Date.now }: CredentialSource): {
  readonly findCredential: (setting: string) => Identity | null;
  readonly hasCredentials: () => boolean;
  /** Empties the cache. This is needed after a repair, which replaces the rows without creating a new version. */
  readonly forget: () => void;
} {
  // Caches the credentials that were found at one version. Misses are not cached, so wrong tokens can't fill it.
  let cache = { version: -1, credentials: new Map<string, Holder>() };
  // Caches the result of `hasCredentials`, which each request to an open port calls. Reading the state each time would
  // delay small reads.
  let lastCheck = { at: Number.NEGATIVE_INFINITY, hasAny: false };
  const find = (setting: string): Holder | null => {
    const currentVersion = version?.() ?? Number.NaN;
    if (cache.version !== currentVersion) cache = { version: currentVersion, credentials: new Map() };
    const found = cache.credentials.get(setting) ?? state.read((view) => holderAt(view, setting));
    if (found !== null) cache.credentials.set(setting, found);
    return found;
  };
  return {
    findCredential(setting) {
      const holder = find(setting);
      return holder === null || (holder.expiresAt !== null && holder.expiresAt <= now())
        ? null
        : holder.identity;
    },
    forget() {
      cache.credentials.clear();
    },
    hasCredentials() {
      const at = now();
      if (Math.abs(at - lastCheck.at) >= MAX_OPEN_MS) {
        lastCheck = { at, hasAny: state.read((view) => view.settings(CREDENTIALS).length > 0) };
      }
      return lastCheck.hasAny;
    },
  };
}

interface Holder {
  readonly identity: Identity;
  readonly expiresAt: number | null;
}

function holderAt(view: StateView, setting: string): Holder | null {
  const text = view.setting(setting);
  if (text === undefined) return null;
  const { name, scopes, expiresAt } = CREDENTIAL.parse(JSON.parse(text));
  if (view.featureLevel() < CREDENTIAL_CONDITION_LEVEL) return { identity: { name, scopes }, expiresAt };
  const stored = { setting, digest: digestOfSetting(text), expiresAt };
  return { identity: { name, scopes, stored }, expiresAt };
}
