import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { waitUntil } from '../harness/wait-until.ts';
import { APT_INSTALL, CLOUD_IMAGE, debianRoot, install } from './debian.ts';
import { commandsIn, commandsToStartCluster } from './document.ts';
import type { Machines } from './machines.ts';
import { RELEASE, ROOT, sh } from './shell.ts';

export const HYPERVISOR = '10.0.0.21';
/** It only answers ARP, and DHCP after `serveDhcp`. */
export const ROUTER = '10.0.0.254';
/** An emulated machine takes minutes to boot. */
export const BOOT_LIMIT_MS = 10 * 60_000;

export const NODES = ['10.0.0.1', '10.0.0.2', '10.0.0.3'];
export const OPERATOR = '10.0.0.9';
export const IMAGES = '/var/lib/libvirt/images';

/** The `setup` of `Machines.connect` for a hypervisor with libvirt. */
export const HYPERVISOR_PACKAGES = `
  ${APT_INSTALL} libvirt-daemon-system libvirt-clients virtinst qemu-system-x86 qemu-utils ifupdown bridge-utils procps isc-dhcp-client
  ${APT_INSTALL} --download-only dnsmasq-base nftables
`;

/** The only changes to a page's VM, in XML, by virt-install or by OpenTofu: one emulated processor, and an image without a boot loader. */
export function emulated(commands: string): string {
  const [kernel, initrd] = [`${IMAGES}/vmlinuz`, `${IMAGES}/initrd.img`];
  // With random addresses, QEMU would translate the code of each process anew.
  const options = 'root=/dev/vda rw console=ttyS0 norandmaps';
  return commands
    .replace("<domain type='kvm'>", "<domain type='qemu'>")
    .replace(
      '</os>',
      `<kernel>${kernel}</kernel><initrd>${initrd}</initrd><cmdline>${options}</cmdline></os>`,
    )
    .replace(
      '--import',
      `--import --vcpus 1 --virt-type qemu --boot kernel=${kernel},initrd=${initrd},kernel_args="${options}"`,
    )
    .replace('"kvm"', '"qemu"')
    .replace('os = {', `os = {\nkernel = "${kernel}"\ninitrd = "${initrd}"\ncmdline = "${options}"`);
}

const STAND_INS = readFileSync(join(ROOT, 'test/system/stand-ins.sh'), 'utf8');

/** The LAN of the pages on hypervisors: the nodes, a router, a hypervisor, and the machine of an operator. */
export class Lan {
  readonly #machines: Machines;

  constructor(machines: Machines) {
    this.#machines = machines;
  }

  /** Adds the machines. The hypervisor stays switched off, and has its address on `bridge` when it starts. */
  async build(bridge: string, nodes = NODES): Promise<void> {
    const machines = this.#machines;
    for (const address of [...nodes, OPERATOR, HYPERVISOR, ROUTER]) await machines.add(address);
    for (const node of nodes) {
      await machines.run(node, 'systemctl mask libvirtd');
      machines.start(node);
    }
    await sh(`cp ${RELEASE}/*_amd64.deb ${machines.rootOf(OPERATOR)}/root`);
    await machines.run(
      HYPERVISOR,
      `cat > /etc/network/interfaces.d/${bridge} << END
auto ${bridge}
iface ${bridge} inet static
  address ${HYPERVISOR}/24
  bridge_ports eth0
  bridge_fd 0
  pre-up ip address flush eth0
END`,
    );
  }

  /** Gives libvirt the image `debian.qcow2`. The hypervisor must still be switched off. */
  async addCloudImage(suite = 'trixie'): Promise<void> {
    await install('e2fsprogs');
    const guest = await debianRoot(suite, CLOUD_IMAGE);
    await sh(`
      cd ${this.#machines.rootOf(HYPERVISOR)}${IMAGES}
      cp ${guest}/vmlinuz ${guest}/initrd.img .
      mkfs.ext4 -d ${guest} disk 2G
    `);
    // In a container, libvirt can make neither cgroups nor device files.
    await this.#machines.run(
      HYPERVISOR,
      `cd ${IMAGES}; qemu-img convert -O qcow2 disk debian.qcow2; rm disk
      printf 'cgroup_controllers = []\\nnamespaces = []\\n' >> /etc/libvirt/qemu.conf`,
    );
  }

  /** Starts the router, with a DHCP server that gives any machine an address from 10.0.0.100 on. */
  async serveDhcp(options = ''): Promise<void> {
    await this.#machines.run(ROUTER, `systemctl mask libvirtd; ${APT_INSTALL} dnsmasq-base`);
    this.#machines.start(ROUTER);
    const dnsmasq = 'dnsmasq --keep-in-foreground --port=0 --no-ping --dhcp-range=10.0.0.100,10.0.0.199';
    await waitUntil(
      () => this.onMachine(ROUTER, `systemd-run ${dnsmasq} ${options}`),
      'the router',
      BOOT_LIMIT_MS,
    );
  }

  /** The MAC address of a VM of libvirt with one NIC. */
  async macOf(vm: string): Promise<string> {
    return (await this.onMachine(HYPERVISOR, `virsh domiflist ${vm} | grep -oE '(..:){5}..'`)).trim();
  }

  /** The address that the router has last given to a NIC. Rejects if there is none. cloud-init takes one of its own first. */
  async leaseOf(mac: string): Promise<string> {
    const newest = `sort -rn /var/lib/misc/dnsmasq.leases | grep -m 1 -oP '${mac} \\K\\S+'`;
    return (await this.onMachine(ROUTER, newest)).trim();
  }

  /** Waits until cloud-init has ended in the VM with this NIC. Returns the arguments of `ssh` that log in. */
  untilBooted(mac: string): Promise<string> {
    const logIn = async (): Promise<string> => {
      // Entering the machines again and again would take the processor from the emulated VM.
      await sleep(10_000);
      const login = `-o BatchMode=yes -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null debian@${await this.leaseOf(mac)}`;
      await this.remotely(login, 'bash', 'test -e /run/cloud-init/result.json');
      return login;
    };
    return waitUntil(logIn, 'cloud-init', 1.5 * BOOT_LIMIT_MS);
  }

  /** Starts the hypervisor and the cluster. */
  async start(): Promise<void> {
    this.#machines.start(HYPERVISOR);
    await this.untilHypervisorIsUp();
    for (const commands of commandsToStartCluster()) await this.operate(commands);
  }

  async untilHypervisorIsUp(): Promise<void> {
    const state = (): Promise<string> => this.onHypervisor('systemctl is-system-running --wait || true');
    await waitUntil(async () => /running|degraded/.test(await state()), 'the hypervisor', BOOT_LIMIT_MS);
  }

  operate(commands: string): Promise<string> {
    return this.#machines.run(OPERATOR, commands);
  }

  /** Runs the blocks of a section of a page, and returns the output of the last. */
  async follow(
    page: string,
    heading: string,
    adapt = (commands: string): string => commands,
  ): Promise<string> {
    let output = '';
    for (const commands of commandsIn(page, heading)) output = await this.operate(adapt(commands));
    return output;
  }

  /** The script can use the functions of stand-ins.sh. */
  onHypervisor(script: string): Promise<string> {
    return this.onMachine(HYPERVISOR, STAND_INS + script);
  }

  /** Runs a script as root on a machine that is switched on. */
  onMachine(address: string, script: string): Promise<string> {
    return this.remotely(`root@${address}`, 'bash', script);
  }

  remotely(ssh: string, shell: string, script: string): Promise<string> {
    return this.operate(
      `ssh -o ConnectTimeout=20 ${ssh} '${shell} -ec "$(cat)"' << 'SCRIPT'\n${script}\nSCRIPT`,
    );
  }
}
