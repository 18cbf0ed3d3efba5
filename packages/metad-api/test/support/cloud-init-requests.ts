// The requests of the data sources of cloud-init 25.1 at a first boot, in their order.

/** Sends a GET request, and returns the body. */
type Read = (path: string) => Promise<string>;

const OPENSTACK_FILES = [
  'meta_data.json',
  'user_data',
  'vendor_data.json',
  'vendor_data2.json',
  'network_data.json',
];

export const FIRST_BOOTS = {
  async OpenStack(read: Read): Promise<void> {
    // The first request finds the service, and the second lists its versions.
    await read('/openstack');
    await read('/openstack');
    for (const file of OPENSTACK_FILES) await read(`/openstack/2018-08-27/${file}`);
    await crawl(read, '/latest/meta-data/');
  },
  async EC2(read: Read): Promise<void> {
    await read('/2009-04-04/meta-data/instance-id');
    await read('/2021-03-23/meta-data/instance-id');
    await read('/2021-03-23/user-data');
    await crawl(read, '/2021-03-23/meta-data/');
    // cloud-init reads this folder only if the VM appears to run on AWS.
    await crawl(read, '/2021-03-23/dynamic/instance-identity/');
  },
  async NoCloud(read: Read): Promise<void> {
    for (const file of ['network-config', 'meta-data', 'user-data', 'vendor-data'])
      await read(`/nocloud/${file}`);
  },
};

async function crawl(read: Read, folder: string): Promise<void> {
  const names = (await read(folder)).split('\n').filter((name) => name !== '');
  for (const name of names) if (name.endsWith('/')) await crawl(read, folder + name);
  for (const name of names)
    if (!name.endsWith('/')) await read(folder + name.replace(/^(\d+)=.*/, '$1/openssh-key'));
}
