import { isUtf8 } from 'node:buffer';
import type { ApiRequest } from '../http/api-request.ts';
import { canonicalAddress } from '../http/ip-address.ts';
import type { Identity } from './credential.ts';

/**
 * Decodes the header `X-Metad-Author`. Node.js reads headers as Latin-1, but most clients send UTF-8, and only some
 * Latin-1.
 */
export function decodeAuthor(header: string): string {
  const bytes = Buffer.from(header, 'latin1');
  return isUtf8(bytes) ? bytes.toString() : header;
}

export function isAuthor(name: string): boolean {
  return /^[^\p{C}\p{Zl}\p{Zp}]{1,128}$/u.test(name) && name === name.trim();
}

/**
 * Returns the author of a change, for the history: `NAME (ADDRESS)`. The name is that of the credential. A sender
 * without a credential can assert any name (`asserted`, from `X-Metad-Author`), so the sender's address is added.
 */
export function authorOf(
  { identity, http }: { readonly identity: Identity; readonly http: Pick<ApiRequest, 'peerAddress'> },
  asserted?: string,
): string {
  const name = identity.name ?? asserted;
  const address = canonicalAddress(http.peerAddress?.replace(/%.*$/s, '') ?? '');
  if (name === undefined) return address ?? '';
  return address === null ? name : `${name} (${address})`;
}
