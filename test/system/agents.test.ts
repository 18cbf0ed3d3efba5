import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { buildAfterburn, unpackSystemdImds } from './agents-programs.ts';
import { install, unpack } from './debian.ts';
import { needs } from './needs.ts';
import { ROOT, sh } from './shell.ts';
import { Terminals } from './terminals.ts';

// Guest agents other than cloud-init read a host. They ask 169.254.169.254, in a network that has no way out.

const PYTHON = '/var/cache/metad-tests/agents';
const MAC = '52:54:00:00:00:13';
/** Afterburn parses them. */
const KEYS = ['ann', 'bob'].map(
  (name, i) => `ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAI${'A'.repeat(42)}${i} ${name}`,
);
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
  // Installing the package would add it to this machine's initramfs.
  const ignition = await unpack('ignition');
  const config = await terminals.run(`
    cd; mount -t tmpfs tmpfs /run
    # Ignition would prefer a config drive of this machine.
    test ! -d /dev/disk || mount -t tmpfs tmpfs /dev/disk
    env -i $(find ${ignition} -type f -name ignition) -platform ${platform} -stage fetch -log-to-stdout -root . >&2
    cat /run/ignition.json
  `);
  expect(JSON.parse(config).passwd.users).toMatchObject([{ name: 'ann' }]);
});

test.for(['aws', 'openstack'])('Ignition waits for its registration on the platform %s', async (platform) => {
  const ignition = await unpack('ignition');
  const config = await terminals.run(`
    cd; mount -t tmpfs tmpfs /run
    test ! -d /dev/disk || mount -t tmpfs tmpfs /dev/disk
    metadctl network set default --hold-unregistered true >&2
    metadctl host remove win >&2
    env -i $(find ${ignition} -type f -name ignition) -platform ${platform} -stage fetch -log-to-stdout -root . > log &
    until grep -q 'Service Unavailable' log; do kill -0 $!; sleep 0.1; done
    metadctl requests --unknown | grep 'holds unregistered guests' >&2
    metadctl host add win 169.254.169.254 --instance-id i-1 --cloud-init win >&2
    wait $!
    cat /run/ignition.json
  `);
  expect(JSON.parse(config).passwd.users).toMatchObject([{ name: 'ann' }]);
});

const ATTRIBUTES = {
  HOSTNAME: 'win',
  INSTANCE_ID: 'i-1',
  INSTANCE_TYPE: 'standard',
  IPV4_LOCAL: '169.254.169.254',
};
const ON_AWS = { ...ATTRIBUTES, AVAILABILITY_ZONE: 'eu-west-2b', REGION: 'eu-west-2' };

describe('Afterburn reads the host', await needs('cargo'), () => {
  test.for([
    ['aws', 'required', ON_AWS],
    ['aws', 'off', ON_AWS],
    ['openstack', 'off', { ...ATTRIBUTES, INSTANCE_UUID: 'i-1' }],
  ] as const)('as %s, with sessions %s', async ([provider, mode, attributes]) => {
    const afterburn = await buildAfterburn();
    const output = await terminals.run(`
      cd $(mktemp -dp ~)
      metadctl network set default --session ${mode} >&2
      # Afterburn writes the keys to a user's home, and would prefer a config drive of this machine.
      echo "root:x:0:0::$PWD:/bin/sh" > passwd
      mount --bind passwd /etc/passwd
      test ! -d /dev/disk || mount -t tmpfs tmpfs /dev/disk
      env -i ${afterburn} multi --provider ${provider} --attributes attributes --hostname hostname --ssh-keys root >&2
      cat hostname .ssh/authorized_keys.d/afterburn; sort attributes
    `);
    const lines = Object.entries(attributes).map(
      ([name, value]) => `AFTERBURN_${provider.toUpperCase()}_${name}=${value}`,
    );
    expect(output.trim().split('\n')).toEqual(['win', ...KEYS, ...lines.sort()]);
  });
});

test.for(['off', 'required'])(
  'systemd-imds imports its credentials with the session mode %s',
  async (mode) => {
    const root = await unpackSystemdImds();
    const page = readFileSync(join(ROOT, 'docs/operations/guest-systems.md'), 'utf8');
    const options = page.match(/^systemd\.imds\..*/gm)?.join(' ');
    const userData = '#systemd-userdata\n{"systemd.credentials": [{"name": "login.motd", "text": "Hello"}]}';
    // It asks through each interface but the loopback, so it needs a machine of its own.
    const credentials = await terminals.run(`
    cd $(mktemp -dp ~)
    printf %s '${userData}' > user-data
    printf %s '${FILES['meta-data']}' > meta-data
    metadctl network set default --session ${mode} >&2
    metadctl host add systemd 10.0.0.14 --cloud-init . >&2
    mount -t tmpfs tmpfs /run
    ip netns add guest
    ip link add guest-${mode} up type veth peer name eth0 netns guest
    ip route replace 10.0.0.14 dev guest-${mode}
    ip -n guest address add 10.0.0.14/24 dev eth0
    ip -n guest link set eth0 up
    ip -n guest route add 169.254.169.254 dev eth0
    mount -t proc proc ${root}/proc; mount --rbind /dev ${root}/dev; mount -t tmpfs tmpfs ${root}/run
    ip netns exec guest env -i SYSTEMD_PROC_CMDLINE='${options}' $(command -v chroot) ${root} \\
      /usr/lib/systemd/systemd-imds --import >&2
    metadctl host remove systemd >&2
    cd ${root}/run/credstore; grep '' *
  `);
    expect(credentials.trim().split('\n')).toEqual([
      'firstboot.hostname:systemd',
      'login.motd:Hello',
      `ssh.authorized_keys.root:${KEYS[0]}`,
    ]);
  },
);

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
