import { afterAll, beforeAll, expect, test } from 'vitest';
import { install } from './debian.ts';
import { sh } from './shell.ts';
import { Terminals } from './terminals.ts';

// Guest agents other than cloud-init read a host. They ask 169.254.169.254, in a network that has no way out.

const PYTHON = '/var/cache/metad-tests/agents';
const IGNITION = '/var/cache/metad-tests/ignition';
const MAC = '52:54:00:00:00:13';
const KEYS = ['ssh-rsa AAAA ann', 'ssh-rsa AAAB bob'];
const USER_DATA = '{"ignition": {"version": "3.3.0"}, "passwd": {"users": [{"name": "ann"}]}}';

const FILES = {
  'user-data': USER_DATA,
  'meta-data': JSON.stringify({
    'public-keys': { admins: KEYS },
    'availability-zone': 'eu-west-2b',
    meta: { admin_username: 'ann' },
    admin_pass: 'first',
  }),
  'network-config': `
    version: 2
    ethernets:
      lan:
        match: {macaddress: "${MAC}"}
        addresses: [10.0.0.13/24]
        gateway4: 10.0.0.1
        nameservers: {addresses: [10.0.0.2]}
    vlans:
      storage: {id: 100, link: lan, addresses: ["fd00::13/64"]}`,
};

let terminals: Terminals;

beforeAll(async () => {
  const packages = ['cloudbase-init==1.1.9', 'botocore==1.45.8'];
  await sh('python3 -m venv "$1" && "$1/bin/pip" install --no-compile "$2" "$3"', PYTHON, ...packages);
  // Installing the package would add it to this machine's initramfs.
  await sh(
    'mkdir -p "$1"; cd "$1"; test -d usr || { apt-get download ignition; dpkg -x ignition_*.deb .; }',
    IGNITION,
  );
  terminals = await Terminals.open();
  await terminals.run('ip address add 169.254.169.254/32 dev lo');
  await terminals.start('cd; metad --id 1 --listen 169.254.169.254:80 --aws_versions');
  const writes = Object.entries(FILES).map(([name, text]) => `printf %s '${text}' > win/${name}`);
  await terminals.run(`
    cd; mkdir win; ${writes.join('\n')}
    metadctl status --wait
    metadctl network set default --reports true --session off
    metadctl host add win 169.254.169.254 --instance-id i-1 --cloud-init win
  `);
});
afterAll(() => terminals.close());

test('cloudbase-init reads the host and its network and posts a password, and botocore finds the region', async () => {
  const host = { id: 'i-1', name: 'win', keys: KEYS, userData: USER_DATA };
  // Without the environment, Python uses no HTTP proxy.
  expect(JSON.parse(await terminals.run(`env -i ${PYTHON}/bin/python test/system/agents.py`))).toEqual({
    openstack: host,
    ec2: host,
    links: [
      ['lan', 'physical', MAC, null],
      ['storage', 'vlan', MAC, 100],
    ],
    networks: [
      ['lan', '10.0.0.13/24', [['0.0.0.0/0', '10.0.0.1']], ['10.0.0.2']],
      ['storage', 'fd00::13/64', [], []],
    ],
    admin: ['ann', 'first'],
    password: [true, false, true, true],
    region: 'eu-west-2',
  });
  expect(await terminals.run('metadctl host password win')).toBe('c2VjcmV0\n');
});

test.for(['aws', 'openstack'])('Ignition fetches its configuration on the platform %s', async (platform) => {
  const config = await terminals.run(`
    cd; mount -t tmpfs tmpfs /run
    # Ignition would prefer a config drive of this machine.
    test ! -d /dev/disk || mount -t tmpfs tmpfs /dev/disk
    env -i $(find ${IGNITION} -type f -name ignition) -platform ${platform} -stage fetch -log-to-stdout -root . >&2
    cat /run/ignition.json
  `);
  expect(JSON.parse(config).passwd.users).toMatchObject([{ name: 'ann' }]);
});

test.for(['off', 'required'])('Ohai reads the host with the session mode %s', async (mode) => {
  await install('ohai');
  const ec2 = await terminals.run(`
    cd; mkdir -p hints; touch hints/ec2.json
    echo "ohai.hints_path = ['$PWD/hints']" > ohai.rb
    metadctl network set default --session ${mode} >&2
    env -i PATH=/usr/bin ohai --config ohai.rb ec2
  `);
  expect(JSON.parse(ec2)).toMatchObject({
    instance_id: 'i-1',
    region: 'eu-west-2',
    public_keys_0_openssh_key: KEYS[0],
  });
});
