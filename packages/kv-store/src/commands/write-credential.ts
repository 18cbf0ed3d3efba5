import { hash } from 'node:crypto';

/**
 * The credential with which a write was authorized. The write is applied only if that authorization still holds, so the
 * node that proposes it needs no read barrier.
 */
export interface WriteCredential {
  /** The setting that stores the credential. */
  readonly setting: string;
  /** The result of `digestOfSetting` for the value that the setting must have. */
  readonly digest: string;
  /** In ms since 1970, by the leader's clock; null: it never expires. */
  readonly expiresAt: number | null;
  /** Paths of the data that must have no visible value, because the write would displace it, and the credential may not. */
  readonly protectedPaths: readonly string[];
}

export function digestOfSetting(value: string): string {
  return hash('sha256', value, 'base64url');
}
