import { expect, test } from 'vitest';
import { ManagePort } from '../../../support/manage-port.ts';
import { TestNode } from '../../../support/test-node.ts';

// The requests of each agent, taken from its source. test/system runs those agents that can be installed.

const KEYS = ['ssh-ed25519 AAAA ann', 'ssh-ed25519 AAAB bob'];

/** Returns a function that reads as the host. A response other than 200 gives its status. */
async function guestWith(cloudInit: Record<string, string>): Promise<(path: string) => Promise<string>> {
  const port = ManagePort.open();
  const addresses = ['10.1.0.1', 'fd00::1'];
  await port.must('PUT /v1/hosts/web', { addresses, instanceId: 'i-1', tenant: 'shop', cloudInit });
  return async (path) => {
    const response = await port.node.metadata(path, { headers: { accept: 'application/json' } });
    return response.status === 200 ? response.text() : String(response.status);
  };
}

function below(folder: string, answers: Record<string, string>): Record<string, string> {
  return Object.fromEntries(Object.entries(answers).map(([path, answer]) => [folder + path, answer]));
}

const NAMES = { hostname: 'web', 'instance-id': 'i-1', 'instance-type': 'standard', 'public-ipv4': '404' };
const MACHINE = {
  ...NAMES,
  'local-ipv4': '10.1.0.1',
  'public-keys': '0=0\n1=1',
  'public-keys/1/openssh-key': KEYS[1] ?? '',
};
const ZONE = { 'placement/availability-zone': 'local-1a' };
const OPENSTACK = JSON.stringify({
  uuid: 'i-1',
  hostname: 'web',
  name: 'web',
  keys: KEYS.map((data, i) => ({ name: String(i), type: 'ssh', data })),
  launch_index: 0,
  project_id: 'shop',
  devices: [],
  meta: {},
  public_keys: { ...KEYS },
  availability_zone: 'local-1a',
});
const TALOS = 'version: v1alpha1\nmachine: {}\n';

test.for(
  Object.entries({
    'Afterburn with EC2': {
      ...below('/2021-01-03/meta-data/', { ...MACHINE, ...ZONE, ipv6: 'fd00::1', 'public-hostname': '404' }),
      '/2021-01-03/dynamic/instance-identity/document':
        '{"accountId":"shop","availabilityZone":"local-1a","instanceId":"i-1","instanceType":"standard","privateIp":"10.1.0.1","region":"local-1"}',
    },
    'Afterburn with OpenStack': {
      ...below('/latest/meta-data/', MACHINE),
      '/openstack/2012-08-10/meta_data.json': OPENSTACK,
    },
    Ignition: { '/2019-10-01/user-data': TALOS, '/openstack/latest/user_data': TALOS },
    'Talos with EC2': below('/latest/meta-data/', {
      ...NAMES,
      ...ZONE,
      'local-hostname': 'web',
      'placement/region': 'local-1',
      'network/interfaces/macs/': '404',
    }),
    'Talos with OpenStack': {
      '/openstack/latest/meta_data.json': OPENSTACK,
      '/openstack/latest/network_data.json': '{"links":[],"networks":[],"services":[]}',
      '/latest/meta-data/instance-type': 'standard',
    },
    'Talos with NoCloud': { '/nocloud/network-config': 'version: 1\n', '/nocloud/user-data': TALOS },
    NixOS: below('/1.0/', {
      'meta-data/instance-id': 'i-1',
      'meta-data/ami-manifest-path': '(unknown)',
      'user-data': TALOS,
      'meta-data/hostname': 'web',
      'meta-data/public-keys/0/openssh-key': KEYS[0] ?? '',
    }),
    FreeBSD: below('/openstack/latest/', {
      'meta_data.json': OPENSTACK,
      'network_data.json': '{"links":[],"networks":[],"services":[]}',
      user_data: TALOS,
    }),
    Bottlerocket: { '/2021-07-15/user-data': TALOS },
    CirrOS: below('/2009-04-04/meta-data/', {
      ...MACHINE,
      ...ZONE,
      'ami-launch-index': '0',
      'local-hostname': 'web',
    }),
    'tiny-cloud': {
      ...below('/latest/meta-data/', MACHINE),
      '/nocloud/meta-data': JSON.stringify({
        'public-keys': KEYS,
        'instance-id': 'i-1',
        'local-hostname': 'web',
        hostname: 'web',
      }),
    },
  }),
)('%s', async ([, answers]) => {
  const read = await guestWith({ 'meta-data': JSON.stringify({ 'public-keys': KEYS }), 'user-data': TALOS });
  for (const [path, answer] of Object.entries(answers)) expect(await read(path), path).toBe(answer);
});

test('ami-manifest-path is not listed unless meta-data has it', async () => {
  const [plain, own] = [
    await guestWith({ 'user-data': '' }),
    await guestWith({ 'meta-data': 'ami-manifest-path: a' }),
  ];
  expect(await plain('/latest/meta-data/ami-manifest-path')).toBe('(unknown)');
  expect(await plain('/latest/meta-data/')).not.toContain('ami-manifest-path');
  expect(await own('/1.0/meta-data/ami-manifest-path')).toBe('a');
});

test('without a network, cloud-init finds nothing that would turn DHCP off', async () => {
  const read = await guestWith({ 'user-data': '#cloud-config\n' });
  expect((await read('/openstack')).split('\n')).toContain('2018-08-27');
  expect(await read('/openstack/2018-08-27/network_data.json')).toBe('404');
  expect(await read('/openstack/2018-08-27/')).toBe(
    'meta_data.json\nuser_data\nvendor_data.json\nvendor_data2.json',
  );
  expect(await read('/nocloud/network-config')).toBe('');
});

const CUSTOM = `
  ntp: [a, b]
  one: [a]
  debug: false
  disks: [{size: 1.10}]
  example.com/role: web
  " odd": x
  meta: {admin_username: ann}
  admin_pass: secret
  files: [a]
  availability-zone: eu-west-2b
  hostname: web.example.com
`;

test('NoCloud and OpenStack keep the lists, types and keys of meta-data', async () => {
  const read = await guestWith({ 'meta-data': CUSTOM });
  const given = {
    ntp: ['a', 'b'],
    debug: false,
    disks: [{ size: 1.1 }],
    'example.com/role': 'web',
    meta: { admin_username: 'ann' },
    admin_pass: 'secret',
    hostname: 'web.example.com',
  };
  expect(JSON.parse(await read('/nocloud/meta-data'))).toMatchObject({
    ...given,
    files: ['a'],
    'local-hostname': given.hostname,
  });
  const openStack = JSON.parse(await read('/openstack/latest/meta_data.json'));
  expect(openStack).toMatchObject({ ...given, availability_zone: 'eu-west-2b' });
  expect(openStack).not.toHaveProperty('files');
});

test("cloud-init's crawl of EC2 finds each listed name", async () => {
  const read = await guestWith({ 'meta-data': CUSTOM });
  const found: Record<string, string> = {};
  const paths = [''];
  for (const path of paths) {
    const text = await read(`/latest/meta-data/${path}`);
    if (/^$|\/$/.test(path)) paths.push(...(text.match(/.+/g) ?? []).map((name) => path + name.trim()));
    else found[path] = text;
  }
  expect(Object.values(found)).not.toContain('404');
  expect(found).toMatchObject({
    ntp: 'a\nb',
    one: 'a\n',
    debug: 'false',
    'disks/0/size': '1.10',
    'example.com/role': 'web',
    'placement/region': 'eu-west-2',
  });
});

test.for([
  [undefined, /ipv4_dhcp/],
  ['{"links": []} ', /^\{"links": \[\]\} $/],
  ['', /^404$/],
  ['\n', /^404$/],
] as const)('network_data.json %j beside a network-config', async ([given, expected]) => {
  const config = 'version: 2\r\nethernets: {eth0: {dhcp4: true}} # ü';
  const read = await guestWith({
    'network-config': config,
    ...(given !== undefined && { 'network_data.json': given }),
  });
  expect(await read('/openstack/2018-08-27/network_data.json')).toMatch(expected);
  expect(await read('/nocloud/network-config')).toBe(config);
});

test.for([true, false])(
  "Ohai finds EC2's versions at the root only if the setting is on: %s",
  async (listsEc2Versions) => {
    const node = new TestNode({ listsEc2Versions });
    await node.write('PUT', '/v1/data', { zone: 'a' });
    await node.write('PUT', '/v1/rule', { '10.1.0.1': [{ path: '/', mode: 1 }] });
    const root = async (headers: Record<string, string>) => (await node.metadata('/', { headers })).text();
    expect(await root({})).toBe('/zone\ta\n');
    expect(await root({ 'x-aws-ec2-metadata-token': 'any' })).toBe(
      listsEc2Versions ? '2009-04-04\n2016-09-02\nlatest' : '/zone\ta\n',
    );
  },
);
