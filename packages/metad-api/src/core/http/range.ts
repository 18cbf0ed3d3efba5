import { DEFAULT_NETWORK } from '@metad/kv-store/internal';
import ipaddr from 'ipaddr.js';
import { EXPECTED_NETWORK, inNetwork, NETWORK_NAME } from './client-name.ts';
import { canonicalAddress } from './ip-address.ts';
import { badRequest, type Checked, ok, refuse } from './problem.ts';

/**
 * Returns the stored name of `ADDRESS/LENGTH` or `ADDRESS/LENGTH@NETWORK`. If the text is invalid, the problem quotes
 * it and explains the mistake.
 */
export function readRange(text: string): Checked<string> {
  const wrong = (why: string) => refuse(badRequest(`${JSON.stringify(text)} is not a range: ${why}`));
  const [, written = '', digits = '', network = DEFAULT_NETWORK] =
    /^([^/]*)\/([^@]*)(?:@(.*))?$/s.exec(text) ?? [];
  const address = canonicalAddress(written);
  if (address === null) return wrong('expected a form such as 10.0.8.0/24 or 10.0.8.0/24@red');
  if (!NETWORK_NAME.test(network)) return wrong(`after "@", ${EXPECTED_NETWORK}`);
  const isV6 = address.includes(':');
  if (!isV6 && written.includes(':')) return wrong('write an IPv4 range in dotted decimal');
  const bits = isV6 ? 128 : 32;
  if (!/^(?:0|[1-9]\d{0,2})$/.test(digits) || Number(digits) > bits)
    return wrong(`expected a prefix length from 0 to ${bits}`);
  const first = (isV6 ? ipaddr.IPv6 : ipaddr.IPv4).networkAddressFromCIDR(`${address}/${digits}`).toString();
  const name = inNetwork(`${first}/${digits}`, network);
  return first === address ? ok(name) : wrong(`it has host bits set; the range that contains it is ${name}`);
}

/** Like `readRange`, with null for a problem. */
export function canonicalRange(text: string): string | null {
  const range = readRange(text);
  return range.type === 'ok' ? range.value : null;
}
