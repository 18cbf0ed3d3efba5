import { hkdfSync } from 'node:crypto';

/**
 * The pre-shared key with which nodes and metadctl encrypt connections when they have a cluster token instead of
 * certificates (TLS 1.3, RFC 8446, section 2.2). It is derived from the token. It only encrypts: the token itself is
 * proved inside the connection.
 */
export interface SharedKey {
  /** The PSK identity, which is sent unencrypted. It reveals nothing about a random token. */
  readonly name: string;
  readonly key: Buffer;
}

export function sharedKeyOf(token: string): SharedKey {
  return { name: derive(token, 'name', 8).toString('hex'), key: derive(token, 'key', 32) };
}

function derive(token: string, use: string, bytes: number): Buffer {
  return Buffer.from(hkdfSync('sha256', token, '', `metad TLS pre-shared key: ${use}`, bytes));
}
