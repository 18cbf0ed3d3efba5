import type { Steps } from '../../core/steps.ts';
import { findJsonFaultLine, MAX_CHECKED_JSON_BYTES } from './files/json-faults.ts';
import {
  findWrongPublicKey,
  MAX_PUBLIC_KEYS,
  metaDataLocator,
  publicKeysIn,
  readMetaData,
} from './files/meta-data.ts';
import type { Locate } from './files/places.ts';
import { isList, isYamlMap, textOf, valueAt, type YamlMap } from './files/value.ts';
import { findForeignNics } from './network/nics.ts';
import { translateNetwork } from './network/translation.ts';
import { userDataFaults } from './user-data/faults.ts';
import { MAX_UNPACKED_BYTES, unpackedText } from './user-data/format.ts';
import { listsIn } from './user-data/lists.ts';
import { ec2Warnings } from './views/ec2.ts';
import { isBlank, openStackWarnings } from './views/openstack.ts';

export const MAX_WARNINGS_PER_FILE = 50;

type Files = (name: string) => Buffer | undefined;
/** A check that may take long yields null for each sound part of its file. */
type Check = (bytes: Buffer, files: Files) => Iterable<string | null>;

/** Whose files are checked. `macs` are the host's clients that are MAC addresses. */
type Owner = { readonly name: string; readonly macs: readonly string[] } | 'profile';
const NO_HOST = { name: '', macs: [] };

const CHECKS: Readonly<Record<string, Check>> = {
  'user-data': userDataFaults,
  'vendor-data': checkVendorData,
  'meta-data': checkMetaData,
  'network_data.json': checkNetworkData,
  'network-config': (bytes, files) => {
    const { faults, gaps } = translateNetwork(bytes);
    // A stored `network_data.json` replaces the translation for OpenStack, so the gaps of that translation don't
    // matter.
    return files('network_data.json') === undefined ? [...faults, ...gaps] : faults;
  },
};

/**
 * Returns warnings about everything in a host's boot files (`user-data` and the other files for cloud-init) that guests
 * would ignore or fail on. Each warning starts with the name of its file, and quotes no value. Warnings are never stored:
 * they are generated again from the files.
 */
export function* bootWarnings(files: Files, owner: Owner = NO_HOST): Steps<string[]> {
  return [...(yield* bootWarningsByFile(files, owner)).values()].flat();
}

export function* bootWarningsByFile(files: Files, owner: Owner = NO_HOST): Steps<Map<string, string[]>> {
  const host = owner === 'profile' ? NO_HOST : owner;
  const warnings = new Map<string, string[]>();
  for (const [name, check] of Object.entries(CHECKS)) {
    const bytes = files(name);
    if (bytes === undefined) continue;
    const found = findForeignNics(name, bytes, host.macs);
    if (owner === 'profile' && hasStaticAddress(name, bytes))
      found.push(
        'the file has a static address, which every host of the profile would get; give each host its own file',
      );
    if (owner === 'profile' && /^(?:user|vendor)-data$/.test(name) && unpackedText(bytes)?.trim() === '')
      found.push(
        `the file is empty, so new VMs get no ${name} from this profile. Unless merge is on, the empty file also overrides the ${name} of earlier profiles; if that is a mistake, write the intended file`,
      );
    for (const text of check(bytes, files)) {
      if (text !== null) found.push(text);
      if (found.length < MAX_WARNINGS_PER_FILE) yield;
    }
    const more = found.splice(MAX_WARNINGS_PER_FILE).length;
    if (more > 0) found.push(`${more} more warnings`);
    warnings.set(
      name,
      found.map((text) => `${name}: ${text}`),
    );
    yield;
  }
  const hostnameFault = findHostnameFault(files('meta-data'), host.name);
  // The key is '' instead of a file name, because this fault is always the host's: a profile can't set the name.
  if (hostnameFault !== null) warnings.set('', [`meta-data: ${hostnameFault}`]);
  return warnings;
}

/** Checks the name that the guest gets: that in `meta-data`, or else the name of its host. */
function findHostnameFault(metaData: Buffer | undefined, host: string): string | null {
  const read = readMetaData(metaData ?? Buffer.alloc(0));
  if (read.type === 'problem') return null;
  const { fields } = read.value;
  const given = textOf(fields.get('local-hostname')) ?? textOf(fields.get('hostname'));
  if (!/^.{65}|[^.]{64}/s.test(given ?? host)) return null;
  const subject = given === undefined ? 'the name of the host is' : 'the host name in this file is';
  return `${subject} too long for a guest: Linux allows 64 characters, and DNS allows 63 per label; set a shorter local-hostname`;
}

function hasStaticAddress(name: string, bytes: Buffer): boolean {
  const networkData =
    name === 'network-config' ? translateNetwork(bytes).networkData : name === 'network_data.json' && bytes;
  return networkData ? networkData.includes('"ip_address"') : false;
}

export function lostList(key: string): string {
  return `cloud-init ignores this file's ${key}, because user-data has that list too; put all entries into one of the two files`;
}

function* checkVendorData(bytes: Buffer, files: Files): Iterable<string | null> {
  yield* userDataFaults(bytes);
  const ofUser = new Set(listsIn(files('user-data')));
  for (const key of new Set(listsIn(bytes).filter((one) => ofUser.has(one)))) yield lostList(key);
  if (unpackedText(bytes) === null)
    yield `guests that use the OpenStack data source do not get this file: it must be UTF-8 text, or gzip with up to ${MAX_UNPACKED_BYTES} bytes of such text`;
}

/** Common misspellings of keys, which agents ignore, and the correct key for each. */
const MISSPELT = new Map([
  ['instance_id', 'instance-id'],
  ['local_hostname', 'local-hostname'],
  ['public_keys', 'public-keys'],
  ['ssh_authorized_keys', 'public-keys'],
]);

function* checkMetaData(bytes: Buffer): Iterable<string> {
  const read = readMetaData(bytes);
  if (read.type === 'problem') return;
  const { fields, repeated, oddSpace } = read.value;
  const locate = metaDataLocator(bytes);
  if (oddSpace !== null) yield `the file ${oddSpace}`;
  for (const place of repeated) yield `${place}: occurs twice; only the last one is used`;
  for (const [wrong, right] of MISSPELT)
    if (fields.has(wrong) && !fields.has(right))
      yield `${locate([wrong])}: cloud-init and similar agents ignore this key; write ${right}`;
  if (fields.has('local-hostname') && !/^[\w.-]{1,253}$/.test(textOf(fields.get('local-hostname')) ?? ''))
    yield `${locate(['local-hostname'])}: expected a name such as web-1 or web-1.example.com`;
  // NoCloud reads a URL in cloud-init's network stage, which skips a source in the mode `local`.
  if (/^(?:disabled|local)$/.test(textOf(fields.get('dsmode')) ?? ''))
    yield `${locate(['dsmode'])}: this can switch NoCloud off, and cloud-init then applies nothing; remove it`;
  if (valueAt(fields, 'meta', 'dsmode') === 'disabled')
    yield `${locate(['meta', 'dsmode'])}: this switches the OpenStack data source off, and cloud-init applies nothing; remove it`;
  yield* checkKeys(fields, locate);
  yield* ec2Warnings(fields, locate);
  yield* openStackWarnings(fields, locate);
}

function* checkKeys(metaData: YamlMap, locate: Locate): Iterable<string> {
  if (publicKeysIn(metaData).size === MAX_PUBLIC_KEYS)
    yield `${locate(['public-keys'])}: the EC2 and OpenStack data sources get only the first ${MAX_PUBLIC_KEYS} keys`;
  const wrong = findWrongPublicKey(metaData);
  if (wrong !== undefined) yield `${locate(wrong)}: expected a public key such as "ssh-ed25519 AAAA…"`;
  const given = metaData.get('public-keys');
  if ((isList(given) || isYamlMap(given)) && [...given.values()].some(isYamlMap))
    yield `${locate(['public-keys'])}: with the NoCloud data source, cloud-init accepts only a string, a list of keys, or a map of keys or lists`;
}

function* checkNetworkData(bytes: Buffer): Iterable<string> {
  if (bytes.length === 0 || bytes.length > MAX_CHECKED_JSON_BYTES) return;
  const [json, effect] = [bytes.toString(), 'so OpenStack guests fail or get no network'];
  const line = findJsonFaultLine(json);
  if (isBlank(bytes))
    yield 'the file has only white space, and is treated as empty: with the OpenStack data source, the guest uses DHCP';
  else if (line !== null) yield `the file is not valid JSON in line ${line}, ${effect}`;
  else if (!Array.isArray(JSON.parse(json)?.links)) yield `the file has no list "links", ${effect}`;
}
