import { isUtf8 } from 'node:buffer';
import { gunzipSync } from 'node:zlib';
import { cachedByContent } from '../files/cached-by-content.ts';

// `user-data` and `vendor-data` are served unchanged, unless join.ts joins several. Otherwise their content matters only
// for warnings and a few defaults.

export const MAX_UNPACKED_BYTES = 1024 * 1024;
/** Agents recognise a format by this many bytes. */
export const HEAD_BYTES = 4096;

export function isGzip(bytes: Buffer): boolean {
  return bytes[0] === 0x1f && bytes[1] === 0x8b;
}

/** Returns the content of a gzip file, and any other file unchanged. */
export function unpack(bytes: Buffer): Buffer | 'damaged' | 'tooLarge' {
  if (!isGzip(bytes)) return bytes;
  try {
    return gunzipSync(bytes, { maxOutputLength: MAX_UNPACKED_BYTES });
  } catch (error) {
    return error instanceof RangeError ? 'tooLarge' : 'damaged';
  }
}

/** Returns the text in a file, which may be gzipped. Null if it is damaged, not UTF-8, or too large when unpacked. */
export function unpackedText(bytes: Buffer): string | null {
  const content = unpack(bytes);
  return typeof content !== 'string' && isUtf8(content) ? content.toString() : null;
}

/** The first lines that cloud-init knows, and their MIME types. The first match is used. */
const FIRST_LINES = [
  ['#!', 'text/x-shellscript'],
  ['#cloud-config-archive', 'text/cloud-config-archive'],
  ['#cloud-config-jsonp', 'text/cloud-config-jsonp'],
  ['#cloud-config', 'text/cloud-config'],
  ['#cloud-boothook', 'text/cloud-boothook'],
  ['#include', 'text/x-include-url'],
  ['#part-handler', 'text/part-handler'],
  ['## template: jinja', 'text/jinja2'],
] as const;

/** Returns the MIME type that cloud-init gives a text. It skips white space, but not a byte order mark. */
export function typeByFirstLine(text: string): string | undefined {
  const start = text.replace(/^[^\S\ufeff]+/, '').toLowerCase();
  return FIRST_LINES.find(([line]) => start.startsWith(line))?.[1];
}

/** A top-level key of Talos. It may stand anywhere: tools sort the keys, and long certificates then come first. */
const TALOS_YAML = /^\ufeff?["']?(?:(?:version|apiVersion)["']? *: *["']?v1alpha1\b|machine["']?:\s)/m;
const TALOS_JSON = /^\s*\{.*"(?:version|apiVersion)"\s*:\s*"v1alpha1"/s;

/**
 * Whether a file, which may be gzipped, is a machine configuration of Talos. This runs during guests' requests, so the
 * result for a gzipped file is cached.
 */
export function isTalosConfig(bytes: Buffer): boolean {
  if (isGzip(bytes)) return readPacked(bytes).isTalos;
  // A script or a multi-part file may contain the lines of Talos.
  const head = bytes.toString('utf8', 0, HEAD_BYTES);
  if (typeByFirstLine(head) !== undefined || /^mime-version:/im.test(head)) return false;
  const text = bytes.toString();
  return TALOS_YAML.test(text) || TALOS_JSON.test(text);
}

const readPacked = cachedByContent(
  (bytes): { isTalos: boolean } => ({ isTalos: isTalosConfig(Buffer.from(unpackedText(bytes) ?? '')) }),
  () => 0,
);
