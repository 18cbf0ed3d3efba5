import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, expect, onTestFailed, test } from 'vitest';
import { CLOUD_IMAGE, debianRoot, install } from './debian.ts';
import { commandsIn } from './document.ts';
import { bootCommand, GUEST_TOOLS, loginCommand, MAC, PAGE, serveGuest } from './guest.ts';
import { sh } from './shell.ts';
import { Terminals } from './terminals.ts';

// Virtual machines with Debian's kernel and cloud-init, unmodified, boot from a new node as the page says. Their network has no
// way out, because the OpenStack data source always asks 169.254.169.254.

const NETWORK_CONFIG = `version: 2
ethernets:
  lan:
    match: {macaddress: "${MAC}"}
    addresses: [10.0.0.13/24, "fd00::13/64"]
    routes: [{to: 0.0.0.0/0, via: 10.0.0.1}, {to: 10.9.0.0/16, via: 10.0.0.9, metric: 50}]
    nameservers: {addresses: [10.0.0.1], search: [shop.internal]}
`;

const VLAN_CONFIG = `version: 2
ethernets:
  lan:
    match: {macaddress: "${MAC}"}
    set-name: lan
    addresses: [10.0.0.13/24]
    gateway4: 10.0.0.1
vlans:
  lan.100: {id: 100, link: lan, addresses: [10.0.100.13/24]}
`;

const PHONE_HOME = 'phone_home: {url: "http://169.254.169.254/phone-home", post: all, tries: 10}';

/** `suite` is a release of Debian. Each has a test file, because both together take too long for one part. */
export function testBoots(suite: string): void {
  let folder: string;
  let root: string;
  let terminals: Terminals;

  beforeAll(async () => {
    folder = mkdtempSync('/var/tmp/metad-cloud-init-');
    await install(...GUEST_TOOLS);
    root = await debianRoot(suite, CLOUD_IMAGE);
    await sh(`cd ${folder}; mkfs.ext4 -d ${root} disk 2G; ssh-keygen -t ed25519 -N '' -f key`);
    writeFileSync(join(folder, 'network-config'), NETWORK_CONFIG);
  });
  afterAll(() => rmSync(folder, { recursive: true }));

  beforeEach(async () => {
    terminals = await Terminals.open();
    await serveGuest(terminals);
    await terminals.run(`
      cd; mkdir .ssh; cp ${folder}/key.pub .ssh/id_ed25519.pub
      metadctl status --wait
      ${commandsIn(PAGE, '## Give a host its files').join('')}
      ${commandsIn(PAGE, '## See what a host gets').join('')}
    `);
  });
  afterEach(() => terminals.close());

  const login = (): string => loginCommand(`${folder}/key`);
  const inMachine = (commands: string): Promise<string> => terminals.run(`${login()} '${commands}'`);

  const qemu = (source: string): string => bootCommand({ root, disk: `${folder}/disk`, source });

  async function expectBoot(source: string): Promise<void> {
    await terminals.start(qemu(source), ' finished at ');
    await expectSetUp(source);
  }

  async function expectSetUp(source: string): Promise<void> {
    await terminals.untilSuccess(`${login()} test -e /run/cloud-init/result.json`);
    expect(JSON.parse(await inMachine('cat /run/cloud-init/result.json')).v1).toMatchObject({
      datasource: expect.stringMatching(new RegExp(`^DataSource${source}`, 'i')),
      errors: [],
    });
    expect(await inMachine('hostname; cat /etc/shop.env')).toBe('web-3\nWORKERS=4');
    const log = await inMachine('sudo cat /var/log/cloud-init.log');
    // cloud-init asks again for a missing file, for ten seconds.
    expect(log.match(/.*wait to try again.*/g)).toBeNull();
    console.log(await inMachine('cloud-init --version; sudo cloud-init analyze blame | grep search-'));
  }

  test('boots with NoCloud', () => expectBoot('NoCloud'));

  test('boots with EC2', () => expectBoot('EC2'));

  test('boots with OpenStack, and uses DHCP', () => expectBoot('OpenStack'));

  // Older versions of cloud-init don't report warnings in their status.
  if (suite !== 'bookworm')
    test('boots with EC2 if tokens are required, and warns of nothing', async () => {
      await terminals.run(`
      cd; ${commandsIn(PAGE, '## Notes on EC2').join('')}
      curl -sSf -X PUT -d '{"default": "required"}' http://127.0.0.1:9611/v1/sessions
    `);
      await expectBoot('EC2');
      expect(await inMachine('sudo cloud-init status --wait --long')).toContain('extended_status: done');
    });

  const withNetwork = suite === 'bookworm' ? ['OpenStack'] : ['OpenStack', 'NoCloud'];

  test.each(withNetwork)('boots with %s, and gets its network configuration', async (source) => {
    await terminals.run(`cd; cp ${folder}/network-config web-3; metadctl host edit web-3 --cloud-init web-3`);
    await expectBoot(source);
    expect(await inMachine('ip address')).toContain('fd00::13/64');
    expect(await inMachine('ip route')).toMatch(
      /^default via 10\.0\.0\.1 .*^10\.9\.0\.0\/16 via 10\.0\.0\.9 .* metric 50/ms,
    );
    expect(await inMachine('networkctl status')).toMatch(/DNS: 10\.0\.0\.1\s+Search Domains: shop\.internal/);
  });

  test('boots with gzipped user-data and a VLAN, and reports the keys that ssh then checks', async () => {
    const warnings = await terminals.run(`
      cd; echo '${VLAN_CONFIG}' > web-3/network-config
      echo '${PHONE_HOME}' | cat web-3/user-data - | gzip > packed; mv packed web-3/user-data
      metadctl network set default --reports true > /dev/null
      metadctl host edit web-3 --cloud-init web-3 2>&1 > /dev/null
    `);
    expect(warnings).toBe('');
    await terminals.start(qemu('OpenStack'));
    onTestFailed(() => console.log(terminals.logOf(qemu('OpenStack'))));
    await terminals.run(
      'cd; metadctl host wait web-3 --timeout 15m; metadctl host known-hosts > known_hosts',
    );
    const ssh = `ssh -n -i ${folder}/key -o BatchMode=yes -o StrictHostKeyChecking=yes -o UserKnownHostsFile=$HOME/known_hosts`;
    const seen = await terminals.run(
      `${ssh} debian@10.0.0.13 'cat /etc/shop.env; ip -d address show lan.100'`,
    );
    expect(seen).toMatch(/^WORKERS=4.*lan\.100@lan: .*state UP.*802\.1Q id 100 .*inet 10\.0\.100\.13\/24/s);
    await expectSetUp('OpenStack');
  });
}
