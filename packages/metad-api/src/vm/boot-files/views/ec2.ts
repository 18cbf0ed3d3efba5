import { publicKeysIn } from '../files/meta-data.ts';
import type { Key, Locate } from '../files/places.ts';
import {
  EMPTY_MAP,
  isList,
  isYamlMap,
  jsonOf,
  textOf,
  type Value,
  valueAt,
  type YamlMap,
  yamlMapOf,
} from '../files/value.ts';
import type { HostFacts } from './seed.ts';
import { type Entry, type Folder, folder, instanceFactsOf, type Seed } from './seed.ts';

/** The view of cloud-init's EC2 data source: the files below `/latest` and below each date. */
export function ec2Files(seed: Seed): Folder {
  const cache = seed.cache ?? {};
  cache.ec2 ??= metaDataFiles(seed);
  const { metaData, files } = cache.ec2;
  return folder({
    // Without this document, cloud-init retries while its network is down, and loses 15 seconds or more.
    dynamic: folder({ 'instance-identity': folder({ document: () => identityDocument(seed, metaData) }) }),
    'meta-data': files,
    'user-data': () => seed.file('user-data') ?? '',
  });
}

function metaDataFiles(seed: Seed): { readonly metaData: YamlMap; readonly files: Folder } {
  const metaData = withDefaults(seed);
  const keys = [...publicKeysIn(metaData)].map(
    ([name, key], i) => [`${i}=${name}`, folder({ 'openssh-key': key })] as const,
  );
  return { metaData, files: folderOf(metaData).set('public-keys', new Map(keys)) };
}

/**
 * Adds the host's defaults to `meta-data`. cloud-init makes a request for each value, so there are defaults only for
 * values that some agent needs.
 */
function withDefaults(seed: Seed): YamlMap {
  const { metaData, host } = seed;
  if (host === null) return metaData;
  const { instanceId, hostname, zone, region } = instanceFactsOf(seed);
  const placement = metaData.get('placement');
  const defaults = yamlMapOf({
    'ami-launch-index': '0',
    hostname,
    'instance-type': 'standard',
    ipv6: host.ipv6 || undefined,
    'local-ipv4': host.ipv4 || undefined,
    ...nicsOf(host, textOf(metaData.get('local-ipv4')) ?? host.ipv4),
  });
  const overrides = yamlMapOf({
    'instance-id': instanceId,
    'local-hostname': hostname,
    placement: new Map([
      ...(isYamlMap(placement) ? placement : EMPTY_MAP),
      ...yamlMapOf({ 'availability-zone': zone, region }),
    ]),
  });
  return new Map([...defaults, ...metaData, ...overrides]);
}

/**
 * Lists the NICs; cloud-init configures each by DHCP. Only the requesting NIC has a `device-number`, because cloud-init
 * sets up policy routing for further numbers. None has `ipv6s`, which would make the guest wait for DHCPv6.
 */
function nicsOf({ macs }: HostFacts, ipv4: string): { readonly mac?: string; readonly network?: YamlMap } {
  const [mac, ...others] = macs?.split(' ') ?? [];
  if (mac === undefined) return {};
  const nics = new Map([
    [mac, yamlMapOf({ 'device-number': '0', 'local-ipv4s': ipv4 || undefined, mac })],
    ...others.map((other) => [other, yamlMapOf({ mac: other })] as const),
  ]);
  return { mac, network: yamlMapOf({ interfaces: yamlMapOf({ macs: nics }) }) };
}

/** Whether the file or listing at a path of this view may depend on `HostFacts.ipv4`. */
export function mayShowIpv4(path: string): boolean {
  return /^\/[^/]+\/(?:meta-data(?:\/local-ipv4|\/network\/.+)?|dynamic\/.+)$/.test(path);
}

function identityDocument({ host }: Seed, metaData: YamlMap): string {
  const text = (...names: string[]) => textOf(valueAt(metaData, ...names));
  return jsonOf(
    yamlMapOf({
      accountId: host?.tenant || undefined,
      availabilityZone: text('placement', 'availability-zone'),
      imageId: text('ami-id'),
      instanceId: text('instance-id'),
      instanceType: text('instance-type'),
      privateIp: text('local-ipv4'),
      region: text('placement', 'region'),
    }),
  );
}

/**
 * Converts a map to a folder. A key with slashes becomes subfolders. As in the data tree, a folder hides a value with
 * the same name.
 */
function folderOf(map: YamlMap): Map<string, Entry> {
  const root = new Map<string, Entry>();
  for (const [key, value] of map) {
    if (!isListable(key)) continue;
    const names = key.split('/');
    const last = names.pop() ?? '';
    const parent = names.reduce(subfolder, root);
    if (!(parent.get(last) instanceof Map)) parent.set(last, entryOf(value));
  }
  return root;
}

function subfolder(parent: Map<string, Entry>, name: string): Map<string, Entry> {
  const found = parent.get(name);
  const child = found instanceof Map ? found : new Map<string, Entry>();
  parent.set(name, child);
  return child;
}

/** Converts a value to a file or a folder. EC2 has only text: cloud-init takes a value with a line break for a list. */
function entryOf(value: Value): Entry {
  if (isYamlMap(value)) return folderOf(value);
  if (!isList(value)) return textOf(value) ?? '';
  const lines = value.map(textOf);
  if (lines.some((line) => line === undefined || /[\r\n]/.test(line)))
    return new Map(value.map((item, i) => [String(i), entryOf(item)]));
  return lines.join('\n') + (lines.length === 1 ? '\n' : '');
}

const MAX_KEY_CHARACTERS = 255;
const MAX_KEY_NAMES = 8;
/** Matches names that guest agents can't request: they trim a name, resolve dots, and take `0=` for an SSH key. */
const UNLISTABLE = /^\.{0,2}$|^\s|\s$|^[-+]?\d+\s*=|[\p{Cc}\u2028\u2029]/u;

/** Whether a key may appear in a listing. cloud-init drops all meta-data if it can't read one name of a listing. */
function isListable(key: string): boolean {
  if (key.length > MAX_KEY_CHARACTERS) return false;
  const names = key.split('/');
  return names.length <= MAX_KEY_NAMES && !names.some((name) => UNLISTABLE.test(name));
}

/** Lists the keys that this view leaves out, or that break its consumers. */
export function* ec2Warnings(metaData: YamlMap, locate: Locate): Iterable<string> {
  yield* unlistedIn(new Map([...metaData].filter(([name]) => name !== 'public-keys')), [], locate);
  if (isYamlMap(metaData.get('network')) && !isYamlMap(valueAt(metaData, 'network', 'interfaces', 'macs')))
    yield `${locate(['network'])}: cloud-init's EC2 source fails because this key does not contain interfaces.macs; rename the key`;
  if (metaData.has('placement') && !isYamlMap(metaData.get('placement')))
    yield `${locate(['placement'])}: this key is omitted from the EC2 meta-data, because it must be a map such as {availability-zone: a}`;
}

function* unlistedIn(value: Value, parent: Key, locate: Locate): Iterable<string> {
  if (!isYamlMap(value) && !isList(value)) return;
  for (const [name, child] of value.entries()) {
    const key = [...parent, name];
    if (isListable(String(name))) yield* unlistedIn(child, key, locate);
    else
      yield `${locate(key)}: this key is omitted from the EC2 meta-data, because guests can't request this name in a URL`;
  }
}
