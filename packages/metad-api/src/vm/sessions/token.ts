import { createHmac, createSecretKey, type KeyObject, randomBytes, timingSafeEqual } from 'node:crypto';

const KEY_BYTES = 32;
/** The size of a token's first part: the time when it expires, in ms since 1970. */
const EXPIRY_BYTES = 6;
const SIGNATURE_BYTES = 32;
/** A token is written in base64url without padding. */
const TOKEN_LENGTH = Math.ceil(((EXPIRY_BYTES + SIGNATURE_BYTES) * 4) / 3);

/** Generates the text of a random key. All nodes sign and check tokens with the same key. */
export function newKey(): string {
  return randomBytes(KEY_BYTES).toString('base64url');
}

export function keyOf(text: string): KeyObject {
  return createSecretKey(text, 'base64url');
}

/**
 * Creates a session token: its expiry, and an HMAC of the expiry and the client. The client is part of the signature, not
 * of the token. So the token is useless to any other client.
 */
export function makeToken(
  key: KeyObject,
  { client, expiresAt }: { readonly client: string; readonly expiresAt: number },
): string {
  const expiry = Buffer.alloc(EXPIRY_BYTES);
  expiry.writeUIntBE(expiresAt, 0, EXPIRY_BYTES);
  return Buffer.concat([expiry, sign(key, client, expiry)]).toString('base64url');
}

/** Whether the token was signed with this key, for this client, and has not expired. */
export function isValidToken(
  token: string,
  key: KeyObject,
  { client, now }: { readonly client: string; readonly now: number },
): boolean {
  if (token.length !== TOKEN_LENGTH) return false;
  const bytes = Buffer.from(token, 'base64url');
  // Characters outside of the alphabet are skipped, so the text can be longer than its bytes.
  if (bytes.length !== EXPIRY_BYTES + SIGNATURE_BYTES) return false;
  const expiry = bytes.subarray(0, EXPIRY_BYTES);
  if (expiry.readUIntBE(0, EXPIRY_BYTES) <= now) return false;
  return timingSafeEqual(bytes.subarray(EXPIRY_BYTES), sign(key, client, expiry));
}

/** When a valid token expires, in ms since 1970. */
export function expiryOf(token: string): number {
  return Buffer.from(token, 'base64url').readUIntBE(0, EXPIRY_BYTES);
}

function sign(key: KeyObject, client: string, expiry: Buffer): Buffer {
  return createHmac('sha256', key).update(expiry).update(client).digest();
}
