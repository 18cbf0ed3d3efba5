import { publicKeysIn } from '../files/meta-data.ts';
import { isTalosConfig } from '../files/user-data.ts';
import { isMembers, jsonOf, type Members } from '../files/value.ts';
import { type Folder, folder, identityOf, type Seed } from './seed.ts';

/** The files below `/nocloud`. Missing ones are empty: cloud-init asks ten times for a missing file, once a second. */
export function noCloudFiles(seed: Seed): Folder {
  return folder({
    'meta-data': () => jsonOf(metaDataOf(seed)),
    'network-config': () => seed.file('network-config') ?? defaultNetwork(seed),
    'user-data': () => seed.file('user-data') ?? '',
    'vendor-data': () => seed.file('vendor-data') ?? '',
  });
}

function metaDataOf(seed: Seed): Members {
  const members = new Map(seed.metaData);
  if (seed.host === null) {
    // A branch stores lists as maps, and cloud-init skips a map inside the map of keys.
    const keys = members.get('public-keys');
    if (isMembers(keys) && [...keys.values()].some(isMembers))
      members.set('public-keys', publicKeysIn(members));
    return members;
  }
  const { instanceId, hostname = '' } = identityOf(seed);
  members.set('instance-id', instanceId).set('local-hostname', hostname);
  // tiny-cloud reads only this name.
  return members.has('hostname') ? members : members.set('hostname', hostname);
}

/** Talos fails on an empty file. cloud-init takes every other one for the whole network, and then uses no DHCP. */
function defaultNetwork({ file }: Seed): string {
  const userData = file('user-data');
  return userData !== undefined && isTalosConfig(userData) ? 'version: 1\n' : '';
}
