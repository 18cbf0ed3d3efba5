import { copyFile, readFile, writeFile } from 'node:fs/promises';
import { beforeAll, beforeEach, expect, onTestFailed, test } from 'vitest';
import { buildAgent } from '../../harness/agent.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { commandsIn } from '../document.ts';
import {
  BOOT_LIMIT_MS,
  emulated,
  HYPERVISOR,
  HYPERVISOR_PACKAGES,
  IMAGES,
  Lan,
  OPERATOR,
  ROUTER,
} from '../hypervisor.ts';
import { Machines } from '../machines.ts';
import { driveFiles } from '../proxmox-drive.ts';

// VMs with a drive like Proxmox's boot on a LAN without DHCP. The hypervisor is the only node. The tests continue from each other.

const CONSOLE = '/var/log/libvirt/qemu/console.log';
const FIRST = { name: 'app-1', mac: '52:54:00:00:00:13', address: '10.0.0.13' };
const CLONE = { name: 'app-2', mac: '52:54:00:00:00:14', address: '10.0.0.14' };
type Vm = typeof FIRST;
const SSH_OPTIONS = '-o BatchMode=yes -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null';

const PROFILES = `
for name in base site web; do
  metadctl profile set $name --merge --cloud-init - << END
## template: jinja
#cloud-config
write_files:
- {path: /etc/profiles/$name, content: "$name of {{ v1.local_hostname }};"}
runcmd:
- echo $name >> /etc/commands
phone_home: {url: "http://169.254.169.254/phone-home", post: all, tries: 10}
END
done
metadctl network set lan --enroll base,site,web --reports true`;

const PRINT_TOKEN = `python3 -c 'from urllib.request import *
print(urlopen(Request("http://169.254.169.254/identity/token", b"""{"audience": "vault"}""", {"Content-Type": "application/json"})).read().decode())'`;

/** Everything that a reboot must keep. */
const STATE =
  'hostname; cat /etc/ssh/ssh_host_*.pub /etc/shadow /etc/commands /var/lib/cloud/instance/*cloud-config.txt; ip -4 -brief address; ip -4 route';

let machines: Machines;
let lan: Lan;

function inGuest({ address }: Vm, script: string): Promise<string> {
  return lan.remotely(`${SSH_OPTIONS} ann@${address}`, 'sudo bash', script);
}

async function boot(commands: string): Promise<void> {
  await lan.onHypervisor(`: > ${CONSOLE}\n${commands}`);
  const output = (): Promise<string> => readFile(machines.rootOf(HYPERVISOR) + CONSOLE, 'utf8');
  await waitUntil(async () => /Cloud-init .* finished at/.test(await output()), 'cloud-init', BOOT_LIMIT_MS);
}

async function create(vm: Vm, image: string): Promise<void> {
  const home = `${machines.rootOf(HYPERVISOR)}/root`;
  const key = (await readFile(`${home}/.ssh/id_ed25519.pub`, 'utf8')).trim();
  for (const [name, text] of Object.entries(driveFiles({ ...vm, key, router: ROUTER })))
    await writeFile(`${home}/${name}`, text);
  await boot(
    emulated(`${commandsIn('docs/operations/drives.md', '## On libvirt').join('')}
      mv seed.iso ${IMAGES}/${vm.name}.iso
      virt-install --name ${vm.name} --memory 1024 --osinfo linux2022 --import --graphics none --noautoconsole \
        --disk ${IMAGES}/${vm.name}.qcow2,size=10,backing_store=${IMAGES}/${image}.qcow2 \
        --disk ${IMAGES}/${vm.name}.iso,device=cdrom,bus=scsi --controller scsi,model=virtio-scsi \
        --network bridge=br0,mac=${vm.mac} --serial pty,log.file=${CONSOLE},log.append=on`),
  );
}

/** Returns the name of its host. */
async function expectSetUp(vm: Vm): Promise<string> {
  const script =
    'hostname; cat /etc/profiles/*; echo; xargs < /etc/commands; cut -d " " -f 2 /etc/ssh/ssh_host_ed25519_key.pub';
  const [name, files, commands, key] = (await inGuest(vm, script)).split('\n');
  expect.soft(name).toBe(vm.name);
  expect.soft(files).toBe(`base of ${name};site of ${name};web of ${name};`);
  expect.soft(commands).toBe('base site web');
  const shown = await lan.onHypervisor(`metadctl host show ${vm.name}`);
  expect.soft(shown).toMatch(/reboot: +unknown: the VM might boot from a cloud-init drive/);
  const [host = ''] = /vm-[\da-f]{12}/.exec(shown) ?? [];
  expect.soft(await lan.onHypervisor(`metadctl host known-hosts | grep ${host}`)).toContain(key);
  return host;
}

/** `suite` is a release of Debian. */
export function testDrives(suite: string): void {
  let host: string;

  beforeAll(async () => {
    machines = await Machines.connect(HYPERVISOR_PACKAGES);
    return () => machines.stop();
  });

  beforeAll(async () => {
    lan = new Lan(machines);
    await lan.build('br0', []);
    await lan.addCloudImage(suite);
    machines.start(HYPERVISOR);
    await lan.untilHypervisorIsUp();
    await lan.operate(`scp *.deb root@${HYPERVISOR}:`);
    // These folders make the machine look like Proxmox.
    await lan.onHypervisor(`mkdir -p /etc/pve/nodes/pve /var/lib/vz
      ${commandsIn('docs/guide/boot-a-vm.md', '## One machine').join('')}${PROFILES}`);
  });

  beforeEach(() =>
    onTestFailed(async () =>
      console.log(await lan.onHypervisor(`tail -n 80 ${CONSOLE}; metad-gateway status || true`)),
    ),
  );

  test('the set-up brings the snippet, leaves port 80 free, and confines the gateway', async () => {
    await lan.onHypervisor('cmp /usr/share/metad-gateway/metad.py /var/lib/vz/snippets/metad.py');
    expect((await lan.onHypervisor('ss -ltn')).match(/:(80)+\b/g)).toEqual([':8080']);
    expect(await lan.onHypervisor('journalctl -u metad-gateway')).not.toMatch(/Landlock|permission denied/);
  });

  test("it gets the drive's address and key, and three profiles, and reports its boot", async () => {
    await create(FIRST, 'debian');
    host = await expectSetUp(FIRST);
  });

  test('it gets an identity token', async () => {
    await lan.onHypervisor(
      `metadctl identity setup --issuer https://id.example.com; metadctl host edit ${host} --audience vault`,
    );
    const [, claims = ''] = (await waitUntil(() => inGuest(FIRST, PRINT_TOKEN), 'a token', 120_000)).split(
      '.',
    );
    expect(JSON.parse(Buffer.from(claims, 'base64url').toString())).toMatchObject({ name: host });
  });

  test('the agent gets the data of its profiles', async () => {
    await copyFile(await buildAgent(), `${machines.rootOf(OPERATOR)}/root/metad-agent`);
    await lan.operate(`scp ${SSH_OPTIONS} metad-agent ann@${FIRST.address}:`);
    await lan.onHypervisor(`echo '{"workers": "4"}' | metadctl profile set web --data -`);
    const script = `mkdir -p /etc/confd/{conf.d,templates}
      printf '[template]\\nsrc = "w"\\ndest = "/run/workers"\\nkeys = ["/self"]\\n' > /etc/confd/conf.d/w.toml
      echo '{{getv "/self/profile/workers"}}' > /etc/confd/templates/w
      ./metad-agent --onetime >&2; cat /run/workers`;
    expect((await inGuest(FIRST, script)).trim()).toBe('4');
  });

  test('it reboots unchanged while the node and the gateway are stopped', async () => {
    const before = await inGuest(FIRST, `${STATE}; : > /var/log/cloud-init.log; sync`);
    await boot('virsh destroy app-1; systemctl stop metad-gateway metad; virsh start app-1');
    const complaints = "grep -E 'metad: |Traceback' /var/log/cloud-init.log || true";
    expect(await inGuest(FIRST, `${STATE}; ${complaints}`)).toBe(before);
  });

  test('a clone of its disk gets a host of its own', async () => {
    await inGuest(FIRST, 'rm /etc/commands; sync');
    await lan.onHypervisor('virsh destroy app-1; systemctl start metad metad-gateway');
    await create(CLONE, FIRST.name);
    expect(await expectSetUp(CLONE)).not.toBe(host);
  });
}
