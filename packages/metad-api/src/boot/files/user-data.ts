import { isUtf8 } from 'node:buffer';
import { gunzipSync } from 'node:zlib';
import { findJsonFaultLine } from './json-faults.ts';
import { isYamlMap } from './value.ts';
import { readYaml } from './yaml-file.ts';

// `user-data` and `vendor-data` are served unchanged. Their content matters only for warnings and a few defaults.

export const MAX_UNPACKED_BYTES = 1024 * 1024;
/** Agents recognise a format by this many bytes. */
const HEAD_BYTES = 4096;
const MAX_CHECKED_TOKENS = 4000;
export const MAX_CHECKED_JSON_BYTES = 256 * 1024;

/** Returns the content of a gzip file, and any other file unchanged. */
export function unpack(bytes: Buffer): Buffer | 'damaged' | 'tooLarge' {
  if (bytes[0] !== 0x1f || bytes[1] !== 0x8b) return bytes;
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

export function isTalosConfig(bytes: Buffer): boolean {
  return /^(?:version|apiVersion): *"?v1alpha1\b/m.test(bytes.toString('latin1', 0, HEAD_BYTES));
}

const CLOUD_INIT = /^\s*(?:#!|#include|#cloud-config|#cloud-boothook|#part-handler|## template: *jinja)/i;
/** The starts of the formats of cloudbase-init, Ignition, tiny-cloud and NixOS. */
const OTHER_AGENTS =
  /^\s*(?:#ps1|rem cmd|<powershell>|<script>|-----BEGIN CERT|\{|#alpine-config|###\s*https?:|SSH_HOST_)/i;
/** Bottlerocket takes TOML, with all keys below `settings`. */
const BOTTLEROCKET = /^\[{0,2}settings[.\]]/m;
const SYSTEMD = '#systemd-userdata';

/**
 * Returns why guest agents would ignore the file or fail on it, or null. The text completes a sentence that starts with
 * the name of the file.
 */
export function findUserDataFault(bytes: Buffer): string | null {
  const content = unpack(bytes);
  if (content === 'tooLarge') return null;
  if (content === 'damaged') return 'is a damaged gzip file';
  const head = content.toString('utf8', 0, HEAD_BYTES);
  if (head.trim() === '' || /mime-version:/i.test(head) || isTalosConfig(content)) return null;
  if (/^(?:efbbbf|fffe|feff)/.test(content.toString('hex', 0, 3)))
    return 'starts with a byte order mark, so cloud-init ignores it; save it as UTF-8 without BOM';
  if (/^\s*\{.*"ignition"/s.test(head)) return findIgnitionFault(content);
  if (head.startsWith(SYSTEMD)) return findSystemdFault(content);
  if (OTHER_AGENTS.test(head)) return null;
  if (!isUtf8(content)) return 'is not UTF-8 text, so cloud-init ignores it';
  // The base64 of `#cloud-config`, of `#!/` and of the start of a gzip file.
  if (/^(?:I2Nsb3VkLWNvbmZpZ|IyEv|H4sI)/.test(head))
    return 'is base64, which NoCloud and OpenStack do not decode; store the decoded file';
  if (!CLOUD_INIT.test(head))
    return BOTTLEROCKET.test(head)
      ? null
      : 'has no first line such as #cloud-config or #!/bin/sh, so cloud-init ignores it';
  if (/^#![^\n]*\r\n/.test(head))
    return 'is a script with CRLF line ends, which Linux does not run; save it with LF';
  return /^\s*#cloud-config\s/i.test(head) ? findConfigFault(content) : null;
}

function findIgnitionFault(content: Buffer): string | null {
  if (content.length > MAX_CHECKED_JSON_BYTES) return null;
  const line = findJsonFaultLine(content.toString());
  return line === null ? null : `is not valid JSON in line ${line}, so Ignition stops the boot`;
}

function findSystemdFault(content: Buffer): string | null {
  if (content.length > MAX_CHECKED_JSON_BYTES) return null;
  const json = content.toString().slice(SYSTEMD.length);
  if (!json.startsWith('\n')) return `needs LF right after ${SYSTEMD}, or systemd ignores it`;
  const line = findJsonFaultLine(json);
  return line === null ? null : `is not valid JSON in line ${line}, so systemd imports no credentials`;
}

function findConfigFault(content: Buffer): string | null {
  const file = readYaml(content, MAX_CHECKED_TOKENS);
  if (file.type !== 'read') return file.type === 'invalid' ? file.reason : null;
  if (file.oddSpace !== null) return file.oddSpace;
  if (!isYamlMap(file.value)) return 'must have lines such as "packages: [nginx]" after #cloud-config';
  const [repeated] = file.repeated;
  return (
    file.findCloudInitFault() ??
    (repeated === undefined ? null : `has a key twice (${repeated}); only the last one counts`)
  );
}
