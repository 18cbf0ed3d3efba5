import { isUtf8 } from 'node:buffer';
import type { ApiRequest } from '../http/api-request.ts';
import { canonicalAddress } from '../http/ip-address.ts';
import type { Identity } from './credential.ts';

/** A header arrives as Latin-1. Most clients send UTF-8 in it, and some really send Latin-1. */
export function decodeAuthor(header: string): string {
  const bytes = Buffer.from(header, 'latin1');
  return isUtf8(bytes) ? bytes.toString() : header;
}

export function isAuthor(name: string): boolean {
  return /^[^\p{C}\p{Zl}\p{Zp}]{1,128}$/u.test(name) && name === name.trim();
}

/**
 * Returns the author of a change, for the history: `NAME (ADDRESS)`. The name is that of the credential. With the port's own
 * token the client can claim one, so the address is added.
 */
export function authorOf(
  { identity, http }: { readonly identity: Identity; readonly http: Pick<ApiRequest, 'peerAddress'> },
  claimed?: string,
): string {
  const name = identity.name ?? claimed;
  const address = canonicalAddress(http.peerAddress?.replace(/%.*$/s, '') ?? '');
  if (name === undefined) return address ?? '';
  return address === null ? name : `${name} (${address})`;
}
