import { publicKeysIn } from '../files/meta-data.ts';
import type { Locate } from '../files/places.ts';
import {
  isList,
  isYamlMap,
  jsonOf,
  Literal,
  textOf,
  type Value,
  valueAt,
  type YamlMap,
  yamlMapOf,
} from '../files/value.ts';
import { NO_NETWORK, translateNetwork } from '../network/translation.ts';
import { unpackedText } from '../user-data/format.ts';
import { type Folder, folder, instanceFactsOf, type Seed } from './seed.ts';

/** Nova's versions. cloud-init takes the newest one that it knows. */
const DATES = [
  '2012-08-10',
  '2013-04-04',
  '2013-10-17',
  '2015-10-15',
  '2016-06-30',
  '2016-10-06',
  '2017-02-22',
  '2018-08-27',
  '2020-10-14',
];

/**
 * The view of cloud-init's OpenStack data source: the folders below `/openstack`. `asked` is the name of the requested
 * folder, a date or `latest`; undefined for the listing of the folders.
 */
export function openStackFiles(seed: Seed, asked: string | undefined): Folder {
  if (asked === undefined && seed.host === null) return folder({ latest: folder({}) });
  // The folders are listed like files, because cloud-init does not recognise a version with a trailing slash.
  if (asked === undefined) return new Map([...DATES, 'latest'].map((name) => [name, '']));
  if (asked !== 'latest' && !/^\d{4}-\d\d-\d\d$/.test(asked)) return folder({});
  // Talos reads `latest`, and requests a missing file for minutes. cloud-init reads a date. It uses DHCP if
  // `network_data.json` is missing, but an empty one would leave the guest without a network. So only `latest` has the
  // empty fallback.
  const fallback = asked === 'latest' && seed.host !== null ? NO_NETWORK : undefined;
  const files = folder({
    'meta_data.json': () => jsonOf(metaDataOf(seed)),
    'network_data.json': () => networkDataOf(seed) ?? fallback,
    user_data: () => seed.file('user-data') ?? '',
    'vendor_data.json': () => {
      const text = unpackedText(seed.file('vendor-data') ?? Buffer.alloc(0));
      return jsonOf(yamlMapOf({ 'cloud-init': text || undefined }));
    },
    'vendor_data2.json': '{}',
  });
  return folder({ [asked]: files });
}

/**
 * Returns the stored `network_data.json`, else the translated `network-config`. A blank stored file turns the
 * translation off.
 */
function networkDataOf({ file, host }: Seed): string | Buffer | undefined {
  const given = file('network_data.json');
  if (given !== undefined) return isBlank(given) ? undefined : given;
  const config = host === null ? undefined : file('network-config');
  return config && translateNetwork(config).networkData;
}

export function isBlank(bytes: Buffer): boolean {
  return bytes.length < 100 && bytes.toString().trim() === '';
}

/** The keys of `meta-data` that have other names in `meta_data.json`. */
const RENAMED = new Set(['instance-id', 'local-hostname', 'public-keys']);

/**
 * Agents interpret these keys, and fail on a value of another form. Each check tells whether a value of `meta-data` may
 * be passed on under its key.
 */
const RESERVED = new Map<string, (value: Value) => boolean>([
  ['files', () => false],
  ['network_config', () => false],
  ['uuid', () => false],
  ['meta', isYamlMap],
  [
    'random_seed',
    (value) => typeof value === 'string' && Buffer.from(value, 'base64').toString('base64') === value,
  ],
  [
    'keys',
    (value) =>
      isList(value) && value.every((key) => textOf(valueAt(key, 'type')) && textOf(valueAt(key, 'data'))),
  ],
]);

function fits([name, value]: readonly [string, Value]): boolean {
  return RESERVED.get(name)?.(value) ?? true;
}

function metaDataOf(seed: Seed): YamlMap {
  const { metaData, host } = seed;
  const { instanceId, hostname, zone } = instanceFactsOf(seed);
  const keys = publicKeysIn(metaData);
  const overrides = yamlMapOf({ uuid: instanceId, hostname, public_keys: keys, availability_zone: zone });
  const defaults = yamlMapOf({
    uuid: instanceId,
    hostname,
    name: hostname,
    ...(host && {
      keys: [...keys].map(([name, data]) => yamlMapOf({ name, type: 'ssh', data })),
      launch_index: new Literal('0'),
      project_id: host.tenant || undefined,
      devices: [],
      meta: new Map(),
    }),
  });
  const custom = [...metaData].filter((field) => !RENAMED.has(field[0]) && fits(field));
  return new Map([...defaults, ...custom, ...overrides]);
}

/** Lists the keys that this view leaves out. */
export function openStackWarnings(metaData: YamlMap, locate: Locate): string[] {
  return [...metaData]
    .filter((field) => !fits(field))
    .map(
      ([name]) =>
        `${locate([name])}: this key is omitted from OpenStack's meta_data.json, because it has another meaning there; rename it`,
    );
}
