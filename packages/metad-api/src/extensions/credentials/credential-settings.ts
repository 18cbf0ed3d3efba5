import type { Setting } from '@metad/kv-store';
import type { SettingsReader } from '@metad/kv-store/internal';
import { CREDENTIAL, CREDENTIALS, type Credential } from '../../core/credentials/credential.ts';

/** A credential and the setting that stores it. Several credentials can have the same name. */
export interface CredentialSetting {
  readonly setting: string;
  readonly credential: Credential;
}

export function credentialsIn(view: Pick<SettingsReader, 'settings'>): CredentialSetting[] {
  return view
    .settings(CREDENTIALS)
    .map(([setting, text]) => ({ setting, credential: CREDENTIAL.parse(JSON.parse(text)) }));
}

export function storedCredential(setting: string, credential: Credential): Setting {
  return [setting, JSON.stringify(credential)];
}
