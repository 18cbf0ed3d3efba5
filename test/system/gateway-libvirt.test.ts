import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, beforeEach, describe, expect, onTestFailed, test } from 'vitest';
import { missingGo } from '../harness/agent.ts';
import { waitUntil } from '../harness/wait-until.ts';
import { skipFor } from '../runner/skips.ts';
import { APT_INSTALL } from './debian.ts';
import { commandsIn } from './document.ts';
import { BOOT_LIMIT_MS, emulated, HYPERVISOR, HYPERVISOR_PACKAGES, Lan, NODES } from './hypervisor.ts';
import { Machines } from './machines.ts';
import { ROOT, sh } from './shell.ts';

// The gateway's pages run on the machine of an operator. The hypervisor is a container with systemd and libvirt's daemon, on a
// LAN without a way out. One VM boots. The other guests are network namespaces, or VMs that stay paused. The tests continue from
// each other.

const BOOT = 'docs/guide/boot-a-vm.md';
const GUIDE = 'docs/guide/register-a-host.md';
const REFERENCE = 'docs/operations/libvirt.md';
const MAC = '52:54:00:00:00:13';

let machines: Machines;
let lan: Lan;
const operate = (commands: string): Promise<string> => lan.operate(commands);
const onHypervisor = (script: string): Promise<string> => lan.onHypervisor(script);
const status = (): Promise<string> => onHypervisor('metad-gateway status');
const untilAllAreCurrent = (): Promise<boolean> =>
  waitUntil(async () => (await status()).match(/ is current$/gm)?.length === NODES.length, 'all nodes');
const untilServed = (guest: string, name: string): Promise<boolean> =>
  waitUntil(async () => (await onHypervisor(`ask ${guest}`)) === name, `the data of ${name}`);

/** Starts a VM whose processor never runs. libvirt makes its tap all the same. */
const startPaused = (name: string, mac: string): Promise<string> =>
  onHypervisor(`
    virt-install --name ${name} --memory 64 --osinfo linux2022 --virt-type qemu --boot hd --disk none --graphics none \
      --network bridge=br0,mac=${mac} --print-xml > /tmp/paused.xml
    virsh create --paused /tmp/paused.xml`);

/** The namespace `web-4`, which gets its address from the router, on the port that the reference attaches. */
const PLUG_WEB_4 = `
  plug web-4 br0 tap0 52:54:00:00:00:14; lease web-4
  ${commandsIn(REFERENCE, '## Boot a VM').join('')}`;

/** Fails unless the output has each line that the guide shows in a section, but for numbers, hashes, ages and the widths of columns. */
function expectAsShown(output: string, heading: string, page: string): void {
  const [, section = ''] = readFileSync(join(ROOT, page), 'utf8').split(`\n${heading}\n`);
  const blocks = (section.split('\n## ')[0] ?? '').matchAll(/^```text\n(.*?)^```$/gms);
  const linesOf = (text: string): string[] =>
    text.split('\n').map((line) =>
      line
        .replaceAll(/\w+ ago|sha256 \w+|\d+/g, '0')
        .replaceAll(/ +/g, ' ')
        .trim(),
    );
  const shown = [...blocks].flatMap(([, text = '']) => linesOf(text)).filter((line) => line !== '…');
  expect.soft(shown).not.toEqual([]);
  expect.soft(linesOf(output)).toEqual(expect.arrayContaining(shown));
}

async function followGuide(heading: string, page = GUIDE): Promise<void> {
  expectAsShown(await operate(`exec 2>&1\n${commandsIn(page, heading).join('')}`), heading, page);
}

/** Changes a value while each node in turn is killed, and after a restart and a crash of the gateway. */
async function expectAgentToFollow(host: string, readFile: () => Promise<string>): Promise<void> {
  const expectChange = async (role: string): Promise<void> => {
    await waitUntil(() => operate(`metadctl put /nodes/${host}/role ${role}`), 'a leader');
    await waitUntil(async () => (await readFile()) === role, `the role ${role}`, BOOT_LIMIT_MS);
  };
  await expectChange('first');
  for (const node of NODES) {
    await lan.onMachine(node, 'systemctl kill --signal KILL metad; systemctl stop metad');
    await expectChange(`without-${node}`);
    await lan.onMachine(node, 'systemctl start metad');
    await untilAllAreCurrent();
  }
  await onHypervisor('systemctl restart metad-gateway');
  await expectChange('restarted');
  await onHypervisor('systemctl kill --signal KILL metad-gateway');
  await expectChange('crashed');
}

const ROLE_RESOURCE = `printf '%s\\n' '[template]' 'keys = ["/self/node/role"]' 'dest = "/etc/role"' > /etc/confd/conf.d/role.toml`;

describe('the gateway under libvirt', skipFor(missingGo), () => {
  beforeAll(async () => {
    machines = await Machines.connect(HYPERVISOR_PACKAGES);
    return () => machines.stop();
  });

  beforeAll(async () => {
    lan = new Lan(machines);
    await lan.build('br0');
    await lan.addCloudImage();
    await machines.run(HYPERVISOR, `${APT_INSTALL} nftables`);
    await lan.serveDhcp();
    await lan.start();
  });

  beforeEach(() =>
    onTestFailed(async () =>
      console.log(
        await onHypervisor("journalctl -n 60 -u 'metad-gateway*' -u libvirtd; metad-gateway status || true"),
      ),
    ),
  );

  test('is installed as the guide says', async () => {
    await followGuide('## Install the gateway', BOOT);
    await followGuide('## Register the host');
  });

  test('lets an early guest wait, and then passes its tokens, reports and streams', async () => {
    await onHypervisor(PLUG_WEB_4);
    const early = await onHypervisor('on web-4 curl -si http://169.254.169.254/nocloud/user-data');
    expect(early).toMatch(/^HTTP\/1.1 503 .*^Retry-After: /ms);
    expect(await operate('metadctl requests --unknown')).toMatch(/52:54:00:00:00:14@lan.*web-4/);
    await operate(`
      metadctl host add web-4 52:54:00:00:00:14@lan --cloud-init user-data --session required
      metadctl put /nodes/web-4/role streamed
      metadctl network set lan --reports true`);
    const script = `
      get() { on web-4 curl -sS --fail-with-body -H "X-aws-ec2-metadata-token: $token" "\${@:2}" http://169.254.169.254$1; }
      token=$(get /latest/api/token -0 -X PUT -H Host: -H 'X-aws-ec2-metadata-token-ttl-seconds: 60')
      get /phone-home -d instance_id=$(get //latest/meta-data/instance-id) -d hostname=reported
      get /latest/api/token -X PUT -H 'X-aws-ec2-metadata-token-ttl-seconds: 60' -H 'X-Forwarded-For: 10.0.0.13' -o /dev/null -w '%{http_code}\\n' || true
      get /self/node/role -N -H 'Accept: text/event-stream' --max-time 3 | grep -o streamed`;
    expect(await waitUntil(() => onHypervisor(script), 'the host')).toBe('403\nstreamed\n');
    expect(await operate('metadctl host wait web-4')).toMatch(/hostname: +reported$/m);
    await operate('metadctl host edit web-4 --session off');
  });

  test('follows the NICs of libvirt, with no hook', async () => {
    const untilStatus = (pattern: RegExp): Promise<boolean> =>
      waitUntil(async () => pattern.test(await status()), String(pattern));
    await startPaused('paused', MAC);
    await untilStatus(/^vnet\d+ +paused +52:54:00:00:00:13@lan +web-3 +none yet$/m);
    await onHypervisor('virsh attach-interface paused bridge br0 --model virtio --mac 52:54:00:00:00:14');
    await untilStatus(/^vnet\d+ +paused .* tap0 already uses this MAC address in the network lan$/m);
    await onHypervisor('virsh destroy paused');
    await waitUntil(async () => !(await status()).includes('paused'), 'the end of its ports');
  });

  test('fails no read while each node in turn hangs', async () => {
    for (const node of NODES) {
      await lan.onMachine(node, 'systemctl kill --signal STOP metad');
      expect(await onHypervisor('ask web-4 --max-time 60')).toBe('web-4');
      await waitUntil(
        async () => (await status()).includes(`${node}:9611 is down: does not respond`),
        'the probe',
      );
      await lan.onMachine(node, 'systemctl kill --signal CONT metad');
      await untilAllAreCurrent();
    }
  });

  test("keeps a namespace's agent current through crashes", async () => {
    await operate(`scp metad-agent_*_amd64.deb root@${HYPERVISOR}:`);
    await onHypervisor(`
      dpkg --install metad-agent_*.deb; ${ROLE_RESOURCE}
      systemd-run --unit agent -p NetworkNamespacePath=/run/netns/web-4 metad-agent --watch`);
    await expectAgentToFollow('web-4', () => onHypervisor('cat /etc/role'));
    await onHypervisor('systemctl stop agent');
  });

  describe('an unmodified cloud image', () => {
    let login: string;
    const inGuest = (script: string): Promise<string> => lan.remotely(login, 'sudo bash', script);

    test("boots from its user-data, with the router's address", async () => {
      await lan.follow(GUIDE, '## Start the VM', emulated);
      login = await lan.untilBooted(MAC);
      const result = await inGuest('cat /run/cloud-init/result.json');
      expect(JSON.parse(result).v1).toMatchObject({
        datasource: expect.stringContaining('OpenStack'),
        errors: [],
      });
      expect(await inGuest('hostname; cat /etc/shop.env')).toBe('web-3\nWORKERS=4');
      await followGuide('## See that it booted');
      await followGuide('## If the VM does not boot', BOOT);
    });

    test('has an agent that stays current through crashes', async () => {
      await operate(`ssh ${login} 'cat > /tmp/agent.deb' < metad-agent_*_amd64.deb`);
      await inGuest(`dpkg --install /tmp/agent.deb; ${ROLE_RESOURCE}; systemctl start metad-agent`);
      await expectAgentToFollow('web-3', () => inGuest('cat /etc/role'));
      await onHypervisor('virsh destroy web-3; virsh undefine web-3');
    });
  });

  test("serves the guide's VM on the model of Proxmox", async () => {
    await sh(`install ${ROOT}/test/system/proxmox-model.sh ${machines.rootOf(HYPERVISOR)}/usr/local/bin/qm`);
    await onHypervisor(`
      mkdir -p /etc/pve/{firewall,nodes/pve/qemu-server}; echo none > /etc/pve/firewall/backend
      qm create 113`);
    await lan.follow(GUIDE, '## On Proxmox', (commands) => commands.replace('vmbr0', 'br0'));
    await onHypervisor('lease vm113');
    await untilServed('vm113', 'web-3');
    await onHypervisor('qm destroy 113');
  });

  test("registers the reference's tenants", async () => {
    await lan.follow(REFERENCE, '## Tenants whose subnets overlap');
    expect(await operate('metadctl gateway list')).toMatch(/^hv2 .* (red blue|blue red) +never installed/m);
  });

  test('is back after a reboot of the hypervisor', async () => {
    await machines.powerCycle(HYPERVISOR);
    await lan.untilHypervisorIsUp();
    expect(await status()).toMatch(/^guard: +in place/m);
    await onHypervisor(PLUG_WEB_4);
    await untilServed('web-4', 'web-4');
  });

  describe('its package', () => {
    const UNITS = 'metad-gateway metad-gateway-guard';
    const pids = async (): Promise<string[]> =>
      (await onHypervisor(`systemctl show -P MainPID ${UNITS}`)).match(/\d+/g) ?? [];
    /** The machine `outsider` claims the metadata address. The result tells whether the guest's frames reach it. */
    const reachesLan = async (): Promise<boolean> => {
      const seen = await onHypervisor(`
        plug outsider br0 other 52:54:00:00:00:17 10.0.0.17
        sniff outsider 'ip daddr 169.254.169.254'
        ip -n web-4 route replace 169.254.169.254 via 10.0.0.17; knock web-4 169.254.169.254
        sniffed outsider && echo yes; ip -n web-4 route delete 169.254.169.254; unplug outsider other`);
      return seen === 'yes\n';
    };

    test('restarts both services at an upgrade, and keeps the guard even if they are stopped', async () => {
      const before = await pids();
      await operate(`scp metad-gateway_*_amd64.deb root@${HYPERVISOR}:old.deb`);
      await onHypervisor(`
        dpkg-deb --raw-extract old.deb new
        sed -i 's/^Version: .*/Version: 99.0.0/' new/DEBIAN/control
        dpkg-deb -Znone --build new new.deb
        dpkg --install new.deb`);
      for (const pid of await pids()) expect(['0', ...before]).not.toContain(pid);
      await untilServed('web-4', 'web-4');

      await onHypervisor(`systemctl stop ${UNITS}; dpkg --install new.deb`);
      expect(await pids()).toEqual(['0', '0']);
      expect(await reachesLan()).toBe(false);
      await onHypervisor('systemctl start metad-gateway');
      await untilServed('web-4', 'web-4');
    });

    test('takes the guard away at its removal, and the key at a purge', async () => {
      await onHypervisor('dpkg --remove metad-gateway; test -s /etc/metad-gateway/gateway.yaml');
      expect(await pids()).toEqual(['0', '0']);
      expect(await onHypervisor('nft list tables')).not.toContain('metad');
      expect(await reachesLan()).toBe(true);
      await onHypervisor('dpkg --purge metad-gateway; unplug web-4 tap0');
      expect(await onHypervisor('find /etc /usr /var/lib -name "metad-gateway*"')).toBe('');
    });
  });
});
