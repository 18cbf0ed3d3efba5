import type { ApiRequest } from '../http/api-request.ts';
import { canonicalAddress } from '../http/ip-address.ts';
import type { Identity } from './credential.ts';

const utf8 = new TextDecoder('utf-8', { fatal: true });

/** Decodes the header `X-Metad-Author`, which Node.js has read as Latin-1. The result is empty unless it is UTF-8. */
export function decodeAuthor(header: string): string {
  try {
    return utf8.decode(Buffer.from(header, 'latin1'));
  } catch {
    return '';
  }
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
