import { findJsonFaultLine, MAX_CHECKED_JSON_BYTES } from '../files/json-faults.ts';
import { isYamlMap } from '../files/value.ts';
import { readYaml } from '../files/yaml-file.ts';
import { MAX_CHECKED_TOKENS } from './cloud-init.ts';
import { HEAD_BYTES, isTalosConfig, typeByFirstLine } from './format.ts';

// The formats of agents other than cloud-init. A fault completes a sentence that starts with the file or the part.

/** The starts of the formats of cloudbase-init's certificates, tiny-cloud and NixOS, and of JSON. */
const UNCHECKED = /^\s*(?:-----BEGIN CERT|\{[\s"}]|#alpine-config|###\s*https?:|SSH_HOST_)/i;
/** Bottlerocket takes TOML, with all keys below `settings`. */
const BOTTLEROCKET = /^\[{0,2}settings[.\]]/m;
const SYSTEMD = '#systemd-userdata';
/** cloudbase-init takes more spellings of the template line than cloud-init, but only one of each script's first line. */
const WINDOWS = /^(?:##\s*template:\s*jinja\s*\n)?(?:#ps1(?:_sysnative|_x86)?|rem\s+cmd)\s/;
const MEANT_FOR_WINDOWS = /^\s*(?:# ?ps1|rem\s+cmd|<(powershell|script)>)/i;

/** Returns undefined if the text is no script for Windows, and null if it is a sound one. */
export function findWindowsFault(text: string): string | null | undefined {
  if (WINDOWS.test(text)) return null;
  const [start, tag] = MEANT_FOR_WINDOWS.exec(text) ?? [];
  if (start === undefined) return hasScriptTags(text) ? null : undefined;
  if (tag === undefined)
    return 'must start with exactly #ps1, #ps1_sysnative, #ps1_x86 or "rem cmd", without a byte order mark, or cloudbase-init ignores it';
  return tag === tag.toLowerCase() && text.includes(`</${tag}>`)
    ? null
    : 'needs an opening and a closing tag in lower case, such as <powershell> and </powershell>, or cloudbase-init ignores it';
}

/** cloudbase-init finds these tags anywhere in a file that has no other format, as after `<persist>`. */
function hasScriptTags(text: string): boolean {
  if (typeByFirstLine(text.trimStart()) !== undefined || /^mime-version:/im.test(text.slice(0, HEAD_BYTES)))
    return false;
  return ['powershell', 'script'].some((tag) => text.includes(`<${tag}>`) && text.includes(`</${tag}>`));
}

/** Returns undefined if no other agent knows the format, and null if the file is sound. */
export function findOtherAgentsFault(text: string): string | null | undefined {
  const head = text.slice(0, HEAD_BYTES);
  if (head.startsWith('\ufeff')) return findWindowsFault(text);
  if (/^\s*\{.*"ignition"/s.test(head)) return findJsonFault(text, 'Ignition stops the boot');
  if (head.startsWith(`${SYSTEMD}\n`))
    return findJsonFault(text.slice(SYSTEMD.length), 'systemd imports no credentials');
  if (head.startsWith(SYSTEMD))
    return `needs LF (a Unix line ending) right after ${SYSTEMD}, or systemd ignores it`;
  return UNCHECKED.test(head) || BOTTLEROCKET.test(head) ? null : findWindowsFault(text);
}

/** Whether the user-data is in the format of an agent other than cloud-init. */
export function isForOtherAgent(bytes: Buffer): boolean {
  const head = bytes.toString('utf8', 0, HEAD_BYTES);
  return (
    isTalosConfig(bytes) || (typeByFirstLine(head) === undefined && findOtherAgentsFault(head) !== undefined)
  );
}

function findJsonFault(json: string, effect: string): string | null {
  const line = json.length > MAX_CHECKED_JSON_BYTES ? null : findJsonFaultLine(json);
  return line === null ? null : `is not valid JSON in line ${line}, so ${effect}`;
}

export function findTalosFault(document: string): string | null {
  const file = readYaml(Buffer.from(document), MAX_CHECKED_TOKENS);
  if (file.type !== 'read') return file.type === 'invalid' ? file.reason : null;
  if (!isYamlMap(file.value)) return 'is not a YAML map, so Talos refuses it';
  const [repeated] = file.repeated;
  return (
    file.oddSpace ?? (repeated === undefined ? null : `has a key twice (${repeated}), so Talos refuses it`)
  );
}
