import { isMacClient } from '@metad/kv-store/internal';
import { addressOf, canonicalIpClient, clientInAnySpelling, readRange } from '@metad/metad-api/internal';
import { InvalidArgumentError } from 'commander';
import { unescapeFormula } from '../../../operator-shared/src/spreadsheet-cells.ts';
import { parseAddress } from '../framework/argument-parsers.ts';

// Interprets single cells of a CSV table of hosts, as spreadsheets and inventory tools write them.

/**
 * Inventories write these for a machine without an address. The zeros are `0.0.0.0`, or a MAC address in any spelling,
 * which a spreadsheet may have shortened to `0`.
 */
const NO_ADDRESS = /^(?:[-–—?]+|#?n\/?a|none|null|unknown|dhcp|0(?:[:.-]?0)*(?:@.*)?)$/i;
/** A ditto mark, which people write in a spreadsheet for "the same as above". */
export const DITTO = /^(?:["“”〃]|''|-"-)$/;
/** One item of a cell that lists several addresses. PowerShell and Python put brackets around a list. */
const ITEM = /[^\s,;|[\]{}']+/g;
const WITH_LENGTH = /^([^/@]+)\/(\d{1,3}|\d{1,3}(?:\.\d{1,3}){3})(@.*)?$/;

/** The value of a cell. Spaces around it are invisible in a spreadsheet, so they are ignored. */
export function cellText(cell: string): string {
  return unescapeFormula(cell.trim()).trim().replaceAll('\r\n', '\n');
}

/** The key in a host's data for a heading. The prefix `data:` only marks the column as data. */
export function keyOf(heading: string): string {
  return cellText(heading)
    .replace(/\s+/g, ' ')
    .toLowerCase()
    .replace(/^data:(?=\S)/, '');
}

/** Splits a cell into the texts that should be addresses, without checking them. Drops placeholders such as "n/a". */
export function addressTexts(cell = ''): string[] {
  return (cellText(cell).match(ITEM) ?? []).filter((text) => !NO_ADDRESS.test(text));
}

export function hasAddress(cell = ''): boolean {
  return (
    /[.:]/.test(cell) &&
    addressTexts(cell).some((text) => canonicalIpClient(withoutPrefixLength(text)) !== null)
  );
}

export function hasMac(cell = ''): boolean {
  return addressTexts(cell).some((text) => macOf(text) !== null);
}

/** Returns the stored form of a MAC address in any spelling. Null for other text. */
export function macOf(text: string): string | null {
  const client = clientInAnySpelling(text);
  return client !== null && isMacClient(client) ? client : null;
}

export function parseMac(text: string): string {
  const mac = macOf(text);
  if (mac !== null) return mac;
  throw new InvalidArgumentError('Expected a MAC address, such as 52:54:00:00:00:13.');
}

/** Removes the prefix length or the netmask from an address. */
export function withoutPrefixLength(text: string): string {
  return text.replace(WITH_LENGTH, '$1$3');
}

/** Parses an IP address, or the address of an interface, such as `10.0.0.11/24`. */
export function parseInterfaceAddress(text: string): string {
  const address = parseAddress(withoutPrefixLength(text));
  if (isMacClient(address))
    throw new InvalidArgumentError('This is a MAC address; choose its column with --mac-column.');
  const length = WITH_LENGTH.exec(text)?.[2];
  if (length === undefined) return address;
  const [bits, max] = [bitsOf(length), address.includes(':') ? 128 : 32];
  if (!(bits <= max)) throw new InvalidArgumentError(`Expected a netmask, or a prefix length up to ${max}.`);
  // The first address of a subnet identifies the subnet, and is refused. /31 and /32 (/127 and /128) are exempt: there
  // every address belongs to a machine (RFC 3021).
  const range = `${addressOf(address)}/${bits}`;
  const read = bits < max - 1 ? readRange(range) : null;
  if (read?.type === 'ok' && read.value === range)
    throw new InvalidArgumentError(
      'This is a subnet, not a machine. To give a whole IP range access to metadata, use metadctl range replace.',
    );
  return address;
}

/** Converts a prefix length or a netmask into a number of bits. NaN for an invalid netmask. */
function bitsOf(length: string): number {
  if (!length.includes('.')) return Number(length);
  const digits = length.split('.').map((byte) => Number(byte).toString(2).padStart(8, '0'));
  return /^(?=.{32}$)(1*)0*$/.exec(digits.join(''))?.[1]?.length ?? Number.NaN;
}

/** The column in which `host list` shows the names of enrolled VMs. They are no data, so `apply` skips it. */
export const LABEL_COLUMN = 'enrolled_vm';
