import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { decidingFilesOf, findInSeed } from '../../../../src/vm/boot-files/views/find.ts';

const network = (address: string) => `version: 2\nethernets:\n  eth0:\n    addresses: [${address}/24]\n`;
const CONTENTS = {
  'user-data': ['#cloud-config\n', '"version": "v1alpha1"\n'],
  'vendor-data': ['one', 'two'],
  'network-config': [network('10.0.0.5'), network('10.0.0.6')],
  'network_data.json': ['{"links":[]}', ' '],
};
const FOLDERS = '/latest /1.0 /2009-04-04 /nocloud /openstack /openstack/latest /openstack/2018-08-27'.split(
  ' ',
);
const NAMES = [...Object.keys(CONTENTS), 'user_data', 'vendor_data.json', 'meta-data', 'meta_data.json'];

const files = fc.record(
  Object.fromEntries(
    Object.entries(CONTENTS).map(([name, all]) => [name, fc.constantFrom(undefined, ...all)]),
  ),
);

/** Hosts with different numbers differ in every fact. */
function find(n: number, its: Record<string, string | undefined>, path: string) {
  const addresses = { ipv4: `10.0.0.${n}`, ipv6: `fd00::${n}`, macs: `52:54:00:00:00:0${n}` };
  const host = { host: `web-${n}`, instanceId: `i-${n}`, tenant: `t${n}`, ...addresses };
  const file = (name: string) => (its[name] === undefined ? undefined : Buffer.from(its[name]));
  return findInSeed({ host, file, metaData: new Map([['hostname', `h${n}`]]) }, path)?.toString();
}

test('two hosts with the same deciding files get the same response', async () => {
  const paths = FOLDERS.flatMap((folder) => NAMES.map((name) => `${folder}/${name}`));
  const shared = paths.filter((path) => decidingFilesOf(path) !== null);
  expect(shared).toEqual(expect.arrayContaining(['/nocloud/network-config', '/openstack/latest/user_data']));
  const property = fc.property(files, files, (first, second) => {
    for (const path of shared) {
      const deciding = Object.fromEntries(decidingFilesOf(path)?.map((name) => [name, first[name]]) ?? []);
      expect(find(2, { ...second, ...deciding }, path), path).toBe(find(1, first, path));
    }
  });
  await fc.assert(property);
});
