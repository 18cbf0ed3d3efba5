import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import {
  EXPECTED_NETWORK,
  isAddressRange,
  NETWORK_NAME,
  readDuration,
  readQuantity,
} from '@metad/metad-api/internal';
import { type NodeId, nodeId } from '@metad/raft-core';
import { z } from 'zod';
import {
  formatAddress,
  isHostName,
  isWildcard,
  type ListenAddress,
  type NetworkListener,
  parseAddress,
} from './address.ts';
import { homeFolder } from './home-folder.ts';

// Zod schemas for the values of settings: numbers, times, sizes, paths, addresses and lists. Each parses the text of a
// flag, an environment variable or a YAML file. The server's settings.ts builds the table of settings from them.
// The description of a schema stands for its value in `--help`.

/**
 * A value before it is parsed. Flags and variables always give text. The file can also contain lists and maps of texts.
 */
export type RawValue = string | readonly string[] | Readonly<Record<string, string>>;

/** Thrown by `reject` and caught by `parsed`. */
class Rejection extends Error {}

/**
 * Aborts the parsing of an invalid value. `message` begins with "expected". The caller adds the value that was given.
 */
function reject(message: string): never {
  throw new Rejection(message);
}

/** Adds a parser to a schema. A value that the parser rejects becomes an issue of the schema. */
function parsed<Raw, T>(placeholder: string, schema: z.ZodType<Raw>, parse: (raw: Raw) => T) {
  const parser = schema.transform((raw, context): T => {
    try {
      return parse(raw);
    } catch (error) {
      if (!(error instanceof Rejection)) throw error;
      context.addIssue({ code: 'custom', message: error.message });
      return z.NEVER;
    }
  });
  return parser.describe(placeholder);
}

function text<T>(placeholder: string, parse: (text: string) => T) {
  return parsed(placeholder, z.string('expected a single value'), parse);
}

/** Values separated by commas. The file can also contain a list. */
function list<T>(placeholder: string, allowed: string, parseOne: (text: string) => T) {
  const items = z.union([z.string(), z.array(z.string())], `expected ${allowed}`);
  return parsed(placeholder, items, (raw): readonly T[] =>
    (typeof raw === 'string' ? raw.split(',') : raw).map((item) => parseOne(item.trim())),
  );
}

export function integer({ min, max }: { readonly min: number; readonly max: number }) {
  return text('<count>', (raw) => {
    const value = /^\d{1,16}$/.test(raw) ? Number(raw) : Number.NaN;
    return value >= min && value <= max ? value : reject(`expected an integer from ${min} to ${max}`);
  });
}

export function identifier() {
  return text('<id>', (raw) => parseNodeId(raw) ?? reject('expected a positive integer'));
}

export function flag() {
  return text('', (raw) => {
    if (/^(?:true|yes|on|[ty1])$/i.test(raw)) return true;
    return /^(?:false|no|off|[fn0])$/i.test(raw) ? false : reject('expected true or false');
  });
}

/** One of `values`, or an alias of one. */
export function choice<T extends string>(values: readonly T[], aliases: ReadonlyMap<string, T> = new Map()) {
  return text('<mode>', (raw): T => {
    const value =
      values.find((candidate) => candidate === raw.toLowerCase()) ?? aliases.get(raw.toLowerCase());
    return value ?? reject(`expected one of ${values.join(', ')}`);
  });
}

/** A file or directory. The result is absolute. A relative path starts at the working directory. */
export function path() {
  return text('<path>', parsePath);
}

function parsePath(raw: string): string {
  return raw === '' ? reject('expected a path') : absolutePath(raw);
}

/**
 * Makes a path absolute, and expands a leading `~`, which no shell does in a configuration file or after `=`. If the
 * path exists literally, it is not expanded: a node may already have its data in a folder named `~`.
 */
export function absolutePath(raw: string): string {
  return /^~(?:\/|$)/.test(raw) && !existsSync(raw) ? join(homeFolder(), raw.slice(1)) : resolve(raw);
}

/** A path, or `-` for standard input. */
export function inputPath() {
  return text('<file>', (raw) => (raw === '-' ? raw : parsePath(raw)));
}

/** A secret for an HTTP header, so it may only contain characters that a header can carry. */
export function token() {
  return text('<token>', (raw) => (isToken(raw) ? raw : reject(`expected ${TOKEN_FORM}`)));
}

export const TOKEN_FORM = 'a token of 1 to 1024 visible ASCII characters without spaces';

export function isToken(value: string): boolean {
  return /^[\x21-\x7e]{1,1024}$/.test(value);
}

/** A time, written `250ms`, `1.5s`, `1m30s` or `1d`. Bounds, result and a number without a unit are in milliseconds. */
export function duration({ min, max }: { readonly min: number; readonly max: number }) {
  const allowed = `expected a duration from ${formatMs(min)} to ${formatMs(max)}, with a unit such as ms, s or m`;
  return text('<time>', (raw) => {
    const value = parseUnitless(raw) ?? readDuration(raw);
    return value >= min && value <= max ? value : reject(allowed);
  });
}

const BYTES_PER: Readonly<Record<string, number>> = {
  B: 1,
  KiB: 1024,
  MiB: 1024 ** 2,
  GiB: 1024 ** 3,
  kB: 1000,
  KB: 1000,
  MB: 1000 ** 2,
  GB: 1000 ** 3,
};

/** A size, written `4096`, `4096B`, `1.5MiB` or `2GB`. Bounds and result are in bytes. */
export function size({ min, max }: { readonly min: number; readonly max: number }) {
  const allowed = `expected a size from ${formatSize(min)} to ${formatSize(max)}, with a unit such as B, KiB or MiB`;
  return text('<size>', (raw) => {
    const value = parseUnitless(raw) ?? readQuantity(raw, BYTES_PER);
    return value >= min && value <= max ? value : reject(allowed);
  });
}

/** An address to listen on: `HOST:PORT`, or `:PORT` for all interfaces. */
export function listenAddress() {
  return text(
    '<address>',
    (raw): ListenAddress =>
      parseAddress(raw) ?? reject('expected HOST:PORT, [IPV6]:PORT, or :PORT for all interfaces'),
  );
}

const MAX_NETWORK_LISTENERS = 256;

/** `NAME=HOST:PORT` for each listener. A network may have several. */
export function networkListeners() {
  return list('<listeners>', 'a list of NAME=HOST:PORT', (item): NetworkListener => {
    const [network, text] = splitAtEquals(item);
    const address = parseAddress(text);
    if (network === '' || address === null || address.port === 0)
      return reject('expected NAME=HOST:PORT for each listener, with a port from 1 to 65535');
    return NETWORK_NAME.test(network) ? { network, address } : reject(EXPECTED_NETWORK);
  }).refine(
    ({ length }) => length <= MAX_NETWORK_LISTENERS,
    `expected at most ${MAX_NETWORK_LISTENERS} listeners`,
  );
}

/** An address that other nodes can connect to. */
export function nodeAddress() {
  return text('<address>', parseNodeAddress);
}

export function nodeAddresses() {
  return list('<addresses>', 'addresses separated by commas', parseNodeAddress);
}

export function addressRanges() {
  return list('<addresses>', 'IP addresses separated by commas', (item) =>
    isAddressRange(item) ? item : reject('expected IP addresses or ranges such as 10.0.0.0/8'),
  );
}

export function hostNames() {
  return list('<names>', 'host names separated by commas', (item) =>
    isHostName(item)
      ? item.toLowerCase()
      : reject('expected host names such as metad.example.com, without a port'),
  );
}

/** Origins, written as browsers send them, or `*`. */
export function origins() {
  return list('<origins>', 'origins separated by commas', (item) => {
    const origin = URL.canParse(item) ? new URL(item).origin : null;
    if (item === '*' || (origin === item && /^https?:/.test(item))) return item;
    return reject('expected origins such as https://panel.example.com, or *');
  });
}

const MEMBERS_FORM = 'ID=HOST:PORT for each node, separated by commas';

/** Nodes and their addresses: `1=HOST:PORT,2=HOST:PORT`. The file can also contain a map. */
export function members() {
  const forms = z.union([z.string(), z.record(z.string(), z.string())], `expected ${MEMBERS_FORM}`);
  return parsed('<members>', forms, (raw) =>
    membersFrom(typeof raw === 'string' ? raw.split(',').map(splitAtEquals) : Object.entries(raw)),
  );
}

function membersFrom(pairs: readonly (readonly [string, string])[]): ReadonlyMap<NodeId, string> {
  const members = new Map<NodeId, string>();
  const addresses = new Set<string>();
  for (const [rawId, rawAddress] of pairs) {
    const id = parseNodeId(rawId) ?? reject(`expected ${MEMBERS_FORM}`);
    const address = parseNodeAddress(rawAddress);
    if (members.has(id)) reject(`expected a different id for each node (${id} is repeated)`);
    if (addresses.has(address)) reject(`expected a different address for each node (${address} is repeated)`);
    members.set(id, address);
    addresses.add(address);
  }
  return members;
}

/** Splits `NAME=VALUE`. Without `=`, the name is empty. */
function splitAtEquals(pair: string): readonly [string, string] {
  const equals = pair.indexOf('=');
  return equals < 0 ? ['', pair] : [pair.slice(0, equals).trim(), pair.slice(equals + 1).trim()];
}

function parseNodeId(raw: string): NodeId | null {
  const value = /^\d{1,16}$/.test(raw) ? Number(raw) : 0;
  return Number.isSafeInteger(value) && value > 0 ? nodeId(value) : null;
}

function parseNodeAddress(raw: string): string {
  const address = parseAddress(raw);
  if (address === null || address.port === 0) return reject('expected HOST:PORT or [IPV6]:PORT');
  if (isWildcard(address)) return reject('expected an address that other nodes can reach, not a wildcard');
  return formatAddress(address);
}

/** A whole number without a unit, or null. */
function parseUnitless(raw: string): number | null {
  return /^\d{1,12}$/.test(raw) ? Number(raw) : null;
}

/** Writes a time as in a setting, without rounding. */
export function formatMs(ms: number): string {
  if (ms >= 60_000 && ms % 60_000 === 0) return `${ms / 60_000}m`;
  return ms >= 1000 && ms % 1000 === 0 ? `${ms / 1000}s` : `${ms}ms`;
}

/** Writes a size as in a setting, without rounding. */
export function formatSize(bytes: number): string {
  if (bytes >= 1024 ** 2 && bytes % 1024 ** 2 === 0) return `${bytes / 1024 ** 2}MiB`;
  return bytes >= 1024 && bytes % 1024 === 0 ? `${bytes / 1024}KiB` : `${bytes} bytes`;
}

/** The limits for the duration of a CPU profile, which both metadctl and the node check. */
export const PROFILE_MS = { min: 100, max: 60_000 };
