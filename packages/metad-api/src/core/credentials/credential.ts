import { hash } from 'node:crypto';
import type { WriteCredential } from '@metad/kv-store';
import { isAtOrBelow } from '@metad/kv-store/internal';
import { z } from 'zod';

/**
 * The scopes that a credential can have. Each route of the manage port and the cluster port requires one of them.
 * `admin` includes all other scopes. The paths of `addresses`, which binds and releases addresses, are `/NETWORK`.
 */
export const SCOPES = [
  'read',
  'write',
  'rules',
  'metrics',
  'backup',
  'membership',
  'admin',
  'addresses',
] as const;
export type Scope = (typeof SCOPES)[number];

/** The sender of a request, and the sender's permissions. */
export interface Identity {
  /**
   * The name of the credential, for the history and the audit log. Null if the port is open (it needs no token), or if
   * the sender used the port's own token, which is configured on the node.
   */
  readonly name: string | null;
  /** For each scope, the path prefixes to which it applies. `/` covers all paths. */
  readonly scopes: Readonly<Partial<Record<Scope, readonly string[]>>>;
  /** Identifies a credential in the state, if the cluster can check it when it applies a write. */
  readonly stored?: Omit<WriteCredential, 'protectedPaths'> | undefined;
}

/** A credential, as it is stored in a setting: a named text in the replicated state, outside the data. */
export const CREDENTIAL = z.strictObject({
  name: z.string().min(1).max(64),
  scopes: z.partialRecord(z.enum(SCOPES), z.array(z.string()).readonly()),
  /** In ms since 1970; null: it never expires. */
  expiresAt: z.number().int().nullable(),
  /** In ms since 1970. */
  createdAt: z.number().int().optional(),
  /**
   * Orders the credentials of one name in place of `createdAt`. It is set if an earlier credential has a later time,
   * because the clock was set back.
   */
  order: z.number().int().optional(),
});
export type Credential = z.output<typeof CREDENTIAL>;

/** The identity of a sender that uses the port's own token. That token works without a leader. */
export const ADMIN: Identity = { name: null, scopes: { admin: ['/'] } };

/**
 * Returns the name of the setting that stores a token's credential. The name contains only a hash of the token, so a
 * copy of the state gives no access.
 */
export function settingOfToken(token: string): string {
  return `credential/token/${hash('sha256', token)}`;
}

/** Returns the name of the setting that stores the credential of a client certificate with this name; see `clientUri`. */
export function settingOfCertificate(name: string): string {
  return `credential/certificate/${name}`;
}

/** Tokens of credentials begin with this, so that people and secret scanners recognize them. */
export const TOKEN_PREFIX = 'metad_';

/** The prefix of all settings that store credentials. */
export const CREDENTIALS = 'credential/';

/** Whether the identity may use a scope for everything at and below a path. The default path covers all data. */
export function allows({ scopes }: Identity, scope: Scope, path = '/'): boolean {
  if (scopes.admin !== undefined) return true;
  return scopes[scope]?.some((prefix) => isAtOrBelow(path, prefix)) ?? false;
}
