import { randomBytes } from 'node:crypto';
import type { Setting } from '@metad/kv-store';
import type { StateView } from '@metad/kv-store/internal';
import { type Credential, settingOfToken, TOKEN_PREFIX } from '../../core/credentials/credential.ts';
import type { Problem } from '../../core/http/problem.ts';
import type { ManageParts } from '../../core/manage/base/common.ts';
import { propose } from '../../core/manage/write/write.ts';
import { type Document, record } from '../../core/render/document.ts';
import type { PortContext, Result } from '../../core/routing/context.ts';
import { type CredentialSetting, credentialsIn, storedCredential } from './credential-settings.ts';

const TOKEN_BYTES = 24;

const REVOKED_SINCE: Problem = {
  reason: 'conflict',
  message:
    'this request was applied before, and its token has been revoked since; to create another token, use a new Idempotency-Key',
};

interface NewToken {
  readonly credential: Credential;
  /** Other settings to change in the same write. */
  readonly cleanup: readonly Setting[];
  readonly requestKey: string;
  readonly fieldsOf: (stored: CredentialSetting) => Record<string, Document>;
}

/**
 * Creates a token. Only the response has it, so a repeated request must create another one, and the node cannot tell
 * which of the two the client receives. The second token therefore gets the first one's credential, including its age.
 * Otherwise `keep=newest` could keep a token from a late attempt, and revoke the token that is in use.
 */
export async function createToken(c: PortContext, wanted: NewToken, parts: ManageParts): Promise<Result> {
  const { requestKey, fieldsOf } = wanted;
  const add = (credential: Credential, cleanup: readonly Setting[], idempotencyKey: string) => {
    const token = `${TOKEN_PREFIX}${randomBytes(TOKEN_BYTES).toString('base64url')}`;
    const setting = settingOfToken(token);
    const origin: Setting[] = requestKey === '' ? [] : [[originOf(setting), requestKey]];
    const settings = [storedCredential(setting, credential), ...origin, ...cleanup];
    const document = record({ ...fieldsOf({ setting, credential }), token });
    return propose(c, { operations: [{ type: 'setSettings', settings }], document, idempotencyKey }, parts);
  };
  const result = await add(wanted.credential, wanted.cleanup, requestKey);
  if (!('reason' in result && result.reason === 'keyReused')) return result;
  const first = parts.feed.read((view) =>
    credentialsIn(view).find(({ setting }) => view.setting(originOf(setting)) === requestKey),
  );
  return first === undefined ? REVOKED_SINCE : await add(first.credential, [], '');
}

/** Returns the changes of settings that remove these credentials. An empty value removes a setting. */
export function removalOf(view: StateView, credentials: readonly CredentialSetting[]): Setting[] {
  return credentials
    .flatMap(({ setting }) => (view.setting(originOf(setting)) ? [setting, originOf(setting)] : [setting]))
    .map((setting) => [setting, '']);
}

/** The setting with the key of the request that created a token. */
function originOf(setting: string): string {
  return `origin/${setting}`;
}
