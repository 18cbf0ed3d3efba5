import { expect, onTestFinished, test } from 'vitest';
import { commandsIn } from '../document.ts';
import { BOOT_LIMIT_MS, emulated, HYPERVISOR_PACKAGES, IMAGES, Lan, OPERATOR } from '../hypervisor.ts';
import { Machines } from '../machines.ts';
import { needs } from '../needs.ts';
import { RELEASE, ROOT, sh } from '../shell.ts';

// The example for libvirt makes a real VM, on the LAN of gateway-libvirt.test.ts.

const EXAMPLE = 'examples/opentofu';
const MAC = '52:54:00:00:00:13';
/** OpenTofu looks here before it asks a registry. */
const PLUGIN = '.terraform.d/plugins/registry.opentofu.org/dmacvicar/libvirt/0.9.7/linux_amd64';

test('one apply registers a host, boots its VM, and prints the keys that the VM has', {
  ...(await needs('tofu', 'terraform-provider-libvirt')),
  timeout: 3 * BOOT_LIMIT_MS,
}, async () => {
  const machines = await Machines.connect(HYPERVISOR_PACKAGES);
  onTestFinished(() => machines.stop());
  const lan = new Lan(machines);
  await lan.build('br0');
  await lan.addCloudImage();
  await sh(`
    cd ${machines.rootOf(OPERATOR)}/root
    install "$(command -v tofu)" ../usr/local/bin
    install -D -t ${PLUGIN} "$(command -v terraform-provider-libvirt)"
    cp -r ${RELEASE}/terraform-provider-metad_*_linux_amd64.tar.gz ${ROOT}/${EXAMPLE}/libvirt .`);
  await lan.serveDhcp();
  await lan.start();
  await lan.follow('docs/guide/boot-a-vm.md', '## Install the gateway');
  await lan.operate(commandsIn('docs/operations/opentofu.md', '## Register a host')[0] ?? '');
  await lan.onHypervisor(`cd ${IMAGES}; qemu-img create -f qcow2 -F qcow2 -b $PWD/debian.qcow2 web-3.qcow2`);
  await lan.operate(`cat > libvirt/vm.tf << 'END'\n${emulated(await lan.operate('cat libvirt/vm.tf'))}END`);

  const inExample = (commands: string): Promise<string> =>
    lan.operate(`cd libvirt; export TF_CLI_ARGS=-no-color TF_CLI_ARGS_apply=-auto-approve\n${commands}`);
  await inExample(commandsIn(`${EXAMPLE}/README.md`).join(''));

  const login = `-o BatchMode=yes -o HostKeyAlias=web-3 -o StrictHostKeyChecking=yes -o UserKnownHostsFile=known_hosts`;
  await inExample('tofu output -raw known_hosts > known_hosts');
  expect(await inExample(`ssh ${login} debian@${await lan.leaseOf(MAC)} hostname`)).toBe('web-3\n');
  expect(await inExample('metadctl host show web-3')).toMatch(/^ +reboot: +safe/m);

  const key = '-var "ssh_key=$(cat ~/.ssh/id_ed25519.pub)"';
  await inExample(`tofu plan -detailed-exitcode ${key}; tofu destroy -auto-approve ${key}`);
  expect(await lan.onHypervisor('virsh list --all --name')).not.toContain('web-3');
  expect(await lan.operate('metadctl host list -o value')).not.toContain('web-3');
});
