// A MAC address is one more kind of address. Its client is `52:54:00:00:00:13`, or `52:54:00:00:00:13@lan` outside the
// default network, and has a mapping, rules and a host like any other client. Only a gateway can send requests on
// behalf of such a client. This module must also run in a browser.

/** With colons, with hyphens, in Cisco's groups of four, or without separators. */
const SPELLINGS =
  /^(?:[\da-f]{2}([:-])(?:[\da-f]{2}\1){4}[\da-f]{2}|(?:[\da-f]{4}\.){2}[\da-f]{4}|[\da-f]{12})$/i;
/** No IPv6 address matches, because an IPv6 address has eight groups or `::`. */
const MAC_CLIENT = /^(?:[\da-f]{2}:){5}[\da-f]{2}(?:@|$)/;

/**
 * Returns a MAC address in its stored spelling: lower case, with colons. Accepts `52:54:00:00:00:13`,
 * `52-54-00-00-00-13`, `5254.0000.0013` and `525400000013`, in any case. Null for any other text. The spellings without
 * colons are valid host names too.
 */
export function canonicalMac(text: string): string | null {
  if (!SPELLINGS.test(text)) return null;
  return text
    .toLowerCase()
    .replace(/[:.-]/g, '')
    .replace(/..(?!$)/g, '$&:');
}

/** Whether a canonical client, or its address, is a MAC address. */
export function isMacClient(client: string): boolean {
  return client[2] === ':' && MAC_CLIENT.test(client);
}
