import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { commandsIn } from './document.ts';
import { ROOT } from './shell.ts';
import type { Terminals } from './terminals.ts';

// One virtual machine at 10.0.0.13, and a node that it reaches at 169.254.169.254. Their network has no way out.

export const PAGE = 'docs/operations/cloud-init.md';
export const MAC = '52:54:00:00:00:13';
export const GUEST_TOOLS = ['qemu-system-x86', 'dnsmasq-base', 'haproxy', 'openssh-client', 'e2fsprogs'];

/** A second machine can use the same tap, once the first one is off. */
export const SECOND = { mac: '52:54:00:00:00:14', address: '10.0.0.14' };

/** Starts DHCP, a new node at 10.0.0.1, and its proxy. */
export async function serveGuest(terminals: Terminals): Promise<void> {
  await terminals.run(
    'ip tuntap add tap0 mode tap; ip address add 10.0.0.1/24 dev tap0; ip link set tap0 up',
  );
  const dhcp = `--dhcp-range=10.0.0.0,static --dhcp-host=${MAC},10.0.0.13 --dhcp-host=${SECOND.mac},${SECOND.address} --leasefile-ro`;
  await terminals.start(`dnsmasq --no-daemon --no-resolv --no-hosts ${dhcp}`, 'DHCP');
  await terminals.start('cd; metad --id 1 --listen 10.0.0.1:80 --xff --trusted_proxies 10.0.0.1');
  await terminals.start(commandsIn(PAGE, '## Answer at 169.254.169.254').join(''));
}

interface Guest {
  /** The folder with the kernel. */
  readonly root: string;
  readonly disk: string;
  /** A data source of cloud-init. */
  readonly source: string;
  readonly mac?: string;
}

/** The command that boots the machine. It leaves the disk unchanged. */
export function bootCommand({ root, disk, source, mac = MAC }: Guest): string {
  return `qemu-system-x86_64 -nographic -m 1024 -snapshot -drive file=${disk},format=raw,if=virtio \
    -kernel ${root}/vmlinuz -initrd ${root}/initrd.img -append 'root=/dev/vda rw console=ttyS0' \
    -nic tap,ifname=tap0,script=no,model=virtio-net-pci,mac=${mac} ${firmwareOf(source)}`;
}

/** The command that logs in with this private key, and with no other. */
export function loginCommand(key: string, address = '10.0.0.13'): string {
  const options = '-o BatchMode=yes -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null';
  return `ssh -n -i ${key} -o IdentitiesOnly=yes ${options} debian@${address}`;
}

/** The option of QEMU for a data source, from the table in the page. */
function firmwareOf(source: string): string {
  const row = new RegExp(`^\\| ${source} +\\| \`(-smbios .+?)\``, 'm');
  const [, option] = row.exec(readFileSync(join(ROOT, PAGE), 'utf8')) ?? [];
  if (option === undefined) throw new Error(`${PAGE} has no option for ${source}`);
  return option;
}
