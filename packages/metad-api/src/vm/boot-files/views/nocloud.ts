import { publicKeysIn } from '../files/meta-data.ts';
import { isYamlMap, jsonOf, type YamlMap } from '../files/value.ts';
import { isTalosConfig } from '../user-data/format.ts';
import { type Folder, folder, instanceFactsOf, type Seed } from './seed.ts';

/**
 * The view of cloud-init's NoCloud data source: the files below `/nocloud`. A missing file is served as an empty one,
 * because cloud-init requests a missing file ten times, once a second.
 */
export function noCloudFiles(seed: Seed): Folder {
  return folder({
    'meta-data': () => jsonOf(metaDataOf(seed)),
    'network-config': () => seed.file('network-config') ?? defaultNetwork(seed),
    'user-data': () => seed.file('user-data') ?? '',
    'vendor-data': () => seed.file('vendor-data') ?? '',
  });
}

function metaDataOf(seed: Seed): YamlMap {
  const fields = new Map(seed.metaData);
  if (seed.host === null) {
    // This seed is a branch of the data tree, which stores lists as maps, and cloud-init skips a map inside the map of
    // keys.
    const keys = fields.get('public-keys');
    if (isYamlMap(keys) && [...keys.values()].some(isYamlMap))
      fields.set('public-keys', publicKeysIn(fields));
    return fields;
  }
  const { instanceId, hostname = '' } = instanceFactsOf(seed);
  fields.set('instance-id', instanceId).set('local-hostname', hostname);
  // tiny-cloud reads only this name.
  return fields.has('hostname') ? fields : fields.set('hostname', hostname);
}

/**
 * Returns the `network-config` for a seed without one. Talos fails on an empty file. But cloud-init takes any non-empty
 * file for the whole network, and then uses no DHCP. So only Talos gets a non-empty file.
 */
function defaultNetwork({ file }: Seed): string {
  const userData = file('user-data');
  return userData !== undefined && isTalosConfig(userData) ? 'version: 1\n' : '';
}
