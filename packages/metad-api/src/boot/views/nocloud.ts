import { publicKeysIn } from '../files/meta-data.ts';
import { isTalosConfig } from '../files/user-data.ts';
import { isYamlMap, jsonOf, type YamlMap } from '../files/value.ts';
import { type Folder, folder, instanceFactsOf, type Seed } from './seed.ts';

/**
 * The view of cloud-init's NoCloud data source: the files below `/nocloud`. A missing file is served as an empty one,
 * because cloud-init asks ten times for a missing file, once a second.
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
  const members = new Map(seed.metaData);
  if (seed.host === null) {
    // A branch stores lists as maps, and cloud-init skips a map inside the map of keys.
    const keys = members.get('public-keys');
    if (isYamlMap(keys) && [...keys.values()].some(isYamlMap))
      members.set('public-keys', publicKeysIn(members));
    return members;
  }
  const { instanceId, hostname = '' } = instanceFactsOf(seed);
  members.set('instance-id', instanceId).set('local-hostname', hostname);
  // tiny-cloud reads only this name.
  return members.has('hostname') ? members : members.set('hostname', hostname);
}

/**
 * Returns the `network-config` for a seed without one. Talos fails on an empty file. But cloud-init takes any non-empty
 * file for the whole network, and then uses no DHCP. So only Talos gets a non-empty file.
 */
function defaultNetwork({ file }: Seed): string {
  const userData = file('user-data');
  return userData !== undefined && isTalosConfig(userData) ? 'version: 1\n' : '';
}
